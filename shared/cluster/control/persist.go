package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// olderCopies is the number of older export files kept beside the newest export. The older
	// exports are at least olderCopyInterval apart, because a mistake is often noticed only a day
	// later.
	olderCopies       = 3
	olderCopyInterval = 24 * time.Hour
	// tempSuffix marks an export that an earlier version did not finish writing. corruptSuffix marks
	// an export that could not be read.
	tempSuffix    = ".tmp"
	corruptSuffix = ".damaged"
	// minAppendSize is the file size from which changes are appended to an export. A smaller export
	// is rewritten in full, and so is an export that appends have doubled in size.
	minAppendSize = 1 << 20
)

// exportFile maintains a process's export of the control state in FILE, and a few older exports in
// FILE.REVISION. It is used by one goroutine.
type exportFile struct {
	file string
	log  *slog.Logger
	// These fields describe the content of the export file; they are zero if there is no export.
	cluster  string
	revision catalog.Revision
	washes   int // number of purges of old revisions: see sealkey.Keyring.Washes
	// written is the export file's size after the last full rewrite, and size is the file's current
	// size. A size of 0 means unknown.
	written, size int64
}

// load returns the export that the process saved when it last ran, or nil if there is none. It
// removes temporary files left by a crash, because the files contain secrets. A corrupt export is
// renamed, and the newest readable older export is used instead. A caller that has already read the
// export passes it as the argument.
func (s *exportFile) load(known *Copy) (*Copy, error) {
	err := atomicfile.RemoveLeftovers(s.file)
	for _, name := range siblingFiles(s.file) {
		if strings.HasSuffix(name, tempSuffix) {
			err = errors.Join(err, os.Remove(name))
		}
	}
	if err != nil {
		return nil, fault.Wrap(fault.Denied, err, "an unfinished copy of the control state")
	}

	c := known
	if known == nil || known.File != s.file {
		c, err = ReadCopy(s.file)
	}

	switch {
	case err == nil:
		s.cluster, s.revision, s.washes = c.Cluster, c.Revision, c.state.keyring.stored.Washes
		if info, err := os.Stat(s.file); err == nil && c.Whole && c.state.complete > 0 {
			s.written, s.size = info.Size(), info.Size()
		}
		return c, nil
	case fault.Is(err, fault.NotFound):
	case fault.Is(err, fault.Corrupt), errors.Is(err, errReadFailed):
		s.log.Error("the copy of the control state cannot be used, and was moved aside", "error", err, "as", s.file+corruptSuffix)
		if err := os.Rename(s.file, s.file+corruptSuffix); err != nil {
			return nil, fault.Wrap(fault.Denied, err, "an unusable copy of the control state")
		}
	default:
		return nil, err
	}

	for _, older := range OlderCopies(s.file) {
		if c, err := ReadCopy(older); err == nil {
			return c, nil
		}
	}
	return nil, nil
}

// put updates the export file to the View v. The parameter `changed` lists the keys of the records
// that changed since the last call; if `all` is true, that list is incomplete. put returns Conflict
// instead of replacing a newer export or an export of another cluster.
func (s *exportFile) put(v *View, changed []string, all bool) error {
	if s.cluster != "" && (v.Cluster.ID != s.cluster || v.Revision < s.revision) {
		return fault.New(fault.Conflict, "%s belongs to cluster %s at revision %d: it is not replaced by a copy of cluster %q at revision %d",
			s.file, s.cluster, s.revision, v.Cluster.ID, v.Revision)
	}

	if generation(v.Revision) != generation(s.revision) {
		if err := s.keepAsFork(); err != nil {
			return fault.Wrap(fault.Denied, err, "keep the copy of the control state from before a restore")
		}
		all = true
	}

	var aside bool
	var err error
	washes := v.Seals().Stored().Washes
	if washes > s.washes {
		all = true
		err = s.removeOlderCopies()
	} else {
		aside, err = s.rotate(v.Revision)
	}
	if err == nil && (aside || washes > s.washes) {
		err = pruneForkCopies(filepath.Dir(s.file), v.Lineage(), washes, v.Layout)
	}

	if err != nil {
		return fault.Wrap(fault.Denied, err, "keep an older copy of the control state")
	}
	was := s.size
	s.size = 0 // unknown unless the write succeeds
	var n int64
	if all || aside || was < minAppendSize || was > 2*s.written {
		if n, err = v.export(s.file); err != nil {
			return err
		}
		s.written, was = n, 0
	} else if n, err = v.exportChanges(s.file, changed); err != nil {
		return fault.Wrap(fault.Internal, err, "export changes of the control state")
	}

	s.size = was + n
	s.cluster, s.revision, s.washes = v.Cluster.ID, v.Revision, washes
	return nil
}

// keepAsFork keeps the current export, if there is one, as a fork copy.
func (s *exportFile) keepAsFork() error {
	c, err := readIntactCopy(s.file)
	if c == nil {
		return err
	}
	return c.keepAsFork()
}

// ForkCopies lists the fork copies beside the mirror's export.
func (m *Mirror) ForkCopies() ([]ForkCopy, error) {
	if m.exportFile == nil || m.exportFile.file == "" {
		return nil, nil
	}
	return ForkCopies(filepath.Dir(m.exportFile.file))
}

// rotate keeps the current export as an older export, by a hard link. It makes the link if
// olderCopyInterval has passed, or if the given revision shows that the control state was restored
// after the current export. rotate reports whether it made the link. The caller must not append to
// an export file that was linked.
func (s *exportFile) rotate(next catalog.Revision) (aside bool, err error) {
	now, err := os.Stat(s.file)
	if errors.Is(err, os.ErrNotExist) || err == nil && now.Size() != s.size {
		s.size = 0 // the file was changed or removed by another program
	}
	if errors.Is(err, os.ErrNotExist) || s.revision == 0 {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	older := OlderCopies(s.file)
	if len(older) > 0 && generation(next) == generation(s.revision) {
		last, err := os.Stat(older[0])
		if err != nil || now.ModTime().Sub(last.ModTime()).Abs() < olderCopyInterval {
			return false, err
		}
	}

	if err := atomicfile.LinkOrCopy(s.file, fmt.Sprintf("%s.%d", s.file, s.revision)); err != nil && !errors.Is(err, os.ErrExist) {
		return false, err
	}
	for older = OlderCopies(s.file); len(older) > olderCopies; older = older[:len(older)-1] {
		if err := os.Remove(older[len(older)-1]); err != nil {
			return true, err
		}
	}
	return true, nil
}

// OlderCopies returns the paths of the older exports beside file, newest first.
func OlderCopies(file string) []string {
	revision := func(name string) uint64 {
		n, err := strconv.ParseUint(strings.TrimPrefix(name, file+"."), 10, 64)
		if err != nil {
			return 0
		}
		return n
	}
	names := slices.DeleteFunc(siblingFiles(file), func(name string) bool { return revision(name) == 0 })
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(revision(b), revision(a)) })
	return names
}

// siblingFiles returns the paths that consist of the given file name, a dot and a suffix.
func siblingFiles(file string) (names []string) {
	entries, err := os.ReadDir(filepath.Dir(file))
	if err != nil {
		return nil // the next read or write in the directory reports the error
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), filepath.Base(file)+".") {
			names = append(names, filepath.Join(filepath.Dir(file), e.Name()))
		}
	}
	return names
}

// keepPersisted saves the control state to the export file after changes, at most once per
// persistInterval unless WaitSaved asks for it, and once more when ctx ends.
func (m *Mirror) keepPersisted(ctx context.Context) error {
	for ctx.Err() == nil {
		next := m.Updated()
		revision := m.View().Revision
		if err := m.save(); err != nil {
			m.log.ErrorContext(ctx, "control mirror not persisted", "file", m.exportFile.file, "error", err)
		}
		m.saveTried.Store(revision)
		renew(&m.saveEnded)

		select {
		case <-next:
		case <-ctx.Done():
		}
		patience.Doze(ctx, persistInterval, m.saveNow)
	}
	return m.save()
}

// maxSaveWait bounds WaitSaved, so that a hung disk does not keep a revocation from being acknowledged.
const maxSaveWait = time.Second

// WaitSaved returns once the export has a revision that the mirror shows. A recovery merges exports and
// cannot read the files of NATS, so it would miss a change that was acknowledged earlier. A failure to
// save is logged, and ends the wait.
func (m *Mirror) WaitSaved(ctx context.Context, rev catalog.Revision) {
	if m.exportFile == nil || m.replicate != nil || m.alone != nil && m.alone() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, maxSaveWait)
	defer cancel()
	for ctx.Err() == nil {
		ended := *m.saveEnded.Load()
		if m.saveTried.Load() >= rev {
			return
		}
		patience.Wake(m.saveNow)
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
}

// Settle confirms that the directory of the export file belongs to this cluster, so that the mirror
// may write there: see MirrorOptions.Guest.
func (m *Mirror) Settle() { m.guest.Store(false) }

// save writes the mirror's current View to the export file.
func (m *Mirror) save() error {
	if m.guest.Load() && m.exportFile.cluster == "" {
		return nil
	}

	m.mu.Lock()
	v := m.View()
	changed := m.unsaved
	all := m.unsavedAll
	m.unsaved, m.unsavedAll = nil, false
	m.mu.Unlock()
	if v.Revision == 0 || v.Revision == m.exportFile.revision && v.Cluster.ID == m.exportFile.cluster {
		return nil
	}

	err := m.exportFile.put(v, changed, all)
	if err != nil {
		m.mu.Lock()
		m.unsavedAll = true
		m.mu.Unlock()
	}
	return err
}
