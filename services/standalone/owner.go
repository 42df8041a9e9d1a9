package standalone

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
)

// ownerSpace replaces each space of a key id in datadir.Access.Owners. No id contains an equals
// sign.
const ownerSpace = "="

func ownerField(id string) string { return strings.ReplaceAll(id, " ", ownerSpace) }

// owners returns the value of datadir.Access.Owners for the configured keys.
func (c *Config) owners() string {
	return strings.TrimSpace(ownerField(c.AccessKey) + " " + ownerField(c.disabledRoot))
}

// bucketSettings returns the settings for the buckets of the store's owner (root user). The
// settings are the same as for buckets that S3 clients create.
func (c *Config) bucketSettings() []setting.Change {
	if c.Gateway.IgnoreACLs && !c.Gateway.ACLs {
		return setting.IgnoredLists()
	}
	return nil
}

// bootstrap creates the cluster, the first access key and the first bucket, unless they already
// exist. With Config.Owned, the key is an owner key, the counterpart of MinIO's root user.
func (s *server) bootstrap(ctx context.Context, adm *admin.Service, before datadir.Access, in admin.BootstrapInput) (made admin.Bootstrapped, err error) {
	if !s.c.Owned {
		return adm.Bootstrap(ctx, in)
	}
	s.t.Health.Warn("minio-settings", func() []string { return s.c.minioProblems })

	owner := admin.Owner{ID: in.AccessKey, Secret: in.SecretKey, Buckets: s.c.Buckets, Settings: s.c.bucketSettings()}
	for id := range strings.FieldsSeq(before.Owners) {
		owner.Former = append(owner.Former, strings.ReplaceAll(id, ownerSpace, " "))
	}
	if in.Bucket != "" {
		owner.Buckets = append(slices.Clone(owner.Buckets), in.Bucket)
	}
	// Record the new owner key before creating it. Even after a crash, a later change of the owner
	// key must revoke this key.
	if !strings.HasSuffix(" "+before.Owners, " "+s.c.owners()) {
		before.Owners = before.Owners + " " + s.c.owners()
		before.AdminToken = s.c.Admin.Token
		if err := datadir.WriteAccess(s.c.Dir, before); err != nil {
			return made, err
		}
	}
	in.AccessKey = ""
	in.SecretKey = ""
	in.Bucket = ""
	in.LeaveKeys = true
	if made, err = adm.Bootstrap(ctx, in); err != nil {
		return made, err
	}
	if root := s.c.disabledRoot; root != "" {
		// The configured password may be the well-known default, so it is not stored.
		if _, err := adm.Own(ctx, admin.Owner{ID: root, Secret: catalog.NewSecret(), Disabled: true}); err != nil {
			return made, err
		}
		owner.Former = slices.DeleteFunc(owner.Former, func(id string) bool { return id == root })
	}
	if made.Key, err = adm.Own(ctx, owner); err != nil {
		return made, err
	}
	warnings, err := takeover.Audit(cmp.Or(s.c.takeoverDir, s.c.Dir), s.mirror.View())
	s.c.Notices = append(s.c.Notices, warnings...)
	return made, err
}
