package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/simtime"
)

const (
	day = 24 * time.Hour
	// All backups younger than keepAllFor are kept. Of the older backups, one per day is kept up to
	// the age keepDailyFor, and one per week beyond that age.
	keepAllFor   = 2 * day
	keepDailyFor = 31 * day
	// keepLast is the number of newest backups that are kept regardless of their age.
	keepLast = 3
)

// expiredBackups returns the indexes of the backups to prune, given their start times in order.
// Ages are measured from the median of the last three start times, so that one wrong clock reading
// does not expire backups, and at most from confirmed, a time that is known to have passed.
func expiredBackups(began []time.Time, keep time.Duration, confirmed time.Time) (drop []int) {
	if len(began) <= keepLast {
		return nil
	}
	last := slices.SortedFunc(slices.Values(began[len(began)-keepLast:]), time.Time.Compare)
	now := last[len(last)/2]
	if now.After(confirmed) {
		now = confirmed
	}

	type period struct{ kind, number int64 }
	seen := map[period]bool{}
	for i := len(began) - 1; i >= 0; i-- {
		// A backup that is dated well before its predecessors may be as new as the next backup.
		if backdated(began, i, now) && !slices.Contains(drop, i+1) {
			continue
		}

		age := now.Sub(began[i])
		days := began[i].Unix() / int64(day/time.Second)
		p := period{1, days}
		if age > keepDailyFor {
			p = period{7, days / 7}
		}
		first := !seen[p]
		seen[p] = true
		if i < len(began)-keepLast && (age > keep || age > keepAllFor && !first) {
			drop = append(drop, i)
		}
	}
	return drop
}

// backdated reports whether a backup is dated more than a day before an earlier backup whose date
// has passed.
func backdated(began []time.Time, i int, now time.Time) bool {
	limit := began[i].Add(day)
	return slices.ContainsFunc(began[:i], func(earlier time.Time) bool { return earlier.After(limit) && !earlier.After(now) })
}

// expired returns the backups of a lineage to prune. The newest backup that lacks no object is kept.
func (s *session) expired(lineage int, keep time.Duration, confirmed time.Time) (drop []*index) {
	var regular []*index
	var lastComplete *index
	for _, x := range s.backups {
		if x.regular() && x.Lineage == lineage {
			regular = append(regular, x)
			if len(x.Unreadable) == 0 {
				lastComplete = x
			}
		}
	}

	newest := 0
	for _, i := range expiredBackups(startTimes(regular), keep, confirmed) {
		if regular[i] != lastComplete && !regular[i].endsLegacyStore(regular[i+1]) {
			drop = append(drop, regular[i])
			newest = max(newest, regular[i].Number)
		}
	}

	// A backup from the middle of a restore displaces no other backup, and expires with a later one.
	for _, x := range s.backups {
		if len(x.Restoring) > 0 && x.Lineage == lineage && x.Number < newest {
			drop = append(drop, x)
		}
	}
	return drop
}

// confirmTime sets t.confirmed to the earlier of this machine's time and the store's confirmed time.
func (t *backupRun) confirmTime(local, store time.Time) {
	t.confirmed = local
	if store.Before(local) {
		t.confirmed = store
	}

	if t.confirmed.IsZero() && t.options.Keep > 0 {
		t.log.Record(clockInDoubt, ledger.Item{Name: "see hangar status"})
	}
}

// provenTime returns a time that has passed even if this machine's clock is ahead: the latest one that
// the store has confirmed in a backup. For the backups of earlier releases, an S3 server's clock counts.
func (s *session) provenTime(head *index) time.Time {
	now := simtime.Now()
	var proven time.Time
	for _, x := range s.backups {
		if x.Lineage == head.Lineage && x.Confirmed != nil {
			proven = cmp.Or(*x.Confirmed, proven)
		}
	}

	if head.Confirmed == nil {
		proven = cmp.Or(s.lease.repositoryTime(), now)
	} else if proven.IsZero() {
		s.log.Record(clockInDoubt, ledger.Item{Name: "follow hangar status and make a backup, or use --forget"})
	}
	if proven.Before(now) {
		return proven
	}
	return now
}

// Prune deletes the backups with the given numbers, the expired backups unless keep is 0, and all files
// that no backup refers to. It needs neither a store nor free space.
func Prune(ctx context.Context, p Repository, keep time.Duration, forget []int, onProgress func(Progress)) (ledger.Report, error) {
	s := newSession(p)
	defer report(reportEvery, onProgress, func() Progress { return s.withFileCounts(Progress{}) })()

	err := s.exclusively(ctx, false, func() error {
		drop := slices.DeleteFunc(slices.Clone(s.backups), func(x *index) bool { return !slices.Contains(forget, x.Number) })
		for _, n := range forget {
			if !slices.ContainsFunc(drop, func(x *index) bool { return x.Number == n }) {
				return fmt.Errorf("%s holds no backup %d: see hangar restore %s --list", p, n, quoted(p.String()))
			}
		}

		for _, head := range lineageHeads(s.backups) {
			if keep > 0 {
				drop = append(drop, s.expired(head.Lineage, keep, s.provenTime(head))...)
			}
		}

		if err := s.takeInventory(ctx); err != nil {
			return err
		}
		return cmp.Or(s.prune(ctx, drop, true), s.saveDamage(ctx))
	})
	if err == nil && s.log.Report().Of(pruningPostponed).Count > 0 {
		err = errRestoring
	}
	return s.log.Report(), err
}

func (s *session) dropIndex(ctx context.Context, x *index) error {
	if s.checkpoint != nil && s.checkpoint.File == x.file { // its copy would bring the index back
		if err := s.remove(ctx, checkpointFile); err != nil {
			return err
		}
	}
	if err := s.remove(ctx, x.file); err != nil {
		return err
	}
	s.backups = slices.DeleteFunc(s.backups, func(other *index) bool { return other == x })
	return nil
}

// unreadIndex returns an index that cannot be read, or nil.
func (s *session) unreadIndex() *index {
	if i := slices.IndexFunc(s.backups, func(x *index) bool { return x.err != nil }); i >= 0 {
		return s.backups[i]
	}
	return nil
}

// prune deletes backups, and then the files that no other backup refers to. Finding these files is
// costly, so without the flag thorough it is done only if a row has become unreferenced.
func (s *session) prune(ctx context.Context, drop []*index, thorough bool) error {
	if len(drop) > 0 { // a restore may have to be repeated, so its index stays too
		if postponed, err := s.postponePruning(ctx); err != nil || postponed {
			return err
		}
	}

	before := rowFilesOf(s.backups)
	for _, x := range drop {
		if err := s.recordDeletion(backupPruned, s.dropIndex(ctx, x)); err != nil {
			return err
		}
	}

	if x := s.unreadIndex(); x != nil { // any file may belong to it
		if thorough || len(drop) > 0 {
			s.log.Record(notPruned, failure("unused files", fmt.Errorf("%w; if %s stays unreadable, delete it with --forget %d", x.err, x, x.Number)))
		}
		return nil
	}

	due := thorough || len(drop) > 0
	live := rowFilesOf(s.backups)
	thorough = thorough || !maps.Equal(before, live)
	if err := s.repository.List(ctx, rowsFolder, func(f File) {
		_, referenced := live[rowFileName(f.Name)]
		thorough = thorough || !referenced
	}); err != nil || !thorough {
		return err
	}

	if err := s.repository.Sync(ctx); err != nil { // otherwise a crash could bring back an index without its files
		return err
	}
	if certain, err := s.markNeeded(ctx, slices.Collect(maps.Values(live))); err != nil || !certain {
		return err
	}
	return s.sweep(ctx, due)
}

// markNeeded marks the files that the given row files refer to. The marks are uncertain if a row file or
// a manifest cannot be read now, but may be readable later.
func (s *session) markNeeded(ctx context.Context, rowFiles []RowFile) (certain bool, err error) {
	var blocked atomic.Bool
	damage := s.files.damage()
	err = forEach(ctx, parallelFiles, rowFiles, func(ctx context.Context, f RowFile) error {
		err := s.references(ctx, f, func(_ int, name string) bool {
			why := damage[name]
			gone := !s.files.is(name, present) && (why == nil || errors.Is(why, errCorrupt))
			return s.files.set(name, needed) && !gone
		})
		if !isDamage(err) {
			return err
		}
		blocked.Store(true)
		s.log.Record(notPruned, failure("unused files", fmt.Errorf("%w; a backup with --verify replaces the file, or names the backups that need it", err)))
		return nil
	})
	return !blocked.Load(), err
}

// sweep deletes the files that are not marked as needed. Row files go last, so that the next run
// notices an interrupted sweep. Unless pruning is due, a key that may not delete is no failure.
func (s *session) sweep(ctx context.Context, due bool) error {
	var unused []string
	if err := s.repository.List(ctx, summariesFolder, func(f File) {
		if name := rowFileName(f.Name); len(name) < 2 || !s.files.is(rowsFile(name), needed) {
			unused = append(unused, f.Name)
		}
	}); err != nil {
		return err
	}
	if err := s.listData(ctx, func(name string) {
		if !s.files.is(name, needed) {
			unused = append(unused, name)
		}
	}); err != nil {
		return err
	}

	if len(unused) > 0 {
		if postponed, err := s.postponePruning(ctx); err != nil || postponed {
			return err
		}
	}

	err := forEach(ctx, parallelBlocks, unused, func(ctx context.Context, name string) error {
		err := s.remove(ctx, name)
		if !due && isReadOnly(err) {
			return err
		}
		return s.recordDeletion(fileFreed, err)
	})
	if due {
		return err
	}
	return s.ifPermitted("deleting unused files", err)
}

// ifPermitted returns the error of an optional step, unless the repository does not permit the step.
func (s *session) ifPermitted(step string, err error) error {
	if !isReadOnly(err) {
		return err
	}
	s.log.Record(notPermitted, failure(step, err))
	return nil
}

// recordDeletion enters the result of deleting a file into the ledger, and returns the errors that
// concern other files too.
func (s *session) recordDeletion(success ledger.Outcome, err error) error {
	if d, ok := errors.AsType[*damageError](err); ok {
		s.log.Record(notPruned, failure(d.file, d.cause))
		return nil
	}
	if err == nil {
		s.log.Record(success, ledger.Item{})
	}
	return err
}
