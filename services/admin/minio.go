package admin

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops/setup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// ImportUsers creates the policies, groups, users and service accounts exported from MinIO, like
// the Admin API operation ImportUsers.
func (s *Service) ImportUsers(ctx context.Context, in adminv2.UserImport) (adminv2.UsersImported, error) {
	return s.ops.IAM.ImportUsers(ctx, in)
}

// EnsureNamedKey creates a key for SSE-KMS unless it exists. It reports false while the cluster
// has no keyring to hold the key.
func (s *Service) EnsureNamedKey(ctx context.Context, name string) (bool, error) {
	return s.ops.Seals.EnsureNamedKey(ctx, name)
}

// NoteDefaultBucket records that the configuration has created a bucket. While it is empty, a restore
// may replace it.
func (s *Service) NoteDefaultBucket(ctx context.Context, name string) error {
	return s.ops.Store.NoteDefaults(ctx, "", name)
}

// Owner describes the root user, whose access key has all permissions: see Service.Own.
type Owner = setup.Owner

// Own creates or updates the root user's access key, and grants it all permissions on all buckets.
// Call Bootstrap first.
func (s *Service) Own(ctx context.Context, in Owner) (*catalog.Key, error) {
	return s.ops.Setup.Own(ctx, in)
}
