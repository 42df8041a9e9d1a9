package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

// home is a machine with its own network namespace. Its hangar commands get only the settings that
// the test passes explicitly.
type home struct {
	*netns.Host
	*harness.Server
	t *testing.T
}

func newHome(t *testing.T, net *netns.Network, name string) *home {
	host := net.Host(t, name, "at "+name)
	return &home{Host: host, Server: harness.NewMachine(t, host, filepath.Join(t.TempDir(), name)), t: t}
}

// relocate carries the stopped machine, with its data directory, to another host.
func (h *home) relocate(to *netns.Host) {
	h.Host = to
	h.Server = harness.NewMachine(h.t, to, h.Dir, h.Env...)
}

// start runs a long-running hangar command, and waits until the server is ready.
func (h *home) start(env []string, args ...string) {
	h.t.Helper()
	h.Launch(env, args...).AwaitReady()
}

// awaitControlHosts waits until n machines host the control state, and the control state has been
// copied to all of them.
func (h *home) awaitControlHosts(ctx context.Context, n int) {
	h.t.Helper()
	h.says(ctx, "buckets, keys and layout", n, "machine", "list")
	require.Eventually(h.t, "the control state is copied", func() error {
		if out, _ := h.TryHangar("status"); !strings.Contains(out, "STORES") && n > 1 || strings.Contains(out, "still being copied") {
			return errors.New(out)
		}
		return nil
	})
}

// invite runs hangar invite, and returns the arguments of the join command that it prints.
func (h *home) invite() []string { return strings.Fields(h.Hangar("invite"))[1:] }

func (h *home) s3() *s3.Client {
	return harness.SDK("http://127.0.0.1:3900", func(o *s3.Options) { o.HTTPClient = &http.Client{Transport: h.Transport()} })
}

// TestMachinesJoinByInvitation forms a cluster of two and then three machines, with one command on each
// machine. The first machine is then removed.
func TestMachinesJoinByInvitation(t *testing.T) {
	t.Parallel()
	net := netns.New(t)
	a, b, c := newHome(t, net, "a"), newHome(t, net, "b"), newHome(t, net, "c")
	ctx := harness.Context(t)
	a.start(harness.DefaultKeyEnv(), "server")
	small, large := content(1, 500), content(2, 3<<20)
	for key, body := range map[string][]byte{"small": small, "large": large} {
		if err := put(ctx, a.s3(), key, body); err != nil {
			t.Fatal(err)
		}
	}
	line := a.invite()
	b.start(nil, line...)
	same := func(when string, at ...*home) {
		t.Helper()
		for _, h := range at {
			for key, want := range map[string][]byte{"small": small, "large": large} {
				// Objects on a machine that has just started become readable after a short delay.
				require.Eventually(t, when+", "+key+" at "+h.Name(), func() error {
					got, err := get(ctx, h.s3(), key)
					if err == nil && !bytes.Equal(got, want) {
						err = fmt.Errorf("%d bytes are not as they were stored", len(got))
					}
					return err
				})
			}
		}
	}
	same("joined", a, b)

	full := filepath.Join(t.TempDir(), "store")
	if err := os.MkdirAll(filepath.Join(full, "meta"), 0o700); err != nil {
		t.Fatal(err)
	}
	for what, wrong := range map[string]struct{ line, dir, want string }{
		"a used invitation":     {line[1], c.Dir, "was already used by another machine"},
		"a mistyped one":        {line[1][:len(line[1])-3], c.Dir, "mistyped"},
		"a folder with a store": {line[1], full, "already contains a store"},
	} {
		t.Log(what)
		(&home{Host: c.Host, Server: harness.NewMachine(t, c.Host, wrong.dir), t: t}).refused(wrong.want, "join", wrong.line)
	}

	b.Hangar("layout", "apply", "--version", "2", "--wait")
	if err := put(ctx, b.s3(), "small", large); err != nil {
		t.Fatal(err)
	}
	small = large
	same("spread over both", a, b)
	b.Stop()
	b.start(nil, "server")
	same("b was started again", a, b)

	// A machine that joins while the first machine is down waits for the first machine to return.
	line = a.invite()
	a.Stop()
	c.Launch(nil, line...)
	c.Process.AwaitOutput("Cannot reach the inviting machine yet")
	a.start(nil, "server")
	c.Process.AwaitReady()
	same("there are three", a, b, c)

	// With three machines, the first machine can be removed once its data has moved to the other two.
	b.awaitControlHosts(ctx, 3)
	for _, node := range a.nodes() {
		b.Hangar("layout", "remove", node)
	}
	b.Hangar("layout", "apply", "--version", "3", "--wait")
	a.Kill()
	if err := os.RemoveAll(a.Dir); err != nil {
		t.Fatal(err)
	}
	same("the first is gone", b, c)
	c.makesBucket(ctx)
	// Machine b may learn of the new leader of the control state later than machine c.
	require.Eventually(t, "a write at b", func() error { return put(ctx, b.s3(), "small", content(3, 100)) })
}

// nodes returns the ids of the machine's metadata node and block node.
func (h *home) nodes() (ids []string) {
	h.t.Helper()
	for _, service := range []string{"meta", "blocks"} {
		b, err := os.ReadFile(filepath.Join(h.Dir, service, "node-id"))
		if err != nil {
			h.t.Fatal(err)
		}
		words := strings.Fields(string(b))
		ids = append(ids, words[len(words)-1])
	}
	return ids
}

// TestMachinesLeave kills one of three machines, removes it as lost, and replaces it with a fourth
// machine. Machines are then decommissioned one by one until a single machine is left, which must
// have all data.
func TestMachinesLeave(t *testing.T) {
	t.Parallel()
	net := netns.New(t)
	a := newHome(t, net, "a")
	b := newHome(t, net, "b")
	c := newHome(t, net, "c")
	d := newHome(t, net, "d")
	ctx := harness.Context(t)
	a.start([]string{
		"HANGAR_DEFAULT_ACCESS_KEY=" + harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY=" + harness.SecretKey, "HANGAR_DEFAULT_BUCKET=" + harness.Bucket, "HANGAR_ZONE=a",
	}, "server")
	b.start(nil, b.join(a)...)
	c.start([]string{"HANGAR_TEST_CLOCK_OFFSET=1h"}, c.join(a)...)
	b.Hangar("layout", "config", "--copies", "3")
	b.Hangar("layout", "apply", "--yes", "--wait")
	large := content(2, 3<<20)
	if err := put(ctx, b.s3(), "large", large); err != nil {
		t.Fatal(err)
	}
	there := func(at *home) {
		t.Helper()
		require.Eventually(t, "the object at "+at.Name(), func() error {
			got, err := get(ctx, at.s3(), "large")
			if err == nil && !bytes.Equal(got, large) {
				err = errors.New("it is not as it was stored")
			}
			return err
		})
	}
	a.awaitControlHosts(ctx, 3)

	c.Kill()
	require.Eventually(t, "c is locked out", func() error {
		out, err := a.TryHangar("machine", "remove", c.Name(), "--lost", "--yes")
		if err != nil || !strings.Contains(out, "locked out") {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
	c.Launch(nil, "server")
	<-c.Process.Done()
	if out := c.Output(); !strings.Contains(out, "was removed from its cluster") {
		t.Errorf("who comes back is told:\n%s", out)
	}
	line := d.join(b)
	d.Launch(nil, line...)
	require.Eventually(t, "d begins to join", func() error {
		_, err := os.Stat(filepath.Join(d.Dir, "machine.json"))
		return err
	})
	d.Kill()
	d.start(nil, line...) // repeats the interrupted join command
	b.Hangar("layout", "apply", "--yes", "--wait")
	d.awaitControlHosts(ctx, 3)
	there(d)

	a.Hangar("layout", "config", "--copies", "2")
	a.leaves(b)
	there(d)
	d.Hangar("layout", "config", "--copies", "1")
	d.leaves(a)
	there(d)
	d.awaitControlHosts(ctx, 1)
	d.makesBucket(ctx)
}

// TestTheFirstOfTwoLeaves decommissions the only machine that hosts the control state (buckets,
// keys and layout). The control state must move to the second machine.
func TestTheFirstOfTwoLeaves(t *testing.T) {
	t.Parallel()
	net := netns.New(t)
	a, b := newHome(t, net, "a"), newHome(t, net, "b")
	ctx := harness.Context(t)
	a.start([]string{
		"HANGAR_DEFAULT_ACCESS_KEY=" + harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY=" + harness.SecretKey, "HANGAR_DEFAULT_BUCKET=" + harness.Bucket, "HANGAR_ZONE=a",
	}, "server")
	if err := put(ctx, a.s3(), "kept", content(2, 100_000)); err != nil {
		t.Fatal(err)
	}

	b.start(nil, b.join(a)...)
	b.leaves(a)
	b.makesBucket(ctx)
	b.Stop()
	b.start(nil, "server")

	require.Eventually(t, "the object at b", func() error {
		got, err := get(ctx, b.s3(), "kept")
		if err == nil && !bytes.Equal(got, content(2, 100_000)) {
			err = errors.New("it is not as it was stored")
		}
		return err
	})
}

// makesBucket creates a bucket, to prove that the control state is writable. The request is
// retried, because the control state may be briefly unavailable after a machine has left.
func (h *home) makesBucket(ctx context.Context) {
	h.t.Helper()
	require.Eventually(h.t, "a new bucket at "+h.Name(), func() error {
		_, err := h.s3().CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String("later")})
		return err
	})
}

// join returns the arguments that join this machine to the cluster of the given machine. Each
// machine gets its own zone name, because all machines of a test share one host name.
func (h *home) join(by *home) []string {
	h.t.Helper()
	return append(by.invite(), "--zone", h.Name())
}

// leaves decommissions another machine, waits for that machine's server to exit by itself, and
// deletes its data.
func (h *home) leaves(other *home) {
	h.t.Helper()
	if out := h.Hangar("machine", "remove", other.Name(), "--yes"); !strings.Contains(out, "may be switched off") {
		h.t.Errorf("%s says nothing of %s:\n%s", h.Name(), other.Name(), out)
	}
	select {
	case <-other.Process.Done():
	case <-time.After(time.Minute):
		h.t.Fatalf("%s goes on:\n%s", other.Name(), other.Output())
	}
	if err := os.RemoveAll(other.Dir); err != nil && !errors.Is(err, syscall.EBUSY) { // a mount point stays, empty
		h.t.Fatal(err)
	}
}

// TestSurvivorOfTwoMachinesContinues loses the machine that hosts the control state (buckets, keys and layout)
// while the second machine is switched off. The second machine must restore the control state and
// continue alone.
func TestSurvivorOfTwoMachinesContinues(t *testing.T) {
	t.Parallel()
	net := netns.New(t)
	a, b := newHome(t, net, "a"), newHome(t, net, "b")
	ctx := harness.Context(t)
	a.start([]string{
		"HANGAR_DEFAULT_ACCESS_KEY=" + harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY=" + harness.SecretKey, "HANGAR_DEFAULT_BUCKET=" + harness.Bucket, "HANGAR_ZONE=a",
	}, "server")
	b.start(nil, b.join(a)...)
	a.Hangar("layout", "config", "--copies", "2")
	a.Hangar("layout", "apply", "--yes", "--wait")
	if err := put(ctx, a.s3(), "kept", content(2, 100_000)); err != nil {
		t.Fatal(err)
	}

	b.Stop()
	a.Kill()
	if out, err := b.TryHangar("control", "restore"); err == nil || !strings.Contains(out, "--force --yes") {
		t.Errorf("without a word that the other one is lost: %v\n%s", err, out)
	}

	b.Hangar("control", "restore", "--force", "--yes")
	b.start(nil, "server")
	b.Hangar("layout", "config", "--copies", "1")
	b.Hangar("machine", "remove", "a", "--lost", "--yes")
	require.Eventually(t, "the object at b", func() error {
		got, err := get(ctx, b.s3(), "kept")
		if err == nil && !bytes.Equal(got, content(2, 100_000)) {
			err = errors.New("it is not as it was stored")
		}
		return err
	})

	if err := put(ctx, b.s3(), "new", content(3, 100)); err != nil {
		t.Error(err)
	}
}
