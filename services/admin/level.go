package admin

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/services/admin/internal/migration"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
)

// migration lists the conversions of records that earlier releases wrote.
func (s *Service) migration() *migration.Migration {
	return &migration.Migration{
		Cluster:        s.ops.Cluster,
		CheckProcesses: s.checkMigratable,
		Steps: []migration.Step{
			{Name: "bind folder keys to their buckets", Run: s.ops.Keys.BindFolders},
			{Name: "recompute the policies of users", Below: feature.Oldest, Run: s.ops.IAM.RecomputeAll},
			{Name: "keep the leading slashes of buckets", Below: feature.ProtectedHistory, Run: func(ctx context.Context) error {
				return s.ops.Setup.KeepSlashes(ctx, s.deps.LiteralBuckets)
			}},
		},
	}
}

func (s *Service) checkMigratable(ctx context.Context) error {
	err := process.CheckMigratable(ctx, s.deps.Conn, "")
	if err != nil || s.deps.CheckMachines == nil {
		return err
	}
	return s.deps.CheckMachines(ctx)
}

// migrateAtStart migrates a store from before release 1.3, before anything serves.
func (s *Service) migrateAtStart(ctx context.Context) error {
	v, err := s.store.Sync(ctx, s.deps.Mirror)
	if err != nil || !v.Cluster.NeedsMigration() {
		return err
	}

	err = s.migration().Run(ctx)
	if errors.Is(err, sealkey.ErrMissing) {
		// Without the root key this process refuses all clients, and the operator needs its Admin API.
		s.deps.Log.WarnContext(ctx, "the migration waits for the root key", "error", err)
		return nil
	}
	return err
}

// maintainLevel raises the cluster's feature level once all processes support the next level, and
// records the ids of the root keys with which gateways encrypt objects. It runs the migration once
// after the start, and again if an older control state is restored.
func (s *Service) maintainLevel(ctx context.Context) error {
	migrated := false
	return s.deps.Jobs.Repeat(ctx, "feature-level", work.Schedule{Period: time.Second}, func(ctx context.Context) error {
		c := s.deps.Mirror.View().Cluster
		if s.deps.Mirror.Doubt() != nil || c.ID == "" {
			return work.ErrNotDue
		}

		var err error
		if !migrated || c.NeedsMigration() {
			err = s.migration().Run(ctx)
			migrated = err == nil
		}
		return errors.Join(err, s.ops.RaiseLevel(ctx), s.ops.KeepSeals(ctx))
	})
}
