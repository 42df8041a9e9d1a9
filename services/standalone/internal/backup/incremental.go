package backup

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	// smallFileBytes is the size up to which a row file is merged with the next change of its bucket.
	smallFileBytes = 16 << 10
	// maxHeldRows limits the rows of a bucket that are kept in memory in order to rewrite their files.
	maxHeldRows = 1 << 16
)

// baseline matches the listing of a bucket with the row files of the previous backup, so that only
// new rows are written. Its methods are not safe for concurrent use.
type baseline struct {
	// unchanged holds the complete files that equal a chunk of the listing. They need no summary.
	unchanged map[string]bool
	// edges names those files by their first and last rows.
	edges map[rowID]string
	// files are the other files, and rows locates the rows that the previous backup used in them.
	files []*baseFile
	rows  map[rowID]rowPosition
	// heldRows is the most rows that baseFile.held can come to, in all files together.
	heldRows int
	// newBytes is the size of the listed rows that no file has.
	newBytes int
}

type rowPosition struct{ file, row int32 }

// baseFile is a row file of the previous backup.
type baseFile struct {
	name string
	// complete means that the file, its manifests and its blocks are present.
	complete bool
	// live marks the rows that the listing still has.
	live []bool
	// bytes is the size of all rows, usedBytes of the previous backup's, and liveBytes of the live ones.
	bytes, usedBytes, liveBytes int
	// held has the live rows by position. It is nil unless the file may be rewritten.
	held map[int32]adminapi.Row
}

// loadBaseline lists a bucket to find the unchanged row files, and reads the summaries of the others.
func (t *backupRun) loadBaseline(ctx context.Context, id object.BucketID) (*baseline, error) {
	b := &baseline{unchanged: map[string]bool{}, edges: map[rowID]string{}, rows: map[rowID]rowPosition{}}
	if len(t.previous[id]) == 0 {
		return b, nil
	}

	chunks := map[RowFile]bool{}
	if err := t.walk(ctx, id, nil, func(rows []adminapi.Row) error {
		name := nameOfRows(rows)
		chunks[RowFile{Name: name}] = true
		b.edges[idOfRow(rows[0])] = name
		b.edges[idOfRow(rows[len(rows)-1])] = name
		return nil
	}); err != nil {
		return nil, err
	}

	var mu sync.Mutex
	err := forEach(ctx, parallelBlocks, t.previous[id], func(ctx context.Context, f RowFile) (err error) {
		var sum *summary
		complete := true
		if !chunks[f] || !t.previousComplete {
			sum, complete, err = t.inspect(ctx, f)
		}

		mu.Lock()
		defer mu.Unlock()
		switch {
		case t.noteDamage(err): // its rows are copied again
		case err != nil:
			return err
		case chunks[f] && complete:
			b.unchanged[f.Name] = true
		default:
			b.add(f, sum, complete)
		}
		return nil
	})
	return b, err
}

// loadLateChanges adds the files of a chunk that clients have changed since loadBaseline listed it.
func (t *backupRun) loadLateChanges(ctx context.Context, b *baseline, chunk []adminapi.Row) error {
	if len(b.unchanged) == 0 {
		return nil
	}

	for _, r := range chunk {
		name := b.edges[idOfRow(r)]
		if !b.unchanged[name] {
			continue
		}

		delete(b.unchanged, name)
		sum, err := t.readSummary(ctx, name)
		if err == nil {
			b.add(RowFile{Name: name}, sum, true)
		} else if !t.noteDamage(err) {
			return err
		}
	}
	return nil
}

// inspect returns the summary of a row file, and whether the repository has all data of its rows.
func (t *backupRun) inspect(ctx context.Context, f RowFile) (sum *summary, complete bool, err error) {
	if err := t.advance(ctx); err != nil {
		return nil, false, err
	}

	complete = t.expectFile(rowsFile(f.Name))
	sum, err = t.readSummary(ctx, f.Name)
	if err != nil || t.previousComplete {
		return sum, complete, err
	}

	err = t.visitContent(ctx, sum, f.skip, func(_ int, name string) bool {
		there := t.expectFile(name)
		complete = complete && there
		return there
	})
	return sum, complete, err
}

// expectFile reports whether a file of the previous backup is present, and records it if it has vanished.
func (t *backupRun) expectFile(name string) bool {
	if t.files.is(name, present) {
		return true
	}
	if t.files.set(name, reported) {
		t.log.Record(fileDamaged, failure(name, errMissingFile))
	}
	return false
}

// add makes the rows of a file available to match.
func (b *baseline) add(ref RowFile, sum *summary, complete bool) {
	count := len(sum.Sizes)
	canHold := b.heldRows+count <= maxHeldRows
	if !complete && !canHold {
		return // its rows count as new
	}

	f := &baseFile{name: ref.Name, complete: complete, live: make([]bool, count)}
	for i, size := range sum.Sizes {
		f.bytes += size
		if !ref.skip.has(i) { // the blocks of a skipped row may have been pruned
			f.usedBytes += size
			b.rows[rowID(sum.IDs[i*rowIDBytes:])] = rowPosition{int32(len(b.files)), int32(i)}
		}
	}

	if canHold && (!complete || f.bytes <= smallFileBytes || f.usedBytes <= f.bytes/2) {
		f.held = map[int32]adminapi.Row{}
		b.heldRows += count
	}
	b.files = append(b.files, f)
}

// match looks a listed row up, and returns nil if the row is new.
func (b *baseline) match(r adminapi.Row) *baseFile {
	at, found := b.rows[idOfRow(r)]
	if !found {
		b.newBytes += listedBytes(&r)
		return nil
	}

	f := b.files[at.file]
	f.live[at.row] = true
	f.liveBytes += listedBytes(&r)
	if f.held != nil {
		f.held[at.row] = r
	}
	return f
}

// plan decides, after the listing, which files the backup refers to, which it merges with the new rows,
// and which it copies again. Merging costs at most the size of the change plus smallFileBytes.
func (b *baseline) plan() (keep, merge, repair []*baseFile) {
	removed := 0
	for _, f := range b.files {
		removed += f.usedBytes - f.liveBytes
	}
	budget := max(b.newBytes, removed)
	if budget > 0 {
		budget += smallFileBytes
	}

	bySize := func(x, y *baseFile) int { return cmp.Or(x.liveBytes-y.liveBytes, cmp.Compare(x.name, y.name)) }
	for _, f := range slices.SortedFunc(slices.Values(b.files), bySize) {
		switch {
		case f.liveBytes == 0:
		case !f.complete:
			repair = append(repair, f)
		case f.held != nil && f.liveBytes <= budget:
			budget -= f.liveBytes
			merge = append(merge, f)
		default:
			keep = append(keep, f)
		}
	}
	return keep, merge, repair
}

// heldRows returns the held rows in the order of the file. If all are live, they reproduce the file,
// which also repairs the older backups that refer to it.
func (f *baseFile) heldRows() (rows []adminapi.Row) {
	for _, position := range slices.Sorted(maps.Keys(f.held)) {
		rows = append(rows, f.held[position])
	}
	return rows
}

func (f *baseFile) reference() RowFile {
	return RowFile{f.name, bitmapOf(len(f.live), func(i int) bool { return !f.live[i] })}
}

// diff lists a bucket, passes the rows of each new row file to write, and returns the reused files.
func (t *backupRun) diff(ctx context.Context, id object.BucketID, write func([]adminapi.Row)) (reused []RowFile, err error) {
	base, err := t.loadBaseline(ctx, id)
	if err != nil {
		return nil, err
	}

	fresh := packer{write: write}
	err = t.walk(ctx, id, t.recordLost, func(chunk []adminapi.Row) error {
		if name := nameOfRows(chunk); base.unchanged[name] {
			reused = append(reused, RowFile{Name: name})
			return t.recordSaved(chunk)
		}

		if err := t.loadLateChanges(ctx, base, chunk); err != nil {
			return err
		}

		var saved []adminapi.Row
		for _, r := range chunk {
			if f := base.match(r); f == nil {
				fresh.add(r)
			} else if f.held == nil {
				saved = append(saved, r)
			}
		}
		return t.recordSaved(saved)
	})
	if err != nil {
		return nil, err
	}

	keep, merge, repair := base.plan()
	for _, f := range merge {
		fresh.add(f.heldRows()...)
	}
	fresh.flush()

	for _, f := range repair {
		write(f.heldRows())
	}
	for _, f := range keep {
		reused = append(reused, f.reference())
		if err := t.recordSaved(f.heldRows()); err != nil {
			return nil, err
		}
	}
	return reused, nil
}
