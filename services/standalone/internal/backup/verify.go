package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminapi"
)

// Share selects one of Of equal parts of a repository's files, counted from 0. A file always belongs
// to the same part. The zero value selects nothing.
type Share struct{ Index, Of int }

// Everything selects all files.
var Everything = Share{Of: 1}

func (s Share) includes(name string) bool {
	return s.Of > 0 && idOf(name).rank()%uint64(s.Of) == uint64(s.Index)
}

// Verify reads a share of a repository's files, and checks that every backup has all of its files. It
// needs no store, and repairs nothing: the next backup copies damaged data again.
func Verify(ctx context.Context, p Repository, share Share, onProgress func(Progress)) (ledger.Report, error) {
	s := newSession(p)
	defer report(reportEvery, onProgress, func() Progress { return s.withFileCounts(Progress{}) })()

	verify := func() error {
		if err := s.takeInventory(ctx); err != nil {
			return err
		}
		if err := s.verifyShare(ctx, share); err != nil {
			return err
		}
		if err := s.checkBackups(ctx); err != nil {
			return err
		}
		if s.format == 0 {
			s.log.Record(fileRedundant, ledger.Item{Name: infoFile})
		}

		if slices.ContainsFunc(s.backups, func(x *index) bool { return x.spare }) {
			s.log.Record(fileRedundant, ledger.Item{Name: s.checkpoint.File})
		}
		if err := s.saveDamage(ctx); err != nil {
			s.log.Record(notRecorded, failure("to repair the damage, run a backup with --verify", err))
		}
		return nil
	}

	err := s.exclusively(ctx, false, verify)
	if s.history == nil && isReadOnly(err) {
		s.lease = nil
		if err = s.open(ctx); err == nil {
			err = verify()
		}
	}
	return s.log.Report(), err
}

// withFileCounts adds the work of verifying and pruning to p.
func (s *session) withFileCounts(p Progress) Progress {
	r := s.log.Report()
	p.FilesVerified, p.FilesDeleted = r.Of(fileVerified).Count, r.Of(fileFreed).Count
	return p
}

// verifyShare reads a share of the blocks, manifests and row files.
func (s *session) verifyShare(ctx context.Context, share Share) error {
	g, work := errgroup.WithContext(ctx)
	g.SetLimit(parallelBlocks)
	err := s.listData(work, func(name string) {
		if share.includes(name) && work.Err() == nil {
			g.Go(func() error { return s.verifyFile(work, name) })
		}
	})
	return cmp.Or(g.Wait(), err, ctx.Err())
}

func (s *session) verifyFile(ctx context.Context, name string) error {
	err := s.advance(ctx)
	if err != nil || !s.files.is(name, present) || !strings.HasSuffix(name, suffix) {
		return err
	}

	from := metered{s.repository, &s.verifiedBytes}
	if strings.HasPrefix(name, blocksFolder) {
		_, err = readBlock(ctx, from, name)
	} else {
		_, err = readLines[adminapi.Row](ctx, from, name)
	}
	if err == nil {
		s.log.Record(fileVerified, ledger.Item{})
	} else if s.noteDamage(err) {
		return nil
	}
	return err
}

// metered counts the bytes that are read from a repository.
type metered struct {
	Repository
	bytes *atomic.Int64
}

func (m metered) Read(ctx context.Context, name string) ([]byte, error) {
	data, err := m.Repository.Read(ctx, name)
	m.bytes.Add(int64(len(data)))
	return data, err
}

// findGaps returns a missing or damaged file for each incomplete row, by row file and position.
func (s *session) findGaps(ctx context.Context) (map[string]map[int]string, error) {
	var mu sync.Mutex
	gaps := map[string]map[int]string{}
	err := forEach(ctx, parallelFiles, slices.Collect(maps.Values(rowFilesOf(s.backups))), func(ctx context.Context, f RowFile) error {
		lacks := map[int]string{}
		err := s.references(ctx, f, func(position int, name string) bool {
			there := s.files.is(name, present)
			if !there {
				lacks[position] = name
			}
			return there
		})
		if d, ok := errors.AsType[*damageError](err); ok {
			lacks[allRows] = d.file
		} else if err != nil {
			return err
		}

		mu.Lock()
		defer mu.Unlock()
		gaps[f.Name] = lacks
		return nil
	})
	return gaps, err
}

// checkBackups records each backup that refers to a missing or damaged file.
func (s *session) checkBackups(ctx context.Context) error {
	gaps, err := s.findGaps(ctx)
	if err != nil {
		return err
	}

	damage := s.files.damage()
	superseded := map[int]bool{} // the lineages that have a newer, whole backup
	for _, x := range slices.Backward(s.backups) {
		why := x.err
		for i := 0; i < len(x.rows) && why == nil; i++ {
			f := x.rows[i].Value()
			for position, name := range gaps[f.Name] {
				if !f.skip.has(position) {
					why = cmp.Or[error](damage[name], &damageError{name, errMissingFile})
					s.files.drop(name, why) // so that the next scheduled run checks the backups again
					break
				}
			}
		}

		switch {
		case why == nil:
			superseded[x.Lineage] = superseded[x.Lineage] || x.regular() && len(x.Unreadable) == 0
		case superseded[x.Lineage]:
			s.log.Record(backupBroken, failure(x.String(), fmt.Errorf("%w; a newer backup is whole, and --forget %d deletes this one", why, x.Number)))
		default:
			s.log.Record(backupBroken, failure(x.String(), fmt.Errorf("%w; keep this backup, and make a new one if the store still exists", why)))
		}
	}
	return nil
}

// dropCorruptIndexes deletes the indexes that fail their checksum for a second time. Nothing can be
// restored from them, and they would block pruning.
func (s *session) dropCorruptIndexes(ctx context.Context) error {
	for _, x := range slices.Clone(s.backups) {
		if !errors.Is(x.err, errCorrupt) {
			continue
		}
		if _, err := readOne[Backup](ctx, s.repository, x.file); errors.Is(err, errCorrupt) {
			if err := s.dropIndex(ctx, x); err != nil {
				return err
			}
			s.log.Record(backupBroken, ledger.Item{Name: x.String(), Detail: "its index was corrupt, and has been deleted; the other backups do not need it"})
		}
	}
	return nil
}
