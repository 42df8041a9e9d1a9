package objects

import (
	"context"

	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// quotas enforces bucket quotas.
type quotas struct {
	*storage
	ledger *quota.Ledger
}

// Used counts what a bucket's quota is about: its objects with all their versions, and the
// bytes of these and of the parts of unfinished uploads, which take as much room.
func (s *quotas) Used(ctx context.Context, b object.BucketID) (quota.Amount, error) {
	objects, err := s.rows.Counters(ctx, metaapi.Objects, b)
	if err != nil {
		return quota.Amount{}, err
	}
	if s.versioning(b) != Unversioned {
		past, err := s.rows.Counters(ctx, metaapi.Versions, b)
		if err != nil {
			return quota.Amount{}, err
		}
		objects = objects.Plus(past)
	}
	parts, err := s.rows.Counters(ctx, metaapi.Parts, b)
	return quota.Amount{Objects: objects.Count, Bytes: objects.Bytes + parts.Bytes}, err
}

// growth is what a write of size bytes over a row adds to the bucket.
func (s *quotas) growth(key metaapi.RowKey, limits quota.Limits, size int64) quota.Write {
	most := quota.Amount{Bytes: size}
	if key.Table == metaapi.Objects {
		most.Objects = 1
	}
	return quota.Write{Bucket: key.Bucket, Limits: limits, Most: most, Exact: func(ctx context.Context) (quota.Amount, error) {
		if key.Table == metaapi.Objects && s.versioning(key.Bucket).Visible() {
			return most, nil // what it replaces stays
		}
		row, err := s.summaries().Rows.Get(ctx, key)
		if err != nil || row.Value == nil {
			return most, err
		}
		old := quota.Amount{Objects: row.Value.Count, Bytes: row.Value.Bytes}
		if key.Table != metaapi.Objects {
			old.Objects = 0
		}
		return quota.Amount{Objects: most.Objects - old.Objects, Bytes: most.Bytes - old.Bytes}, nil
	}}
}

// reserve lets a write of size bytes over a row in, if the bucket's quota has
// room for what it adds. done must follow the write.
func (s *quotas) reserve(ctx context.Context, key metaapi.RowKey, size int64) (done func(), err error) {
	limits := s.cfg.Buckets.Limits(key.Bucket)
	if limits.None() {
		return func() {}, nil
	}
	return s.ledger.Reserve(ctx, s.growth(key, limits, size))
}

// foresee refuses a write early that reserve would refuse now. A negative size
// is one that is not known.
func (s *quotas) foresee(ctx context.Context, key metaapi.RowKey, size int64) error {
	limits := s.cfg.Buckets.Limits(key.Bucket)
	if limits.None() {
		return nil
	}
	return s.ledger.Foresee(ctx, s.growth(key, limits, max(size, 0)))
}
