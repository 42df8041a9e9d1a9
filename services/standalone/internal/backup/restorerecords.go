package backup

import (
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
)

// maxRecordsPerRequest keeps a request within its timeout, although the store syncs each record.
const maxRecordsPerRequest = 200

// importControl restores the control state. The revocations need the keyring, and precede all other records.
func (r *restoreRun) importControl(ctx context.Context, records []control.Record) error {
	var keyring, others []control.Record
	for _, saved := range records {
		if control.IsKeyring(saved.Key) {
			keyring = append(keyring, saved)
		} else {
			others = append(others, saved)
		}
	}

	if err := r.importRecords(ctx, keyring); err != nil {
		return err
	}
	if err := r.importRevocations(ctx); err != nil {
		return err
	}
	return r.importRecords(ctx, others)
}

// importRecords restores records in batches, one kind after the other.
func (r *restoreRun) importRecords(ctx context.Context, records []control.Record) error {
	for _, stage := range control.Stages(records) {
		stage = slices.DeleteFunc(stage, func(saved control.Record) bool {
			alias, isAlias := strings.CutPrefix(saved.Key, "alias.")
			return isAlias && r.absent[bucketKey(r.names.global[alias])]
		})
		all := batches(stage, maxRecordsPerRequest, func(saved control.Record) int { return len(saved.Key) + len(saved.Value) })
		if err := forEach(ctx, parallelFiles, all, func(ctx context.Context, some []control.Record) error {
			return isolate(some, func(some []control.Record) error { return r.importBatch(ctx, some) }, r.recordRefused)
		}); err != nil {
			return err
		}
	}
	return nil
}

func (r *restoreRun) importBatch(ctx context.Context, records []control.Record) error {
	r.lock.renew(ctx)
	whole := r.options.Bucket == ""
	answer, err := r.to.importRecords(ctx, adminapi.ControlRecords{
		Cluster: r.backup.Cluster, Records: records, Revive: r.options.Revive || !whole, Settings: r.options.Settings,
	})
	if err != nil {
		return err
	}

	r.records.Add(int64(len(records)))
	r.log.Add(ledger.Group{Outcome: recordRestored, Count: int64(len(records) - len(answer.Deleted) - len(answer.Kept))})
	if whole && answer.MissingKey != "" {
		r.log.Record(keyMissing, ledger.Item{Name: "the secrets of access keys", Detail: answer.MissingKey})
	}

	for _, name := range answer.Replaced {
		r.log.Record(bucketReplaced, ledger.Item{Name: name})
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	for _, key := range answer.Deleted {
		r.absent[key], r.deleted = true, append(r.deleted, key)
		r.log.Record(recordDeleted, ledger.Item{Name: r.names.record(key)})
	}

	for _, k := range answer.Kept {
		r.recordDiffering(k)
	}
	return nil
}

// recordDiffering reports an existing record that differs from the backup. The caller holds r.mu.
func (r *restoreRun) recordDiffering(k adminapi.KeptRecord) {
	outcome, advice := recordDiffers, ""
	switch {
	case k.Why != "":
		outcome, advice = settingRefused, k.Why
	case control.IsBucket(k.Key) && !r.options.Settings && !slices.Equal(k.Fields, []string{"keys"}):
		advice = "--settings restores the settings"
	}
	if i := slices.Index(k.Fields, "keys"); i >= 0 && control.IsBucket(k.Key) {
		k.Fields[i] = "permissions of keys"
	}
	d := Differing{What: r.names.record(k.Key), Fields: k.Fields, Why: k.Why}
	r.differing = append(r.differing, d)
	r.log.Record(outcome, ledger.Item{Name: strings.Join(d.Fields, ", ") + " of " + d.What, Detail: advice})
}

func (r *restoreRun) recordRefused(saved control.Record, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.absent[saved.Key] = true
	r.log.Record(itemRefused, failure(r.names.record(saved.Key), err))
}

// isolate sends a batch. If the store refuses the batch because of an item, isolate halves it until the
// item is found, so that the other items get through. Sending must be idempotent.
func isolate[T any](items []T, send func([]T) error, refused func(T, error)) error {
	err := send(items)
	switch {
	case !concernsItem(err):
		return err
	case len(items) == 1:
		refused(items[0], err)
		return nil
	}
	if err := isolate(items[:len(items)/2], send, refused); err != nil {
		return err
	}
	return isolate(items[len(items)/2:], send, refused)
}
