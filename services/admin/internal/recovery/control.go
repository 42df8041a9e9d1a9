package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// repeatRevocations deletes the access keys that were deleted on disks that have run elsewhere. No key,
// permission or policy is ever taken from a source.
func (m *merge) repeatRevocations(ctx context.Context) error {
	var ids, revoked []string
	for _, k := range m.View().Keys() {
		ids = append(ids, k.ID)
	}
	for _, source := range m.sources {
		if !source.Split || m.settled(source) {
			continue
		}
		found, err := source.Control(ctx, object.BucketID{}, ids)
		if fault.Is(err, fault.Corrupt) {
			m.report(adminv2.MergeItem{Action: adminv2.MergeUnreadable, Key: err.Error()})
		} else if err != nil {
			return err
		}
		revoked = append(revoked, found.DeletedKeys...)
	}

	for _, id := range distinct(revoked) {
		if m.Apply {
			_, err := m.Keys.DeleteKey(ctx, id)
			if err != nil && !fault.Is(err, fault.NotFound) && !errors.Is(err, catalog.ErrPersonDisabled) { // such a key gives no access
				return err
			}
		}
		m.report(adminv2.MergeItem{Action: adminv2.MergeRevoke, Key: id})
	}
	return nil
}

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
		found, err := source.Control(ctx, id, nil)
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
