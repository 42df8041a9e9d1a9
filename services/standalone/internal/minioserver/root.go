package minioserver

import (
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
)

// ownerSpace replaces each space of a key id in datadir.Access.Owners. No id contains an equals
// sign.
const ownerSpace = "="

func ownerField(id string) string { return strings.ReplaceAll(id, " ", ownerSpace) }

// Root is the owner key of a store, the counterpart of MinIO's root user.
type Root struct {
	ID, Secret string
	// Disabled, unless empty, is the id of a disabled root user, whom this key replaces.
	Disabled string
	// Buckets are created with Settings, unless they exist or were deleted.
	Buckets  []string
	Settings []setting.Change
}

// Owners returns the value of datadir.Access.Owners for the configured keys.
func (r Root) Owners() string {
	return strings.TrimSpace(ownerField(r.ID) + " " + ownerField(r.Disabled))
}

// Bootstrap creates the cluster, the owner key and its buckets, unless they already exist. before is
// the content of the access file in the data directory dir, with the current admin token.
func (r Root) Bootstrap(ctx context.Context, adm *admin.Service, dir string, before datadir.Access, in admin.BootstrapInput) (made admin.Bootstrapped, err error) {
	owner := admin.Owner{ID: r.ID, Secret: r.Secret, Buckets: r.Buckets, Settings: r.Settings}
	for id := range strings.FieldsSeq(before.Owners) {
		owner.Former = append(owner.Former, strings.ReplaceAll(id, ownerSpace, " "))
	}
	if in.Bucket != "" {
		owner.Buckets = append(slices.Clone(owner.Buckets), in.Bucket)
	}
	// Record the new owner key before creating it. Even after a crash, a later change of the owner
	// key must revoke this key.
	if !strings.HasSuffix(" "+before.Owners, " "+r.Owners()) {
		before.Owners = before.Owners + " " + r.Owners()
		if err := datadir.WriteAccess(dir, before); err != nil {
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
	if root := r.Disabled; root != "" {
		// The configured password may be the well-known default, so it is not stored.
		if _, err := adm.Own(ctx, admin.Owner{ID: root, Secret: catalog.NewSecret(), Disabled: true}); err != nil {
			return made, err
		}
		owner.Former = slices.DeleteFunc(owner.Former, func(id string) bool { return id == root })
	}
	made.Key, err = adm.Own(ctx, owner)
	return made, err
}
