package blockrpc

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// These special response times stand for a node that hangs, and a node that is down.
const never, nobodyListens = time.Hour, time.Duration(-1)

// answering is an rpc.Caller that simulates a fixed response time for each node.
type answering struct {
	rpc.Caller
	after map[object.NodeID]time.Duration
}

func (a answering) Call(ctx context.Context, to rpc.Target, _ rpc.Message) (rpc.Message, error) {
	after := a.after[to.Nodes[0]]
	if after == nobodyListens {
		return rpc.Message{}, fault.New(fault.Unavailable, "nobody listens")
	}
	select {
	case <-time.After(after):
		return rpc.Message{}, nil
	case <-ctx.Done():
		return rpc.Message{}, fault.Wrap(fault.Indeterminate, ctx.Err(), "no answer")
	}
}

func TestProbeDetectsUnresponsiveReceiver(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		chosen, other time.Duration
		takesBytes    bool
		lostAfter     time.Duration // 0 if the remote receiver must not count as down
	}{
		"both answer":                {chosen: 30 * ms, other: 30 * ms},
		"the chosen is far away":     {chosen: 300 * ms, other: 30 * ms},
		"the line is full":           {chosen: 2000 * ms, other: 500 * ms},
		"the chosen has long gone":   {chosen: nobodyListens, other: 30 * ms, lostAfter: 30 * ms},
		"the chosen was just cut":    {chosen: never, other: 30 * ms, lostAfter: 430 * ms},
		"only its NATS server hangs": {chosen: never, other: 30 * ms, takesBytes: true},
		"this home is cut off":       {chosen: never, other: never},
		"this home has no NATS":      {chosen: nobodyListens, other: nobodyListens},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				chosen, other := object.NewNodeID(), object.NewNodeID()
				nodes := answering{after: map[object.NodeID]time.Duration{chosen: test.chosen, other: test.other}}
				c, err := NewClient(nodes, func() *layout.Ring { return &layout.Ring{} }, Options{})
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()

				now := remoteTarget{node: chosen, began: time.Now(), lost: make(chan struct{})}
				if test.takesBytes {
					time.AfterFunc(250*ms, func() { c.health.moved(chosen) })
				}

				c.probeTarget(now, []object.NodeID{other})
				var lostAfter time.Duration
				select {
				case <-now.lost:
					lostAfter = time.Since(now.began)
				default:
				}

				if lostAfter != test.lostAfter || c.health.absent([]object.NodeID{chosen}) != (lostAfter > 0) {
					t.Errorf("the turn is lost after %v, want %v", lostAfter, test.lostAfter)
				}
			})
		})
	}
}
