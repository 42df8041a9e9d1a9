package badgerkv

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/table"

	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// verifyPiece is how long is read between two rests.
const verifyPiece = 50 * time.Millisecond

// Verify reads the tables that the store consists of and checks every block's
// checksum. rest is called after each piece of work with the time that it took;
// its error ends the reading. What is damaged is told once all was read, and is
// replaced soon. Errors: Corrupt, Internal, those of ctx and of rest.
func (s *Store) Verify(ctx context.Context, rest func(ctx context.Context, took time.Duration) error) error {
	if err := s.enter(); err != nil {
		return err
	}
	tables, err := s.tables()
	s.using.RUnlock()
	if err != nil {
		s.requestScan()
		return fault.Wrap(fault.Corrupt, err, "%s: the index of a table", s.dir)
	}
	slices.SortFunc(tables, func(a, b badger.TableInfo) int { return cmp.Compare(a.ID, b.ID) })
	v := verifier{ctx: ctx, rest: rest, began: time.Now()}
	var damage []error
	for _, t := range tables {
		switch err := v.table(table.NewFilename(t.ID, s.dir)); {
		case fault.Is(err, fault.Corrupt):
			if !s.hasTable(t.ID) {
				continue // it was compacted meanwhile
			}
			damage = append(damage, err)
		case err != nil:
			return err
		}
	}
	if len(damage) > 0 {
		s.requestScan()
	}
	return errors.Join(damage...)
}

// verifier reads tables. It belongs to one goroutine.
type verifier struct {
	ctx   context.Context
	rest  func(ctx context.Context, took time.Duration) error
	began time.Time // the piece of work under way
}

// table reads all of a table.
func (v *verifier) table(path string) error {
	t, err := badgerfile.OpenTable(path, options.Snappy)
	if badgerfile.Inaccessible(err) {
		return fault.Wrap(fault.Internal, err, "cannot verify a table")
	}
	if err != nil {
		return fault.Wrap(fault.Corrupt, err, "%s is damaged", path)
	}
	defer func() { _ = t.Close() }() // it was only read
	for i := range t.Blocks() {
		if err := v.ctx.Err(); err != nil {
			return err
		}
		if err := t.Verify(i); err != nil {
			return fault.Wrap(fault.Corrupt, err, "%s is damaged: block %d of %d", path, i, t.Blocks())
		}
		if took := time.Since(v.began); took >= verifyPiece {
			if err := v.rest(v.ctx, took); err != nil {
				return err
			}
			v.began = time.Now()
		}
	}
	return nil
}
