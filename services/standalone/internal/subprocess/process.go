package subprocess

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/child"
)

// ErrCrashed is the reason of a process that has ended without a call of Stop.
var ErrCrashed = errors.New("its process has crashed")

// The reasons for which Stop ends a process.
var (
	ErrStopped = errors.New("its process has stopped")
	ErrKilled  = errors.New("its process did not stop in time, and was killed")
)

// killWait is how long Stop waits for a killed process, which may be stuck in the kernel.
const killWait = 2 * time.Second

// Process is a child process. It is safe for concurrent use.
type Process struct {
	ctx    context.Context
	end    context.CancelCauseFunc // also kills the child
	exited chan struct{}

	requests chan message
	lastID   atomic.Uint64
	pending  sync.Map // request ID → chan message
}

func newProcess() *Process {
	p := &Process{exited: make(chan struct{}), requests: make(chan message)}
	p.ctx, p.end = context.WithCancelCause(context.Background())
	return p
}

// Start runs the current binary, which must call Main with the same name. The label only shows in
// process lists. If the start fails, each call returns the reason.
func Start(name, label string, stderr io.Writer) *Process {
	p := newProcess()
	go func() {
		runtime.LockOSThread() // see package child
		defer runtime.UnlockOSThread()

		p.end(p.run(name, label, stderr))
		close(p.exited)
	}()
	return p
}

// Local serves the methods in this process, without isolation.
func Local(setup func(*Child)) *Process {
	p := newProcess()
	childIn, requests := io.Pipe()
	responses, childOut := io.Pipe()
	context.AfterFunc(p.ctx, func() { _ = requests.Close() }) // never fails

	go serve(childIn, childOut, setup)
	go func() {
		p.end(p.exchange(requests, responses))
		_ = responses.Close() // never fails
		close(p.exited)
	}()
	return p
}

// executable returns the running binary: on Linux, even after an upgrade has replaced its file.
func executable() (string, error) {
	if runtime.GOOS == "linux" { // on Windows, any user can create this path
		const self = "/proc/self/exe"
		if _, err := os.Stat(self); err == nil {
			return self, nil
		}
	}
	if path, err := os.Executable(); err == nil {
		return path, nil
	}
	return exec.LookPath(os.Args[0]) // a chroot without /proc
}

// run returns when the child has exited.
func (p *Process) run(name, label string, stderr io.Writer) error {
	path, err := executable()
	if err != nil {
		return fmt.Errorf("cannot start its process: %w", err)
	}

	cmd := exec.CommandContext(p.ctx, path, childFlag+"="+name, label)
	cmd.Args[0] = name
	cmd.Stderr = stderr
	child.EndWithParent(cmd)

	requests, inErr := cmd.StdinPipe()
	responses, outErr := cmd.StdoutPipe()
	if err = errors.Join(inErr, outErr); err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("cannot start its process: %w", err)
	}

	reason := p.exchange(requests, responses)
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%w: %w", ErrCrashed, err)
	}
	return reason
}

// exchange passes messages until the child ends, and returns the reason.
func (p *Process) exchange(requests io.Writer, responses io.Reader) error {
	go p.sendRequests(json.NewEncoder(requests))

	in := json.NewDecoder(responses)
	for {
		var m message
		switch err := in.Decode(&m); {
		case err != nil:
			return err
		case m.ID == 0 && m.Err != nil:
			return m.Err
		case m.ID == 0:
			return ErrStopped
		}

		if caller, waits := p.pending.LoadAndDelete(m.ID); waits {
			caller.(chan message) <- m
		}
	}
}

func (p *Process) sendRequests(out *json.Encoder) {
	for {
		select {
		case m := <-p.requests:
			_ = out.Encode(m) // fails only if the child is gone, which exchange notices
		case <-p.ctx.Done():
			return
		}
	}
}

func (p *Process) call(ctx context.Context, request message) ([]byte, error) {
	request.ID = p.lastID.Add(1)
	response := make(chan message, 1)
	p.pending.Store(request.ID, response)
	defer p.pending.Delete(request.ID)

	unsent := p.requests
	for {
		select {
		case unsent <- request:
			unsent = nil
		case m := <-response:
			if m.Err != nil {
				return nil, m.Err
			}
			return m.Body, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-p.ctx.Done():
			return nil, context.Cause(p.ctx)
		}
	}
}

// Context ends when the process has exited or was killed. Its cause is the reason.
func (p *Process) Context() context.Context { return p.ctx }

// Exited is closed once the process is gone. That can be long after it was killed.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Stuck reports whether the process was killed, and has not exited yet.
func (p *Process) Stuck() bool {
	select {
	case <-p.exited:
		return false
	default:
		return errors.Is(context.Cause(p.ctx), ErrKilled)
	}
}

// Stop asks the process to end, and kills it after the grace period. It returns nil for a clean end.
func (p *Process) Stop(grace time.Duration) error {
	if p.ctx.Err() == nil {
		p.stop(grace)
	}
	if err := context.Cause(p.ctx); !errors.Is(err, ErrStopped) {
		return err
	}
	return nil
}

func (p *Process) stop(grace time.Duration) {
	kill := time.AfterFunc(grace, func() { p.end(ErrKilled) })
	defer kill.Stop()

	select {
	case p.requests <- message{}:
	case <-p.ctx.Done():
	}
	<-p.ctx.Done()

	select {
	case <-p.exited:
	case <-time.After(killWait):
	}
}
