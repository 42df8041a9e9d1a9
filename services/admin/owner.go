package admin

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops/setup"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Owner describes the root user, whose access key has all permissions: see Service.Own.
type Owner = setup.Owner

// Own creates or updates the root user's access key, and grants it all permissions on all buckets.
// Call Bootstrap first.
func (s *Service) Own(ctx context.Context, in Owner) (*catalog.Key, error) {
	return s.ops.Setup.Own(ctx, in)
}
