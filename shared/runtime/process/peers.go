package process

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// duplicateWait is how long to wait for another process with the same node id to exit.
	// duplicateTimeout bounds each request to the duplicate process.
	duplicateWait    = 5 * time.Second
	duplicateTimeout = time.Second
)

// AwaitOthers waits until, for each partition of the given metadata node, a majority of the
// replicas responds without counting that node. The responding replicas then have every
// acknowledged write. Errors: the error of ctx; Precondition if the replication factor is too low.
func AwaitOthers(ctx context.Context, conn rpc.Caller, m *control.Mirror, node object.NodeID) error {
	for {
		l := m.View().Layout
		if l == nil || !formMajority(&l.Meta, node, l.Meta.Nodes) {
			return fault.New(fault.Precondition, "others do not hold all of its rows")
		}
		if formMajority(&l.Meta, node, slices.Collect(maps.Keys(askAccess(ctx, conn, &l.Meta, 0)))) {
			return nil
		}
		if err := patience.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// formMajority reports whether the listed nodes form a majority of every replica set that contains
// the given node. The given node does not count towards the majority.
func formMajority(ring *layout.Ring, node object.NodeID, some []object.NodeID) bool {
	for p := range ring.Assign {
		for _, set := range ring.Sets(layout.Partition(p)) {
			have := 0
			for _, n := range set {
				if n != node && slices.Contains(some, n) {
					have++
				}
			}
			if set.Has(node) && have < set.Majority() {
				return false
			}
		}
	}
	return true
}

// Alone returns an error if another process already serves under the node id of n. Two processes
// have the same id if one runs on a copy of the other's data directory. dir is the data directory
// of n.
func Alone(ctx context.Context, conn *rpc.Conn, n nodeapi.Node, dir string) error {
	target := rpc.Target{Subject: rpc.NodeSubject(n.Service, "digests", n.ID), Nodes: []object.NodeID{n.ID}}
	began := time.Now()
	for {
		answered := false
		ask, cancel := context.WithTimeout(ctx, duplicateTimeout)
		// Any reply proves that the duplicate process exists, except errors for a lost connection or no
		// responders.
		unanswered := conn.Gather(ask, target, rpc.Message{}, func(a rpc.Answer) bool {
			answered = !fault.Is(a.Err, fault.Unavailable) && !fault.Is(a.Err, fault.Indeterminate)
			return true
		})
		cancel()

		// A timeout means that there is a subscriber: a busy duplicate, or a stale connection after a
		// power loss.
		late := time.Since(began) > duplicateWait
		if !answered && (late || !errors.Is(unanswered, context.DeadlineExceeded)) {
			return nil
		}
		if late {
			return fmt.Errorf("%s node %s is already running, and %s is its directory or a copy of it: hangar status shows where it runs; for another node, start with an empty directory", n.Service, n.ID, dir)
		}
		if err := patience.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}
