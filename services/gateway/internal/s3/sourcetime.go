package s3

import (
	"time"

	"hangar.example/hangar.git/services/internal/access"
)

// hdrSourceTime carries the modification time of the original when an object is copied between
// stores. MinIO has the same header, so objects keep their times when they are copied to or from
// MinIO.
const hdrSourceTime = "x-minio-source-mtime"

// sourceTime returns the modification time that the request asks for, or zero for the current time.
// Lifecycle rules depend on the modification time, so hdrSourceTime is honoured only for bucket
// owners, and never in presigned URLs.
func (c *caller) sourceTime() (time.Time, error) {
	value := c.header(hdrSourceTime)
	if value == "" || c.identity.Presigned {
		return time.Time{}, nil
	}

	granted, err := c.admission.Optional(c.resource.ask(replicateObject, access.Own))
	if !granted {
		return time.Time{}, err
	}

	t, err := time.Parse(time.RFC3339Nano, value)
	if err != nil || t.Before(time.Unix(0, 0)) {
		return time.Time{}, badArgument(hdrSourceTime, value, "The time must be in the ISO 8601 format and after 1970")
	}
	if t.After(c.api.Now()) { // the other store's clock may be ahead
		return time.Time{}, nil
	}
	return t, nil
}
