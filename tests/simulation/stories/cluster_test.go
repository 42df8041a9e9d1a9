package stories

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simdisk"
)

// cluster is a simulated cluster, with a record of the changes that it has acknowledged.
type cluster struct {
	*simcluster.Cluster
	t       *testing.T
	model   *bucketmodel.Bucket
	seeds   atomic.Uint64 // gives each write its own content
	buckets []string
	revoked *s3.Client // signs with a deleted key, or is nil
}

// play runs a story on a new cluster, in parallel with other tests.
func play(t *testing.T, o simcluster.Options, story func(*testing.T, *cluster)) {
	t.Helper()
	t.Parallel()
	simcluster.Run(t, o, func(t *testing.T, c *simcluster.Cluster) {
		story(t, &cluster{Cluster: c, t: t, model: &bucketmodel.Bucket{Name: harness.Bucket, LateWrites: true}})
	})
}

// await polls once a second, because requests cost CPU time and idle time hardly does.
func (c *cluster) await(expected string, condition func() error) {
	c.t.Helper()
	require.Eventually(c.t, expected, condition, require.Every(time.Second))
	c.Logf("%s", expected)
}

// get returns the status and the body of an answer.
func (c *cluster) get(url string) (int, string) {
	c.t.Helper()
	resp := require.Value(c.HTTP.Get(url))(c.t)
	defer resp.Body.Close()
	return resp.StatusCode, string(require.Value(io.ReadAll(resp.Body))(c.t))
}

// operational returns nil if the health endpoint reports no problem.
func (c *cluster) operational() error {
	_, text := c.get(c.ServingAdmin().URL(simcluster.AdminPort) + "/health")
	return require.That(strings.Contains(text, "fully operational"), "the health is %q", text)
}

// sum adds up a metric without labels over some nodes.
func (c *cluster) sum(metric string, nodes ...*simcluster.Node) (total float64) {
	c.t.Helper()
	for _, n := range nodes {
		_, text := c.get(n.URL(simcluster.OpsPort) + "/metrics")
		_, rest, _ := strings.Cut(text, "\n"+metric+" ")
		value, _, _ := strings.Cut(rest, "\n")
		total += require.Value(strconv.ParseFloat(value, 64))(c.t)
	}
	return total
}

func (c *cluster) awaitLog(n *simcluster.Node, message string) {
	c.t.Helper()
	c.await(fmt.Sprintf("%s logs %q", n, message), func() error {
		log := require.Value(os.ReadFile(filepath.Join(c.Evidence, "cluster.log")))(c.t)
		found := slices.ContainsFunc(strings.Split(string(log), "\n"), func(line string) bool {
			return strings.HasPrefix(line, n.Name+" ") && strings.Contains(line, message)
		})
		return require.That(found, "no such line")
	})
}

// start boots nodes at the same time, and waits until all serve.
func start(nodes ...*simcluster.Node) {
	launch(nodes...)
	for _, n := range nodes {
		n.Start()
	}
}

func launch(nodes ...*simcluster.Node) {
	for _, n := range nodes {
		n.Launch()
	}
}

// snapshot copies the disks of some nodes. Restoring the copies leaves the nodes down.
func (c *cluster) snapshot(nodes ...*simcluster.Node) (restore func()) {
	images := map[*simcluster.Node]simdisk.Image{}
	for _, n := range nodes {
		images[n] = n.Snapshot()
	}
	return func() {
		c.Kill(nodes...)
		for _, n := range nodes {
			n.Restore(images[n])
		}
	}
}
