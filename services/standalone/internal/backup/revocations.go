package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
)

// maxRevocationsPerRequest keeps a request short, although fingerprints are slow to compute.
const maxRevocationsPerRequest = 20

// importRevocations repeats the revocations of configured keys in another store, whose apply file or
// variables may have created those keys with their old secrets. The restore of one bucket changes no
// keys, so it stops at such a key, unless RestoreOptions.Revive is set.
func (r *restoreRun) importRevocations(ctx context.Context) error {
	oneBucket := r.options.Bucket != ""
	if oneBucket && r.options.Revive {
		return nil
	}

	keys := map[string]control.Record{}
	for _, record := range r.backup.Control {
		if id, isKey := record.KeyID(); isKey {
			keys[id] = record
		}
	}

	var affected []string
	for left, more := r.backup.Revocations.Withdrawn, true; more; {
		n := min(len(left), maxRevocationsPerRequest)
		revoke := selectRevocations(r.backup.Revocations, keys, left[:n])
		left, more = left[n:], n < len(left)
		revoke.AsOf, revoke.Last, revoke.DryRun = r.backup.Began, !more, oneBucket

		r.lock.renew(ctx)
		answer, err := r.to.importRecords(ctx, adminapi.ControlRecords{Cluster: r.backup.Cluster, Records: []control.Record{}, Revoke: &revoke})
		if err != nil {
			return err
		}
		affected = append(affected, answer.Revoked...)
	}

	if oneBucket && len(affected) > 0 {
		return fmt.Errorf("the bucket was not restored, because access keys of this store have secrets that the original has revoked: %s. "+
			"Run hangar key rotate ID --keep 0 for each, and repeat the restore, or pass --revive to let those secrets read the bucket", strings.Join(affected, ", "))
	}
	for _, id := range affected {
		r.log.Record(secretRevoked, ledger.Item{Name: id})
	}
	return nil
}

// selectRevocations returns the request that repeats the revocations of some keys.
func selectRevocations(all adminapi.Revocations, keys map[string]control.Record, ids []string) (out adminapi.Revoke) {
	out.Revocations = adminapi.Revocations{Withdrawn: ids, Secrets: map[string][]string{}}
	for _, id := range ids {
		if secrets := all.Secrets[id]; len(secrets) > 0 {
			out.Revocations.Secrets[id] = secrets
		}
		if slices.Contains(all.Revoked, id) {
			out.Revocations.Revoked = append(out.Revocations.Revoked, id)
		}
		if record, exists := keys[id]; exists {
			out.Keys = append(out.Keys, record)
		}
	}
	return out
}
