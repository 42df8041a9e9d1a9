// Package inspect lets an operator without an access key examine the blocks and versions of
// objects. It also lists and undeletes the deleted objects of a versioned bucket.
package inspect

import (
	"context"
	"errors"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

const (
	// pageSize is the maximum number of rows or versions in one read.
	pageSize = 1000
	// restoreConcurrency is the number of objects that Undelete changes concurrently.
	restoreConcurrency = 16
)

// ErrNoSuchObject reports that an object does not exist. It is wrapped in a *fault.Error.
var ErrNoSuchObject = errors.New("no such object")

// Objects reads the rows of objects. Safe for concurrent use.
type Objects struct {
	*ops.Cluster
	// Rows is nil if the process cannot reach the metadata service.
	Rows metaapi.Rows
}

// checkBucket returns an error unless the bucket exists and its rows can be read.
func (o *Objects) checkBucket(ctx context.Context, id object.BucketID) error {
	if err := ops.NeedRows(o.Rows); err != nil {
		return err
	}
	_, _, err := o.Store.Bucket(ctx, id)
	return err
}
