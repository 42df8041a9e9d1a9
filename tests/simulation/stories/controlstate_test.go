package stories

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// rollBackControlState restores old disks of the only NATS server and the only admin process. All
// nodes with a newer copy stay partitioned until the admin process serves, and meanwhile has returned.
func (c *cluster) rollBackControlState(meanwhile func()) {
	admin := c.Admins[0]
	c.fill(2)
	require.NoError(c.t, c.put(c.S3(0), "large", manyBlocks))
	key := c.createKey()
	restore := c.snapshot(c.NATS, admin)
	c.changeControlState(key)

	heal := c.Isolate(c.NATS, admin)
	restore()
	start(c.NATS, admin)
	meanwhile()
	heal()

	c.awaitLog(admin, "restored from the copy of a storage node")
	c.await("the cluster is operational", c.operational)
	// Health does not cover the gateway, which looks for a lost control state every two seconds.
	time.Sleep(2 * time.Second)
	c.verify()
}

func TestNewestControlStateIsRecoveredFromLateNodes(t *testing.T) {
	play(t, simcluster.Options{}, func(_ *testing.T, c *cluster) {
		c.rollBackControlState(func() {})
	})
}

// NATS is emptied while the admin process runs with an older control state than the storage nodes.
func TestRunningAdminRestoresANewerCopy(t *testing.T) {
	play(t, simcluster.Options{}, func(_ *testing.T, c *cluster) {
		c.rollBackControlState(func() {
			c.NATS.Kill()
			c.NATS.Wipe()
			c.NATS.Start()
		})
	})
}
