package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"unique"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminapi"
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
	if err := s.lease.hold(ctx); err != nil {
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
	if err := s.lease.hold(ctx); err != nil {
		return err
	}
	if err := s.repository.Remove(ctx, name); err != nil {
		return asDamage(ctx, name, err)
	}
	s.files.drop(name, nil)
	return nil
}

// rowFiles returns the row files of all readable backups.
func (s *session) rowFiles() (files []string) {
	seen := map[unique.Handle[string]]bool{}
	for _, x := range s.backups {
		for _, name := range x.rows {
			if !seen[name] {
				seen[name], files = true, append(files, rowsFile(name.Value()))
			}
		}
	}
	return files
}

// references visits a row file, its manifests and their blocks. It reads a row file or a manifest only
// if visit returns true for it, and stops at a file that it cannot read.
func (s *session) references(ctx context.Context, file string, visit func(name string) bool) (err error) {
	if err := s.lease.hold(ctx); err != nil || !visit(file) {
		return err
	}
	defer func() { s.noteDamage(err) }()

	rows, err := readLines[adminapi.Row](ctx, s.repository, file)
	for i := range rows {
		lists, err := listsOf(&rows[i])
		if err != nil {
			return err
		}

		for _, l := range lists {
			for n := range max(l.pages, 1) {
				if l.pages > 0 && !visit(listFile(l.owner.Manifest, n)) {
					continue
				}
				p, err := l.page(ctx, s.pages, n)
				if err != nil {
					return err
				}
				for _, h := range p.all() {
					visit(blockFile(h))
				}
			}
		}
	}
	return err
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
