package consistency

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/tests/consistency/nemesis"
	"hangar.example/hangar.git/tests/consistency/plan"
	"hangar.example/hangar.git/tests/consistency/workload"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

// shortSeed is the seed under -short, so that make test-full plays the same faults on
// every commit. Its plan has nine kinds of fault and a layout change, on a versioned bucket.
const shortSeed = 1209235601

// seed is HANGAR_SEED if that is set. Otherwise each run without -short draws a new seed.
func seed(t *testing.T) uint64 {
	text := os.Getenv("HANGAR_SEED")
	if text == "" && !testing.Short() {
		return uint64(rand.Uint32())
	}
	if text == "" {
		return shortSeed
	}
	s, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("HANGAR_SEED: %v", err)
	}
	return s
}

// evidence is where a failed run leaves what it found: not with the test's
// temporary files, which are gone when somebody looks.
func evidence(t *testing.T, seed uint64) string {
	dir := os.Getenv("HANGAR_EVIDENCE")
	if dir == "" {
		dir = filepath.Join(bin(t), "evidence")
	}
	return filepath.Join(dir, filepath.Base(t.Name())+"-"+strconv.FormatUint(seed, 10))
}

func bin(t *testing.T) string { return filepath.Dir(harness.Bin(t, "hangar")) }

// run plays the plan of a seed on a fresh cluster.
func run(t *testing.T, seed uint64, length time.Duration, relayout bool) {
	t.Helper()
	shape := Shape{Meta: 3, Blocks: 3, Gateways: 3, Bin: bin(t), Hosts: true, Small: os.Geteuid() == 0, Listener: new(workload.Listener)}
	if why := netns.Possible(); why != nil && os.Getenv(netns.Require) == "" {
		t.Logf("no test hosts, so nobody is cut off: %v", why)
		shape.Hosts = false
	}
	c, err := Start(t, shape)
	if err != nil {
		t.Fatal(err)
	}
	r := Run{Cluster: c, Plan: plan.New(seed, length, nemesis.Kinds(c, relayout)), Load: Usual, Evidence: evidence(t, seed), Say: t.Logf}
	r.Versioned, r.Listener = seed%2 == 1, shape.Listener
	ctx, cancel := context.WithTimeout(t.Context(), length+5*time.Minute)
	defer cancel()
	rep, err := r.Do(ctx)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s", rep.Text)
	if !rep.OK() {
		t.Errorf("the cluster broke its promise; to repeat: HANGAR_SEED=%d HANGAR_LENGTH=%v make consistency", seed, length)
	}
	if rep.Trouble != nil {
		t.Errorf("seed %d, length %v: %v", seed, length, rep.Trouble)
	}
}

// TestFaults: what clients are told stays true whatever happens to the cluster.
// An odd seed enables versioning on the bucket; the long form runs with and without it.
func TestFaults(t *testing.T) {
	t.Parallel()
	s := seed(t)
	if !harness.IsLong() || os.Getenv("HANGAR_SEED") != "" {
		run(t, s, harness.Length(t, shortRun), true)
		return
	}
	for _, s := range []uint64{s | 1, s &^ 1} {
		t.Run(strconv.FormatUint(s, 10), func(t *testing.T) { run(t, s, harness.Length(t, 5*time.Minute), true) })
	}
}

// shortRun is the length of a run in the short form.
const shortRun = 40 * time.Second

// regressions are runs that once found something, and one that covers many
// kinds of fault.
var regressions = []struct {
	seed   uint64
	length time.Duration
	// relayout says whether changes of the layout were among the faults.
	relayout bool
	why      string
}{
	{1923792116, shortRun, false, "nine kinds of fault, cuts of the network mixed with a full disk and a wrong clock"},
}

// TestRegressions plays again what once found something.
func TestRegressions(t *testing.T) {
	// Not parallel: a further cluster under load would starve the others on two cores.
	if os.Getenv("HANGAR_SEED") != "" {
		t.Skip("one seed is asked for")
	}
	for _, r := range regressions {
		t.Run(strconv.FormatUint(r.seed, 10), func(t *testing.T) {
			t.Log(r.why)
			run(t, r.seed, r.length, r.relayout)
		})
	}
}

// TestEventsOfTwoAdmins: targets hear of every write, in order, while admin processes take the
// sending over from each other.
func TestEventsOfTwoAdmins(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s, listener := seed(t), new(workload.Listener)
	c, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 2, Admins: 2, Bin: bin(t), Listener: listener})
	if err != nil {
		t.Fatal(err)
	}
	// away keeps a process offline until the other one has sent events.
	away := func(ctx context.Context, name string, leave, comeBack func(string) error) error {
		if err := leave(name); err != nil {
			return err
		}
		limit, cancel := context.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		return errors.Join(listener.AwaitEvents(limit, 500), comeBack(name), c.AwaitHealthy(ctx, name))
	}
	signal := func(sig syscall.Signal) func(string) error {
		return func(name string) error { return c.Signal(name, sig) }
	}
	r := Run{Cluster: c, Plan: plan.Plan{Seed: s}, Load: Usual, Listener: listener, Evidence: evidence(t, s), Say: t.Logf}
	r.Script = func(ctx context.Context, _ *nemesis.Nemesis) (err error) {
		for _, name := range []string{"admin-1", "admin-2"} {
			err = errors.Join(err, away(ctx, name, signal(child.Pause), signal(child.Resume)), away(ctx, name, c.Kill, c.Start))
		}
		return err
	}
	rep, err := r.Do(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s", rep.Text)
	if !rep.OK() || rep.Trouble != nil {
		t.Errorf("the cluster broke its promise: %v", rep.Trouble)
	}
}
