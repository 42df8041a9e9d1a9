package metaclient_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// roundTrip is the time that a healthy node takes for a listing request, on the fake clock.
const roundTrip = time.Millisecond

// meteredNode is an in-memory node that delays and counts listing requests.
type meteredNode struct {
	*metatest.Replica
	requests, rows atomic.Int64

	mu sync.Mutex
	// intercept, unless nil, delays or fails a request. Guarded by mu.
	intercept func() (time.Duration, error)
}

func (n *meteredNode) setIntercept(f func() (time.Duration, error)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.intercept = f
}

func (n *meteredNode) setDelay(delay time.Duration) {
	n.setIntercept(func() (time.Duration, error) { return delay, nil })
}

func (n *meteredNode) arrive() (err error) {
	n.requests.Add(1)
	var delay time.Duration
	n.mu.Lock()
	if n.intercept != nil {
		delay, err = n.intercept()
	}
	n.mu.Unlock()

	time.Sleep(roundTrip + delay)
	return err
}

func (n *meteredNode) Scan(ctx context.Context, q metaapi.ScanRequest) (metaapi.ScanReply, error) {
	if err := n.arrive(); err != nil {
		return metaapi.ScanReply{}, err
	}
	reply, err := n.Replica.Scan(ctx, q)
	for i, row := range reply.Rows {
		if row.Folded {
			reply.Rows[i].Head = nil
		}
	}
	n.rows.Add(int64(len(reply.Rows)))
	return reply, err
}

func (n *meteredNode) Index(ctx context.Context, q metaapi.IndexRequest) (metaapi.IndexReply, error) {
	if err := n.arrive(); err != nil {
		return metaapi.IndexReply{}, err
	}
	reply, err := n.Replica.Index(ctx, q)
	n.rows.Add(int64(len(reply.Rows)))
	return reply, err
}

// nodeID returns the id of the i-th node. Node 0 is near the client.
func nodeID(i int) object.NodeID { return object.NodeID{1, byte(i)} }

// assign computes the layout of equal nodes that are dealt out to the zones in turn.
func assign(t testing.TB, nodes, zones, copies int, previous *layout.Ring) layout.Assignment {
	t.Helper()
	in := layout.Input{Bits: layout.BitsFor(nodes), ReplicationFactor: copies, Previous: previous}
	for i := range nodes {
		in.Nodes = append(in.Nodes, layout.Node{ID: nodeID(i), Zone: fmt.Sprint(i % zones), Capacity: 1 << 40})
	}
	return require.Value(layout.Compute(in))(t)
}

func ringOf(a layout.Assignment) *layout.Ring {
	return &layout.Ring{Epoch: 1, Bits: a.Bits(), Nodes: a.Nodes, Assign: a.Assign}
}

// meteredCluster is the nodes of a ring, and a client. It needs a fake clock.
type meteredCluster struct {
	ring   *layout.Ring
	net    *metatest.Network
	nodes  map[object.NodeID]*meteredNode
	client *metaclient.Client
}

func newMeteredCluster(t testing.TB, ring *layout.Ring) *meteredCluster {
	t.Helper()
	c := &meteredCluster{ring: ring, net: metatest.NewNetwork(), nodes: map[object.NodeID]*meteredNode{}}
	for _, n := range ring.Nodes {
		c.nodes[n] = &meteredNode{Replica: metatest.NewReplica()}
		server := require.Value(metarpc.Serve(c.net.Server(n), n, c.nodes[n], nil))(t)
		require.NoError(t, server.Follow(ring))
	}
	c.restartClient()
	return c
}

func (c *meteredCluster) restartClient() {
	clock := register.NewClock(register.NewNode(), time.Now)
	near := func(n object.NodeID) bool { return n == nodeID(0) }
	c.client = metaclient.New(c.net, metatest.NewRings(c.ring), clock, metaclient.Options{Near: near})
}

func (c *meteredCluster) setsOf(k metaapi.RowKey) []layout.ReplicaSet {
	return c.ring.Sets(layout.OfRow(k.Bucket, k.Key, c.ring.Bits))
}

// store writes a row directly to the given nodes.
func (c *meteredCluster) store(t testing.TB, nodes []object.NodeID, k metaapi.RowKey, at int64, v *metaapi.Value) {
	tag := register.Tag{Time: at, Node: 99}
	q := register.Request{Kind: register.Apply, Epoch: c.ring.Epoch, Row: register.Row{Tag: tag, Op: tag, Value: v}}
	for _, n := range nodes {
		if _, err := c.nodes[n].Handle(t.Context(), k, q); err != nil {
			t.Fatal(err)
		}
	}
}

// fill writes rows to all their replicas.
func (c *meteredCluster) fill(t testing.TB, table metaapi.Table, rows int, name func(int) (key, sub string)) {
	v := val("v")
	if table == metaapi.Items {
		v = applyItem(1, 1).Row.Value
	}
	for i := range rows {
		k := metaapi.RowKey{Table: table, Bucket: bucket}
		k.Key, k.Sub = name(i)
		for _, set := range c.setsOf(k) {
			c.store(t, set, k, 1, v)
		}
	}
}

// pageCost is the cost of one listing page.
type pageCost struct{ nodes, requests, rows, roundTrips int }

// measure lists one page, which must be full. For the table Items it lists the K2V index.
func (c *meteredCluster) measure(t testing.TB, r metaapi.Range) (cost pageCost) {
	t.Helper()
	r.Bucket = bucket
	began := time.Now()
	var entries int
	if r.Table == metaapi.Items {
		index := metaapi.IndexRange{Table: r.Table, Bucket: bucket, Limit: r.Limit}
		entries = len(require.Value(c.client.Index(t.Context(), index))(t).Entries)
	} else {
		entries = len(require.Value(c.client.Scan(t.Context(), r))(t).Entries)
	}
	if entries != r.Limit {
		t.Fatalf("got %d entries, want %d", entries, r.Limit)
	}

	cost.roundTrips = int(time.Since(began) / roundTrip)
	for _, n := range c.nodes {
		requests := int(n.requests.Swap(0))
		cost.nodes += min(1, requests)
		cost.requests += requests
		cost.rows += int(n.rows.Swap(0))
	}
	return cost
}
