package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/disk/diskprobe"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

// checkInterval is the time between two checks of a disk. They only call stat, so it can sleep.
const checkInterval = time.Second

// ErrOutdated marks the error of a metadata node whose rows are outdated or corrupt.
var ErrOutdated = errors.New("its metadata has to be refilled")

var errAbsent = errors.New("the disk is not mounted, or was wiped")

var errNodeLost = errors.New("has lost its data, and the online disks do not have all of it")

// errGone is the absence of a disk that its process has opened.
var errGone = errors.New("the disk is not mounted, or was wiped while in use")

// Runtime holds the dependencies that the running server provides to a Set.
type Runtime struct {
	Group *lifecycle.Group
	Admin *admin.Service
	Log   *slog.Logger
	Zone  string
	Jobs  *work.Set
	// Layout returns the current layout, or nil before the first one.
	Layout func() *catalog.Layout
	// Configure prepares the process of a disk for its nodes.
	Configure func(ctx context.Context, p *subprocess.Process, d Disk) error
	// StartNode starts a storage node in that process.
	StartNode func(ctx context.Context, p *subprocess.Process, service string, node object.NodeID) error
	// Publish announces the machine's nodes to the other machines.
	Publish func(...object.NodeID) error
}

// disk is a Disk with its state. ID and Path never change after Open; Set.mu guards the other fields.
type disk struct {
	Disk
	failure error // why the disk is offline
	crashes int   // of its processes
	serving bool
	stop    context.CancelFunc
	process *subprocess.Process // see processOf
	closed  bool                // no further process may start
}

func (d *disk) online() bool { return d.failure == nil }

func (d *disk) starting() bool { return d.online() && !d.serving }

// restarting reports whether only a single crash of its process keeps a disk offline.
func (d *disk) restarting() bool {
	return d.crashes == 1 && errors.Is(d.failure, subprocess.ErrCrashed)
}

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
// each disk serves or has failed; a single slow disk is not waited for, unless requests need it.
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
		switch {
		case s.count(func(d *disk) bool { return d.online() || d.restarting() }) == 0:
			return locked(s, func() error { return fmt.Errorf("no disk works: %s: %w", s.m.Disks[0].Path, s.m.Disks[0].failure) })
		case starting == 0 && serving > 0, starting == 1 && serving > 1 && time.Now().After(deadline) && !s.needsStartingDisk():
			return nil
		}
		if err := patience.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// needsStartingDisk reports whether a disk that is still starting may hold the only copy of an object.
func (s *Set) needsStartingDisk() bool {
	return s.count(func(d *disk) bool { return d.starting() && (d.Origin || s.m.Copies == 1) }) > 0
}

// launch starts the supervisor of a disk. The caller holds mu.
func (s *Set) launch(d *disk) {
	ctx, stop := context.WithCancel(context.WithoutCancel(s.runtime.Group.Context()))
	d.stop, d.serving = stop, false
	s.running.Go(func() { s.supervise(ctx, d) })
}

// stopAll stops the nodes of all disks. It fails if a process is left behind in the kernel.
func (s *Set) stopAll() error {
	s.mu.Lock()
	for _, d := range s.m.Disks {
		d.stop()
	}
	s.mu.Unlock()

	err := bounded(func() error { s.running.Wait(); return nil })
	if s.count(func(d *disk) bool { return d.process != nil && d.process.Stuck() }) > 0 {
		err = errHung
	}
	return fault.Wrap(fault.Unavailable, err, "a disk was not closed")
}

// supervise runs the process of a disk, and starts another one after a failure.
func (s *Set) supervise(ctx context.Context, d *disk) {
	const maxPause = 30 * time.Second
	defer s.stopProcess(d, failureGrace) // one that has no nodes yet

	retry := patience.NewBackoff(checkInterval, maxPause)
	for {
		began := time.Now()
		err := s.runProcess(ctx, d)
		s.awaitExit(ctx, d)
		if ctx.Err() != nil {
			return
		}

		if errors.Is(err, errAbsent) || errors.Is(err, errGone) {
			s.setState(d, errAbsent)
			s.awaitDisk(ctx, d)
			if ctx.Err() == nil {
				continue
			}
		}

		node := locked(s, func() object.NodeID { return d.Meta })
		if errors.Is(err, ErrOutdated) && s.dispensable(ctx, node) {
			if _, err = call(ctx, s, d, clearDrive, catalog.ServiceMeta); err == nil {
				continue
			}
			s.setState(d, err)
		}

		if time.Since(began) > maxPause {
			retry.Reset()
		}
		if patience.Sleep(ctx, retry.Next()) != nil {
			return
		}
	}
}

// awaitDisk returns when a disk is no longer absent, or ctx ends.
func (s *Set) awaitDisk(ctx context.Context, d *disk) {
	retry := patience.Retry{Delay: checkInterval, If: func(err error) bool { return errors.Is(err, errAbsent) }}
	_ = retry.Do(ctx, func() error { // the next start reports any other error
		_, err := call(ctx, s, d, measureDrive, "")
		return err
	})
}

// runProcess serves a disk until it fails or ctx ends, and then ends its process.
func (s *Set) runProcess(ctx context.Context, d *disk) error {
	defer s.occupy(d.Path)()

	_, err := call(ctx, s, d, attachDrive, "")
	if err == nil && d.Path != s.Dir {
		var lock *os.File
		if lock, err = lockDisk(d.Path); err == nil {
			defer lock.Close()
		}
	}
	if err == nil {
		err = s.serve(ctx, d)
	}

	if ctx.Err() != nil {
		s.stopProcess(d, shutdownGrace)
		return ctx.Err()
	}

	served := locked(s, func() bool { return d.serving })
	s.setState(d, err)
	if served {
		s.killProcess(d)
	} else { // after a kill, each further attempt to start would verify all tables
		s.stopProcess(d, failureGrace)
	}
	return err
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
	if errors.Is(failure, subprocess.ErrCrashed) {
		d.crashes++
	}
	d.failure, d.serving = failure, failure == nil
}

// serve starts the nodes of a disk, and returns when the disk is absent, hangs or fails, or when its
// process ends.
func (s *Set) serve(ctx context.Context, d *disk) error {
	p, err := s.processOf(d)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	context.AfterFunc(p.Context(), func() { cancel(context.Cause(p.Context())) })

	var watching sync.WaitGroup
	defer watching.Wait()
	starting, started := context.WithCancel(ctx)
	defer started()
	watching.Go(func() { s.watchStart(starting, d, cancel) })

	if err := s.runtime.Configure(ctx, p, locked(s, func() Disk { return d.Disk })); err != nil {
		return err
	}
	running := map[string]bool{}
	if err := s.startNodes(ctx, d, p, running); err != nil {
		return err
	}

	started()
	s.setState(d, nil)
	err = s.runtime.Jobs.Repeat(ctx, "disk-check", work.Schedule{Period: checkInterval}, func(ctx context.Context) error {
		err := s.measure(ctx, d, checkDrive)
		if err == nil {
			err = s.startNodes(ctx, d, p, running)
		}
		if err != nil {
			return work.Fatal(err)
		}
		return nil
	})
	return cmp.Or(context.Cause(ctx), err)
}

// watchStart calls abort if a disk hangs before ctx ends. The start of a node has no timeout, because
// recovery after a crash can take long. Other failures end the start on their own.
func (s *Set) watchStart(ctx context.Context, d *disk, abort context.CancelCauseFunc) {
	err := s.runtime.Jobs.Repeat(ctx, "disk-check", work.Schedule{Period: diskprobe.Every}, func(ctx context.Context) error {
		if _, err := call(ctx, s, d, probeDrive, ""); errors.Is(err, errHung) {
			return work.Fatal(err)
		}
		return nil
	})
	if errors.Is(err, errHung) {
		abort(err)
	}
}

// measure records the size of a disk, which the given method returns.
func (s *Set) measure(ctx context.Context, d *disk, m subprocess.Method[driveRequest, int64]) error {
	size, err := call(ctx, s, d, m, "")
	if err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	d.recordSize(size)
	return nil
}

// failed reports whether an error means more than a full disk.
func failed(err error) bool {
	return err != nil && !osfile.IsDiskFull(err) && !errors.Is(err, syscall.EDQUOT)
}

// startNodes starts a disk's metadata and block nodes, unless they are already running.
func (s *Set) startNodes(ctx context.Context, d *disk, p *subprocess.Process, running map[string]bool) error {
	if running[catalog.ServiceMeta] || len(running) > 0 && !locked(s, func() bool { return d.HasMeta }) {
		return nil
	}
	if err := s.identify(ctx, d); err != nil {
		return err
	}

	for _, r := range locked(s, func() []catalog.Role { return d.roles("") }) {
		if running[r.Service] {
			continue
		}
		if err := s.runtime.StartNode(ctx, p, r.Service, r.Node); err != nil {
			return err
		}
		running[r.Service] = true
	}
	return nil
}

// identify records the size and the node ids of a disk, and creates the nodes that it lacks.
func (s *Set) identify(ctx context.Context, d *disk) (err error) {
	if err := s.measure(ctx, d, measureDrive); err != nil {
		return err
	}
	if locked(s, func() bool { return d.HasMeta }) {
		err = s.identifyNode(ctx, d, catalog.ServiceMeta, &d.Meta)
	}
	return cmp.Or(err, s.identifyNode(ctx, d, catalog.ServiceBlocks, &d.Blocks))
}

func (s *Set) identifyNode(ctx context.Context, d *disk, service string, known *object.NodeID) error {
	node, err := call(ctx, s, d, identifyDrive, service)
	if err != nil {
		return err
	}

	before := locked(s, func() object.NodeID { return *known })
	switch {
	case node == before:
		return nil
	case locked(s, func() bool { return slices.Contains(s.m.Retired, node) }): // an old copy of the disk
		if _, err := call(ctx, s, d, clearDrive, service); err != nil {
			return err
		}
		return s.identifyNode(ctx, d, service, known)
	case !before.IsZero() && !s.dispensable(ctx, before):
		return fmt.Errorf("%s %w", filepath.Join(d.Path, service), errNodeLost)
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	*known = node
	if !before.IsZero() {
		s.m.Retired = append(s.m.Retired, before)
	}
	return nil
}

// Warnings names each offline disk with the next step, and a layout change that cannot begin.
func (s *Set) Warnings() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, d := range s.m.Disks {
		if d.online() {
			continue
		}
		all = append(all, fmt.Sprintf("%s: %s. %s", d.Path, control.Reason(d.failure), s.offlineAdvice()))
	}

	if s.pending != nil {
		all = append(all, "The layout does not match the disks yet: "+control.Reason(s.pending))
	}
	return all
}
