package admin

import (
	"context"

	"hangar.example/hangar.git/shared/wire/patience"
)

// maintainLevel raises the cluster's feature level once all processes support the next level. It
// first migrates the policies that earlier versions of Hangar stored for access keys limited to one
// prefix. maintainLevel also records the ids of the root keys with which gateways encrypt objects.
func (s *Service) maintainLevel(ctx context.Context) error {
	migrated := false
	for patience.Sleep(ctx, pollInterval) == nil {
		if s.deps.Mirror.Doubt() != nil || s.deps.Mirror.View().Cluster.ID == "" {
			continue
		}
		if !migrated {
			err := s.ops.Keys.BindFolders(ctx)
			if migrated = err == nil; !migrated {
				s.deps.Log.WarnContext(ctx, "cannot convert the policies of folder keys to bucket ids yet: trying again", "error", err)
			}
		}
		if err := s.ops.RaiseLevel(ctx); err != nil {
			s.deps.Log.DebugContext(ctx, "cannot raise the feature level yet", "error", err)
		}
		if err := s.ops.KeepSeals(ctx); err != nil {
			s.deps.Log.DebugContext(ctx, "cannot record the encryption keys of gateways yet", "error", err)
		}
	}
	return nil
}
