package nodeapi

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// barrierSubject reaches every process that mirrors the control state.
var barrierSubject = rpc.ServiceSubject("control", "barrier")

// ServeBarrier answers AwaitRevision: await returns nil once this process's
// mirror has reached the revision, or an error when ctx ends first.
func ServeBarrier(s rpc.Server, await func(ctx context.Context, revision uint64) error) (stop func(), err error) {
	return s.Handle(barrierSubject, func(ctx context.Context, m rpc.Message) (rpc.Message, error) {
		if len(m.Head) != 8 {
			return rpc.Message{}, fault.New(fault.Invalid, "a barrier request of %d bytes", len(m.Head))
		}
		return rpc.Message{}, await(ctx, binary.BigEndian.Uint64(m.Head))
	})
}

// AwaitRevision returns nil once every live node has applied the control state
// of revision, and of the replicas of each partition of ring so many that every
// majority of them holds one that has; nil is no ring. When ctx ends first, or a
// node fails, the error (Unavailable) names those that have not: the change
// itself stands, they follow later. The node of a disk, which may hang, counts only
// as a replica: its server's admin service answers for their common mirror.
func AwaitRevision(ctx context.Context, c rpc.Caller, revision uint64, live []Node, ring *layout.Ring) error {
	live = slices.DeleteFunc(slices.Clone(live), func(n Node) bool { return n.DiskPath != "" })
	behind := map[object.NodeID]bool{}
	for _, n := range live {
		behind[n.ID] = true
	}
	waiting := len(behind)
	if ring != nil {
		for _, n := range ring.Nodes {
			behind[n] = true
		}
	}
	if len(behind) == 0 {
		return nil
	}
	alive := make(map[object.NodeID]string, len(live))
	for _, n := range live {
		alive[n.ID] = n.Service
	}
	m := rpc.Message{Head: binary.BigEndian.AppendUint64(nil, revision)}
	done := func() bool { return waiting == 0 && shutOut(ring, behind) }
	err := askAll(ctx, c, slices.Collect(maps.Keys(behind)), m, func(a rpc.Answer) bool {
		if a.Err == nil && behind[a.From] {
			delete(behind, a.From)
			if _, ok := alive[a.From]; ok {
				waiting--
			}
		}
		return done()
	})
	switch {
	case done():
		return nil
	case err != nil && !errors.Is(err, context.DeadlineExceeded):
		return err
	}
	var names []string
	for n := range behind {
		if service, ok := alive[n]; ok {
			names = append(names, service+" "+n.String())
		} else {
			names = append(names, "replica "+n.String())
		}
	}
	slices.Sort(names)
	return fault.New(fault.Unavailable, "revision %d is not yet applied by %s", revision, strings.Join(names, ", "))
}

// askAgain is when nodes that have not answered are asked again: one whose connection was
// lost has not heard the question. An answer to the first still counts, as a node may
// have to wait for requests that it has let in.
const askAgain = 500 * time.Millisecond

// askAll calls each for the answers of nodes, one at a time, until each returns true, all
// have answered or ctx ends.
func askAll(ctx context.Context, c rpc.Caller, nodes []object.NodeID, m rpc.Message, each func(rpc.Answer) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	answers, failed := make(chan rpc.Answer), make(chan error)
	again := time.NewTicker(askAgain)
	defer again.Stop()
	for silent := nodes; ; {
		t := rpc.Target{Subject: barrierSubject, Nodes: slices.Clone(silent)}
		asking.Go(func() {
			err := c.Gather(ctx, t, m, func(a rpc.Answer) bool {
				select {
				case answers <- a:
					return false
				case <-ctx.Done():
					return true
				}
			})
			select {
			case failed <- err:
			case <-ctx.Done():
			}
		})
		for waiting := true; waiting; {
			select {
			case a := <-answers:
				if fault.Is(a.Err, fault.Unavailable) || fault.Is(a.Err, fault.Indeterminate) {
					continue // the way to it failed
				}
				if each(a) {
					return nil
				}
				silent = slices.DeleteFunc(silent, func(n object.NodeID) bool { return n == a.From })
				if len(silent) == 0 {
					return nil
				}
			case err := <-failed:
				if _, bounded := ctx.Deadline(); err != nil && !bounded {
					return err
				}
			case <-again.C:
				waiting = false
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
}

// shutOut reports whether no set of a ring has a majority among those behind.
func shutOut(ring *layout.Ring, behind map[object.NodeID]bool) bool {
	if ring == nil {
		return true
	}
	for p := range ring.Assign {
		for _, set := range ring.Sets(layout.Partition(p)) {
			n := 0
			for _, member := range set {
				if behind[member] {
					n++
				}
			}
			if n >= set.Majority() {
				return false
			}
		}
	}
	return true
}
