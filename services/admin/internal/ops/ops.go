// Package ops is the base of the administrative use cases, which are in its subpackages, one for
// each subject. Every change is a compare-and-set of the control state followed by a barrier: it
// is reported once each live process has applied it.
package ops

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/services/admin/internal/coordinator"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/forward"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Node is an entry of the cached view of the processes.
type Node = fleet.Node

// Fleet tracks the processes of the cluster. fleet.Monitor implements it, and documents the methods.
type Fleet interface {
	// The cached view, for display and for changes that revoke nothing.
	Cached() fleet.Cached
	Refresh(ctx context.Context, maxAge time.Duration)
	Propagate(ctx context.Context, rev catalog.Revision) error

	// The confirmed view, for giving up data and for revocations.
	Confirm(ctx context.Context, silence time.Duration) (fleet.Confirmed, error)
	Barrier(ctx context.Context, rev catalog.Revision, alive fleet.Confirmed) error
}

// Driver carries layout changes out; see coordinator.Driver. Safe for
// concurrent use.
type Driver interface {
	// Status returns how far the change under way has come, nil when none is.
	Status(ctx context.Context, v *control.View) *coordinator.Status
	// Settled is the epoch of a service's ring that majorities have adopted.
	Settled(service string) uint64
	Leading() bool
	Counts() *coordinator.Counts
}

// Cluster is the control state and the processes that follow it. It is safe for concurrent use.
type Cluster struct {
	Store  *control.Store
	Mirror *control.Mirror
	Fleet  Fleet
	// Caller reaches other nodes, and Self is this one.
	Caller rpc.Caller
	Self   object.NodeID
	Now    func() time.Time
	// Clock guards deletions against a wrong Now. If it is nil, Now is trusted.
	Clock *process.ClockGuard
	Log   *slog.Logger
	// Jobs registers the periodic jobs. It may be nil.
	Jobs *work.Set
	// Host connects to the S3 ports of gateways.
	Host host.Host
	// MaxLevel is this process's limit for the feature level; 0 means none.
	MaxLevel feature.Level

	// late counts changes that were not applied everywhere in time.
	late atomic.Int64
	// ownGateway is the gateway in this process; nil if there is none.
	ownGateway atomic.Pointer[forward.Endpoint]
}

// View is the newest control state this process knows.
func (o *Cluster) View() *control.View { return o.Mirror.View() }

// Fresh returns once View shows every change that was complete before the call: what
// is told from then on is not called missing because this process is behind. Errors:
// Unavailable.
func (o *Cluster) Fresh(ctx context.Context) error { return o.Mirror.Fresh(ctx) }

// Machine is one `hangar server` process that has joined a cluster. The cluster consists either of
// other `hangar server` processes or of separate service processes.
type Machine struct {
	ID, Name, Zone string
	Addrs          []string
	// Here is true for the machine that serves this request. Up is true if the machine is online.
	Here, Up bool
	// Control is true if the machine hosts a replica of the control state.
	Control bool
	// The next five fields are set only by an implementation of Peers. ControlReady is true if the
	// machine's replica of the control state is up to date and in use. Starting is true if the
	// machine is online, but its storage nodes do not serve yet.
	ControlReady, Starting bool
	// Joining is true if the machine has been admitted, but has never connected.
	Joining bool
	// Revision is the newest revision of the control state that the machine has seen; 0 if unknown.
	Revision catalog.Revision
	// Dependents are the ids of machines that reach some other machine only through this machine.
	Dependents []string
	// Nodes are the machine's storage nodes.
	Nodes []object.NodeID
	// Removed is true if the machine has been removed from the cluster.
	Removed bool
}

// Machines manages the machines of the cluster.
type Machines interface {
	// Invite creates an invitation for another machine. addrs are additional addresses at which the
	// invited machine can reach this machine.
	Invite(ctx context.Context, addrs []string) (line string, err error)
	// List returns all machines, including removed machines.
	List(ctx context.Context) ([]Machine, error)
	// Remove permanently revokes a machine's access, and returns the names of the machines that have
	// not been notified yet. Unless `lost` is true, any state that the machine hosts is handed over
	// first. Errors: Conflict if the cluster needs the machine.
	Remove(ctx context.Context, id string, lost bool) (unheard []string, err error)
}

// Peers is the Machines implementation of a cluster in which every machine runs `hangar server`.
// Peers.List returns current data, even while NATS is down.
type Peers interface {
	Machines
	// Joined reports whether there is, or was, more than one machine.
	Joined() bool
}

// NeedRows returns an error if this process has no metadata service.
func NeedRows(rows metaapi.Rows) error {
	if rows == nil {
		return fault.New(fault.Unavailable, "no metadata service")
	}
	return nil
}
