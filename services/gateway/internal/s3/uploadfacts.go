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

// uploadFact returns the values that a condition key had in CreateMultipartUpload. Values without
// effect, such as the default storage class, were not stored, and count as already evaluated
// (policy.Judged). The boolean result is false for condition keys that each request supplies
// itself.
func (c *caller) uploadFact(key string) (values []string, known bool) {
	name, ofLock := strings.CutPrefix(key, "s3:object-lock-")
	tag, ofTag := strings.CutPrefix(key, requestTag)
	header, ofHeader := strings.CutPrefix(key, "s3:x-amz-")
	switch {
	case header == "content-sha256" || header == "copy-source" || header == "metadata-directive":
		return nil, false
	case !ofLock && !ofTag && !ofHeader && key != "s3:requestobjecttagkeys":
		return nil, false
	}
	u := c.loadUpload()
	switch {
	case u == nil:
		return policy.Judged, true // the operation reports NoSuchUpload
	case ofTag:
		return tagValues(u.Tags, tag), true
	case key == "s3:requestobjecttagkeys":
		return tagKeys(u.Tags), true
	case ofLock:
		return lockFact(name, u.Hold, u.Retention, u.Started), true
	}
	value := ""
	switch header {
	case "acl":
		value = cannedACLNames[u.Readers]
	case "storage-class":
		value = u.Metadata.StorageClass
	case "website-redirect-location":
		return factOf(u.Metadata.WebsiteRedirect), true
	case "server-side-encryption-customer-algorithm":
		if u.Metadata.Encrypted() {
			return []string{aes256}, true
		}
		return nil, true
	}
	if value == "" {
		return policy.Judged, true
	}
	return []string{value}, true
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
func (c *caller) loadUpload() *objects.Begun {
	c.uploadOnce.Do(func() {
		b := c.view.Resolve(c.key, c.at.bucket)
		id, err := c.upload()
		if b == nil || err != nil {
			return
		}
		u, err := c.api.Store.Begun(c.lookupContext(), objects.Location{Bucket: b.ID, Key: c.at.key}, id)
		switch {
		case err == nil:
			c.uploadState = &u
		case !fault.Is(err, fault.NotFound):
			c.resource.lookupFailed(err)
		}
	})
	return c.uploadState
}
