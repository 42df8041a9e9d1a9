package s3

import (
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/internal/access"
)

// deniedByObjectACL makes the deferred authorization decision for a request that only the object's
// ACL could allow. The arguments are the result of reading the object. A caller with permission to
// list the bucket gets NoSuchKey for a missing object instead of AccessDenied.
func (c *call) deniedByObjectACL(info *objects.Info, err error) bool {
	if !c.needsObjectACL || access.ObjectACLAllows(info.Readers, c.key) {
		return false
	}
	return err == nil || describe(err).Name != noSuchKey.Name || !c.mayLearnMissing(c.at)
}

// mayLearnMissing reports whether the caller may learn that an object does not exist. The caller
// needs permission to list the whole bucket, or to list with the object's key or folder as the
// prefix.
func (c *caller) mayLearnMissing(at target) bool {
	folder := at.key[:strings.LastIndexByte(at.key, '/')+1]
	for _, prefix := range [...][]string{nil, {at.key}, {folder}} {
		facts := func(key string) []string {
			if key == "s3:prefix" {
				return prefix
			}
			return c.fact(key)
		}
		if c.admission.May(access.Ask{Bucket: at.bucket, Need: access.Read, Action: "s3:ListBucket", Facts: facts}) {
			return true
		}
	}
	return false
}
