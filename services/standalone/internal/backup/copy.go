package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

const (
	// parallelFiles is the number of row files that are processed concurrently, in each of
	// parallelBuckets. parallelBlocks limits the blocks in memory.
	parallelFiles   = 4
	parallelBuckets = 2
	parallelBlocks  = 16
	// maxReadAttempts limits how often an object that keeps changing is read again.
	maxReadAttempts = 10
)

// buckets backs up all buckets, and lists their row files in the index.
func (t *backupRun) buckets(ctx context.Context, b *Backup) error {
	t.objects.Store(0)
	t.versions.Store(0)
	t.bytes.Store(0)
	b.Buckets = make([]Contents, len(t.names.ids))
	var all []*Contents
	for i, id := range t.names.ids {
		b.Buckets[i].Bucket, all = id, append(all, &b.Buckets[i])
	}
	return forEach(ctx, parallelBuckets, all, func(ctx context.Context, c *Contents) (err error) {
		*c, err = t.bucket(ctx, c.Bucket)
		return err
	})
}

// bucket backs up the objects and K2V items of a bucket.
func (t *backupRun) bucket(ctx context.Context, id object.BucketID) (Contents, error) {
	var written []*RowFile
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelFiles)
	reused, err := t.diff(ctx, id, func(rows []adminapi.Row) {
		f := new(RowFile)
		written = append(written, f)
		g.Go(func() (err error) {
			f.Name, err = t.file(ctx, rows)
			return err
		})
	})
	if e := g.Wait(); e != nil {
		err = e // this error also caused the listing to fail
	}

	c := Contents{Bucket: id, Rows: []RowFile{}}
	for _, f := range written {
		if f.Name != "" {
			c.Rows = append(c.Rows, *f)
		}
	}
	c.Rows = append(c.Rows, reused...)
	return c, err
}

// walk lists the objects and K2V items of a bucket, in the chunks that a first backup stores as files.
// It passes the lost parts of version histories to onLost, unless that is nil.
func (t *backupRun) walk(ctx context.Context, id object.BucketID, onLost func(adminapi.Row, error), each func([]adminapi.Row) error) error {
	var failed error
	chunks := packer{write: func(rows []adminapi.Row) { failed = cmp.Or(failed, each(rows)) }}
	for _, table := range []metaapi.Table{metaapi.Objects, metaapi.Items} {
		for at := (&adminapi.RowName{Table: uint8(table), Bucket: id}); at != nil; {
			page, next, err := t.from.heads(ctx, *at, table == metaapi.Objects && !t.options.CurrentOnly)
			if err := cmp.Or(failed, err, t.advance(ctx)); err != nil {
				return err
			}
			for _, r := range page {
				if !r.Lost {
					chunks.add(r)
				} else if onLost != nil {
					onLost(r, errors.New("a part of the version history is lost: see hangar object lost"))
				}
			}
			at = next
		}
	}

	chunks.flush()
	return failed
}

// file backs up the rows of one row file with their manifests and blocks, and returns the file's
// name. The name is empty if all the rows were deleted or are unreadable.
func (t *backupRun) file(ctx context.Context, heads []adminapi.Row) (string, error) {
	var rows []*adminapi.Row
	err := isolate(heads, func(some []adminapi.Row) error {
		read, err := t.read(ctx, some...)
		rows = append(rows, read...)
		return err
	}, t.recordLost)
	if err != nil {
		return "", err
	}

	kept, err := t.copyRows(ctx, rows)
	if err != nil || len(kept) == 0 {
		return "", err
	}

	name := nameOfRows(kept)
	err = t.writeIfMissing(ctx, rowsFile(name), func() ([]byte, error) {
		if _, err := t.saveSummary(ctx, name, kept); err != nil {
			return nil, err
		}
		return packLines(kept...)
	})
	return name, cmp.Or(err, t.recordSaved(kept))
}

// copyRows copies the content of rows, and returns the rows to save, in order. Small objects are copied
// concurrently, so that their files share the syncs of the destination. Large ones take turns, so that
// the source reads sequentially.
func (t *backupRun) copyRows(ctx context.Context, rows []*adminapi.Row) (kept []adminapi.Row, err error) {
	g, work := errgroup.WithContext(ctx)
	blocks := semaphore.NewWeighted(parallelBlocks)
	for i, r := range rows {
		if r == nil {
			continue
		}

		weight := min(1+r.Bytes>>20, parallelBlocks)
		if blocks.Acquire(work, weight) != nil {
			break // a row has failed, or ctx is done
		}

		g.Go(func() error {
			defer blocks.Release(weight)
			var err error
			rows[i], err = t.row(work, r)
			return err
		})
	}

	if err := cmp.Or(g.Wait(), ctx.Err()); err != nil {
		return nil, err
	}
	for _, r := range rows {
		if r != nil {
			kept = append(kept, *r)
		}
	}
	return kept, nil
}

func (t *backupRun) recordSaved(rows []adminapi.Row) error {
	t.attempt.Add(ledger.Group{Outcome: rowSaved, Count: int64(len(rows))})
	return t.count(rows...)
}

func (t *backupRun) recordLost(r adminapi.Row, why error) {
	t.attempt.Record(rowLost, failure(r.Bucket.String()+"/"+describeRow(&r), fmt.Errorf("in bucket %s: %w", t.names.bucket(r.Bucket), why)))
}

// read fetches the complete row for each listed row, or nil if the row was deleted. A version is
// read by its id, since another version may have become current. The backup records each version as
// current or noncurrent according to the listing.
func (t *backupRun) read(ctx context.Context, listed ...adminapi.Row) ([]*adminapi.Row, error) {
	names := make([]adminapi.RowName, len(listed))
	for i, r := range listed {
		names[i] = r.RowName
		if r.Version != nil {
			head, err := record.DecodeObjectHead(r.Version)
			if err != nil {
				return nil, err
			}
			names[i].Sub = []byte(head.Name().String())
		}
	}

	rows, err := t.from.rows(ctx, names)
	if err != nil {
		return nil, err
	}

	for i, r := range rows {
		if was := &listed[i]; was.Version != nil && len(was.Sub) == 0 {
			if rows[i], err = t.asCurrent(ctx, was.RowName, r); err != nil {
				return nil, err
			}
		}
	}
	return rows, nil
}

// asCurrent renames the row of a version, so that the row describes the current object. If the
// version was deleted, or replaced by a delete marker, asCurrent returns the object that is current
// now.
func (t *backupRun) asCurrent(ctx context.Context, name adminapi.RowName, r *adminapi.Row) (*adminapi.Row, error) {
	if r != nil && r.Count > 0 {
		r.RowName = name
		return r, nil
	}
	now, err := t.from.rows(ctx, []adminapi.RowName{name})
	if err != nil {
		return nil, err
	}
	return now[0], nil
}

// row copies the manifests and blocks of a row, and reads the row again if the object changes
// meanwhile. The result is the row that was copied, or nil if the object is deleted or unreadable.
func (t *backupRun) row(ctx context.Context, r *adminapi.Row) (*adminapi.Row, error) {
	err := errors.New("the content of the version is missing")
	for n := 0; n < maxReadAttempts && r != nil && !r.Lost; n++ {
		if err = t.content(ctx, r); err == nil {
			return r, nil
		}
		if !concernsItem(err) && !errors.Is(err, errListGone) && !fault.Is(err, fault.Corrupt) {
			return nil, err
		}

		now, e := t.read(ctx, *r)
		if e != nil {
			return nil, e
		}
		if now[0] != nil && string(now[0].Head) == string(r.Head) && string(now[0].Body) == string(r.Body) {
			break // the row is unchanged, so the store has lost data
		}
		r = now[0]
	}

	if r != nil {
		t.recordLost(*r, err)
	}
	return nil, nil
}

// content copies the blocks of an object, and then its manifest rows.
func (t *backupRun) content(ctx context.Context, r *adminapi.Row) error {
	lists, err := listsOf(r)
	if err != nil {
		return err
	}

	for i := range lists {
		l := &lists[i]
		for p, err := range l.each(ctx, t.from.listPage) {
			if err == nil {
				err = t.blocks(ctx, p.all())
			}
			if err == nil && p.row != nil {
				err = t.writeIfMissing(ctx, listFile(l.owner.Manifest, p.number), func() ([]byte, error) { return packLines(*p.row) })
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// writeIfMissing writes an immutable file, unless the repository has an intact copy.
func (t *backupRun) writeIfMissing(ctx context.Context, name string, make func() ([]byte, error)) error {
	defer t.writing.Lock(name)()
	t.files.set(name, needed)
	if t.files.is(name, present) {
		return nil
	}
	data, err := make()
	if err != nil {
		return err
	}
	return t.write(ctx, name, data)
}

// blocks copies the blocks that the repository lacks, concurrently.
func (t *backupRun) blocks(ctx context.Context, hashes []object.Hash) error {
	return forEachBlock(ctx, t.slots, hashes, func(ctx context.Context, h object.Hash) error {
		return t.writeIfMissing(ctx, blockFile(h), func() ([]byte, error) {
			plain, err := t.from.block(ctx, h)
			t.copied.Add(int64(len(plain)))
			return pack(plain), err
		})
	})
}

// forEachBlock runs the callback for each hash, with concurrency limited by the semaphore.
// forEachBlock stops at the first error.
func forEachBlock(ctx context.Context, slots *semaphore.Weighted, hashes []object.Hash, do func(context.Context, object.Hash) error) error {
	g, work := errgroup.WithContext(ctx)
	for _, h := range hashes {
		if slots.Acquire(work, 1) != nil {
			break // a call has failed, or ctx is done
		}
		g.Go(func() error {
			defer slots.Release(1)
			return do(work, h)
		})
	}
	return cmp.Or(g.Wait(), ctx.Err())
}
