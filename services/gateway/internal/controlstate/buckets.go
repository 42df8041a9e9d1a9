package controlstate

import (
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/expiry"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/record"
)

// CheckActive is asked right before content becomes visible: the bucket may have
// been shut since the request began.
func (s *State) CheckActive(id object.BucketID) error {
	b := s.View().Bucket(id)
	switch {
	case b == nil:
		return fault.Wrap(fault.NotFound, access.ErrNoSuchBucket, "bucket %s", id)
	case b.State != catalog.BucketActive:
		return fault.Wrap(fault.Conflict, access.ErrBucketBusy, "bucket %s", id)
	}
	return nil
}

// MayWrite is CheckActive for objects. While the clock has lost the date, it also refuses buckets in
// which a version's date decides its deletion.
func (s *State) MayWrite(id object.BucketID) error {
	if b := s.View().Bucket(id); s.Guard != nil && b != nil && deletesByDate(b) {
		if err := s.Guard.CheckNotBehind(); err != nil {
			return err
		}
	}
	return s.CheckActive(id)
}

func deletesByDate(b *catalog.Bucket) bool { return b.ObjectLock != nil || expiry.Objects(b.Lifecycle) }

// Versioning returns a bucket's versioning state.
func (s *State) Versioning(id object.BucketID) objects.Versioning {
	b := s.View().Bucket(id)
	switch {
	case b == nil: // there are no writes then
		return objects.Unversioned
	case b.Versioning == setting.Enabled:
		return objects.Enabled
	case b.Versioning == setting.Suspended:
		return objects.Suspended
	case b.Guarded:
		return objects.Guarded
	}
	return objects.Unversioned
}

// Notifications returns a bucket's event notification rules.
func (s *State) Notifications(id object.BucketID) setting.Notifications {
	if b := s.View().Bucket(id); b != nil {
		return b.Notifications
	}
	return nil
}

// Retention returns the default Object Lock retention of a version created at the given time.
func (s *State) Retention(id object.BucketID, made time.Time) (record.Retention, error) {
	b := s.View().Bucket(id)
	if b == nil || b.ObjectLock == nil || b.ObjectLock.Default == nil {
		return record.Retention{}, nil
	}
	if b.ObjectLock.Default.Mode != setting.Compliance {
		return record.Retention{Mode: record.Governance, Until: b.ObjectLock.Default.From(made)}, nil
	}

	// Nobody can shorten a compliance lock, so it must not start at a doubtful date.
	if s.Guard != nil {
		now, err := s.Guard.Certain()
		if err != nil {
			return record.Retention{}, err
		}
		made = now.Truncate(time.Millisecond).UTC()
	}
	return record.Retention{Mode: record.Compliance, Until: b.ObjectLock.Default.From(made)}, nil
}

// Limits returns a bucket's quota.
func (s *State) Limits(id object.BucketID) quota.Limits {
	b := s.View().Bucket(id)
	if b == nil {
		return quota.Limits{} // and no writes
	}
	return quota.Limits{Objects: b.MaxObjects, Bytes: b.MaxBytes}
}
