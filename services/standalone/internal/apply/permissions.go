package apply

import (
	"errors"
	"slices"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func permissionsText(p adminv2.BucketPerm) string {
	if p == (adminv2.BucketPerm{}) {
		return ""
	}
	return applyfile.Inline("", applyfile.Permissions(p))
}

func (b *bucketPlan) planPermissions() error {
	var batches permissionBatches
	for _, id := range allKeys(b.have.Permissions, b.want.Permissions) {
		list, declared := b.want.Permissions[id]
		if declared {
			at := b.path.With("permissions", id)
			if err := b.useKey(id, at); errors.Is(err, errSkipped) {
				continue
			} else if err != nil {
				return err
			}
			if k := b.store.keys[id]; k != nil && (k.Owner || k.Info.Parent != "") {
				return b.file.Errorf(at, "the root user and service accounts take no permissions of their own")
			}
		}

		have := applyfile.Flags(b.have.Permissions[id])
		want := applyfile.Flags(list)
		c, differs := b.diff(permissionsPart(id), permissionsText(have), permissionsText(want), declared)
		if !differs {
			continue
		}

		extra := catalog.Permission(have).Without(catalog.Permission(want))
		missing := catalog.Permission(want).Without(catalog.Permission(have))
		if extra != (catalog.Permission{}) { // a later round grants the missing permissions
			batches.add(phaseRevoke, id, extra, c)
		} else {
			batches.add(phaseGrant, id, missing, c)
		}
	}

	for _, batch := range batches {
		batch.request.BucketID = b.id
		change := adminclient.AllowBucketKey
		if batch.phase == phaseRevoke {
			change = adminclient.DenyBucketKey
		}
		b.add(batch.phase, b.call(change(batch.request).Request), batch.changes...)
	}
	return b.planGroups()
}

// permissionBatch changes the permissions of several keys at once, because each request rewrites the
// bucket's whole record.
type permissionBatch struct {
	phase   phase
	request adminv2.PermissionBatch
	changes []Change
}

type permissionBatches []*permissionBatch

func (all *permissionBatches) add(at phase, keyID string, p catalog.Permission, c Change) {
	flags := adminv2.BucketPermChange(p)
	for _, batch := range slices.Backward(*all) {
		if batch.phase != at || *batch.request.Permissions != flags {
			continue
		}
		larger := batch.request
		larger.MoreAccessKeyIDs = append(larger.MoreAccessKeyIDs, keyID)
		if !larger.Fits() {
			break
		}
		batch.request = larger
		batch.changes = append(batch.changes, c)
		return
	}
	first := adminv2.PermissionChange{AccessKeyID: keyID, Permissions: &flags}
	*all = append(*all, &permissionBatch{at, adminv2.PermissionBatch{PermissionChange: first}, []Change{c}})
}
