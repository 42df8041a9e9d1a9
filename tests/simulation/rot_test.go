package simulation

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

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
