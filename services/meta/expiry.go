package meta

import (
	"context"

	"hangar.example/hangar.git/services/meta/internal/expirer"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/runtime/work"
)

// activeBuckets hides the buckets in standby from the lifecycle rules.
type activeBuckets struct{ *control.View }

func (v activeBuckets) Bucket(id object.BucketID) *catalog.Bucket {
	if v.Cluster.BucketInStandby(id) {
		return nil
	}
	return v.View.Bucket(id)
}

// expiry creates the task that applies the lifecycle rules of buckets.
func (s *Service) expiry(n node) (*work.Task, error) {
	e := &expirer.Expirer{
		Self: s.node, Rows: n.rows, Ring: s.ring, Versions: versions.Store{Rows: n.client, Now: s.deps.Now},
		Meter: &outbox.Meter{Rows: n.client},
		// Refresh the control state first, so that a removed rule expires no objects.
		Buckets: func(ctx context.Context) (expirer.Buckets, error) {
			if s.deps.Fresh == nil {
				return activeBuckets{s.deps.Control.View()}, nil
			}
			err := s.deps.Fresh(ctx)
			return activeBuckets{s.deps.Control.View()}, err
		},
		Release: func(ctx context.Context, all ...blockapi.Released) {
			blockrpc.Release(ctx, s.deps.Caller, all...)
		},
	}

	clock := s.deps.Clock
	if clock != nil {
		e.Versions.Confirm = clock.Confirm
	}

	s.deps.Telemetry.Health.Warn("expiry", e.Warnings)
	return e.Task(n.set, clock, s.deps.BlocksStarted)
}
