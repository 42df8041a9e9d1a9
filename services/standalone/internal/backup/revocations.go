package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
)

// importRevocations passes the revocations of configured keys on to another store. That store's apply
// file or variables may already have created those keys, and Hangar cannot tell a revoked secret from
// a new secret. So the restore stops at such a key, unless RestoreOptions.Revive is set.
func (r *restoreRun) importRevocations(ctx context.Context) error {
	saved := r.backup.Revocations
	if r.options.Bucket != "" || len(saved.Withdrawn) == 0 {
		return nil
	}

	store, err := r.to.records(ctx, beforeAllRecords)
	if err != nil {
		return err
	}
	if store.Cluster == r.backup.Cluster || slices.Contains(store.Replaced, r.backup.Cluster) {
		return nil // the store has its own, newer revocations
	}
	if !r.options.Revive {
		if err := r.checkWithdrawnKeys(store); err != nil {
			return err
		}
	}

	_, err = r.to.importRecords(ctx, adminapi.ControlRecords{Cluster: r.backup.Cluster, Records: []control.Record{}, Revocations: saved})
	return err
}

// checkWithdrawnKeys returns an error if the store has a key that the backup has revoked.
func (r *restoreRun) checkWithdrawnKeys(store adminapi.ControlRecords) error {
	existing, err := namesOf(store.Records)
	if err != nil {
		return err
	}

	var ids []string
	advice := "repeat the restore"
	for _, id := range r.backup.Revocations.Withdrawn {
		if _, inBackup := r.names.keysCreated[id]; inBackup {
			if r.hasOtherCredentials("key." + id) {
				ids = append(ids, id)
				advice = "repeat the restore with --revive, which brings them back as in the backup"
			}
			continue
		}

		_, exists := existing.keysCreated[id]
		if exists && !slices.Contains(store.Revocations.Revoked, id) { // else created again on purpose
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		return nil
	}

	return fmt.Errorf("no bucket was restored, because this store has access keys that the original had deleted, rotated or disabled: %s. "+
		"If they have their old secrets, run hangar key delete for each, and %s. If their secrets are new, keep them with --revive",
		strings.Join(ids, ", "), advice)
}

// hasOtherCredentials reports whether a key's secret or validity differs from the backup's.
func (r *restoreRun) hasOtherCredentials(key string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.differing, func(d Differing) bool {
		return d.What == r.names.record(key) && (slices.Contains(d.Fields, "secret") || slices.Contains(d.Fields, "expiration"))
	})
}
