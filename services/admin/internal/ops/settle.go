package ops

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// BarrierTimeout is how long a change waits for live processes to apply it.
	BarrierTimeout = 2 * time.Second
	// enforcePause is the pause between two attempts of Enforce.
	enforcePause = 100 * time.Millisecond
)

// Receipt describes a durable change of the control state.
type Receipt struct {
	Revision catalog.Revision
	// Everywhere is false if some process had not applied the change in time. It will apply it later.
	Everywhere bool
}

// Settle waits until this process has applied a change and, for a limited time, until all processes of
// a new survey have. It is safe for any change, including a revocation.
func (o *Cluster) Settle(ctx context.Context, rev catalog.Revision) (Receipt, error) {
	return o.settle(ctx, rev, func() error { return o.confirmedBarrier(ctx, rev) })
}

// Done takes the results of a write to the control state, and calls Settle if it has succeeded.
func (o *Cluster) Done(ctx context.Context, rev catalog.Revision, err error) (Receipt, error) {
	if err != nil {
		return Receipt{}, err
	}
	return o.Settle(ctx, rev)
}

// Propagate is Done for a change that revokes no access, such as a new key or layout. It saves the
// survey: see fleet.Monitor.Propagate.
func (o *Cluster) Propagate(ctx context.Context, rev catalog.Revision, err error) (Receipt, error) {
	if err != nil {
		return Receipt{}, err
	}
	return o.settle(ctx, rev, func() error {
		ctx, cancel := context.WithTimeout(ctx, BarrierTimeout)
		defer cancel()
		return o.Fleet.Propagate(ctx, rev)
	})
}

// Enforce is for work that must not continue before every live process has applied rev. It repeats
// survey and barrier until they succeed or ctx ends, because a process can die between the two.
func (o *Cluster) Enforce(ctx context.Context, rev catalog.Revision) error {
	return patience.Retry{Delay: enforcePause}.Do(ctx, func() error { return o.confirmedBarrier(ctx, rev) })
}

// Late counts the changes that some process had not applied within BarrierTimeout.
func (o *Cluster) Late() int64 { return o.late.Load() }

func (o *Cluster) settle(ctx context.Context, rev catalog.Revision, barrier func() error) (Receipt, error) {
	if err := o.Mirror.WaitRevision(ctx, rev); err != nil {
		return Receipt{}, fault.Wrap(fault.Indeterminate, err, "the change was made but is not visible yet")
	}

	err := barrier()
	if err != nil {
		o.late.Add(1)
		o.Log.WarnContext(ctx, "a change is not applied everywhere yet", "revision", rev, "error", err)
	}
	return Receipt{Revision: rev, Everywhere: err == nil}, nil
}

// confirmedBarrier surveys the processes after rev was written. A process that starts later reads rev
// before it serves.
func (o *Cluster) confirmedBarrier(ctx context.Context, rev catalog.Revision) error {
	alive, err := o.Fleet.Confirm(ctx, nodeapi.Quiet)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, BarrierTimeout)
	defer cancel()
	return o.Fleet.Barrier(ctx, rev, alive)
}
