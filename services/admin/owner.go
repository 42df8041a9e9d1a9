package admin

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Owner is whose key may do everything: see Service.Own.
type Owner = ops.Owner

// Own makes the owner's key what the configuration says, with all rights on all buckets.
// Bootstrap comes first.
func (s *Service) Own(ctx context.Context, in Owner) (*catalog.Key, error) { return s.ops.Own(ctx, in) }
