package recovery

import (
	"cmp"
	"context"
	"fmt"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// ensureBucket creates the bucket of a revived version if the store lacks it. The bucket gets its former
// name if a source knows that and it is free.
func (m *merge) ensureBucket(ctx context.Context, id object.BucketID) error {
	m.reviving.Lock()
	defer m.reviving.Unlock()
	if m.View().Bucket(id) != nil {
		return nil
	}
	if !m.Revive {
		return errChanged
	}

	former := &control.FormerBucket{ID: id, Versioning: setting.Enabled}
	for _, source := range m.readable {
		found, err := source.Control(ctx, id)
		if err != nil && !fault.Is(err, fault.Corrupt) {
			return err
		}
		former = cmp.Or(found.Bucket, former)
	}
	if former.Name == "" || m.View().Alias(former.Name) != nil {
		former.Name = fmt.Sprintf("recovered-%.16s", id)
	}

	revision, err := m.Store.ReviveBucket(ctx, *former, m.Now())
	if _, err := m.Propagate(ctx, revision, err); err != nil {
		return err
	}
	m.report(adminv2.MergeItem{Action: adminv2.MergeBucket, Bucket: former.Name})
	return m.Mirror.WaitRevision(ctx, revision)
}
