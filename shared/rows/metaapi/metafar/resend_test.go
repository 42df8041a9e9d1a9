package metafar_test

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metafar"
	"hangar.example/hangar.git/shared/wire/peer"
	"hangar.example/hangar.git/shared/wire/rpc"
)

var nearNode = object.NodeID{1}

var failedRow = rpc.Message{Head: []byte("a row has failed")}

func hasFailedRow(m rpc.Message) bool { return bytes.Equal(m.Head, failedRow.Head) }

func maybeDone(a rpc.Answer) bool { return a.Again || a.Err == nil && !hasFailedRow(a.Message) }

// brokenRelay answers requests to single nodes with near and far. The fallback to all nodes fails with
// sendErr, or else only the near node accepts it.
type brokenRelay struct {
	rpc.Caller
	near, far rpc.Answer
	sendErr   error
}

func (b *brokenRelay) Gather(_ context.Context, to rpc.Target, _ rpc.Message, each func(rpc.Answer) bool) error {
	if len(to.Nodes) == 1 {
		a := b.far
		if to.Nodes[0] == nearNode {
			a = b.near
		}
		a.From = to.Nodes[0]
		each(a)
		return nil
	}
	if b.sendErr != nil {
		return b.sendErr
	}

	each(rpc.Answer{From: nearNode})
	for _, n := range to.Nodes[1:] {
		each(rpc.Answer{From: n, Err: fault.New(fault.Overloaded, "busy")})
	}
	return nil
}

func gather(ctx context.Context, network rpc.Caller, each func(rpc.Answer) bool) error {
	lines := metafar.New(network, new(peer.Table), func(n object.NodeID) bool { return n != nearNode })
	round := metafar.Round{
		Target: rpc.Target{Nodes: []object.NodeID{nearNode, {2}, {3}}}, Bytes: 32 << 10, Need: 2, Silence: time.Second,
		Doors: func() []string { return []string{"a", "b", "c"} }, Moves: func() {},
		PartlyFailed: hasFailedRow,
	}
	return lines.Gather(ctx, round, each)
}

func gatherAll(t *testing.T, network rpc.Caller) (all []rpc.Answer) {
	require.NoError(t, gather(t.Context(), network, func(a rpc.Answer) bool {
		all = append(all, a)
		return false
	}))
	return all
}

func TestRefusalsOfTheOnlyCopyStayDefinite(t *testing.T) {
	full := rpc.Answer{Err: fault.New(fault.StorageFull, "full")}
	for _, far := range []rpc.Answer{full, {Err: rpc.ErrNoWay}} {
		synctest.Test(t, func(t *testing.T) {
			network := brokenRelay{near: full, far: far}
			got := gatherAll(t, &network)
			if len(got) != 3 || slices.ContainsFunc(got, func(a rpc.Answer) bool { return a.Again }) {
				t.Errorf("answers: got %v, want three without Again", got)
			}
		})
	}
}

func TestFallbackNeverReportsDeliveredRequestAsUndone(t *testing.T) {
	cut := rpc.Answer{Err: rpc.ErrNoWay, Again: true}
	for name, network := range map[string]*brokenRelay{
		"connections break after the delivery":  {near: cut, far: cut, sendErr: fault.New(fault.Unavailable, "not connected to NATS")},
		"the near node accepts the second copy": {near: rpc.Answer{Err: fault.New(fault.Overloaded, "busy")}, far: rpc.Answer{Err: rpc.ErrNoWay}},
		"it accepts the second copy of a batch": {near: rpc.Answer{Message: failedRow}, far: rpc.Answer{Err: rpc.ErrNoWay}},
	} {
		synctest.Test(t, func(t *testing.T) {
			if !slices.ContainsFunc(gatherAll(t, network), maybeDone) {
				t.Errorf("%s: every answer says that its node did nothing", name)
			}
		})
	}
}

// lateFallback has remote nodes that refuse the first copy and accept the second. The near node has no
// direct connection, which shows only after their refusals. It refuses the second copy.
type lateFallback struct {
	rpc.Caller
	sendErr error
}

func (l lateFallback) Gather(_ context.Context, to rpc.Target, _ rpc.Message, each func(rpc.Answer) bool) error {
	busy := fault.New(fault.Overloaded, "busy")
	switch {
	case len(to.Nodes) > 1 && l.sendErr != nil:
		return l.sendErr
	case len(to.Nodes) > 1:
		each(rpc.Answer{From: to.Nodes[1]})
		each(rpc.Answer{From: to.Nodes[2]})
		each(rpc.Answer{From: nearNode, Err: busy})
	case to.Nodes[0] == nearNode:
		time.Sleep(time.Second)
		each(rpc.Answer{From: nearNode, Err: rpc.ErrNoWay})
	default:
		each(rpc.Answer{From: to.Nodes[0], Err: busy})
	}
	return nil
}

func TestFallbackAfterRemoteFailuresIsNotReportedAsUndone(t *testing.T) {
	// After an error of Gather, the coordinator would send the second copy itself.
	for _, sendErr := range []error{nil, fault.New(fault.Unavailable, "not connected to NATS")} {
		synctest.Test(t, func(t *testing.T) {
			if !slices.ContainsFunc(gatherAll(t, lateFallback{sendErr: sendErr}), maybeDone) {
				t.Error("every answer says that its node did nothing")
			}
		})
	}
}

// hungZones has a near node that fails one row of a batch, and remote nodes that never answer.
type hungZones struct{ rpc.Caller }

func (hungZones) Gather(ctx context.Context, to rpc.Target, _ rpc.Message, each func(rpc.Answer) bool) error {
	if to.Nodes[0] == nearNode {
		each(rpc.Answer{From: nearNode, Message: failedRow})
		return nil
	}
	<-ctx.Done()
	return ctx.Err()
}

func TestPartlyFailedBatchIsReportedBeforeATimeout(t *testing.T) {
	for _, timeout := range []time.Duration{time.Second, time.Hour} { // the caller's, or the round's own
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			err := gather(ctx, hungZones{}, func(a rpc.Answer) bool { return a.From == nearNode })
			if err != nil {
				t.Errorf("timeout %v: got %v, want the near node's answer", timeout, err)
			}
		})
	}
}
