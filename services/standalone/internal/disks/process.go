package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
)

// ProcessName is the name of a disk's process, for subprocess.Main.
const ProcessName = "hangar-disk"

// A process that does not stop within these times is killed, which loses no acknowledged write.
const (
	shutdownGrace = 15 * time.Second
	failureGrace  = 3 * time.Second
)

var errClosed = errors.New("the disk is no longer in use")

// spawn starts a process for I/O on a disk.
func (o *Options) spawn(label string, log func() *slog.Logger) *subprocess.Process {
	if !o.Isolated {
		return subprocess.Local(func(c *subprocess.Child) { Serve(c, func() bool { return false }) })
	}
	return subprocess.Start(ProcessName, label, &subprocess.Log{Records: os.Stderr, Other: func(line string) {
		log().Error("output of a disk's process", "disk", label, "line", line)
	}})
}

func (s *Set) log() *slog.Logger {
	return cmp.Or(locked(s, func() *slog.Logger { return s.runtime.Log }), slog.Default())
}

// processOf returns the process of a disk, and starts one if there is none. A process that has ended
// stays until the disk's supervisor has seen it exit. Before Start there is no supervisor, and a crashed
// process is replaced here.
func (s *Set) processOf(d *disk) (*subprocess.Process, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if d.closed {
		return nil, errClosed
	}
	if d.process == nil || d.stop == nil && errors.Is(context.Cause(d.process.Context()), subprocess.ErrCrashed) {
		d.process = s.o.spawn(d.Path, s.log)
	}
	return d.process, nil
}

// call runs a method in the process of a disk, and abandons it if the disk hangs.
func call[Out any](ctx context.Context, s *Set, d *disk, m subprocess.Method[driveRequest, Out], service string) (out Out, err error) {
	p, err := s.processOf(d)
	if err != nil {
		return out, err
	}

	ctx, cancel := context.WithTimeoutCause(ctx, hungAfter, errHung)
	defer cancel()
	return m.Call(ctx, p, locked(s, func() driveRequest {
		return driveRequest{
			Path: d.Path, DataDir: s.Dir, Marker: marker{s.m.Store, d.ID}, Generation: s.savedGeneration,
			Origin: d.Origin, Exclusive: s.o.Isolated, Service: service,
		}
	}))
}

// stopProcess ends the process of a disk, if it has one.
func (s *Set) stopProcess(d *disk, grace time.Duration) {
	p := locked(s, func() *subprocess.Process { return d.process })
	if p == nil || p.Context().Err() != nil {
		return
	}
	if err := p.Stop(grace); err != nil {
		s.log().Warn("a disk was not closed", "disk", d.Path, "error", err)
	}
}

// killProcess ends the process of a failed disk at once. In an orderly stop, the block node would hang
// on its last writes, while the metadata node still answered and counted as a replica.
func (s *Set) killProcess(d *disk) {
	if p := locked(s, func() *subprocess.Process { return d.process }); p != nil {
		_ = p.Stop(0) // the error only says that the process was killed
	}
}

// awaitExit lets a disk have a new process once the stopped one is gone, so that processes do not pile
// up on a hung disk. It gives up when ctx ends.
func (s *Set) awaitExit(ctx context.Context, d *disk) {
	p := locked(s, func() *subprocess.Process { return d.process })
	if p == nil {
		return
	}

	select {
	case <-p.Exited():
	case <-ctx.Done():
	}

	if !p.Stuck() {
		s.mu.Lock()
		d.process = nil
		s.mu.Unlock()
	}
}

// Close ends the remaining processes.
func (s *Set) Close() {
	var stopping sync.WaitGroup
	s.mu.Lock()
	for _, d := range s.m.Disks {
		d.closed = true
		stopping.Go(func() { s.stopProcess(d, failureGrace) })
	}
	if p := s.watcher; p != nil {
		stopping.Go(func() { _ = p.Stop(0) }) // it only reads
	}
	s.mu.Unlock()
	stopping.Wait()
}

// lockDisk keeps other servers off a disk. The server holds this lock itself, so that it is not left to
// a stuck process. The disk's process has just opened the file, so no I/O is needed.
func lockDisk(path string) (*os.File, error) {
	var lock *os.File
	err := bounded(func() (err error) {
		if lock, err = os.OpenFile(filepath.Join(path, "lock"), os.O_RDWR, 0); err != nil {
			return err
		}
		if err = osfile.TryLock(lock); err != nil {
			lock.Close()
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot lock %s: %w", path, err)
	}
	return lock, nil
}
