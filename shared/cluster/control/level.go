package control

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

// RaiseLevel raises the cluster's feature level to l, and never lowers it. The caller must have
// checked that all processes support l. Errors: Unavailable, if the store needs its migration first.
func (s *Store) RaiseLevel(ctx context.Context, l feature.Level) (catalog.Revision, error) {
	return s.modifyCluster(ctx, func(c *catalog.Cluster) error {
		switch {
		case c.NeedsMigration():
			return errNotMigrated
		case c.Level >= l:
			return catalog.ErrUnchanged
		}
		c.Level = l
		return nil
	})
}

// BeginMigration raises an older cluster to feature.Oldest, which locks out the releases before 1.3,
// and records its former level in the same write. The caller must have checked that no process of
// these releases runs. BeginMigration is idempotent.
func (s *Store) BeginMigration(ctx context.Context) (catalog.Revision, error) {
	return s.modifyCluster(ctx, func(c *catalog.Cluster) error {
		if c.Level >= feature.Oldest {
			return catalog.ErrUnchanged
		}
		c.MigratingFrom = c.Level
		c.Level = feature.Oldest
		return nil
	})
}

// FinishMigration records that all steps of the migration have succeeded. It is idempotent.
func (s *Store) FinishMigration(ctx context.Context) (catalog.Revision, error) {
	return s.modifyCluster(ctx, func(c *catalog.Cluster) error {
		if c.MigratingFrom == 0 {
			return catalog.ErrUnchanged
		}
		c.MigratingFrom = 0
		return nil
	})
}

func (s *Store) modifyCluster(ctx context.Context, change func(*catalog.Cluster) error) (catalog.Revision, error) {
	_, rev, err := modify(ctx, s, keyCluster, fault.New(fault.NotFound, "there is no cluster yet"), change)
	return rev, err
}

var errNotMigrated = fault.New(fault.Unavailable, "the store is from an earlier release, and has not been migrated yet")

// checkFormat refuses to encode a record until BeginMigration has locked out the processes that
// could not read it.
func (s *Store) checkFormat(key string) error {
	if s.mirror == nil || key == keyCluster {
		return nil
	}
	if c := s.mirror.View().Cluster; c.ID != "" && c.Level < feature.Oldest {
		return errNotMigrated
	}
	return nil
}
