package stories

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// These stories restore metadata nodes from snapshots that still hold deleted objects, after the
// cluster has collected the tombstones.
var quickCollection = simcluster.Options{Env: []string{"HANGAR_META_TOMBSTONE_GRACE=5s", "HANGAR_META_REPAIR_INTERVAL=5s"}}

const (
	storedObjects  = 14
	deletedObjects = 10
	refusal        = "this node refuses to serve its outdated rows"
)

// The restored machine also runs NATS and the admin process, and starts first.
func TestClusterRestartsWithOneRolledBackMachine(t *testing.T) {
	play(t, quickCollection, func(_ *testing.T, c *cluster) {
		c.fill(storedObjects)
		restore := c.snapshot(c.NATS, c.Admins[0], c.Meta[0], c.Blocks[0])
		c.deleteAndCollect()
		c.awaitNewerAge(c.Meta[0])

		c.Kill(c.Nodes()...)
		restore()
		for _, n := range c.Nodes() {
			n.Start()
		}
		c.awaitRefill(c.Meta[0])
	})
}

func TestOneMachineIsRolledBack(t *testing.T) {
	play(t, quickCollection, func(_ *testing.T, c *cluster) {
		c.fill(storedObjects)
		restore := c.snapshot(c.Meta[1], c.Blocks[1])
		c.deleteAndCollect()
		c.awaitNewerAge(c.Meta[1])

		restore()
		launch(c.Meta[1], c.Blocks[1])
		c.awaitRefill(c.Meta[1])
	})
}

// Neither node serves until the operator accepts the rows of the newer one.
func TestTwoNodesAreRolledBackToDifferentTimes(t *testing.T) {
	play(t, quickCollection, func(_ *testing.T, c *cluster) {
		older, newer := c.Meta[0], c.Meta[1]
		c.fill(storedObjects)
		restoreOlder := c.snapshot(older)
		c.deleteAndCollect()
		c.awaitNewerAge(older)
		restoreNewer := c.snapshot(newer)
		c.awaitNewerAge(newer)

		restoreOlder()
		restoreNewer()
		launch(older, newer)
		c.awaitLog(older, refusal)
		c.awaitLog(newer, refusal)

		c.Kill(older, newer)
		c.confirmRows(newer)
		newer.Start()
		older.Launch()
		c.awaitRefill(older)
	})
}

func TestRollbackOfAllMetadataNodesNeedsConfirmation(t *testing.T) {
	play(t, quickCollection, func(t *testing.T, c *cluster) {
		stopAll := func() {
			for _, n := range slices.Backward(c.Nodes()) {
				n.Stop()
			}
		}

		c.fill(storedObjects)
		key := c.createKey()
		stopAll()
		restore := c.snapshot(c.Meta...)
		restored := c.model.Clone()
		start(c.Nodes()...)
		c.changeControlState(key)
		require.NoError(t, c.put(c.S3(0), "lost", inline))
		c.deleteAndCollect()

		stopAll()
		restore()
		launch(c.Nodes()...)
		for _, n := range c.Meta {
			c.awaitLog(n, refusal)
			require.Eventually(t, n.Name+" exits and offers the override", func() error {
				if slices.ContainsFunc(c.Meta, (*simcluster.Node).Serving) {
					t.Fatal("a node serves outdated rows")
				}
				return require.That(strings.Contains(fmt.Sprint(n.Err()), "confirm that with"), "got %v", n.Err())
			}, require.Within(2*time.Minute))
		}

		stopAll()
		for _, n := range c.Meta {
			c.confirmRows(n)
		}
		start(c.Nodes()...)
		c.model = restored
		c.verify()
	})
}

// deleteAndCollect deletes some objects, overwrites one, and waits until the tombstones are gone.
func (c *cluster) deleteAndCollect() {
	c.t.Helper()
	const metric = "hangar_meta_forgotten_rows_total"
	before := c.sum(metric, c.Meta...)
	client := c.S3(0)
	for i := range deletedObjects {
		require.Value(c.model.Write(c.t.Context(), client, objectKey(i), bucketmodel.Deletion))(c.t)
	}
	require.NoError(c.t, c.put(client, objectKey(deletedObjects), inline))

	c.await("the tombstones are collected", func() error {
		got := c.sum(metric, c.Meta...) - before
		return require.That(got >= deletedObjects, "got %v, want %d", got, deletedObjects)
	})
}

// ageFile holds the running time by which a metadata node's peers detect a rollback.
func ageFile(n *simcluster.Node) string { return filepath.Join(n.Dir, "rows", "age") }

// awaitNewerAge waits until the node's peers have recorded a higher age than it has now.
func (c *cluster) awaitNewerAge(n *simcluster.Node) {
	c.t.Helper()
	text := require.Value(os.ReadFile(ageFile(n)))(c.t)
	age := require.Value(strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64))(c.t)
	for _, peer := range c.Meta {
		if peer == n {
			continue
		}
		c.await(fmt.Sprintf("%s records a higher age of %s", peer, n), func() error {
			recorded, err := recordedAge(peer, n)
			if err != nil {
				return err
			}
			return require.That(recorded > age, "got %d, want more than %d", recorded, age)
		})
	}
}

func recordedAge(by, of *simcluster.Node) (uint64, error) {
	text, err := os.ReadFile(filepath.Join(by.Dir, "heard"))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), of.ID().String()+" ")
	age, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseUint(age, 10, 64)
}

// confirmRows follows a stopped node's advice for the case that no newer rows exist.
func (c *cluster) confirmRows(n *simcluster.Node) {
	c.t.Helper()
	require.NoError(c.t, os.WriteFile(ageFile(n), []byte("restored\n"), 0o600))
}

// awaitRefill waits until a rolled-back node has restarted empty and is refilled. No deleted object
// may be visible meanwhile.
func (c *cluster) awaitRefill(n *simcluster.Node) {
	c.t.Helper()
	c.await(n.Name+" is refilled", func() error {
		c.verify()
		if aside := require.Value(glob.In(n.Dir, "before-*"))(c.t); len(aside) == 0 {
			return fmt.Errorf("%s has not set its rows aside", n)
		}
		return c.operational()
	})
	c.verify()
}
