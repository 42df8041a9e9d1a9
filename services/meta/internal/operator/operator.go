// Package operator answers the requests of operators to a metadata node: repairs, snapshots and
// statistics.
package operator

import (
	"context"

	"hangar.example/hangar.git/services/meta/internal/age"
	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/membership"
	"hangar.example/hangar.git/services/meta/internal/snapshot"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Operator shows and starts the background work of a node.
type Operator struct {
	*work.Set
	Snapshots *snapshot.Worker
	Repairs   map[nodeapi.RepairKind]*work.Task
	Rows      *table.Table
	Members   *membership.Members
	Compare   *antientropy.Worker
	Ages      *age.Tracker
}

var (
	_ nodeapi.Operator = (*Operator)(nil)
	_ nodeapi.Counter  = (*Operator)(nil)
)

// Repair implements nodeapi.Operator.
func (o *Operator) Repair(_ context.Context, r nodeapi.Repair) error {
	task := o.Repairs[r.Kind]
	if task == nil {
		return fault.New(fault.NotImplemented, "the metadata service has no repair %q", r.Kind)
	}
	return task.Start()
}

// Snapshot implements nodeapi.Operator. It goes on when ctx ends: then whether a
// snapshot was kept is not known.
func (o *Operator) Snapshot(ctx context.Context) error { return o.Snapshots.Order(ctx) }
