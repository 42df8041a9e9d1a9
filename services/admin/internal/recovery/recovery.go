// Package recovery is the server side of hangar recover. It surveys the cluster, names the next step,
// and carries it out. It keeps no state between calls, so a recovery continues after any interruption.
// See docs/adr/0066.
package recovery

import (
	"context"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"

	"hangar.example/hangar.git/services/admin/internal/loss"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/admin/internal/ops/machines"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/object"
)

// Ops holds the dependencies of a recovery. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	Layouts  *layouts.Ops
	Machines *machines.Ops
	Loss     *loss.Finder
	// MissingKey returns "" if the cluster can decrypt data with the given key.
	MissingKey func(sealkey.ID) string
	// RowsRestored starts a further pass of re-encryption, because a source's rows may be in plaintext.
	RowsRestored func()
	// ControlUnmerged reports whether the store lacks changes of a former copy of the control state.
	ControlUnmerged func(context.Context) (bool, error)
	// Disks is nil unless this process is a server with several disks.
	Disks Disks
}

// Disks are the disks of the server that this process belongs to.
type Disks interface {
	// Survey examines the known paths and the named ones, and changes nothing. Errors: Invalid if a
	// named path cannot be used.
	Survey(named []string) (DiskSurvey, error)
	// Recover durably removes the offline disks of a survey, and adds its new and returned ones. The
	// server then changes the layout on its own. Errors: Conflict if an offline disk has come back.
	Recover(context.Context, DiskSurvey) error
}

// DiskSurvey describes the disks of a server by their paths.
type DiskSurvey struct {
	// Nodes are the present and former storage nodes of the server.
	Nodes []object.NodeID
	// New disks are empty, and Returned disks have former data of this store.
	Offline, New, Returned []string
	// Notes explain why disks are offline, or cannot be added.
	Notes []string
	// Starting is set while a disk starts, and Changing while the layout is being adapted to the disks.
	Starting, Changing bool
	// Obstacle says why the layout cannot be adapted.
	Obstacle string
}

// CheckRepair refuses a repair that the nodes hold because of a recorded loss.
func (o *Ops) CheckRepair(kind nodeapi.RepairKind) error {
	if kind == nodeapi.RepairLifecycle || kind == nodeapi.RepairMultipartUploads || kind == nodeapi.RepairVersions {
		return o.View().Layout.CheckNoLoss()
	}
	return nil
}

// Warnings describes a loss that is neither repaired nor accepted, and former data that is out of reach.
func (o *Ops) Warnings() []string {
	l := o.View().Layout
	return append(o.lossWarnings(l.OpenLoss()), unmergedDownWarnings(l, o.cachedUp())...)
}

func (o *Ops) lossWarnings(open *catalog.Loss) []string {
	if open == nil {
		return nil
	}

	text := fmt.Sprintf("writes may be missing: replicas were given up at %s", open.At.Format(time.RFC3339))
	if !open.BehindSince.IsZero() {
		text += fmt.Sprintf(", when a survivor had been behind since %s", open.BehindSince.Format(time.RFC3339))
	}
	text += ". Until the recovery is complete, objects and backups do not expire"
	if held := heldBytes(o.Fleet.Cached()); held > 0 {
		text += fmt.Sprintf(", and deleted versions still take %s on the disks", humanize.IBytes(held))
		if !open.FreeDeleted {
			text += " (hangar recover --free-space releases the ones deleted since the rebuild)"
		}
	}
	return []string{text + ". Attach every disk and machine that still works, and run hangar recover. If none is left, add --accept-loss"}
}
