package disks

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/disk/atomicfile"
	"hangar.example/hangar.git/shared/disk/osfile"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// A removed disk that returns keeps its former nodes in before-*, and may have no room for their data
// a second time. The server then trims them: it frees each record that it has just read back intact
// from the store. All other records stay, so the only copy of a block or a row is never deleted.

const (
	// spaceReportLag is how long nodes may still report the free space from before a trim.
	spaceReportLag = 5 * time.Second
	// trimRetry is the pause after a trim has failed.
	trimRetry = time.Minute
)

var errTrimming = errors.New("its former data in before-* is being compared with the other disks, to free the space of duplicates")

// trim is the state of one disk's trim. It is replaced, never changed.
type trim struct {
	ended time.Time // zero while it runs
	err   error
}

// trimming starts a trim if that could make a change fit, and reports whether one is running. The caller
// holds changing.
func (s *Set) trimming(full *admin.NoSpaceError) bool {
	d := locked(s, func() *disk { return s.m.at(full.Disk) })
	if d == nil {
		return false
	}

	switch last := locked(s, func() *trim { return s.trims[d.ID] }); {
	case last == nil:
	case last.ended.IsZero() || time.Since(last.ended) < spaceReportLag:
		return true
	case last.err == nil || time.Since(last.ended) < trimRetry:
		return false
	}

	var dirs []string
	var bytes int64
	givenUp := locked(s, func() []object.NodeID { return slices.Clone(s.m.GivenUp) })
	err := bounded(func() (err error) {
		dirs, bytes, err = formerSegments(d.Path, givenUp)
		return err
	})
	if err != nil || bytes < full.LackingBytes {
		return false // the refusal names before-*
	}

	s.setTrim(d, trim{})
	s.running.Go(func() { s.trimAll(s.runtime.Group.Context(), d, dirs) })
	return true
}

func (s *Set) setTrim(d *disk, t trim) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trims[d.ID] = &t
}

// formerSegments returns the segment directories of a disk's former nodes, and their size. It omits nodes
// that were given up: their lost objects need all their blocks.
func formerSegments(path string, givenUp []object.NodeID) (dirs []string, bytes int64, err error) {
	for _, name := range matching(path, "before-*/blocks/segments", "before-*/meta/bodies") {
		dir := filepath.Join(path, name)
		id, err := os.ReadFile(filepath.Join(filepath.Dir(dir), "node-id"))
		if err != nil || slices.ContainsFunc(givenUp, func(n object.NodeID) bool { return strings.Contains(string(id), n.String()) }) {
			continue
		}

		for _, file := range matching(dir, "*.seg") {
			info, err := osfile.Stat(filepath.Join(dir, file))
			if err != nil {
				return nil, 0, err
			}
			bytes += info.AllocatedBytes
		}
		dirs = append(dirs, dir)
	}
	return dirs, bytes, nil
}

// trimAll trims segment directories until the disk fails or leaves the store.
func (s *Set) trimAll(ctx context.Context, d *disk, dirs []string) {
	wanted := func() bool { return s.m.at(d.Path) == d && d.online() && !d.Leaving }

	var err error
	for _, dir := range dirs {
		err = errors.Join(err, trimSegments(dir, func(log *segment.Log, e segment.Entry) (bool, error) {
			switch {
			case ctx.Err() != nil || !locked(s, wanted):
				return false, context.Canceled
			case filepath.Base(filepath.Dir(dir)) == catalog.ServiceBlocks:
				return s.runtime.Admin.StoresBlock(ctx, e.Hash)
			}
			return s.storesBody(ctx, log, e)
		}))
	}

	if err != nil {
		s.runtime.Log.WarnContext(ctx, "cannot free all duplicates in a disk's former data", "disk", d.Path, "error", err)
	} else {
		s.runtime.Log.InfoContext(ctx, "freed the duplicates in a disk's former data", "disk", d.Path)
	}
	s.setTrim(d, trim{ended: time.Now(), err: err})
}

// storesBody reports whether a record of a former metadata node is the current body of its row.
func (s *Set) storesBody(ctx context.Context, log *segment.Log, e segment.Entry) (bool, error) {
	data := make([]byte, e.StoredBytes)
	if err := log.Read(e.Location, data); err != nil {
		return false, err
	}

	key, body, ok := meta.ParseBody(e.Hash, data)
	if !ok {
		return false, nil
	}
	return s.runtime.Admin.StoresBody(ctx, key, body)
}

// duplicateFunc reports whether the store has an intact copy of a record.
type duplicateFunc func(*segment.Log, segment.Entry) (bool, error)

// trimSegments frees the duplicates in a segment directory. It can be repeated after a crash.
func trimSegments(dir string, duplicate duplicateFunc) error {
	log, err := segment.Open(dir, segment.Options{Uncut: true, ZeroAhead: 1}, nil) // files may end in zeros
	if err != nil {
		return err
	}

	for _, file := range log.Segments() {
		if err := trimSegment(log, file.ID, duplicate); err != nil && !fault.Is(err, fault.Corrupt) { // a torn or corrupt rest stays
			return errors.Join(err, log.Close())
		}
	}
	return errors.Join(log.Close(), atomicfile.Sync(dir))
}

// trimSegment punches a hole for each duplicate, and deletes a file that has no other records.
func trimSegment(log *segment.Log, id segment.ID, duplicate duplicateFunc) error {
	keep := false
	err := log.Scan(id, func(e segment.Entry) error {
		if blocks.IsRedo(e) || !log.Whole(e.Location) {
			return nil // it has no content, or was freed before
		}

		if found, err := duplicate(log, e); !found || err != nil {
			keep = true
			return err
		}
		if err := log.Give(e.Location); !errors.Is(err, segment.ErrSolid) {
			return err
		}
		return nil
	})
	if keep || err != nil {
		return err
	}
	return log.Remove(id)
}
