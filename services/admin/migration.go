package admin

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/migration"
	"hangar.example/hangar.git/services/admin/internal/ops/keys"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/runtime/process"
)

// levelOfRelease12 is the feature level of release 1.2.
const levelOfRelease12 feature.Level = 19

// migration lists the conversions of records that earlier releases wrote.
func (s *Service) migration() *migration.Migration {
	return &migration.Migration{
		Cluster:        s.ops.Cluster,
		CheckProcesses: s.checkMigratable,
		Steps: []migration.Step{
			{Name: "regenerate the policies of folder keys", Pending: new(keys.FolderCheck).Pending, Run: s.ops.Keys.MigrateFolders},
			{Name: "add PollBackups to the scopes of admin tokens", Pending: keys.HasOldScopes, Run: s.ops.Keys.MigrateScopes},
			{Name: "withdraw ungranted built-in policies", Pending: s.ops.IAM.HasUngranted, Run: s.ops.IAM.WithdrawUngranted},
			{Name: "withdraw ungranted access keys from people", Pending: s.sso.HasUngrantedKeys, Run: s.sso.WithdrawUngrantedKeys},
			{Name: "bind the names in HANGAR_OIDC_ADMINS to admin tokens", Pending: s.sso.HasUnboundTokens, Run: s.sso.BindTokens},
			{Name: "recompute the policies of users", Below: feature.Oldest, Run: s.ops.IAM.RecomputeAll},
			{Name: "keep the leading slashes of buckets", Below: levelOfRelease12, Run: func(ctx context.Context) error {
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
