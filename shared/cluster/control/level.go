package control

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

// RaiseLevel raises the feature level of the cluster. The caller knows that all its
// processes know it. One that is reached already stays.
func (s *Store) RaiseLevel(ctx context.Context, l feature.Level) (catalog.Revision, error) {
	_, rev, err := modify(ctx, s, keyCluster, fault.New(fault.NotFound, "there is no cluster yet"), func(c *catalog.Cluster) error {
		if c.Level >= l {
			return catalog.ErrUnchanged
		}
		c.Level = l
		return nil
	})
	return rev, err
}
