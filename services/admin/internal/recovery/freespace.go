package recovery

import (
	"context"
	"fmt"

	"github.com/dustin/go-humanize"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// heldBytes sums the blocks of deleted versions that the nodes keep because a loss is open.
func heldBytes(nodes fleet.Cached) (total uint64) {
	for _, n := range nodes {
		if n.Up && n.Disk != nil {
			total += uint64(n.HeldBytes)
		}
	}
	return total
}

// wantsSpace reports whether the operator asks to free held blocks, and has not consented yet.
func (s survey) wantsSpace() bool {
	return s.request.FreeSpace && s.Current.Loss != nil && !s.Current.Loss.FreeDeleted
}

// planFreeSpace returns the step that frees held blocks. Its digest omits their size, which every
// deletion changes.
func (o *Ops) planFreeSpace(s survey) adminv2.RecoveryPlan {
	return adminv2.RecoveryPlan{
		Step: adminv2.StepFreeSpace,
		ID:   fingerprint(adminv2.StepFreeSpace, s.Current.Loss.Latest().UnixNano()),
		Findings: []string{
			fmt.Sprintf("Deleted versions and aborted uploads take %s on the disks. Those from before the rebuild stay until the recovery is complete.", humanize.IBytes(heldBytes(o.Fleet.Cached()))),
			"A missing write, such as a rewind or the completion of an upload, may need their content. A merge could then not restore it.",
		},
		Actions: []string{"Free the blocks of all versions that clients have deleted since the rebuild, or delete from now on."},
	}
}

// freeSpace records the consent, on which the block nodes act at their next collection.
func (o *Ops) freeSpace(ctx context.Context, s survey) error {
	next := *s.Current.Loss
	next.FreeDeleted = true
	return o.Layouts.SetLoss(ctx, s.Current.Version, &next)
}
