package age

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"hangar.example/hangar.git/services/meta/internal/rollback"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// onlinePeers answers the questions for age counters on behalf of some nodes.
type onlinePeers struct {
	rpc.Caller
	nodes []object.NodeID
}

func (p *onlinePeers) Gather(_ context.Context, to rpc.Target, m rpc.Message, receive func(rpc.Answer) bool) error {
	var question rollback.Message
	if err := json.Unmarshal(m.Head, &question); err != nil {
		return err
	}

	for _, n := range to.Nodes {
		if !slices.Contains(p.nodes, n) {
			continue
		}
		head, err := json.Marshal(rollback.New(n, run(1), nil).Answer(question))
		if err != nil {
			return err
		}
		receive(rpc.Answer{From: n, Message: rpc.Message{Head: head}})
	}
	return nil
}

// A routine exchange selects only two peers, which may both be offline.
func TestNodeIsAloneOnlyIfNoPeerAnswers(t *testing.T) {
	ring := &layout.Ring{Epoch: 1, Assign: [][]uint16{{0, 1, 2}}}
	for range 8 {
		ring.Nodes = append(ring.Nodes, object.NewNodeID())
	}
	self, peers := ring.Nodes[0], ring.Nodes[1:]

	for i := range peers {
		network := &onlinePeers{nodes: peers}
		tracker := &Tracker{folder: filepath.Join(t.TempDir(), "rows"), memory: rollback.New(self, run(1), nil)}
		o := &agePeers{deps: Deps{Caller: network, Ring: func() *layout.Ring { return ring }}, node: self, ages: tracker}

		for _, online := range [][]object.NodeID{peers, peers[i : i+1], nil} {
			network.nodes = online
			if got, want := o.exchange(t.Context()), len(online) == 0; got != want {
				t.Errorf("alone with the peers %v online: got %t, want %t", online, got, want)
			}
		}
	}
}
