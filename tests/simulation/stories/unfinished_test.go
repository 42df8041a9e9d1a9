package stories

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// A node that returns between an upload's blocks and its row takes the blocks for garbage. The
// first comparison after that verdict has expired must fetch them.
func TestBlocksOfAnUnfinishedUploadAreFetchedLater(t *testing.T) {
	const interval, delay = 30 * time.Second, 1200 * time.Millisecond
	play(t, simcluster.Options{Env: []string{"HANGAR_BLOCKS_REPAIR_INTERVAL=" + interval.String()}}, func(t *testing.T, c *cluster) {
		away := c.Blocks[2]
		away.Kill()
		time.Sleep(10 * time.Second) // so that the restart is not delayed

		toRows := append(simcluster.IPs(c.Meta...), c.NATS.IP)
		heal := c.Net.Inject(simnet.Fault{From: simcluster.IPs(c.Gateways[0]), To: toRows, Delay: delay})
		uploaded := make(chan error, 1)
		go func() {
			client := bucketmodel.Client{S3: c.S3(0), Bucket: harness.Bucket}
			_, err := client.Put(t.Context(), "key", bucketmodel.Seeded{Size: 150_000})
			uploaded <- err
		}()
		await := func(metric string, least float64, nodes ...*simcluster.Node) {
			require.Eventually(t, metric, func() error {
				got := c.sum("hangar_blocks_"+metric, nodes...)
				return require.That(got >= least, "got %v, want at least %v", got, least)
			}, require.Every(100*time.Millisecond))
		}
		await("stored_blocks", 2, c.Blocks[:2]...)
		away.Start()
		await("resync_dead_total", 1, away)
		reconnect := c.Isolate(away) // so that it misses the gateway's request to fetch the block
		require.NoError(t, <-uploaded)
		heal()
		time.Sleep(interval)
		reconnect()

		time.Sleep(2 * interval)
		if got := c.sum("hangar_blocks_stored_blocks", away); got != 1 {
			t.Errorf("blocks after two repair intervals: got %v, want 1", got)
		}
	})
}
