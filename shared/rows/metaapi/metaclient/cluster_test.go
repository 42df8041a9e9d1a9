package metaclient_test

import (
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// cluster is some in-memory nodes and a client.
type cluster struct {
	net      *metatest.Network
	rings    *metatest.Rings
	nodes    []object.NodeID
	replicas map[object.NodeID]*metatest.Replica
	servers  map[object.NodeID]*metarpc.Server
	client   *metaclient.Client
}

// inBubble runs a test on a fake clock, so that no timeout expires because the machine is busy.
func inBubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour) // lets the client's background requests time out
		test(t)
	})
}

// runInBubble is t.Run with a fake clock, on which a busy machine cannot exceed testTiming.
func runInBubble(t *testing.T, name string, test func(*testing.T)) bool {
	t.Helper()
	return t.Run(name, func(t *testing.T) { inBubble(t, test) })
}

func testTiming() register.Timing {
	timing := register.DefaultTiming()
	timing.Round = 100 * time.Millisecond
	return timing
}

func newCluster(t testing.TB, rf, nodes int) *cluster {
	t.Helper()
	c := &cluster{
		net:      metatest.NewNetwork(),
		replicas: map[object.NodeID]*metatest.Replica{},
		servers:  map[object.NodeID]*metarpc.Server{},
	}
	for range nodes {
		c.add(t)
	}
	c.rings = metatest.NewRings(nil)
	c.follow(t, metatest.EvenRing(1, rf, c.nodes...))
	c.client = c.newClient()
	return c
}

func (c *cluster) newClient() *metaclient.Client {
	clock := register.NewClock(register.NewNode(), time.Now)
	return metaclient.New(c.net, c.rings, clock, metaclient.Options{Timing: testTiming()})
}

func (c *cluster) add(t testing.TB) object.NodeID {
	t.Helper()
	n := object.NewNodeID()
	c.nodes = append(c.nodes, n)
	c.replicas[n] = metatest.NewReplica()
	srv, err := metarpc.Serve(c.net.Server(n), n, c.replicas[n], nil)
	if err != nil {
		t.Fatal(err)
	}
	c.servers[n] = srv
	return n
}

// follow puts a ring in force everywhere.
func (c *cluster) follow(t testing.TB, ring *layout.Ring) {
	t.Helper()
	for _, s := range c.servers {
		if err := s.Follow(ring); err != nil {
			t.Fatal(err)
		}
	}
	c.rings.Set(ring)
}
