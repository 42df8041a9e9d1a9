package admin

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/runtime/work"
)

// maintainLevel raises the cluster's feature level once all processes support the next level. It
// first migrates the policies that earlier versions of Hangar stored for access keys limited to one
// prefix. maintainLevel also records the ids of the root keys with which gateways encrypt objects.
func (s *Service) maintainLevel(ctx context.Context) error {
	migrated := false
	return s.deps.Jobs.Repeat(ctx, "feature-level", work.Schedule{Period: time.Second}, func(ctx context.Context) error {
		if s.deps.Mirror.Doubt() != nil || s.deps.Mirror.View().Cluster.ID == "" {
			return work.ErrNotDue
		}
		if !migrated {
			err := s.ops.Keys.BindFolders(ctx)
			if migrated = err == nil; !migrated {
				s.deps.Log.WarnContext(ctx, "cannot convert the policies of folder keys to bucket ids yet: trying again", "error", err)
			}
		}
		return errors.Join(s.ops.RaiseLevel(ctx), s.ops.KeepSeals(ctx))
	})
}
