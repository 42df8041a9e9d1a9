// Package objectstest stands in for the control state in tests of an objects.Service. The type
// parameter V is objects.Versioning, which the tests inside that package could not import from here.
package objectstest

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
)

// Answers replace single answers of a Stub. With nil fields, buckets are writable and have no
// settings, the cluster is healthy, and the time is that of the machine.
type Answers[V any] struct {
	MayWrite      func(object.BucketID) error
	Versioning    func(object.BucketID) V
	Retention     func(object.BucketID, time.Time) (record.Retention, error)
	Notifications func(object.BucketID) setting.Notifications
	Limits        func(object.BucketID) quota.Limits
	While         func(context.Context, metaapi.RowKey) (context.Context, func())
	Now           func() time.Time
}

// Stub implements all interfaces of objects.Config.
type Stub[V any] struct{ Answers Answers[V] }

func answer[T any](f func(object.BucketID) T, b object.BucketID) (zero T) {
	if f == nil {
		return zero
	}
	return f(b)
}

// MayWrite implements objects.Buckets.
func (s *Stub[V]) MayWrite(b object.BucketID) error { return answer(s.Answers.MayWrite, b) }

// Versioning implements objects.Buckets.
func (s *Stub[V]) Versioning(b object.BucketID) V { return answer(s.Answers.Versioning, b) }

// Limits implements objects.Buckets.
func (s *Stub[V]) Limits(b object.BucketID) quota.Limits { return answer(s.Answers.Limits, b) }

// Notifications implements objects.Buckets.
func (s *Stub[V]) Notifications(b object.BucketID) setting.Notifications {
	return answer(s.Answers.Notifications, b)
}

// Retention implements objects.Buckets.
func (s *Stub[V]) Retention(b object.BucketID, made time.Time) (record.Retention, error) {
	if s.Answers.Retention == nil {
		return record.Retention{}, nil
	}
	return s.Answers.Retention(b, made)
}

// Witnessed implements objects.Cluster.
func (*Stub[V]) Witnessed() bool { return false }

// KeepManifests implements objects.Cluster.
func (*Stub[V]) KeepManifests() bool { return false }

// LossSuspected implements objects.Cluster.
func (*Stub[V]) LossSuspected() bool { return false }

// Level implements objects.Cluster.
func (*Stub[V]) Level() feature.Level { return feature.Newest }

// BlockPrefixes implements objects.Cluster.
func (*Stub[V]) BlockPrefixes() bool { return false }

// SentChecksums implements objects.Cluster.
func (*Stub[V]) SentChecksums() bool { return true }

// While implements objects.Cluster.
func (s *Stub[V]) While(ctx context.Context, key metaapi.RowKey) (context.Context, func()) {
	if s.Answers.While == nil {
		return ctx, func() {}
	}
	return s.Answers.While(ctx, key)
}

// Now implements objects.Clock.
func (s *Stub[V]) Now() time.Time {
	if s.Answers.Now == nil {
		return time.Now()
	}
	return s.Answers.Now()
}

// Confirm implements objects.Clock.
func (s *Stub[V]) Confirm(context.Context) (time.Time, error) { return s.Now(), nil }

// Confirmed implements objects.Clock.
func (s *Stub[V]) Confirmed() time.Time { return s.Now() }

// Wake implements objects.Events and objects.Remotes.
func (*Stub[V]) Wake(object.BucketID) {}

// Of implements objects.Remotes.
func (*Stub[V]) Of(object.BucketID, string) []string { return nil }

// Watched implements objects.Watchers.
func (*Stub[V]) Watched(object.BucketID) bool { return false }

// Publish implements objects.Watchers.
func (*Stub[V]) Publish(context.Context, object.BucketID, []outbox.Entry) {}
