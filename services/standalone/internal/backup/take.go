package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Options of a backup.
type Options struct {
	// Init allows the backup to initialize an empty repository.
	Init bool
	// New is like Init. It also allows a backup beside those of another store, and a backup of a store
	// that has become empty.
	New bool
	// Keep is how long backups are kept; 0 keeps all backups.
	Keep time.Duration
	// Verify selects files that are read back first. Damaged data is copied again if the store still
	// has it.
	Verify Share
	// Budget limits the files that are read back after the backup. The next run continues behind them.
	Budget Budget
	// Scheduled marks a run by a process that is configured with the destination. It creates a directory
	// only with New, and continues the backups that the store was restored from only with TakeOver.
	Scheduled, TakeOver bool
	// Now is the clock that dates the backup; nil means the store's.
	Now func() time.Time
	// CurrentOnly leaves out noncurrent versions and delete markers.
	CurrentOnly bool
	// Level, unless 0, is the feature level of the previous release, which must be able to restore the backup.
	Level feature.Level
	// Progress, if not nil, is called periodically. The callback must not block.
	Progress func(Progress)
}

// Taken is the result of Take.
type Taken struct {
	Backup *Backup
	Progress
	// Ledger decides whether the run has succeeded. The counts below are derived from it.
	Ledger ledger.Report
	// Damaged counts the damaged files, and Lacking the backups that are still incomplete.
	Damaged, Lacking int64
	// Dropped counts the pruned backups, and Freed the files that pruning deleted.
	Dropped, Freed int64
}

// backupRun is the state of one call of Take.
type backupRun struct {
	*session
	from    Store
	options Options
	names   *bucketNames
	// now dates the backup. newBackup sets it.
	now func() time.Time
	// last is the backup that this one continues, or nil, and previous holds its row files.
	last     *index
	previous map[object.BucketID][]RowFile
	// previousComplete means that the repository is known to have all files of that backup.
	previousComplete bool
	// owner is the cluster that the repository belongs to, once that is known.
	owner    string
	verified verification
	// mayBeEmpty allows a backup without any rows.
	mayBeEmpty bool
	slots      *semaphore.Weighted
	// writing keeps objects that share a block from uploading it at the same time.
	writing remote.KeyLocks
	// written is the new backup, once it is durable.
	written *index
	// confirmed is the time by which backups age. It is zero, so that none expires, while the store's
	// clock is in doubt.
	confirmed time.Time

	// counters and attempt start again when the copy is repeated after pruning.
	counters
	attempt *ledger.Ledger
}

// Take backs up a store, prunes old backups, verifies files as the options say, and records the result
// in the store. An error means that no backup was written; all other failures are in Taken.Ledger.
func Take(ctx context.Context, from Store, to Repository, o Options) (out Taken, err error) {
	t := &backupRun{session: newSession(to), from: from, options: o, slots: semaphore.NewWeighted(parallelBlocks)}
	t.pages = t.readPage
	t.writesSummaries = true

	stopHeartbeat := t.startHeartbeat(ctx)
	stop := report(reportEvery, o.Progress, func() Progress { return t.withFileCounts(t.progress()) })
	err = t.start(ctx)
	stop()
	stopHeartbeat()

	if t.written != nil {
		out.Backup = t.written.Backup
		if err != nil {
			t.log.Record(upkeepFailed, failure(to.String(), err))
		}
		err = nil
	} else if isFull(err) {
		err = fmt.Errorf("%w; to free space, pass a shorter --keep, or delete backups with --forget NUMBER", err)
	} else if o.Scheduled {
		err = explainSandbox(directoryOf(to), explainOwner(directoryOf(to), err))
	}

	if err := from.Record(ctx, t.finalReport(err)); err != nil {
		t.log.Record(notRecorded, failure("the console will not show this backup", err))
	}
	r := t.log.Report()
	out.Ledger = r
	out.Progress = t.withFileCounts(t.progress())
	out.Damaged, out.Lacking, out.Dropped, out.Freed = r.Of(fileDamaged).Count, r.Of(backupBroken).Count, r.Of(backupPruned).Count, r.Of(fileFreed).Count
	return out, err
}

// readPage reads a manifest from the store if it is still there, which saves a billed request.
func (t *backupRun) readPage(ctx context.Context, l *list, page int) (*adminapi.Row, error) {
	row, err := t.from.listPage(ctx, l, page)
	if errors.Is(err, errListGone) || concernsItem(err) {
		return pagesIn(t.repository)(ctx, l, page)
	}
	return row, err
}

// start runs the backup under the repository's lock.
func (t *backupRun) start(ctx context.Context) error {
	if t.options.Scheduled && !t.options.New {
		// A new directory could end up on the disk below a mount point.
		if dir := directoryOf(t.repository); dir != "" {
			if _, err := os.Stat(dir); err != nil {
				return fmt.Errorf("%w: mount the backup disk; before the first backup, create the directory on it", err)
			}
		}
	}
	if t.options.Scheduled && !t.options.TakeOver {
		if err := t.refuseBeforeLocking(ctx); err != nil {
			return err
		}
	}
	return t.exclusively(ctx, t.options.New || t.options.Init, func() error { return t.run(ctx) })
}

func (t *backupRun) run(ctx context.Context) error {
	b, err := t.newBackup(ctx)
	if err != nil {
		return err
	}
	t.warnOfDataDir()
	if err := restrictPlaintext(t.repository); err != nil {
		return err
	}
	if err := t.refuseOwnBucket(ctx); err != nil {
		return err
	}
	if err := t.takeInventory(ctx); err != nil {
		return err
	}

	verify := t.options.Verify.Of > 0
	if verify {
		if err := t.verifyShare(ctx, t.options.Verify); err != nil {
			return err
		}
	}
	if t.options.Budget == (Budget{}) {
		return t.backUp(ctx, b, verify)
	}
	return t.backUpThenVerify(ctx, b)
}

// backUpThenVerify reads files back only after a successful backup, so that retries do not download them.
// If it finds damage, a second backup copies the data again.
func (t *backupRun) backUpThenVerify(ctx context.Context, b *Backup) error {
	if err := t.loadVerification(ctx); err != nil {
		return err
	}

	// Checking all backups reads all summaries, so it needs a reason.
	check := t.beginsCycle() || !t.matchesCheckpoint() || len(t.savedDamage) > 0 || t.unreadIndex() != nil
	if err := t.backUp(ctx, b, check); err != nil {
		return err
	}
	if err := t.verifyWithinBudget(ctx); err != nil || t.matchesCheckpoint() {
		return err
	}

	b, err := t.newBackup(ctx)
	if err != nil {
		return err
	}
	return t.backUp(ctx, b, true)
}

// backUp writes a backup and prunes. A full repository is pruned first.
func (t *backupRun) backUp(ctx context.Context, b *Backup, check bool) (err error) {
	if err = t.take(ctx, b); isFull(err) && t.prunes(b) {
		if e := t.prune(ctx, t.expired(b.Lineage, t.options.Keep, t.confirmed), true); e != nil || t.log.Report().Of(fileFreed).Count == 0 {
			return errors.Join(err, e, t.log.Report().Err())
		}
		err = t.take(ctx, b)
	}

	if err != nil {
		return err
	}
	return t.upkeep(ctx, b, check)
}

func (t *backupRun) prunes(b *Backup) bool { return t.options.Keep > 0 && len(b.Restoring) == 0 }

// matchesCheckpoint reports whether the repository has exactly the files that the last backup left.
func (t *backupRun) matchesCheckpoint() bool {
	digest, _ := t.files.digest()
	return t.checkpoint != nil && t.checkpoint.Files == digest
}

// newBackup begins the index of the next backup, unless the repository is not one for this store.
func (t *backupRun) newBackup(ctx context.Context) (*Backup, error) {
	b := &Backup{Number: 1}
	if len(t.backups) > 0 {
		b.Number = t.backups[len(t.backups)-1].Number + 1
	}
	store, err := t.from.records(ctx, beforeAllRecords)
	if err != nil {
		return nil, err
	}
	t.followStoreClock(store)
	b.Began = t.now().UTC()
	b.DateInDoubt = store.TimeInDoubt
	b.DateConfirmed = !store.TimeInDoubt && !store.ConfirmedTime.IsZero()
	b.Cluster, b.Region, b.Control = store.Cluster, store.Region, store.Records
	b.Revocations = store.Revocations
	b.noteRestores(store.Restores)
	t.confirmTime(b.Began, *store.ConfirmedTime)
	b.Confirmed = new(t.confirmed)
	if t.names, err = namesOf(b.Control); err != nil {
		return nil, err
	}
	if t.options.Level != 0 {
		b.Control = t.downgradeRecords(b.Control)
		if t.names, err = namesOf(b.Control); err != nil {
			return nil, err
		}
	}

	if t.last, err = t.predecessor(ctx, store); err != nil {
		return nil, err
	}
	switch {
	case t.last != nil:
		b.Lineage = t.last.Lineage
		t.mayBeEmpty = len(t.last.rows) == 0
	case len(t.backups) > 0:
		b.Lineage = b.Number
	default:
		t.mayBeEmpty = true
	}
	return b, nil
}

// noteRestores adds the store's unfinished restores to b.Restoring.
func (b *Backup) noteRestores(r *adminapi.Restores) {
	for _, restore := range r.Unfinished {
		if !slices.Contains(b.Restoring, restore) {
			b.Restoring = append(b.Restoring, restore)
		}
	}
}

// refuseOwnBucket fails if a new repository is inside the store, and warns of an existing one.
// A store has many addresses, so the proof is that the store contains this run's lock file.
func (t *backupRun) refuseOwnBucket(ctx context.Context) error {
	raw, _ := unwrap(t.repository)
	b, ok := raw.(*bucket)
	if !ok || t.lease.current == "" {
		return nil
	}
	ids := t.names.local[b.bucket]
	if id, ok := t.names.global[b.bucket]; ok {
		ids = append(ids, id)
	} else if id, err := object.ParseBucketID(b.bucket); err == nil {
		ids = append(ids, id)
	}
	var locks []adminapi.RowName
	for _, id := range ids {
		locks = append(locks, adminapi.RowName{Table: uint8(metaapi.Objects), Bucket: id, Key: []byte(b.prefix + t.lease.current)})
	}
	rows, err := t.from.rows(ctx, locks)
	if cmp.Or(rows...) == nil {
		return err
	}

	const advice = "set AWS_ENDPOINT_URL and the credentials to those of another S3 server"
	if len(t.backups) == 0 {
		return fmt.Errorf("%s is in this store itself, and would be lost with it: %s", b, advice)
	}
	t.log.Record(insideStore, ledger.Item{Name: b.String(), Detail: advice})
	return nil
}

// warnOfDataDir records a repository that lies in a data directory.
func (t *backupRun) warnOfDataDir() {
	dir := directoryOf(t.repository)
	if dir == "" {
		return
	}
	if data := enclosingDataDir(dir); data != "" {
		t.log.Record(insideStore, ledger.Item{Name: dir, Detail: "move it from the data directory " + data + " to another disk"})
	}
}

// loadPrevious reads the row files that the backup may reuse.
func (t *backupRun) loadPrevious(ctx context.Context) (err error) {
	t.previous = map[object.BucketID][]RowFile{}
	if t.last == nil {
		return nil
	}

	var b *Backup
	t.previousComplete = t.matchesCheckpoint() && t.checkpoint.File == t.last.file
	if t.previousComplete {
		b = &t.checkpoint.Backup
	} else if b, _, err = t.history.read(ctx, t.repository, t.last.file); err != nil {
		return err
	}

	for _, c := range b.Buckets {
		t.previous[c.Bucket] = c.Rows
	}
	return nil
}

// take copies the store's data, and then writes the index.
func (t *backupRun) take(ctx context.Context, b *Backup) error {
	if err := cmp.Or(t.saveDamage(ctx), t.requireFormat(ctx, formatCurrent)); err != nil {
		return err
	}

	t.attempt = new(ledger.Ledger)
	if err := t.loadPrevious(ctx); err != nil {
		return err
	}
	if err := t.buckets(ctx, b); err != nil {
		return err
	}
	if !t.mayBeEmpty && !t.options.New && !slices.ContainsFunc(b.Buckets, func(c Contents) bool { return len(c.Rows) > 0 }) {
		return fmt.Errorf("the store is empty, but the last backup in %s is not: restore it with hangar restore %s, or pass --new to back up the empty store", t.repository, quoted(t.repository.String()))
	}

	if err := t.finishIndex(ctx, b); err != nil {
		return err
	}
	if err := t.commit(ctx, b); err != nil {
		return err
	}

	t.log.Add(t.attempt.Report()...)
	for _, r := range b.Restoring {
		t.log.Record(midRestore, ledger.Item{Name: "finish it, or add --abandon to accept the store as it is", Detail: restoreCommand(r)})
	}
	return nil
}

// finishIndex fills in the fields that are known only after the copy.
func (t *backupRun) finishIndex(ctx context.Context, b *Backup) error {
	// Rows may be encrypted with a key that was created during the backup. Keys are never removed from a
	// keyring, so the newest keyring still decrypts the older records.
	now, err := t.from.records(ctx, afterAccessKeys)
	if err != nil {
		return err
	}

	isKeyring := func(r control.Record) bool { return control.IsKeyring(r.Key) }
	if i := slices.IndexFunc(now.Records, isKeyring); i >= 0 {
		b.Control = append(slices.DeleteFunc(b.Control, isKeyring), now.Records[i])
	}

	b.noteRestores(now.Restores)
	lost := t.attempt.Report().Of(rowLost)
	b.Ended = t.now().UTC()
	b.Unreadable = lost.Names()
	b.Omitted = lost.Count
	b.Objects = t.objects.Load()
	b.Versions = t.versions.Load()
	b.Bytes = t.bytes.Load()

	b.Level = feature.Oldest
	for _, r := range b.Control {
		b.Level = max(b.Level, r.Level())
	}
	return nil
}

// commit writes the index, once the files that it refers to are durable.
func (t *backupRun) commit(ctx context.Context, b *Backup) error {
	// Lifecycle rules of an S3 location ignore the lock.
	_, missing := t.files.digest()
	if err := t.listData(ctx, func(name string) {
		if t.files.is(name, present) {
			missing--
		}
	}); err != nil {
		return err
	}
	if missing > 0 {
		return fmt.Errorf("%d files have disappeared from %s during the backup: make sure that nothing else deletes files there, and run the backup again", missing, t.repository)
	}

	for _, x := range t.backups {
		if x.spare {
			if err := writeLines(ctx, t.session, x.file, &t.checkpoint.Backup); err != nil {
				return err
			}
			x.spare = false
			t.log.Record(fileDamaged, ledger.Item{Name: x.file, Detail: "replaced by its spare copy"})
		}
	}

	if b.Versions > 0 {
		if err := t.requireFormat(ctx, formatVersions); err != nil {
			return err
		}
	}

	file := backupFile(b.Number)
	if err := t.repository.Sync(ctx); err != nil {
		return err
	}
	if err := cmp.Or(writeLines(ctx, t.session, file, b), t.repository.Sync(ctx)); err != nil {
		return err
	}

	t.written = newIndex(file, b)
	t.backups = append(t.backups, t.written)
	return nil
}

// upkeep prunes and checks the repository after a backup, and writes the checkpoint.
func (t *backupRun) upkeep(ctx context.Context, b *Backup, check bool) error {
	damaged := t.log.Report().Of(fileDamaged).Count
	if check {
		if err := t.dropCorruptIndexes(ctx); err != nil {
			return err
		}
	} else if x := t.unreadIndex(); x != nil {
		t.log.Record(backupUnread, failure(x.String(), fmt.Errorf("%w; run a backup with --verify", x.err)))
	}
	t.files.clearNeeded()
	if t.prunes(b) {
		if err := t.prune(ctx, t.expired(b.Lineage, t.options.Keep, t.confirmed), false); err != nil {
			return err
		}
	}
	if check {
		if err := t.checkBackups(ctx); err != nil {
			return err
		}
	}
	next := checkpoint{File: t.written.file, Backup: *b}
	if t.log.Report().Of(fileDamaged).Count == damaged { // later damage may concern the new backup
		next.Files, _ = t.files.digest()
	}
	t.checkpoint = &next

	saved := t.saveDamage(ctx)
	// Some providers need the permission to delete for an overwrite. An old checkpoint only costs time.
	replaced := t.ifPermitted("replacing "+checkpointFile, writeLines(ctx, t.session, checkpointFile, next))
	return cmp.Or(saved, replaced, t.repository.Sync(ctx))
}
