package drills

import (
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

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// cluster is a `hangar dev` cluster under test, with its acknowledged changes. The directory in the
// field `yesterday` holds copies of some data directories from before the latest changes.
type cluster struct {
	*devCluster
	*facts
	t         *testing.T
	yesterday string
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, devCluster: startDev(t, t.TempDir())}
	c.facts = &facts{t: t, s3: func() string { return c.S3[0] }, admin: func() string { return c.Admin }}
	return c
}

// TestCluster deletes or rolls back the data directories of NATS and of metadata nodes in a running
// cluster. The cluster must repair itself: no acknowledged write is lost, and no deleted object
// returns, although the tombstones have been collected. With HANGAR_LONG, the test runs five
// rounds.
func TestCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for day := range harness.Size(1, 5) {
		c.live(day)
		for _, d := range []struct {
			what string
			do   func()
		}{
			{"a machine is of yesterday", c.oldMachine},
			{"a metadata node has lost its rows, and another has a twin", c.lostRows},
			{"a metadata node was copied while it ran", c.tornCopy},
			{"NATS and admin have lost their folders", c.noControlState},
		} {
			began := time.Now()
			d.do()
			c.hold(d.what)
			t.Logf("day %d, %s: %.1f s", day, d.what, time.Since(began).Seconds())
		}
	}
}

// live writes objects, copies some data directories to c.yesterday, and then deletes some objects
// and an access key.
func (c *cluster) live(day int) {
	c.t.Helper()
	for i := range 20 {
		c.put(fmt.Sprintf("object-%d-%d", day, i), strings.Repeat("x", 100*i))
	}

	id, secret := c.makeKey()
	c.Stop()
	c.yesterday = c.t.TempDir()
	for _, name := range []string{"nats-1", "meta-1", "meta-2", "meta-3"} {
		CopyFolder(c.t, filepath.Join(c.Dir, name), filepath.Join(c.yesterday, name))
	}

	c.devCluster = startDev(c.t, c.Dir)
	c.revoke(id, secret)
	for i := range 10 {
		c.remove(fmt.Sprintf("object-%d-%d", day, i))
	}

	c.put(fmt.Sprint("since-", day), "y")
	c.makeBucket(fmt.Sprint("since-", day))
	c.awaitForgotten(c.t, 10)
}

// takeBack replaces a stopped process's data directory with its copy in c.yesterday.
func (c *cluster) takeBack(name string) {
	require.NoError(c.t, errors.Join(os.Rename(filepath.Join(c.Dir, name), filepath.Join(c.yesterday, "lost-"+name)),
		os.Rename(filepath.Join(c.yesterday, name), filepath.Join(c.Dir, name))))
}

// oldMachine rolls back NATS and a metadata node, and restarts a gateway. An access key that was
// deleted after the restored copy was taken must never work, not even briefly.
func (c *cluster) oldMachine() {
	watch, stop := context.WithCancel(c.t.Context())
	opened := make(chan error, 1)
	go func() {
		defer close(opened)
		for watch.Err() == nil {
			if err := c.refused(watch); err != nil && watch.Err() == nil {
				opened <- err
				return
			}
			time.Sleep(10 * time.Millisecond) // limits the load
		}
	}()

	before := c.layout()
	c.restart(c.t, "nats-1", func() {
		c.takeBack("nats-1")
		c.kill(c.t, "gateway-1")
		c.kill(c.t, "meta-2")
		c.takeBack("meta-2")
	})

	c.await(c.t, "old copy of the control state")
	c.awaitPlace("meta-2", "is an old copy", before)
	c.awaitS3(c.t)
	stop()
	if err := <-opened; err != nil {
		c.t.Error(err)
	}
}

// lostRows deletes a metadata node's database. Meanwhile a clone of another node is started, and
// the cluster must refuse the clone.
func (c *cluster) lostRows() {
	twin := harness.Run(c.t, []string{"HANGAR_NATS_URL=" + c.NATS, "HANGAR_OPS_ADDR=", "HANGAR_DATA_DIR=" + filepath.Join(c.yesterday, "meta-1")},
		harness.Bin(c.t, "meta"))
	before := c.layout()
	c.restart(c.t, "meta-2", func() {
		require.NoError(c.t, os.Rename(filepath.Join(c.Dir, "meta-2", "rows"), filepath.Join(c.yesterday, "lost-rows")))
	})
	c.hold("a metadata node is away")
	c.awaitPlace("meta-2", "has lost its rows", before)
	if exit, err := twin.Wait(time.Minute); err != nil || exit != 1 || !strings.Contains(twin.Output(), "is already running") {
		c.t.Errorf("the twin: exit %d, %v\n%s", exit, err, twin.Output())
	}
}

// tornCopy truncates a metadata node's journal, within or between records, so that the journal is
// older than the database. The other nodes must refill the damaged node. If the node had just
// synced its database, the node does not need the lost records and serves normally. In that case
// the test tries again.
func (c *cluster) tornCopy() {
	const words = "this node refuses to serve its outdated rows"
	log := filepath.Join(c.Dir, "meta-3.log")
	said := func() int {
		b, err := os.ReadFile(log)
		require.NoError(c.t, err)
		return strings.Count(string(b), words)
	}

	for try := range 10 {
		before, already := c.layout(), said()
		c.put(fmt.Sprint("torn-", try), "z")
		c.restart(c.t, "meta-3", func() { TearJournal(c.t, filepath.Join(c.Dir, "meta-3")) })
		require.Eventually(c.t, "meta-3 reports its journal or serves", func() error {
			if said() > already {
				return nil
			}
			return c.serves("meta-3")
		})
		if said() > already {
			c.awaitPlace("meta-3", words, before)
			return
		}
	}
	c.t.Error("meta-3 never noticed that its journal ends early")
}

// serves returns nil if the named process reports that it is healthy.
func (c *cluster) serves(name string) error {
	c.Reload()
	for _, p := range c.Processes {
		if p.Name == name {
			answer, err := ask(c.t.Context(), "http://"+p.Ops+"/health")
			if err == nil && !strings.HasPrefix(answer, `{"status":"ok"`) {
				err = fmt.Errorf("%s is not healthy: %s", name, answer)
			}
			return err
		}
	}
	return fmt.Errorf("there is no %s", name)
}

// awaitPlace waits until a metadata node has logged the given message, restarted empty, and
// rejoined the layout.
func (c *cluster) awaitPlace(name, notices string, before layoutState) {
	c.awaitLog(c.t, name, notices)
	require.Eventually(c.t, "the next layout version", func() error {
		if now := c.layout(); now.Change != nil || now.LayoutVersion != before.LayoutVersion+1 {
			return fmt.Errorf("%s has no place in the layout yet: %+v", name, now)
		}
		return nil
	})
	c.await(c.t, "fully operational")
}

// noControlState deletes the data directories of NATS and the admin process while the cluster is
// stopped.
func (c *cluster) noControlState() {
	c.Stop()
	require.NoError(c.t, errors.Join(os.RemoveAll(filepath.Join(c.Dir, "nats-1")), os.RemoveAll(filepath.Join(c.Dir, "admin-1"))))
	c.devCluster = startDev(c.t, c.Dir)
}

// layoutState holds the layout fields of GetClusterStatus.
type layoutState struct {
	LayoutVersion int
	Change        *struct{ Phase string }
}

func (c *cluster) layout() (l layoutState) {
	c.t.Helper()
	require.NoError(c.t, harness.AdminCall(c.Admin, "GET", "/v2/GetClusterStatus", nil, &l))
	return l
}

// devCluster is a `hangar dev` that may be started again on its directory.
type devCluster struct {
	*harness.Cluster
}

// devRestart is the delay before hangar dev restarts a process that has exited.
const devRestart = time.Second

// devEnv and devArgs return the environment and the arguments of hangar dev.
func devEnv() []string {
	return []string{"HANGAR_META_TOMBSTONE_GRACE=1s", "HANGAR_META_REPAIR_INTERVAL=1s"}
}

func devArgs() []string {
	return []string{"--meta", "3", "--blocks", "3", "--gateways", "1", "--restart", devRestart.String()}
}

func startDev(t *testing.T, dir string, args ...string) *devCluster {
	t.Helper()
	return &devCluster{harness.StartClusterOn(t, dir, devEnv(), append(devArgs(), args...)...)}
}

// kill ends a process as kill -9 does. hangar dev restarts the process after devRestart.
func (c *devCluster) kill(t *testing.T, name string) (pid int) {
	t.Helper()
	c.Reload()
	for _, p := range c.Processes {
		if p.Name == name {
			require.NoError(t, child.Signal(p.PID, syscall.SIGKILL))
			return p.PID
		}
	}
	t.Fatalf("there is no %s", name)
	return 0
}

// restart kills a process, and calls the given function before hangar dev restarts the process.
func (c *devCluster) restart(t *testing.T, name string, meanwhile func()) {
	t.Helper()
	pid := c.kill(t, name)
	c.Process.AwaitOutput(fmt.Sprintf("%s (pid %d) exited", name, pid), require.Every(20*time.Millisecond))
	meanwhile() // must finish within devRestart
}

// await waits until the cluster's /health response contains the given word.
func (c *devCluster) await(t *testing.T, word string) {
	t.Helper()
	require.Eventually(t, "the health changes", func() error {
		answer, err := ask(t.Context(), c.Admin+"/health")
		if err == nil && !strings.Contains(answer, word) {
			err = fmt.Errorf("the cluster's health does not say %q: %s", word, answer)
		}
		return err
	})
}

// awaitLog waits until a process's log contains the given text.
func (c *devCluster) awaitLog(t *testing.T, name, words string) {
	t.Helper()
	require.Eventually(t, "a log message", func() error {
		log, err := os.ReadFile(filepath.Join(c.Dir, name+".log"))
		if err == nil && !strings.Contains(string(log), words) {
			err = fmt.Errorf("%s does not say %q:\n%s", name, words, log)
		}
		return err
	})
}

// awaitForgotten waits until the metadata nodes have collected the given number of tombstones.
func (c *devCluster) awaitForgotten(t *testing.T, markers int) {
	t.Helper()
	c.Reload()
	require.Eventually(t, "the tombstones are dropped", func() error {
		all := 0
		for _, p := range c.Processes {
			if !strings.HasPrefix(p.Name, "meta-") {
				continue
			}
			n, err := DroppedTombstones(t.Context(), http.DefaultClient, p.Ops)
			if err != nil {
				return err
			}
			all += n
		}
		if all < markers {
			return fmt.Errorf("%d of %d delete markers are forgotten", all, markers)
		}
		return nil
	})
}

func (c *devCluster) awaitS3(t *testing.T) {
	t.Helper()
	require.Eventually(t, "S3 answers", func() error { _, err := ask(t.Context(), c.S3[0]+"/"); return err })
}
