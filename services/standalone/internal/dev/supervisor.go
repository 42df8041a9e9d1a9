package dev

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// stopTimeout is how long a process may take to end after SIGTERM.
const stopTimeout = 20 * time.Second

// supervisor starts processes and sees them end.
type supervisor struct {
	dir     string
	restart time.Duration
	out     io.Writer
	cluster *Cluster

	mu       sync.Mutex
	stopping bool       // guarded by mu
	running  []*running // guarded by mu; in the order of their first start
}

type running struct {
	p    *Process
	cmd  *exec.Cmd
	done chan struct{}
}

// start runs p with its output in a log file beside its data.
func (s *supervisor) start(ctx context.Context, p *Process) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.startLocked(ctx, p)
}

// startLocked is start for a caller that holds mu, so that stop sees every process that runs.
func (s *supervisor) startLocked(ctx context.Context, p *Process) error {
	log, err := os.OpenFile(filepath.Join(s.dir, p.Name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(p.bin, p.args...)
	cmd.Env = p.env
	cmd.Stdout, cmd.Stderr = log, log
	// Processes of a supervisor that was killed must not stay behind; a group
	// of their own keeps Ctrl-C from reaching them before stop does.
	child.EndWithParent(cmd)
	child.NewGroup(cmd)
	r := &running{p: p, cmd: cmd, done: make(chan struct{})}
	started := make(chan error)
	go func() {
		// Pdeathsig follows the thread that started the child.
		runtime.LockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			err = cmd.Wait()
		}
		close(r.done)
		s.ended(ctx, r, err)
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("start %s: %w: are the binaries built (make build)?", p.Name, err)
	}
	p.PID = cmd.Process.Pid
	// One that is started again keeps its place: what needs it is stopped before it.
	if i := slices.IndexFunc(s.running, func(o *running) bool { return o.p == p }); i >= 0 {
		s.running[i] = r
	} else {
		s.running = append(s.running, r)
	}
	return nil
}

// ended says that a process is gone and starts it again where asked to.
func (s *supervisor) ended(ctx context.Context, r *running, why error) {
	s.mu.Lock()
	stopping := s.stopping
	s.mu.Unlock()
	if stopping {
		return
	}
	fmt.Fprintf(s.out, "%s (pid %d) exited: %v; its log is %s\n", r.p.Name, r.p.PID, why, filepath.Join(s.dir, r.p.Name+".log"))
	if s.restart == 0 || patience.Sleep(ctx, s.restart) != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping {
		return
	}
	err := s.startLocked(ctx, r.p)
	if err == nil {
		err = s.saveLocked()
	}
	if err != nil {
		fmt.Fprintf(s.out, "%s: %v\n", r.p.Name, err)
	}
}

func (s *supervisor) save() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.saveLocked()
}

// saveLocked writes the cluster file. The caller holds mu.
func (s *supervisor) saveLocked() error {
	return datadir.Write(s.dir, datadir.ClusterFile, s.cluster)
}

// stop ends all processes, in the reverse of the order in which they were planned,
// and waits for them: NATS is the last, also if it was started again.
func (s *supervisor) stop() {
	s.mu.Lock()
	s.stopping = true
	all := slices.Clone(s.running)
	s.mu.Unlock()
	place := func(r *running) int { return slices.Index(s.cluster.Processes, r.p) }
	slices.SortStableFunc(all, func(a, b *running) int { return place(a) - place(b) })
	for _, r := range slices.Backward(all) {
		_ = child.Terminate(r.cmd.Process) // it may have ended already
		select {
		case <-r.done:
		case <-time.After(stopTimeout):
			fmt.Fprintf(s.out, "%s did not stop; killing it\n", r.p.Name)
			_ = r.cmd.Process.Kill() // likewise
			<-r.done
		}
	}
}
