package process

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// replicaCheck returns a check that fails while this storage node holds no partition and a node of
// the ring is offline. After the loss of a volume, the empty node runs in the place of the offline
// one. If a disruption budget counted it, a second replica could be evicted.
//
// The check passes without a layout, and on a node that was added to a complete ring. Neither an
// installation nor scaling up therefore waits for a layout change.
func (p *Process) replicaCheck(current func() *layout.Ring) telemetry.Check {
	var additional atomic.Bool // the node has run beside all nodes of the ring, so it replaces none
	var logged sync.Once
	self := p.id.Node
	return func(ctx context.Context) error {
		ring := current()
		if ring == nil || additional.Load() {
			return nil
		}

		for partition := range ring.Assign {
			if ring.Holds(layout.Partition(partition), self.ID) {
				return nil
			}
		}

		offline := slices.Clone(ring.Nodes)
		err := nodeapi.Poll(ctx, p.Conn.NATS(), self.Service, func(n nodeapi.Node) bool {
			offline = slices.DeleteFunc(offline, func(id object.NodeID) bool { return id == n.ID })
			return len(offline) == 0
		})
		if len(offline) == 0 {
			additional.Store(true)
			return nil
		}
		if err == nil {
			err = fmt.Errorf("node %s holds no data yet, and %s node %s is offline: start that node, or run hangar recover if its volume is lost", self.ID, self.Service, offline[0])
			logged.Do(func() { p.Telemetry.Logger.WarnContext(ctx, "not ready", "reason", err) })
		}
		return err
	}
}

// restoredCheck returns a check that fails while this storage node restores a corrupt database, for
// which it needs the other replicas. The check passes if there are none: failing would protect no
// quorum, and the node still serves all other keys.
func restoredCheck(id Identity, current func() *layout.Ring) telemetry.Check {
	return func(context.Context) error {
		ring := current()
		if ring == nil || ring.Copies() <= 1 || id.Restoring == nil || !id.Restoring() {
			return nil
		}
		return errors.New("the node's database is corrupt, and is being restored: keep the other replicas running, and see hangar status")
	}
}
