package s3

import (
	"strconv"

	"hangar.example/hangar.git/services/gateway/internal/webapi"
)

// hdrForceDelete asks MinIO to erase an object with all its versions, a folder, or a bucket with its
// objects. Only DeleteObject reads it: MinIO ignores it in DeleteObjects, and DeleteBucket refuses a
// bucket with objects anyway.
const hdrForceDelete = "x-minio-force-delete"

// forcesDelete reports whether the request asks for a forced delete. A malformed value counts as
// true, which can only cause a refusal.
func (r *request) forcesDelete() bool {
	value := r.header(hdrForceDelete)
	if value == "" {
		return false
	}
	forced, err := strconv.ParseBool(value)
	return forced || err != nil
}

func forceDeleteRefused(reason string) webapi.Code {
	return code(notImplemented.Name, notImplemented.Status, "Nothing was deleted: Hangar cannot honour "+hdrForceDelete+" here, because "+reason)
}
