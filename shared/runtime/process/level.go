package process

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
)

// levelCheckInterval is the longest interval between checks of the cluster's feature level.
const levelCheckInterval = 5 * time.Second

// outgrown returns an error if this process is too old for its cluster.
func outgrown(m *control.Mirror) error {
	if doubt := m.Doubt(); fault.Is(doubt, fault.NotImplemented) {
		return errors.New(control.Reason(doubt))
	}
	return m.View().Cluster.Level.Outgrown()
}

// FollowLevel returns an error once the cluster reaches a feature level that this process does not
// support. The feature level can rise that far if this process was partitioned while the other
// processes were upgraded.
func FollowLevel(ctx context.Context, m *control.Mirror) error {
	for {
		next := m.Updated()
		if err := outgrown(m); err != nil {
			return err
		}
		select {
		case <-next:
		case <-time.After(levelCheckInterval):
		case <-ctx.Done():
			return nil
		}
	}
}
