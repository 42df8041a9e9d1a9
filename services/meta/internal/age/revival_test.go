package age

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta/internal/rollback"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

var revivedKey = metaapi.RowKey{Table: metaapi.Objects, Bucket: object.BucketID{1}, Key: "photo"}

// loneRow is a cluster in which only the first node has a row. The second has collected a later tombstone,
// and the third is offline. No node has noticed anything, because all clocks are steady.
type loneRow struct {
	net      *metatest.Network
	nodes    []object.NodeID
	replicas []*metatest.Replica
	peers    []*agePeers
	client   *metaclient.Client
}

// newLoneRow gives the first node the age run(1), and lets the second remember another.
func newLoneRow(t *testing.T, remembered nodeapi.Age) *loneRow {
	c := &loneRow{net: metatest.NewNetwork(), nodes: []object.NodeID{object.NewNodeID(), object.NewNodeID(), object.NewNodeID()}}
	ring := metatest.EvenRing(1, 3, c.nodes...)
	for i, n := range c.nodes {
		var heard map[object.NodeID]nodeapi.Age
		if i == 1 {
			heard = map[object.NodeID]nodeapi.Age{c.nodes[0]: remembered}
		}
		tracker := &Tracker{memory: rollback.New(n, run(1), heard)}
		deps := Deps{Caller: c.net, Ring: func() *layout.Ring { return ring }, ReadOne: func() bool { return false }}
		tracker.peers = &agePeers{deps: deps, node: n, ages: tracker}
		tracker.peers.awake.Store(time.Now().Unix())
		require.Value(c.net.Server(n).Handle(agesSubjectOf(n), tracker.handleQuestion))(t)

		c.peers = append(c.peers, tracker.peers)
		c.replicas = append(c.replicas, metatest.NewReplica())
		server := require.Value(metarpc.Serve(c.net.Server(n), n, tracker.Gate(c.replicas[i]), nil))(t)
		require.NoError(t, server.Follow(ring))
	}
	c.net.Cut(c.nodes[2], true)
	c.client = metaclient.New(c.net, metatest.NewRings(ring), register.NewClock(9, time.Now), metaclient.Options{})

	written, deleted := register.Tag{Time: 1, Node: 1}, register.Tag{Time: 2, Node: 1}
	for _, step := range []struct {
		node int
		register.Request
	}{
		{0, register.Request{Kind: register.Apply, Row: register.Row{Tag: written, Op: written, Value: &register.Value{Head: []byte("old")}}}},
		{1, register.Request{Kind: register.Apply, Row: register.Row{Tag: deleted, Op: deleted}}},
		{1, register.Request{Kind: register.Forget, Row: register.Row{Tag: deleted}, Low: deleted}},
	} {
		step.Epoch = ring.Epoch
		if reply := require.Value(c.replicas[step.node].Handle(t.Context(), revivedKey, step.Request))(t); reply.Code != register.Done {
			t.Fatalf("request %v: got %v, want Done", step.Kind, reply.Code)
		}
	}
	return c
}

var singleAndBatchReads = map[string]func(context.Context, *metaclient.Client) (metaapi.Row, error){
	"Get": func(ctx context.Context, c *metaclient.Client) (metaapi.Row, error) { return c.Get(ctx, revivedKey) },
	"GetMany": func(ctx context.Context, c *metaclient.Client) (metaapi.Row, error) {
		got := c.GetMany(ctx, []metaapi.RowKey{revivedKey, revivedKey})[0]
		return got.Row, got.Err
	},
}

func TestResumedNodeCannotReviveADeletedRow(t *testing.T) {
	for name, read := range singleAndBatchReads {
		synctest.Test(t, func(t *testing.T) {
			c := newLoneRow(t, run(1).Grown(9))
			defer c.net.Settle()
			if row, err := read(t.Context(), c.client); err == nil {
				t.Errorf("%s beside the rolled-back node: got %+v, want an error", name, row.Value)
			}

			c.net.Cut(c.nodes[0], true) // it has learnt of its rollback, and exits
			c.net.Cut(c.nodes[2], false)
			if row, err := read(t.Context(), c.client); err != nil || row.Value != nil {
				t.Errorf("%s after its exit: got %+v and %v, want no value", name, row.Value, err)
			}
		})
	}
}

func TestIsolatedNodeCannotReviveADeletedRow(t *testing.T) {
	for name, read := range singleAndBatchReads {
		synctest.Test(t, func(t *testing.T) {
			c := newLoneRow(t, run(1).Grown(9))
			defer c.net.Settle()
			for _, p := range c.peers { // only the coordinator reaches the nodes
				p.deps.Caller = &onlinePeers{}
			}
			c.peers[0].unverified.Store(true) // as after its start

			if row, err := read(t.Context(), c.client); err == nil {
				t.Errorf("%s without the third node: got %+v, want an error", name, row.Value)
			}
			c.net.Cut(c.nodes[2], false)
			if row, err := read(t.Context(), c.client); err != nil || row.Value != nil {
				t.Errorf("%s with the third node: got %+v and %v, want no value", name, row.Value, err)
			}
		})
	}
}

// The same rows result from a write that the second node has missed, and the tombstone of another key.
func TestMissedRowIsRewrittenWhileAThirdNodeIsOffline(t *testing.T) {
	for name, read := range singleAndBatchReads {
		synctest.Test(t, func(t *testing.T) {
			c := newLoneRow(t, run(1))
			defer c.net.Settle()
			if row, err := read(t.Context(), c.client); err != nil || row.Value == nil {
				t.Errorf("%s: got %+v and %v, want the value", name, row.Value, err)
			}
		})
	}
}
