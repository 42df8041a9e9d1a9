package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/ledger"
)

// session is one run's access to a repository. Every change goes through write or remove, which check
// the lock and update the inventory.
type session struct {
	repository Repository
	log        ledger.Ledger
	lease      *lease // nil if the file system holds the lock, or the run only reads
	// format is the repository's format, or 0 if infoFile must be written.
	format int
	*history
	files inventory
	// savedDamage is the content of damageFile.
	savedDamage []string
	// pages reads manifests.
	pages readPage
	// writesSummaries is set in a backup. Other runs must not need space or permissions for them.
	writesSummaries bool
	// steps grows as long as the run does not hang.
	steps atomic.Int64
	// verifiedBytes is the stored size of the files that were read back.
	verifiedBytes atomic.Int64
}

func newSession(p Repository) *session {
	return &session{repository: p, pages: pagesIn(p), files: inventory{flags: map[fileID]fileFlags{}, damaged: map[string]error{}}}
}

// open checks the repository and reads its indexes, without a lock.
func (s *session) open(ctx context.Context) (err error) {
	if s.format, err = checkRepository(ctx, s.repository); err == nil {
		s.history, err = readHistory(ctx, s.repository)
	}
	return err
}

// exclusively locks the repository, reads its indexes and runs work. With create, the repository need
// not exist yet.
func (s *session) exclusively(ctx context.Context, create bool, work func() error) (err error) {
	raw, _ := unwrap(s.repository)
	if s.format, err = checkRepository(ctx, s.repository); create && errors.Is(err, ErrNoRepository) {
		err = raw.Create()
	}
	if err != nil {
		return err
	}

	release, err := raw.Lock()
	if errors.Is(err, errors.ErrUnsupported) {
		s.lease = newLease(raw)
		defer s.lease.release(ctx)
		err = s.lease.hold(ctx)
	} else if err == nil {
		defer release()
	}
	if err != nil {
		return err
	}

	if s.history, err = readHistory(ctx, s.repository); err != nil {
		return err
	}
	return work()
}

// listData lists the blocks, manifests and row files, with the temporary files among them.
func (s *session) listData(ctx context.Context, each func(name string)) error {
	for _, folder := range dataFolders {
		if err := s.repository.List(ctx, folder, func(f File) {
			s.steps.Add(1)
			if isSharded(f.Name) {
				each(f.Name)
			}
		}); err != nil {
			return err
		}
	}
	return nil
}

// takeInventory lists the repository, and reads again the files that earlier runs found damaged.
func (s *session) takeInventory(ctx context.Context) (err error) {
	if err := s.listData(ctx, func(name string) { s.files.set(name, present) }); err != nil {
		return err
	}
	if s.savedDamage, err = readLines[string](ctx, s.repository, damageFile); isDamage(err) && !errors.Is(err, errMissingFile) {
		s.savedDamage = []string{damageFile} // differs from every real list, so saveDamage replaces the file
		return s.verifyShare(ctx, Everything)
	} else if err != nil && !isDamage(err) {
		return err
	}
	return forEach(ctx, parallelBlocks, s.savedDamage, s.verifyFile)
}

// saveDamage stores the names of the damaged files, so that no later backup relies on them. The files
// are not deleted, because they may be readable with another cable, or after a restore from an archive.
func (s *session) saveDamage(ctx context.Context) (err error) {
	names := slices.Sorted(maps.Keys(s.files.damage()))
	switch {
	case slices.Equal(names, s.savedDamage):
		return nil
	case len(names) == 0:
		err = s.remove(ctx, damageFile)
	default:
		err = writeLines(ctx, s, damageFile, names...)
	}

	if err != nil {
		return err
	}
	s.savedDamage = names
	return s.repository.Sync(ctx)
}

func (s *session) write(ctx context.Context, name string, data []byte) error {
	if err := s.advance(ctx); err != nil {
		return err
	}
	err := s.repository.Write(ctx, name, data)
	if err == nil && isSharded(name) {
		s.files.set(name, present)
	}
	return err
}

func writeLines[T any](ctx context.Context, s *session, name string, values ...T) error {
	packed, err := packLines(values...)
	if err != nil {
		return err
	}
	return s.write(ctx, name, packed)
}

func (s *session) remove(ctx context.Context, name string) error {
	if err := s.advance(ctx); err != nil {
		return err
	}
	if err := s.repository.Remove(ctx, name); err != nil {
		return asDamage(ctx, name, err)
	}
	s.files.drop(name, nil)
	return nil
}

// advance counts a step of the run, and renews the lease if that is due.
func (s *session) advance(ctx context.Context) error {
	s.steps.Add(1)
	return s.lease.hold(ctx)
}

// rowFilesOf returns the row files of some backups, by name. Each skips the rows that none uses.
func rowFilesOf(backups []*index) map[string]RowFile {
	files := map[string]RowFile{}
	for _, x := range backups {
		for _, handle := range x.rows {
			f := handle.Value()
			if other, seen := files[f.Name]; seen {
				f.skip = f.skip.intersect(other.skip)
			}
			files[f.Name] = f
		}
	}
	return files
}

// allRows is the position that stands for a whole row file.
const allRows = -1

// visitor gets a file, and the position of the row that needs it. It returns whether to go on to the
// files that this one refers to.
type visitor func(position int, name string) bool

// references visits a row file, its manifests and their blocks. It stops at a file that it cannot read.
func (s *session) references(ctx context.Context, f RowFile, visit visitor) error {
	if err := s.advance(ctx); err != nil || !visit(allRows, rowsFile(f.Name)) {
		return err
	}

	sum, err := s.readSummary(ctx, f.Name)
	if err == nil {
		err = s.visitContent(ctx, sum, f.skip, visit)
	}
	s.noteDamage(err)
	return err
}

// visitContent visits the manifests and blocks of the rows that are not skipped.
func (s *session) visitContent(ctx context.Context, sum *summary, skip bitmap, visit visitor) error {
	for position, row := range sum.WithBlocks {
		if skip.has(position) {
			continue
		}
		lists, err := listsOf(&row)
		if err != nil {
			return err
		}

		for _, l := range lists {
			for n := range max(l.pages, 1) {
				if l.pages > 0 && !visit(position, listFile(l.owner.Manifest, n)) {
					continue
				}
				p, err := l.page(ctx, s.pages, n)
				if err != nil {
					return err
				}
				for _, h := range p.all() {
					visit(position, blockFile(h))
				}
			}
		}
	}
	return nil
}

// noteDamage reports whether err concerns a single file, and then takes the file out of use.
func (s *session) noteDamage(err error) bool {
	d, ok := errors.AsType[*damageError](err)
	if ok && s.files.drop(d.file, err) {
		s.log.Record(fileDamaged, failure(d.file, d.cause))
	}
	return ok
}

// forEach calls do for each item, several at a time, and stops at the first error.
func forEach[T any](ctx context.Context, parallel int, items []T, do func(context.Context, T) error) error {
	g, work := errgroup.WithContext(ctx)
	g.SetLimit(parallel)
	for _, item := range items {
		if work.Err() != nil {
			break
		}
		g.Go(func() error { return do(work, item) })
	}
	return cmp.Or(g.Wait(), ctx.Err())
}
