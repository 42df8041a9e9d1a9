package simulation

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// Requests for the rows of a corrupt table have no quorum while another replica is down.
func TestHealthReportsACorruptTableThatAQuorumNeeds(t *testing.T) {
	simcluster.Run(t, simcluster.Options{}, func(t *testing.T, c *simcluster.Cluster) {
		client := bucketmodel.Client{S3: c.S3(0), Bucket: harness.Bucket}
		readAll := func() (err error) {
			for i := 0; i < 20 && err == nil; i++ {
				_, err = client.Read(t.Context(), fmt.Sprint(i), nil, bucketmodel.Seeded{Seed: uint64(i), Size: 100})
			}
			return err
		}
		for i := range 20 {
			require.Value(client.Put(t.Context(), fmt.Sprint(i), bucketmodel.Seeded{Seed: uint64(i), Size: 100}))(t)
		}

		rotten, down := c.Meta[0], c.Meta[1]
		rotten.Stop() // which writes the rows to a table
		down.Kill()
		for range 100 { // at random offsets, of which only some are in rows
			rotten.Corrupt(simcluster.Tables)
		}
		rotten.Start()

		if readAll() == nil {
			t.Fatal("all reads succeed, so the corruption has missed the rows")
		}
		time.Sleep(detectionTime)
		if h := c.Health(); !unreadableMetadata(h) || !h.Readable {
			t.Errorf("got %+v, want the problem unreadable-metadata, and a cluster that serves other keys", h)
		}

		down.Start()
		c.AwaitHealthy()
		require.NoError(t, readAll())
	})
}

// The only replica of a deleted object's block rots, so nothing can repair it before it is collected.
func TestCorruptGarbageIsLoggedOnceAndCollected(t *testing.T) {
	options := simcluster.Options{Storage: 1, Env: []string{"HANGAR_BLOCKS_GC_GRACE=10m"}}
	simcluster.Run(t, options, func(t *testing.T, c *simcluster.Cluster) {
		client := bucketmodel.Client{S3: c.S3(0), Bucket: harness.Bucket}
		require.Value(client.Put(t.Context(), "key", bucketmodel.Seeded{Size: 500_000}))(t)
		require.Value(client.Delete(t.Context(), "key"))(t)
		c.Blocks[0].Corrupt(simcluster.Segments)

		g := &game{t: t, c: c, operator: &operator{c: c}}
		require.NoError(t, g.operator.repair(map[string]string{"scrub": "start"}))
		time.Sleep(11 * time.Minute) // the first repair attempt after the grace period is at 10m30s
		if s := g.statistics(c.Blocks[0]).Blocks; s.Blocks != 0 || s.Wanted != 0 {
			t.Errorf("got %+v, want no stored or wanted block", *s)
		}

		log := require.Value(os.ReadFile(filepath.Join(c.Evidence, "cluster.log")))(t)
		if got := bytes.Count(log, []byte("a stored block is corrupt")); got != 1 {
			t.Errorf("the corruption was logged %d times, want once", got)
		}
	})
}
