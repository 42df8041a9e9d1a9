package stories

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// In these stories, a metadata node starts without an answer from any other, so it cannot know
// whether one of them was rolled back.

// The intact nodes have answered each other, so only the rolled-back node is unverified.
func TestRolledBackNodeMissesTheStartOfItsPeers(t *testing.T) {
	reads := map[string]func(*bucketmodel.Bucket, context.Context, *s3.Client) error{
		"objects": (*bucketmodel.Bucket).CheckObjects,
		"listing": (*bucketmodel.Bucket).CheckListing,
	}
	for name, read := range reads {
		t.Run(name, func(t *testing.T) {
			play(t, quickCollection, func(t *testing.T, c *cluster) {
				old, intact, third := c.Meta[0], c.Meta[1], c.Meta[2]
				c.rollBackWithControlState(old)
				start(c.Others(intact, third)...)
				c.unnoticedBy(old, func() {
					third.Start()
					intact.Start()
					third.Stop()
				})

				expectUnavailable(t, read(c.model, t.Context(), c.S3(0)))
				third.Start()
				c.awaitRefill(old)
			})
		})
	}
}

// The rolled-back nodes have answered each other, so only the intact node is unverified.
func TestIntactNodeFormsNoQuorumWithARolledBackPeer(t *testing.T) {
	play(t, quickCollection, func(t *testing.T, c *cluster) {
		old, alsoOld, intact := c.Meta[0], c.Meta[1], c.Meta[2]
		c.rollBackWithControlState(old, alsoOld)
		start(c.Others(intact, old)...)
		old.Start()
		alsoOld.Kill()
		c.unnoticedBy(old, intact.Start)

		expectUnavailable(t, c.model.CheckObjects(t.Context(), c.S3(0)))
		c.awaitLog(old, refusal)
	})
}

func TestLoneNodeServesDegradedReadsWhileItsPeersHang(t *testing.T) {
	options := simcluster.Options{Zones: 1, Env: []string{"HANGAR_CONSISTENCY_MODE=degraded"}}
	play(t, options, func(t *testing.T, c *cluster) {
		c.fill(storedObjects)
		time.Sleep(2 * time.Second) // the writes reach all replicas
		c.Isolate(c.Meta[1], c.Meta[2])
		c.Meta[0].Stop()
		c.Meta[0].Start()

		require.NoError(t, c.model.CheckObjects(t.Context(), c.S3(0)))
		require.NoError(t, c.model.CheckListing(t.Context(), c.S3(0)))
	})
}

// The age advances once a peer has answered. Until then, the node delays each request.
func TestNodeBehindASlowLinkHearsFromItsPeers(t *testing.T) {
	play(t, simcluster.Options{}, func(t *testing.T, c *cluster) {
		far := c.Meta[0]
		far.Stop()
		before := string(require.Value(os.ReadFile(ageFile(far)))(t))
		c.Net.Inject(simnet.Fault{From: simcluster.IPs(c.NATS), To: simcluster.IPs(far), Delay: 700 * time.Millisecond})
		far.Start()

		c.await("the age advances", func() error {
			return require.That(string(require.Value(os.ReadFile(ageFile(far)))(t)) != before, "it is still %s", before)
		})
	})
}

// rollBackWithControlState leaves all nodes down. The given nodes have objects whose tombstones the
// others have collected, and the control state is too old to show that.
func (c *cluster) rollBackWithControlState(old ...*simcluster.Node) {
	c.t.Helper()
	c.fill(storedObjects)
	restore := c.snapshot(append(old, c.NATS, c.Admins[0])...)
	c.deleteAndCollect()
	for _, n := range old {
		c.awaitNewerAge(n)
	}
	c.Kill(c.Nodes()...)
	restore()
}

// unnoticedBy holds back the NATS messages to a running node while others start, as when the NATS
// servers of joined machines have yet to connect.
func (c *cluster) unnoticedBy(peer *simcluster.Node, startOthers func()) {
	time.Sleep(3 * time.Second) // the peer's first routine exchange has ended
	heal := c.Net.Inject(simnet.Fault{From: simcluster.IPs(c.NATS), To: simcluster.IPs(peer), Cut: true})
	startOthers()
	heal()
}

func expectUnavailable(t *testing.T, err error) {
	t.Helper()
	if bucketmodel.ErrorCode(err) != "ServiceUnavailable" {
		t.Errorf("got %v, want ServiceUnavailable", err)
	}
}
