// Package reports reads usage, statistics and the audit log.
package reports

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	Rows metaapi.Rows
}

// Usage is what the metadata service counts of a bucket. Versions are those that are not
// current, delete markers included; Items are those of K2V.
type Usage struct{ Objects, Versions, Uploads, Parts, Items metaapi.Counters }

// Usage counts a bucket.
func (o *Ops) Usage(ctx context.Context, id object.BucketID) (u Usage, err error) {
	if err := ops.NeedRows(o.Rows); err != nil {
		return u, err
	}
	for table, into := range map[metaapi.Table]*metaapi.Counters{
		metaapi.Objects: &u.Objects, metaapi.Uploads: &u.Uploads, metaapi.Parts: &u.Parts, metaapi.Items: &u.Items,
		metaapi.Versions: &u.Versions,
	} {
		if *into, err = o.Rows.Counters(ctx, table, id); err != nil {
			return u, err
		}
	}
	return u, nil
}
