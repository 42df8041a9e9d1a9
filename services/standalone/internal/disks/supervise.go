package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/internal/datadir"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/disk/atomicfile"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/disk/diskprobe"
	"hangar.example/hangar.git/shared/disk/freespace"
	"hangar.example/hangar.git/shared/disk/osfile"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/patience"
)

// checkInterval is the time between two checks of a disk. They only call stat, so it can sleep.
const checkInterval = time.Second

// ErrOutdated marks the error of a metadata node whose rows are outdated or corrupt.
var ErrOutdated = errors.New("its metadata has to be refilled")

var errAbsent = errors.New("the disk is not mounted, or was wiped")

// Runtime holds the dependencies that the running server provides to a Set.
type Runtime struct {
	Group *lifecycle.Group
	Admin *admin.Service
	Log   *slog.Logger
	Zone  string
	Jobs  *work.Set
	// StartNode starts a storage node in g. The result tells why the node cannot write.
	StartNode func(g *lifecycle.Group, d Disk, service string, node object.NodeID) (failing func() error, err error)
	// Publish announces the machine's nodes to the other machines.
	Publish func(...object.NodeID) error
}

// disk is a Disk with its state. ID and Path never change after Open; Set.mu guards the other fields,
// except for those below copying.
type disk struct {
	Disk
	failure error // why the disk is offline
	serving bool
	stop    context.CancelFunc

	copying  sync.Mutex
	marker   fs.FileInfo      // of the disk that the nodes have opened
	manifest []byte           // the disk's copy; nil if unknown
	copied   map[string]stamp // the versions of the server's files on the disk
}

func (d *disk) online() bool { return d.failure == nil }

func (d *disk) starting() bool { return d.online() && !d.serving }

// locked returns the result of read, which may use the manifest and the state of the disks.
func locked[T any](s *Set, read func() T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return read()
}

func (s *Set) count(match func(*disk) bool) int {
	return locked(s, func() int { return s.m.count(match) })
}

// Start runs the storage nodes of all disks, and keeps the layout in line with them. It returns when
// each disk serves or has failed; a single slow disk is not waited for.
func (s *Set) Start(r Runtime) error {
	ctx := r.Group.Context()
	s.mu.Lock()
	s.runtime = r
	for _, d := range s.m.Disks {
		s.launch(d)
	}
	s.mu.Unlock()

	r.Group.Go("disks", s.maintain)
	deadline := time.Now().Add(diskprobe.Stall)
	for {
		starting := s.count((*disk).starting)
		serving := s.count(func(d *disk) bool { return d.serving })
		if starting == 0 && serving == 0 {
			return locked(s, func() error { return fmt.Errorf("no disk works: %s: %w", s.m.Disks[0].Path, s.m.Disks[0].failure) })
		} else if starting == 0 || starting == 1 && serving > 1 && time.Now().After(deadline) {
			return nil
		}
		if err := patience.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// launch starts the supervisor of a disk. The caller holds mu.
func (s *Set) launch(d *disk) {
	ctx, stop := context.WithCancel(context.WithoutCancel(s.runtime.Group.Context()))
	d.stop, d.serving = stop, false
	s.running.Go(func() { s.supervise(ctx, d) })
}

// stopAll stops the nodes of all disks.
func (s *Set) stopAll() error {
	s.mu.Lock()
	for _, d := range s.m.Disks {
		d.stop()
	}
	s.mu.Unlock()
	err := bounded(func() error { s.running.Wait(); return nil })
	return fault.Wrap(fault.Unavailable, err, "a disk was not closed")
}

// supervise runs the nodes of a disk, and starts them again after a failure.
func (s *Set) supervise(ctx context.Context, d *disk) {
	retry := patience.NewBackoff(checkInterval, 30*time.Second)
	for {
		release := s.occupy(d.Path)
		err := lifecycle.Run(ctx, func(g *lifecycle.Group) error { return s.serve(g, d) })
		release()
		if ctx.Err() != nil {
			return
		}

		s.setState(d, err)
		if errors.Is(err, errAbsent) {
			retry.Reset()
		}

		node := locked(s, func() object.NodeID { return d.Meta })
		if errors.Is(err, ErrOutdated) && s.dispensable(ctx, node) {
			if err = setAside(d.Path, catalog.ServiceMeta); err == nil {
				continue
			}
			s.setState(d, err)
		}

		if patience.Sleep(ctx, retry.Next()) != nil {
			return
		}
	}
}

// occupy waits until no node runs at a path. A node that is still stopping deletes files by name, even
// if another disk is mounted there by now.
func (s *Set) occupy(path string) (release func()) {
	lock, _ := s.occupied.LoadOrStore(path, new(sync.Mutex))
	lock.(*sync.Mutex).Lock()
	return lock.(*sync.Mutex).Unlock
}

// setState records why a disk is offline, or with nil that it serves.
func (s *Set) setState(d *disk, failure error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if failure != nil && d.online() {
		s.runtime.Log.Error("a disk is offline", "disk", d.Path, "error", failure)
	} else if failure == nil && !d.online() {
		s.runtime.Log.Warn("a disk is online again", "disk", d.Path)
	}
	d.failure, d.serving = failure, failure == nil
}

// serve starts the nodes of a disk in g, and stops g when the disk fails.
func (s *Set) serve(g *lifecycle.Group, d *disk) error {
	d.copying.Lock()
	d.manifest, d.marker = nil, nil // the disk may have returned with other content
	err := s.checkMarker(d)
	d.copying.Unlock()
	if err != nil {
		return err
	}

	if d.Path != s.Dir {
		lock, err := datadir.Lock(d.Path, datadir.Server)
		if err != nil {
			return err
		}
		g.Defer("lock", func(context.Context) error { return lock.Close() })
	}

	nodes := map[string]func() error{}
	if err := cmp.Or(s.removeMovedFiles(d), s.startNodes(g, d, nodes)); err != nil {
		return err
	}

	s.setState(d, nil)
	g.Go("check", func(ctx context.Context) error {
		probed := new(time.Time)
		return s.runtime.Jobs.Repeat(ctx, "disk-check", work.Schedule{Period: checkInterval}, func(ctx context.Context) error {
			if err := s.check(g, d, nodes, probed); err != nil {
				s.setState(d, err) // now, because the nodes of a hung disk do not stop
				return work.Fatal(err)
			}
			return nil
		})
	})
	return nil
}

// check returns an error if a disk is absent, hangs or fails. A full disk stays online. Nodes report
// both alike, so a write decides.
func (s *Set) check(g *lifecycle.Group, d *disk, nodes map[string]func() error, probed *time.Time) error {
	err := s.measure(d)
	if err == nil {
		err = s.update(d)
	}
	if err == nil {
		err = bounded(func() error {
			for _, failing := range nodes {
				if failing() != nil && time.Since(*probed) > diskprobe.Every {
					*probed = time.Now()
					return atomicfile.Write(filepath.Join(d.Path, catalog.ServiceBlocks, ".check"), []byte{0})
				}
			}
			return nil
		})
	}

	if failed(err) {
		return err
	}
	return s.startNodes(g, d, nodes)
}

// failed reports whether an error means more than a full disk.
func failed(err error) bool {
	return err != nil && !osfile.IsDiskFull(err) && !errors.Is(err, syscall.EDQUOT)
}

// startNodes starts a disk's metadata and block nodes, unless they are already running.
func (s *Set) startNodes(g *lifecycle.Group, d *disk, running map[string]func() error) (err error) {
	if running[catalog.ServiceMeta] != nil || len(running) > 0 && !locked(s, func() bool { return d.HasMeta }) {
		return nil
	}
	if err := s.identify(d); err != nil {
		return err
	}

	entry := locked(s, func() Disk { return d.Disk })
	for _, r := range entry.roles("") {
		if running[r.Service] != nil {
			continue
		}
		failing, err := s.runtime.StartNode(g, entry, r.Service, r.Node)
		if err != nil {
			return err
		}
		running[r.Service] = failing
	}
	return nil
}

// checkMarker verifies that the disk is at its path. Nothing is written there otherwise. The caller
// holds d.copying.
func (s *Set) checkMarker(d *disk) error {
	var found marker
	info, err := os.Stat(filepath.Join(d.Path, markerFile))
	if err == nil && d.marker == nil {
		err = readJSON(d.Path, markerFile, &found)
		if found == (marker{s.m.Store, d.ID}) {
			d.marker = info
		}
	}
	if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(info, d.marker) {
		return errAbsent
	}
	return err
}

// identify records the size and the node ids of a disk, and creates the nodes that it lacks.
func (s *Set) identify(d *disk) error {
	size, err := freespace.Size(d.Path)
	if err != nil {
		return err
	}
	if locked(s, func() bool { d.recordSize(size); return d.HasMeta }) {
		err = s.identifyNode(d.Path, catalog.ServiceMeta, meta.Identify, &d.Meta)
	}
	return cmp.Or(err, s.identifyNode(d.Path, catalog.ServiceBlocks, blocks.Identify, &d.Blocks))
}

func (s *Set) identifyNode(path, service string, open func(dir string) (object.NodeID, error), known *object.NodeID) error {
	dir := filepath.Join(path, service)
	if err := shared.ForgetMount(dir); err != nil { // the marker has identified the disk
		return err
	}

	node, err := open(dir)
	if err != nil {
		return err
	}

	before := locked(s, func() object.NodeID { return *known })
	switch {
	case node == before:
		return nil
	case locked(s, func() bool { return slices.Contains(s.m.Retired, node) }): // an old copy of the disk
		if err := setAside(path, service); err != nil {
			return err
		}
		return s.identifyNode(path, service, open, known)
	case !before.IsZero() && !s.dispensable(s.runtime.Group.Context(), before):
		return fmt.Errorf("%s has lost its data, and the online disks do not have all of it", dir)
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	*known = node
	if !before.IsZero() {
		s.m.Retired = append(s.m.Retired, before)
	}
	return nil
}

// setAside moves the named entries of a disk into a new directory there. Only operators delete it.
func setAside(path string, names ...string) error { return moveInto(path, "before-", names) }

// moveInto is setAside for a directory whose name has the given prefix.
func moveInto(path, prefix string, names []string) error {
	aside, err := os.MkdirTemp(path, prefix)
	for _, name := range names {
		if err == nil && exists(path, name) {
			err = os.Rename(filepath.Join(path, name), filepath.Join(aside, name))
		}
	}
	return cmp.Or(err, atomicfile.Sync(aside), atomicfile.Sync(path))
}

// Warnings names each offline disk with the next step, and a layout change that cannot begin.
func (s *Set) Warnings() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, d := range s.m.Disks {
		if d.online() {
			continue
		}
		advice := "If it is lost, mount a new disk there and run: hangar disk replace "
		if len(s.m.Disks) == 2 {
			advice = "Requests fail until it is back. To continue on the other disk alone, run: hangar disk remove --yes "
		}
		all = append(all, fmt.Sprintf("%s: %s. %s%s", d.Path, control.Reason(d.failure), advice, shell.Path(d.Path)))
	}

	if s.pending != nil {
		all = append(all, "The layout does not match the disks yet: "+control.Reason(s.pending))
	}
	return all
}

// Available reports whether enough disks are online for all requests.
func (s *Set) Available() bool {
	p := s.Plan("")
	copies, rows := p.Replicas()
	offline := s.count(func(d *disk) bool { return !d.online() })
	return offline == 0 || offline == 1 && copies > 1 && rows > 2
}
