package reports

import (
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/usage"
)

// bucketID resolves a global alias, or else parses text as a bucket id.
func (o *Ops) bucketID(text string) (object.BucketID, bool) {
	if b := o.View().Alias(text); b != nil {
		return b.ID, true
	}
	id, err := object.ParseBucketID(text)
	return id, err == nil
}

// AuditEntries reads a page of an audit log: see audit.Log.Read. The filter's bucket is a name or
// an id.
func (o *Ops) AuditEntries(ctx context.Context, l audit.Log, f audit.Filter, after string) ([]audit.Entry, string, error) {
	if err := ops.NeedRows(o.Rows); err != nil {
		return nil, "", err
	}
	if id, ok := o.bucketID(f.Bucket); ok {
		f.BucketID = id.String()
	}
	return l.Read(ctx, o.Rows, f, after)
}

const (
	// countConcurrency is the number of buckets that are counted concurrently.
	countConcurrency = 8
	// maxLiveCountBuckets is the largest number of buckets for which a usage report includes their
	// current size.
	maxLiveCountBuckets = 256
)

// Stored returns the object count and the stored bytes of each bucket that is not empty.
func (o *Ops) Stored(ctx context.Context) ([]usage.Line, error) {
	return o.countStored(ctx, o.View().BucketIDs())
}

func (o *Ops) countStored(ctx context.Context, ids []object.BucketID) ([]usage.Line, error) {
	counted := make([]Usage, len(ids))
	counting, ctx := errgroup.WithContext(ctx)
	counting.SetLimit(countConcurrency)
	for i, id := range ids {
		counting.Go(func() (err error) { counted[i], err = o.Usage(ctx, id); return err })
	}

	if err := counting.Wait(); err != nil {
		return nil, err
	}
	all := []usage.Line{}
	for i, u := range counted {
		l := usage.Line{Bucket: ids[i], Objects: u.Objects.Count, StoredBytes: u.Objects.Bytes + u.Versions.Bytes + u.Parts.Bytes + u.Items.Bytes}
		l.Name = cmp.Or(o.View().GlobalAliases(l.Bucket)...)
		if l.Objects != 0 || l.StoredBytes != 0 {
			all = append(all, l)
		}
	}
	return all, nil
}

// UsageReport aggregates usage records. The query's key is an access key id or name. The parameter
// `bucket` is an id, an alias or empty. Errors: NotFound if the bucket or the key is unknown, Invalid if
// several keys have the name, and the errors of usage.Report.
func (o *Ops) UsageReport(ctx context.Context, q usage.Query, bucket string) (rows []usage.Row, err error) {
	if err := ops.NeedRows(o.Rows); err != nil {
		return nil, err
	}

	v := o.View()
	if v.Key(q.Key) == nil { // a name, or the id of a deleted key
		switch named := v.KeysNamed(q.Key); {
		case len(named) > 1:
			return nil, fault.New(fault.Invalid, "several keys are named %.100q, among them %s and %s: specify the id", q.Key, named[0], named[1])
		case len(named) == 1:
			q.Key = named[0]
		}
	}

	ids := v.BucketIDs()
	if bucket != "" {
		var ok bool
		if q.Bucket, ok = o.bucketID(bucket); !ok {
			return nil, fault.New(fault.NotFound, "no bucket is called %.100q: name a deleted bucket by its id", bucket)
		}
		ids = []object.BucketID{q.Bucket}
	}
	if q.Stores() && len(ids) <= maxLiveCountBuckets && q.Until.After(o.DataTime().Truncate(q.Step.Length())) {
		if q.Now, err = o.countStored(ctx, ids); err != nil {
			return nil, err
		}
	}

	rows, err = usage.Report(ctx, o.Rows, q)
	// The id of a deleted key is known only from its usage.
	if err == nil && len(rows) == 0 && q.Key != "" && v.Key(q.Key) == nil {
		return nil, fault.New(fault.NotFound, "no access key is called %.100q, and no deleted key with this id has usage in the period", q.Key)
	}
	return rows, err
}
