package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
	"unique"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/simtime"
)

// history holds the indexes of a repository, without their control state.
type history struct {
	// backups is ordered by number. It includes the indexes that cannot be read.
	backups []*index
	// checkpoint is nil if checkpointFile is missing or damaged.
	checkpoint *checkpoint
}

// index is the summary of a backup, with the names of its files.
type index struct {
	*Backup
	file string
	rows []unique.Handle[RowFile] // most row files belong to many backups
	// err is why the index cannot be read. Only Number is valid then.
	err error
	// spare means that the file is damaged, and the checkpoint's copy is used.
	spare bool
}

func newIndex(file string, b *Backup) *index {
	x := &index{Backup: b.Summary(), file: file}
	for _, c := range b.Buckets {
		for _, f := range c.Rows {
			x.rows = append(x.rows, unique.Make(f))
		}
	}
	return x
}

func (x *index) String() string { return fmt.Sprint("backup ", x.Number) }

// legacy reports whether release 1.0 or an earlier one wrote the index.
func (x *index) legacy() bool { return x.Level == 0 }

// hidden reports whether the index has the name that releases up to 1.0 ignore.
func (x *index) hidden() bool { return x.file == hiddenBackupFile(x.Number) }

// precedesRollback reports whether release 1.0 has made one of the backups after x. It numbered its
// backups without regard to the hidden ones, so the dates decide, unless they lie in the future.
func (x *index) precedesRollback(all []*index) bool {
	now := simtime.Now()
	return x.hidden() && slices.ContainsFunc(all, func(other *index) bool {
		return other.legacy() && other.Began.After(x.Began) && other.Began.Before(now)
	})
}

// regular reports whether the index is readable, and its store was not being restored.
func (x *index) regular() bool { return x.err == nil && len(x.Restoring) == 0 }

// readHistory reads all indexes. A damaged index does not affect the others.
func readHistory(ctx context.Context, p Repository) (*history, error) {
	var files []string
	if err := p.List(ctx, backupsFolder, func(f File) { files = append(files, f.Name) }); err != nil {
		return nil, err
	}

	last, err := readOne[checkpoint](ctx, p, checkpointFile)
	if err != nil && !isDamage(err) {
		return nil, err
	}
	// Pruning never deletes the newest index, so that one has been lost.
	if last != nil && !slices.ContainsFunc(files, func(file string) bool { return backupNumber(file) >= last.Backup.Number }) {
		files = append(files, last.File)
	}

	h := &history{checkpoint: last}
	for _, file := range files {
		if backupNumber(file) == 0 {
			continue
		}
		b, spare, err := h.read(ctx, p, file)
		if isDamage(err) {
			b = &Backup{Number: backupNumber(file), Damage: err.Error()}
		} else if err != nil {
			return nil, err
		}
		x := newIndex(file, b)
		x.err, x.spare = err, spare
		h.backups = append(h.backups, x)
	}
	slices.SortFunc(h.backups, func(a, b *index) int { return cmp.Or(a.Number-b.Number, a.Began.Compare(b.Began)) })
	return h, nil
}

// read returns a whole index, from the checkpoint if its own file is damaged.
func (h *history) read(ctx context.Context, p Repository, file string) (b *Backup, spare bool, err error) {
	b, err = readOne[Backup](ctx, p, file)
	if isDamage(err) && h.checkpoint != nil && h.checkpoint.File == file {
		return &h.checkpoint.Backup, true, nil
	}
	return b, false, err
}

// lineageHeads returns the newest regular backup of each lineage, newest first.
func lineageHeads(backups []*index) (heads []*index) {
	for _, x := range slices.Backward(backups) {
		if x.regular() && !slices.ContainsFunc(heads, func(head *index) bool { return head.Lineage == x.Lineage }) {
			heads = append(heads, x)
		}
	}
	return heads
}

// endsLegacyStore reports whether x is the last backup of a release up to 1.0, and another cluster made
// the next one. Such a backup may have data that was never restored, and does not expire.
func (x *index) endsLegacyStore(next *index) bool {
	return x.legacy() && !next.legacy() && x.Cluster != next.Cluster
}

// choose returns the backup to restore into the given cluster, and records the newer backups that it
// passes over.
func (h *history) choose(p Repository, o RestoreOptions, cluster string, log *ledger.Ledger) (*index, error) {
	candidates := slices.DeleteFunc(slices.Clone(h.backups), func(x *index) bool { return o.Number != 0 && x.Number != o.Number })
	if !o.AsOf.IsZero() {
		// An unreadable index has no time, but is too new if it follows a backup that is too new.
		tooNew := false
		candidates = slices.DeleteFunc(candidates, func(x *index) bool {
			tooNew = x.Began.After(o.AsOf) || tooNew && x.err != nil
			return tooNew
		})
	}

	if heads := lineageHeads(candidates); len(heads) > 1 {
		return nil, fmt.Errorf("%s holds backups of different stores, such as %s and %s: see --list, and choose one with --backup NUMBER", p, heads[1], heads[0])
	}
	for i, x := range slices.Backward(candidates) {
		switch {
		case x.err != nil && i == 0:
			return nil, fmt.Errorf("%s in %s cannot be read: %w; see --list for others", x, p, x.err)
		case x.err != nil:
			log.Record(newerUnread, failure(x.String(), x.err))
		case !o.AsOf.IsZero() && h.misdated(x, simtime.Now()):
			log.Record(newerMisdated, ledger.Item{Name: x.String()})
		case i > 0 && x.precedesRollback(candidates): // a lower number is newer
		case !x.regular() && x.Cluster == cluster && i > 0:
			log.Record(newerPartial, ledger.Item{Name: x.String()})
		default:
			return x, nil
		}
	}

	switch {
	case len(h.backups) == 0:
		return nil, fmt.Errorf("%s holds no finished backup", p)
	case o.Number != 0:
		return nil, fmt.Errorf("%s holds no backup %d: see --list", p, o.Number)
	}
	return nil, fmt.Errorf("%s holds no backup from before %s with a reliable date: see --list, and choose one with --backup NUMBER", p, o.AsOf.Format(time.DateTime))
}

// All returns summaries of the backups in a repository, oldest first, including the damaged ones.
func All(ctx context.Context, p Repository) (all []*Backup, _ ledger.Report, err error) {
	s := newSession(p)
	if err := s.open(ctx); err != nil {
		return nil, nil, err
	}
	for _, x := range s.backups {
		all = append(all, x.Backup)
		if x.err != nil {
			s.log.Record(backupBroken, failure(x.String(), x.err))
		}
	}
	return all, s.log.Report(), nil
}
