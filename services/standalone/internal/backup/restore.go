package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

// RestoreOptions select the backup and the data to restore.
type RestoreOptions struct {
	// Number selects a backup, and AsOf the last backup that began no later than this time. If both are
	// zero, the newest backup is restored.
	Number int
	AsOf   time.Time
	// Bucket is the name or the id of a single bucket to restore. If Bucket is empty, the whole store
	// is restored.
	Bucket string
	// Prefix limits the restore of a single bucket to keys with this prefix.
	Prefix string
	// Revive also restores access keys, tokens and buckets that were deleted in this cluster.
	Revive bool
	// Overwrite replaces objects that have changed since the backup.
	Overwrite bool
	// Settings restores the settings of existing buckets.
	Settings bool
	// Progress works like Options.Progress.
	Progress func(Progress)
}

// Restored is the result of Restore.
type Restored struct {
	Backup *Backup
	Progress
	// Ledger decides whether the restore has succeeded. The fields below repeat parts of it, for the
	// scripts that read them.
	Ledger ledger.Report
	// Written counts the rows that were added or replaced, and Mended the repaired objects.
	Written, Mended int64
	// KeptCount counts the rows that have changed since the backup. Kept holds the first keys, and
	// Unreadable the keys that are unreadable in their changed state.
	KeptCount        int64
	Kept, Unreadable []string
	// Spoiled names the first objects and row files for which the backup is damaged.
	Spoiled []string
	// Unversioned counts the versions that were left out because their bucket has no versioning.
	Unversioned int64
	// MissingKeys say which root keys the store needs to decrypt the backup's data.
	MissingKeys []string
	// Deleted names the records that were not restored because this cluster has deleted them.
	Deleted []string
	// Set lists the buckets and access keys with settings that still differ from the backup.
	Set []Differing
	// Standby means that the restored data awaits hangar promote.
	Standby bool
}

// Differing names a bucket or an access key, and the fields in which it differs from the backup. If
// restoring the fields failed, the field Why gives the reason.
type Differing struct {
	What   string
	Fields []string
	Why    string
}

// restoreRun is the state of one call of Restore.
type restoreRun struct {
	from    Repository
	lock    *readLock
	to      Store
	options RestoreOptions
	backup  *Backup
	names   *bucketNames
	slots   *semaphore.Weighted
	log     *ledger.Ledger

	counters
	written atomic.Int64
	standby bool

	mu sync.Mutex
	// absent holds the keys of the records that the store has refused or deleted. Guarded by mu while
	// records are imported, like deleted and differing.
	absent    map[string]bool
	deleted   []string
	differing []Differing
}

// Restore restores a backup into a store, and goes on after an item that fails. It can be repeated, and
// skips data that the store already has. Until a restore has brought all of its data into the store,
// the store's backups are marked, so that they do not take the place of the real one.
func Restore(ctx context.Context, from Repository, to Store, o RestoreOptions) (out Restored, err error) {
	s := newSession(from)
	if s.format, err = checkRepository(ctx, from); err != nil {
		return out, err
	}

	raw, _ := unwrap(from)
	lock := &readLock{lease: newLease(raw), log: &s.log}
	defer lock.release(ctx)
	lock.renew(ctx)
	if s.history, err = readHistory(ctx, from); err != nil {
		return out, err
	}

	store, err := to.records(ctx, afterAllRecords)
	if e, ok := errors.AsType[*adminclient.Error](err); err != nil && (!ok || !e.Refused()) { // a token may be limited to imports
		return out, err
	}

	x, err := s.choose(from, o, store.Cluster, &s.log)
	if err != nil {
		return out, err
	}

	r := &restoreRun{from: from, lock: lock, to: to, options: o, log: &s.log, slots: semaphore.NewWeighted(parallelBlocks), absent: map[string]bool{}}
	if r.backup, _, err = s.read(ctx, from, x.file); err != nil {
		return out, err
	}
	if r.names, err = namesOf(r.backup.Control); err != nil {
		return out, err
	}

	stop := report(reportEvery, o.Progress, r.progress)
	err = r.run(ctx)
	stop()
	return r.result(), err
}

func (r *restoreRun) run(ctx context.Context) error {
	records, buckets, err := r.selection()
	if err != nil {
		return err
	}

	this := adminapi.Restore{Cluster: r.backup.Cluster, Backup: r.backup.Number, Source: r.from.String(), Prefix: r.options.Prefix}
	if r.options.Bucket != "" {
		this.Bucket = buckets[0].Bucket.String()
	}
	if _, err := r.to.importRows(ctx, adminapi.RowsImport{Begin: &this}); err != nil {
		return err
	}

	r.recordGaps(buckets)
	if err := r.importControl(ctx, records); err != nil {
		return err
	}

	buckets = slices.DeleteFunc(slices.Clone(buckets), func(c Contents) bool { return r.absent[bucketKey(c.Bucket)] })
	if err = r.notify(ctx, buckets, false); err == nil {
		err = r.buckets(ctx, records, buckets)
	}
	if err != nil { // the end is announced all the same, because some rows may have been written
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
	}
	if err := cmp.Or(err, r.notify(ctx, buckets, true)); err != nil {
		return err
	}

	result := r.log.Report()
	if result.Of(rowDamaged).Count+result.Of(itemRefused).Count+result.Of(newerUnread).Count+result.Of(backupPartial).Count > 0 {
		r.log.Record(restoreOpen, ledger.Item{Name: "repeat it, or accept the store as it is with hangar restore " + quoted(this.Source) + " --abandon"})
		return nil
	}
	if p := r.progress(); this.Prefix != "" && p.Objects+p.Versions == 0 {
		r.log.Record(nothingMatched, ledger.Item{Name: "--prefix " + shell.Quote(this.Prefix)})
	}
	_, err = r.to.importRows(ctx, adminapi.RowsImport{Finish: &this})
	return err
}

// Abandon declares a store's unfinished restores finished, and returns them.
func Abandon(ctx context.Context, s Store) ([]adminapi.Restore, error) {
	store, err := s.records(ctx, afterAllRecords)
	if err != nil {
		return nil, err
	}
	for _, r := range store.Restores.Unfinished {
		if _, err := s.importRows(ctx, adminapi.RowsImport{Finish: &r}); err != nil {
			return nil, err
		}
	}
	return store.Restores.Unfinished, nil
}

// restoreCommand returns the command that repeats a restore.
func restoreCommand(r adminapi.Restore) string {
	text := fmt.Sprintf("hangar restore %s --backup %d", quoted(r.Source), r.Backup)
	if r.Bucket != "" {
		text += " --bucket " + shell.Quote(r.Bucket)
	}
	if r.Prefix != "" {
		text += " --prefix " + shell.Quote(r.Prefix)
	}
	return text
}

// selection returns the control state records and the buckets to restore. For a single bucket, these
// are its record, its aliases and the keyring, but no access keys, so that deleted keys stay deleted.
func (r *restoreRun) selection() (records []control.Record, _ []Contents, err error) {
	b, name := r.backup, r.options.Bucket
	if name == "" {
		return b.Control, b.Buckets, nil
	}

	id, ok := r.names.global[name]
	if !ok {
		id, err = object.ParseBucketID(name)
	}

	i := slices.IndexFunc(b.Buckets, func(c Contents) bool { return c.Bucket == id })
	if i < 0 || err != nil {
		return nil, nil, fmt.Errorf("the backup of %s has no bucket %q", b.Began.Format(time.DateTime), name)
	}

	for _, saved := range b.Control {
		alias, isAlias := strings.CutPrefix(saved.Key, "alias.")
		if control.IsKeyring(saved.Key) || saved.Key == bucketKey(id) || isAlias && r.names.global[alias] == id {
			records = append(records, saved)
		}
	}
	return records, b.Buckets[i : i+1], nil
}

// recordGaps records the selected data that the backup is known to lack.
func (r *restoreRun) recordGaps(buckets []Contents) {
	selected := func(bucket string) bool {
		return r.options.Bucket == "" || bucket == "" || bucket == buckets[0].Bucket.String()
	}
	for _, unfinished := range r.backup.Restoring {
		if selected(unfinished.Bucket) {
			r.log.Record(backupPartial, ledger.Item{Name: "for the remaining data, run " + restoreCommand(unfinished)})
		}
	}

	for _, name := range r.backup.Unreadable {
		if bucket, key, _ := strings.Cut(name, "/"); selected(bucket) && strings.HasPrefix(key, r.options.Prefix) {
			r.log.Record(rowOmitted, ledger.Item{Name: name})
		}
	}

	// The objects that the index does not name may be among the selected ones.
	r.log.Add(ledger.Group{Outcome: rowOmitted, Count: max(0, r.backup.Omitted-int64(len(r.backup.Unreadable)))})
}

// notify announces the beginning or the end of a restore. At the end, it records the buckets that have
// no name in the store although they have one in the backup.
func (r *restoreRun) notify(ctx context.Context, buckets []Contents, ended bool) error {
	for more := true; more; more = len(buckets) > 0 {
		n := min(len(buckets), maxRecordsPerRequest)
		notice := adminapi.RestoreNotice{BackupBegan: r.backup.Began, Ended: ended && n == len(buckets)}
		for _, c := range buckets[:n] {
			notice.Buckets = append(notice.Buckets, c.Bucket)
		}

		answer, err := r.to.importRows(ctx, adminapi.RowsImport{Notice: &notice})
		if err != nil {
			return err
		}

		r.standby = answer.Standby
		for _, id := range answer.Unnamed {
			if name := r.names.shown[id]; ended && name != "" {
				r.log.Record(bucketUnnamed, ledger.Item{Name: name, Detail: "name it with hangar bucket alias " + id.String() + " NAME"})
			}
		}
		buckets = buckets[n:]
	}
	return nil
}

func (r *restoreRun) result() Restored {
	l := r.log.Report()
	keys := func(outcomes ...ledger.Outcome) (keys []string, count int64) {
		for _, o := range outcomes {
			count += l.Of(o).Count
			for _, name := range l.Of(o).Names() {
				_, key, _ := strings.Cut(name, "/")
				keys = append(keys, key)
			}
		}
		return keys, count
	}

	out := Restored{
		Backup: r.backup.Summary(), Progress: r.progress(), Ledger: l, Written: r.written.Load(), Mended: l.Of(rowRepaired).Count,
		Unversioned: l.Of(rowUnversioned).Count, Deleted: append([]string{}, r.deleted...), Set: r.differing, Standby: r.standby,
	}
	out.Kept, out.KeptCount = keys(rowChanged, itemChanged, rowNotReplaced, rowUnreadable)
	out.Unreadable, _ = keys(rowUnreadable)
	out.Spoiled, _ = keys(rowDamaged)
	for _, item := range l.Of(keyMissing).Items {
		if !slices.Contains(out.MissingKeys, item.Detail) {
			out.MissingKeys = append(out.MissingKeys, item.Detail)
		}
	}
	return out
}
