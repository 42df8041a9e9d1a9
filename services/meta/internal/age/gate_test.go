package age

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/services/meta/internal/rollback"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// remembering is a peer that answers from its memory, or hangs if it has none.
type remembering struct {
	rpc.Caller
	memory *rollback.Memory
}

func (p remembering) Gather(ctx context.Context, to rpc.Target, m rpc.Message, receive func(rpc.Answer) bool) error {
	if p.memory == nil {
		<-ctx.Done()
		return ctx.Err()
	}

	var question rollback.Message
	if err := json.Unmarshal(m.Head, &question); err != nil {
		return err
	}
	head, err := json.Marshal(p.memory.Answer(question))
	receive(rpc.Answer{From: to.Nodes[0], Message: rpc.Message{Head: head}})
	return err
}

func TestFirstRequestAfterAPauseChecksForARollback(t *testing.T) {
	self, peer := object.NewNodeID(), object.NewNodeID()
	ring := &layout.Ring{Epoch: 1, Nodes: []object.NodeID{self, peer}, Assign: [][]uint16{{0, 1}}}
	age := run(1)
	remembers := func(a nodeapi.Age) remembering {
		return remembering{memory: rollback.New(peer, run(1), map[object.NodeID]nodeapi.Age{self: a})}
	}

	for name, c := range map[string]struct {
		peer    rpc.Caller
		pause   time.Duration
		readOne bool
		stale   bool
		want    error
	}{
		"rolled back":                   {peer: remembers(age.Grown(9)), pause: time.Hour, want: errRolledBack},
		"only suspended":                {peer: remembers(age), pause: time.Hour},
		"the peer is offline":           {peer: &onlinePeers{}, pause: time.Hour, want: errUnverified},
		"offline, mode degraded":        {peer: &onlinePeers{}, pause: time.Hour, readOne: true},
		"offline, stale read":           {peer: &onlinePeers{}, pause: time.Hour, stale: true},
		"the peer hangs, stale read":    {peer: remembering{}, pause: time.Hour, stale: true},
		"the peer hangs":                {peer: remembering{}, pause: time.Hour, want: errUnverified},
		"the peer hangs, mode degraded": {peer: remembering{}, pause: time.Hour, readOne: true},
		"the peer hangs, no pause":      {peer: remembering{}, pause: time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			deps := Deps{Caller: c.peer, Ring: func() *layout.Ring { return ring }, ReadOne: func() bool { return c.readOne }}
			o := &agePeers{deps: deps, node: self, ages: &Tracker{memory: rollback.New(self, age, nil)}}
			o.awake.Store(time.Now().Add(-c.pause).Unix())
			if err := (ageGate{peers: o}).check(t.Context(), c.stale); !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", name, err, c.want)
			}
		})
	}
}

// pausing is a caller whose machine is paused for an hour after it has received the answers.
type pausing struct{ rpc.Caller }

func (p pausing) Gather(ctx context.Context, to rpc.Target, m rpc.Message, receive func(rpc.Answer) bool) error {
	defer time.Sleep(time.Hour)
	return p.Caller.Gather(ctx, to, m, receive)
}

func TestAnswersFromBeforeAPauseDoNotVerifyTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		self, peer := object.NewNodeID(), object.NewNodeID()
		caller := pausing{remembering{memory: rollback.New(peer, run(1), nil)}}
		o := &agePeers{deps: Deps{Caller: caller}, node: self, ages: &Tracker{memory: rollback.New(self, run(1), nil)}}
		o.unverified.Store(true)

		heard, _ := o.ask(t.Context(), agesTimeout, ageTarget(peer))
		if len(heard) != 1 || !o.unverified.Load() {
			t.Errorf("got %d answers and unverified=%t, want 1 and true", len(heard), o.unverified.Load())
		}
	})
}
