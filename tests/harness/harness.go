// Package harness runs Hangar's real binaries for tests: it starts them,
// waits until they serve, kills and restarts them, and stops what it started.
package harness

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/internal/test/require"
)

// Credentials every test server is born with.
const (
	AccessKey  = "GKtest00000000000000000001"
	SecretKey  = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	Bucket     = "test-bucket"
	AdminToken = "test-admin-token-0123456789"
	Region     = "hangar"
)

const (
	startTimeout = 60 * time.Second
	stopTimeout  = 30 * time.Second
	// lastWords is how long the output of a program that has ended is awaited.
	lastWords = time.Second
)

// Bin returns the path of a binary in bin/, or in the directory HANGAR_TEST_BIN.
func Bin(t testing.TB, name string) string {
	t.Helper()
	path := filepath.Join(cmp.Or(os.Getenv("HANGAR_TEST_BIN"), filepath.Join(Root(t), "bin")), name)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v: run `make build` first", err)
	}
	return path
}

// Root is the folder of the checkout, above the one that a test runs in.
func Root(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "go.work")); err == nil {
			return at
		}
		if at == filepath.Dir(at) {
			t.Fatalf("%s is in no checkout of Hangar", dir)
		}
	}
}

// FreeAddr returns a loopback address nobody listens on at the moment, and which no
// outgoing connection takes: systems give those higher ports.
func FreeAddr(t testing.TB) string {
	t.Helper()
	addr, err := FindAddr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// FindAddr is FreeAddr where there is no test to end.
func FindAddr() (string, error) { return freeport.Addr(context.Background()) }

// AdminCall does one Admin API request with the test token.
func AdminCall(endpoint, method, path string, in, out any) error {
	return AdminCallWith(context.Background(), http.DefaultClient, endpoint, method, path, in, out)
}

// AdminCallWith is AdminCall for as long as ctx lasts, over a client of the
// caller.
func AdminCallWith(ctx context.Context, c *http.Client, endpoint, method, path string, in, out any) error {
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, method, endpoint+path, body)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+AdminToken)
	req.Header.Set("Content-Type", "application/json")
	resp, err := c.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, answer)
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(answer, out)
}

// Process is a started program.
type Process struct {
	t    testing.TB
	cmd  *exec.Cmd
	done chan struct{} // closed when the program has ended
	err  error         // valid once done is closed

	mu  sync.Mutex
	out bytes.Buffer
}

// Run starts a program with env added to the environment. Its output is
// logged when the test fails. If it still runs when the test ends, it is killed.
func Run(t testing.TB, env []string, name string, args ...string) *Process {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = append(Environ(), env...)
	return RunWith(t, filepath.Base(name), cmd, (*exec.Cmd).Start)
}

// RunWith starts cmd with a function of the caller, as inside a test host. What
// it is called stands before its output in the log of a test that fails.
func RunWith(t testing.TB, called string, cmd *exec.Cmd, start func(*exec.Cmd) error) *Process {
	t.Helper()
	p := runLogged(t, called, cmd, start)
	t.Cleanup(p.Kill)
	return p
}

// runLogged is RunWith for a caller that ends the process itself.
func runLogged(t testing.TB, called string, cmd *exec.Cmd, start func(*exec.Cmd) error) *Process {
	t.Helper()
	p, err := Launch(t, cmd, start)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("output of %s (its end, or the start of a crash):\n%s", called, CrashReport(p.Output()))
		}
	})
	return p
}

// Launch is RunWith for a caller that handles a failed start, and ends the process before the test ends.
// A broken invariant or a data race in the process or its children fails the test when the process ends.
func Launch(t testing.TB, cmd *exec.Cmd, start func(*exec.Cmd) error) (*Process, error) {
	reports, err := collectReports(cmd)
	if err != nil {
		return nil, err
	}

	p := &Process{t: t, cmd: cmd, done: make(chan struct{})}
	// Die with the test, also when the test is killed.
	child.EndWithParent(p.cmd)
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	p.cmd.Stdout, p.cmd.Stderr = w, w
	printed := make(chan struct{}) // closed when all output has been read
	// Pdeathsig follows the thread that started the child.
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		started <- start(p.cmd)
		w.Close()
		if p.cmd.Process != nil {
			p.err = p.cmd.Wait()
		}
		// What it started itself may go on and hold the pipe.
		select {
		case <-printed:
		case <-time.After(lastWords):
		}
		reports.check(t, p.Output())
		close(p.done)
	}()
	if err := <-started; err != nil {
		r.Close()
		close(printed)
		<-p.done
		return nil, err
	}
	go func() {
		defer close(printed)
		defer r.Close()
		lines := bufio.NewReader(r)
		for {
			line, err := lines.ReadString('\n')
			p.mu.Lock()
			p.out.WriteString(line)
			p.mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
	return p, nil
}

// PID of the program.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done is closed when the program has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Signal sends sig; a program that has ended does not mind.
func (p *Process) Signal(sig syscall.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.t.Fatal(err)
	}
}

// Output is everything printed so far.
func (p *Process) Output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.out.String()
}

// AwaitHealthy waits until url answers 200.
func (p *Process) AwaitHealthy(url string) {
	p.t.Helper()
	p.awaitStatus(url, http.StatusOK)
}

// awaitStatus waits until url answers with a status.
func (p *Process) awaitStatus(url string, want int) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	p.Await(fmt.Sprintf("%s answers %d", url, want), func() error {
		return CheckStatus(ctx, http.DefaultClient, url, want)
	}, require.During(ctx), require.Every(20*time.Millisecond))
}

// Kill ends the program as kill -9 does.
func (p *Process) Kill() {
	p.t.Helper()
	if err := p.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.t.Fatal(err)
	}
	<-p.done
}

// Stop sends SIGTERM and waits; a program that does not end is killed and
// fails the test.
func (p *Process) Stop() {
	p.t.Helper()
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have ended already
	select {
	case <-p.done:
	case <-time.After(stopTimeout):
		p.Kill()
		p.t.Errorf("%s did not end within %v of SIGTERM\n%s", p.cmd.Path, stopTimeout, p.Output())
	}
}

// Wait waits for the program to end and returns its exit code.
func (p *Process) Wait(limit time.Duration) (int, error) {
	select {
	case <-p.done:
		return p.cmd.ProcessState.ExitCode(), nil
	case <-time.After(limit):
		return 0, fmt.Errorf("%s still runs after %v", p.cmd.Path, limit)
	}
}

// Length is how long a test or a measurement runs: HANGAR_LENGTH or, without that, usual.
func Length(t testing.TB, usual time.Duration) time.Duration {
	t.Helper()
	text := os.Getenv("HANGAR_LENGTH")
	if text == "" {
		return usual
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("HANGAR_LENGTH: %v", err)
	}
	return d
}
