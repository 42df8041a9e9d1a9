package control

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
)

// CheckReplicas returns nil if every replica of the control state is online and up to date.
// Errors: Unavailable.
func (s *Store) CheckReplicas(ctx context.Context) error {
	stream, err := s.js.Stream(ctx, streamName)
	if err != nil {
		return unavailable(err)
	}

	info := stream.CachedInfo()
	if info.Config.Replicas <= 1 {
		return nil
	}
	if info.Cluster == nil || info.Cluster.Leader == "" {
		return fault.New(fault.Unavailable, "no NATS server leads the control state")
	}

	for _, r := range info.Cluster.Replicas {
		if r.Offline || !r.Current {
			return fault.New(fault.Unavailable, "the NATS server %s is down, or has not caught up with the control state", r.Name)
		}
	}
	if have := len(info.Cluster.Replicas) + 1; have < info.Config.Replicas {
		return fault.New(fault.Unavailable, "the control state has %d of %d replicas", have, info.Config.Replicas)
	}
	return nil
}
