package disks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/process"
)

// serverFiles are the patterns of the files in the data directory that every disk has a copy of. The
// trust file must never be older than the control state, so it comes first.
var serverFiles = []string{"control.trust", process.ControlCopy, datadir.AccessFile, "machine.json", "work.json", "tls/[^.]*"}

// stamp identifies a version of a file. The head of the control state has its revision.
type stamp struct {
	size, modified int64
	head           [256]byte
}

// matching lists the names in dir that match one of the patterns.
func matching(dir string, patterns ...string) (names []string) {
	for _, pattern := range patterns {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // fails only for a malformed pattern
		names = append(names, found...)
	}
	return names
}

// eachFile opens the server's files in dir, one after the other.
func eachFile(dir string, use func(name string, f *os.File, s stamp) error) error {
	for _, name := range matching(dir, serverFiles...) {
		f, err := os.Open(filepath.Join(dir, name))
		if err != nil {
			return err
		}

		info, err := f.Stat()
		if err == nil && info.Mode().IsRegular() {
			s := stamp{size: info.Size(), modified: info.ModTime().UnixNano()}
			if _, err = f.ReadAt(s.head[:], 0); err == nil || errors.Is(err, io.EOF) {
				err = use(name, f, s)
			}
		}

		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// copyFiles durably copies the server's files, except for the versions in `copied`, which it updates.
func copyFiles(from, to string, copied map[string]stamp) error {
	return eachFile(from, func(name string, f *os.File, now stamp) (err error) {
		was := copied[name]
		target := filepath.Join(to, name)
		delete(copied, name)
		switch {
		case was == now:
		case name == process.ControlCopy && was.head == now.head && was.size < now.size:
			err = appendFile(target, io.NewSectionReader(f, was.size, now.size-was.size))
		case name == process.ControlCopy:
			err = replaceExport(target, f, now.size, was == stamp{})
		default:
			err = replaceFile(target, io.NewSectionReader(f, 0, now.size))
		}

		if err == nil {
			copied[name] = now
		}
		return err
	})
}

// replaceExport replaces a copy of the control state, and first keeps any changes that only it has. Such
// changes exist only before the first copy to a directory. Later copies prune the kept files.
func replaceExport(target string, source *os.File, size int64, first bool) error {
	forks, err := control.ForkCopies(filepath.Dir(target))
	if err == nil && (first || len(forks) > 0) {
		err = control.PrepareToReplace(target, source.Name())
	}
	if err != nil {
		return err
	}
	return replaceFile(target, io.NewSectionReader(source, 0, size))
}

func appendFile(path string, content io.Reader) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Sync(), f.Close())
}

func replaceFile(path string, content io.Reader) error {
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), atomicfile.RemoveLeftovers(path)); err != nil {
		return err
	}
	f, err := atomicfile.Create(path)
	if err != nil {
		return err
	}
	defer f.Discard()
	if _, err := io.Copy(f, content); err != nil {
		return err
	}
	return f.Commit()
}

// Sync copies the manifest and the server's files to the online disks. It returns once most of these
// have the copy, or all that still work.
func (s *Set) Sync() error {
	online, err := s.save()
	if err != nil {
		return err
	}

	results := make(chan error, len(online))
	for _, d := range online {
		go func() { results <- s.update(d) }()
	}

	stored := 0
	for err = errors.New("all disks are offline"); stored <= cap(results)/2 && len(online) > 0; online = online[1:] {
		if err = <-results; err == nil {
			stored++
		}
	}
	if stored == 0 {
		return fmt.Errorf("no disk can be written: %w", err)
	}
	return nil
}

// save starts a new generation if the manifest or a file has changed, and returns the online disks.
func (s *Set) save() (online []*disk, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	stamps := map[string]stamp{}
	if err := eachFile(s.Dir, func(name string, _ *os.File, now stamp) error { stamps[name] = now; return nil }); err != nil {
		return nil, err
	}

	s.m.HasControl = s.m.HasControl || stamps[process.ControlCopy].size > 0
	text, err := s.m.encode()
	if !bytes.Equal(text, s.saved) || !maps.Equal(stamps, s.stamps) {
		s.m.Generation++
		if text, err = s.m.encode(); err == nil {
			err = atomicfile.Write(filepath.Join(s.Dir, manifestFile), text)
		}
	}
	if err != nil {
		return nil, err
	}
	s.saved, s.stamps = text, stamps
	s.savedGeneration = s.m.Generation
	return slices.DeleteFunc(slices.Clone(s.m.Disks), func(d *disk) bool { return !d.online() }), nil
}

// update checks that a disk is still at its path, and brings its copy up to date.
func (s *Set) update(d *disk) error {
	_, err := call(context.Background(), s, d, updateDrive, "")
	if errors.Is(err, subprocess.ErrCrashed) { // processOf may have another one
		_, err = call(context.Background(), s, d, updateDrive, "")
	}
	return err
}

// chooseDir sets and creates the data directory, which must not fail together with one of the disks.
func (s *Set) chooseDir() error {
	s.Dir = s.o.Dir
	if s.o.namesDir() {
		return os.MkdirAll(s.Dir, 0o700)
	}

	for _, parent := range stateParents() {
		s.Dir = filepath.Join(parent, stateName(s.m.Store, s.o.Paths))
		if os.MkdirAll(s.Dir, 0o700) == nil && isOwnDir(s.Dir) {
			return nil
		}
	}
	return errors.New("the server needs a directory for its own files outside the disks: name one with --data or XDG_STATE_HOME")
}

// restoreFiles replaces the files of the data directory. NATS then loads the restored control state.
func (s *Set) restoreFiles(from string) error {
	if from == s.Dir {
		return nil
	}
	// Generation 0 claims the directory, and loses against every disk if the copy is interrupted.
	err := datadir.Write(s.Dir, manifestFile, manifest{Format: format, Store: s.m.Store, HasControl: true})
	if err == nil && osfile.MayExist(s.Dir, "nats") {
		err = setAside(s.Dir, "nats")
	}
	if err != nil {
		return err
	}
	return copyFiles(from, s.Dir, map[string]stamp{})
}

// adoptFiles copies the files of a single server to the data directory. They include those of NATS,
// because after a crash the export of the control state may lack the last second.
func (s *Set) adoptFiles(origin string) error {
	if origin == s.Dir {
		return nil
	}
	for _, name := range matching(origin, "nats", "nats-[0-9]*") {
		if err := os.CopyFS(filepath.Join(s.Dir, name), os.DirFS(filepath.Join(origin, name))); err != nil {
			return err
		}
	}
	return copyFiles(origin, s.Dir, map[string]stamp{})
}

// removeMovedFiles deletes the former control states of a converted server. Old secrets would
// otherwise outlive a key rotation.
func removeMovedFiles(path string) (err error) {
	for _, name := range slices.Concat(matching(path, "nats", "nats-[0-9]*"), control.OlderCopies(filepath.Join(path, process.ControlCopy))) {
		err = errors.Join(err, os.RemoveAll(filepath.Join(path, filepath.Base(name))))
	}
	return err
}
