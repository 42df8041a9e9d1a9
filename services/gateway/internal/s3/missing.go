package s3

import (
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/access"
)

// mayMiss reports whether somebody may know that an object is not there: who may list the
// bucket, or in it what begins with the object's name or its folder.
func (c *caller) mayMiss(at target) bool {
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
