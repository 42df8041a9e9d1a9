package backup

import (
	"context"
	"fmt"
	"slices"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// predecessor returns the backup that the store's next backup continues, or nil if it begins a lineage.
// A lineage belongs to the cluster that made its newest backup. A store that was restored from it takes
// it over after its promotion: until then, the store may be a drill beside the real one.
func (t *backupRun) predecessor(ctx context.Context, store adminapi.ControlRecords) (*index, error) {
	heads := lineageHeads(t.backups)
	t.owner = store.Cluster
	if i := slices.IndexFunc(heads, func(x *index) bool { return x.Cluster == store.Cluster }); i >= 0 {
		if store.Copied != "" {
			return nil, copyError(t.repository, store)
		}
		return heads[i], nil
	}

	source, err := t.restoredFrom(ctx, heads, store.Restores)
	if err != nil {
		return nil, err
	}
	if source != nil && t.replaces(source.Cluster, store) {
		if source.legacy() {
			t.log.Record(inherited, ledger.Item{Name: source.String(), Detail: fmt.Sprint("once you know that all its data was restored, delete it with --forget ", source.Number)})
		}
		return source, nil
	}
	if len(heads) == 0 || t.options.New {
		return nil, nil
	}

	t.owner = heads[0].Cluster
	location := quoted(t.repository.String())
	advice := "restore them with hangar restore " + location + ", choose another location, or pass --new to keep the backups of both stores there"
	if source != nil && store.Standby {
		advice = "this store was restored from them, and is in standby. If it replaces that store, run hangar promote. In a drill, do not back up to this destination"
	} else if source != nil {
		advice = "this store was restored from them. If it replaces that store permanently, run hangar backup " + location + " once on the server. In a drill, remove the destination from the settings"
	} else if slices.ContainsFunc(t.backups, func(x *index) bool { return x.Cluster == store.Cluster }) {
		advice = "it has taken them over from this store. If it was a drill, find its backups with hangar restore " + location + " --list, and delete them with --forget. Or pass --new to keep the backups of both stores there"
	}
	return nil, fmt.Errorf("%s holds the backups of another store (cluster %s): %s", t.repository, t.owner, advice)
}

// copyError refuses to continue backups that the original of a copied store may still write, under the same
// cluster id.
func copyError(location fmt.Stringer, store adminapi.ControlRecords) error {
	return fmt.Errorf("%s, so this store is in standby, and does not continue the backups in %s. If it replaces the original, stop that one, and run hangar promote", store.Copied, location)
}

// replaces reports whether the store has taken the place of the cluster that it was restored from. A
// store that an earlier release has restored has no standby, and needs one backup on request instead.
func (t *backupRun) replaces(original string, store adminapi.ControlRecords) bool {
	requested := !t.options.Scheduled || t.options.TakeOver
	return slices.Contains(store.Replaced, original) || requested && !store.Standby
}

// restoredFrom returns the head of the lineage from which the whole store was restored, or nil.
func (t *backupRun) restoredFrom(ctx context.Context, heads []*index, r *adminapi.Restores) (*index, error) {
	for _, x := range heads {
		restoring := func(r adminapi.Restore) bool { return r.Cluster == x.Cluster && r.Bucket == "" }
		if r.From == x.Cluster || slices.ContainsFunc(r.Unfinished, restoring) {
			return x, nil
		}
		if !x.legacy() || t.options.New {
			continue
		}

		b, _, err := t.history.read(ctx, t.repository, x.file)
		if err != nil {
			return nil, err
		}
		saved, err := namesOf(b.Control)
		if err != nil {
			return nil, err
		}
		if t.names.descendsFrom(saved) {
			return x, nil
		}
	}
	return nil, nil
}

// descendsFrom recognizes a whole restore by release 1.0, which left no record. Bucket ids are random,
// and only a whole restore brings access keys. It may have been interrupted: see endsLegacyStore.
func (n *bucketNames) descendsFrom(saved *bucketNames) bool {
	missing := map[object.BucketID]bool{}
	for _, id := range saved.ids {
		missing[id] = true
	}
	for _, id := range n.ids {
		delete(missing, id)
	}
	if len(missing) == len(saved.ids) {
		return false
	}

	for id, created := range saved.keysCreated {
		if own, ok := n.keysCreated[id]; ok && own == created {
			return true
		}
	}
	return len(missing) == 0
}

// refuseBeforeLocking fails if the repository belongs to another store, so that the retries of a
// scheduled run do not lock the owner out.
func (t *backupRun) refuseBeforeLocking(ctx context.Context) error {
	store, err := t.from.records(ctx, afterAllRecords)
	if err != nil {
		return err
	}

	last, err := readOne[checkpoint](ctx, t.repository, checkpointFile)
	if isDamage(err) { // the check under the lock decides
		return nil
	}
	if err == nil && last.Backup.Cluster == store.Cluster && store.Copied != "" {
		return copyError(t.repository, store)
	}
	if err != nil || last.Backup.Cluster == store.Cluster {
		return err
	}

	if err := t.open(ctx); err != nil {
		return err
	}
	_, err = t.newBackup(ctx)
	return err
}
