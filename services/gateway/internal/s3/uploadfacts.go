package s3

import (
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// A multipart upload gets its encryption, storage class, ACL and tags in CreateMultipartUpload,
// where policies evaluate them. Policies evaluate the later requests of the upload with the values
// from CreateMultipartUpload.

// continuesUpload reports whether the request uploads a part or completes a multipart upload.
func (r *request) continuesUpload() bool {
	switch r.route.op {
	case "UploadPart", "UploadPartCopy", "CompleteMultipartUpload":
		return true
	}
	return false
}

// isUploadKey reports whether CreateMultipartUpload sets a condition key for the whole upload.
func isUploadKey(key string) bool {
	if header, ok := strings.CutPrefix(key, "s3:x-amz-"); ok {
		return header != "content-sha256" && header != "copy-source" && header != "metadata-directive"
	}
	return strings.HasPrefix(key, "s3:object-lock-") || strings.HasPrefix(key, requestTag) || key == requestTagKeys
}

// uploadFact returns the values that a condition key had in CreateMultipartUpload. Values without
// effect, such as the default storage class, were not stored, and count as already evaluated
// (policy.Judged).
func uploadFact(u *objects.Begun, key string) []string {
	name, ofLock := strings.CutPrefix(key, "s3:object-lock-")
	tag, ofTag := strings.CutPrefix(key, requestTag)
	switch {
	case u == nil:
		return policy.Judged // the operation reports NoSuchUpload
	case ofTag:
		return tagValues(u.Tags, tag)
	case key == requestTagKeys:
		return tagKeys(u.Tags)
	case ofLock:
		return lockFact(name, u.Hold, u.Retention, u.Started)
	}

	value := ""
	switch strings.TrimPrefix(key, "s3:x-amz-") {
	case "acl":
		value = cannedACLNames[u.Readers]
	case "storage-class":
		value = u.Metadata.StorageClass
	case "website-redirect-location":
		return factOf(u.Metadata.WebsiteRedirect)
	case "server-side-encryption-customer-algorithm":
		if u.Metadata.Encrypted() {
			return []string{aes256}
		}
		return nil
	}

	if value == "" {
		return policy.Judged
	}
	return []string{value}
}

// factOf returns value as the values of a condition key, or nil if it is empty.
func factOf(value string) []string {
	if value == "" {
		return nil
	}
	return []string{value}
}

// loadUpload returns the attributes with which the request's multipart upload was created, or nil
// if the upload does not exist.
func (c *caller) loadUpload() (*objects.Begun, error) {
	c.uploadOnce.Do(func() {
		b := c.api.View().Resolve(c.key, c.at.bucket)
		id, err := c.upload()
		if b == nil || err != nil {
			return
		}
		u, err := c.api.lookups().Begun(c.ctx, objects.Location{Bucket: b.ID, Key: c.at.key}, id)
		switch {
		case err == nil:
			c.uploadState = &u
		case !fault.Is(err, fault.NotFound):
			c.uploadErr = err
		}
	})
	return c.uploadState, c.uploadErr
}
