package layouts

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// Metadata and blocks may have different replication factors. The block service may also have a
// witness, a node that votes in quorums but stores a block only while a full replica lacks it: see
// docs/adr/0041.

const (
	// A disk in the witness's zone causes a warning when its free space, beyond the usual reserve of
	// a block node, is below both 1/lowSpaceShare of its size and lowSpaceBytes.
	reserveBytes  = 1 << 30
	lowSpaceShare = 4
	lowSpaceBytes = 10 << 30
)

// witnesses returns the witness roles. An applied layout has at most one.
func witnesses(roles []catalog.Role) []catalog.Role {
	return slices.DeleteFunc(slices.Clone(roles), func(r catalog.Role) bool { return !r.Witness })
}

// countDisks counts a service's roles that name a disk.
func countDisks(roles []catalog.Role, service string) int {
	return len(slices.DeleteFunc(slices.Clone(roles), func(r catalog.Role) bool { return r.Service != service || r.Disk == "" }))
}

// checkMetaCopies validates a separate replication factor for metadata.
func checkMetaCopies(metaCopies int) error {
	if metaCopies < 0 || metaCopies > layout.MaxReplicationFactor {
		return fault.New(fault.Invalid, "invalid metadata replication factor %d: the range is 1 to %d", metaCopies, layout.MaxReplicationFactor)
	}
	return nil
}

// stageCopies stages the replication factors in p, unless they would change nothing.
func (o *Ops) stageCopies(current *catalog.Layout, s *catalog.StagedLayout, p Parameters) {
	if p.Copies == 0 && p.MetaCopies == 0 {
		return
	}
	s.Copies = cmp.Or(p.Copies, s.Copies)
	s.MetaCopies = p.MetaCopies
	plain := *s
	plain.Copies, plain.MetaCopies = 0, 0
	if !slices.ContainsFunc(catalog.StorageServices, func(service string) bool {
		return o.copies(current, s, service) != o.copies(current, &plain, service)
	}) {
		*s = plain
	}
}

// copies returns a service's replication factor, not counting a witness node, after the staged
// changes are applied. Unless a replication factor for metadata is staged, metadata follows a
// change of the blocks' replication factor, with one more replica if there is a witness node.
// Beside two block replicas on disks, metadata has three as soon as it has three nodes.
func (o *Ops) copies(current *catalog.Layout, s *catalog.StagedLayout, service string) int {
	now := cmp.Or(current.Ring(service).Copies(), o.View().Cluster.ReplicationFactor)
	switch {
	case s == nil:
		return now
	case service == ops.ServiceBlocks:
		return cmp.Or(s.Copies, now)
	case s.MetaCopies != 0:
		return s.MetaCopies
	}

	roles := merge(current, s).Roles
	if countDisks(roles, ops.ServiceBlocks) > 0 && o.copies(current, s, ops.ServiceBlocks) == 2 {
		nodes := len(slices.DeleteFunc(roles, func(r catalog.Role) bool { return r.Service != service }))
		return max(2, min(nodes, max(now, 3)))
	}

	witness := min(len(witnesses(roles)), 1)
	if s.Copies == 0 && witness == len(witnesses(current.Roles)) {
		return now
	}
	return o.copies(current, s, ops.ServiceBlocks) + witness
}

// checkCopies refuses replication factors that conflict with each other or with the roles.
func (o *Ops) checkCopies(current *catalog.Layout, s *catalog.StagedLayout, roles []catalog.Role) error {
	rows := o.copies(current, s, ops.ServiceMeta)
	blocks := o.copies(current, s, ops.ServiceBlocks)
	all := witnesses(roles)
	switch {
	case s != nil && s.MetaCopies != 0 && rows < blocks:
		return fault.New(fault.Invalid, "metadata cannot have %d replicas while object data has %d: losing the metadata also loses the data", rows, blocks)
	case len(all) > 1:
		return fault.New(fault.Invalid, "nodes %s and %s are both witnesses, but a layout can have only one: remove one of them", all[0].Node, all[1].Node)
	case len(all) == 1 && blocks%2 == 1:
		return fault.New(fault.Invalid, "a witness needs an even replication factor, not %d: stage --copies 2, or remove the witness in zone %s", blocks, all[0].Zone)
	}
	return nil
}

// Propose stages the roles of a newly joined machine's nodes, except for nodes that already have a
// role. If one role is a witness and the replication factor is 1, Propose also stages a replication
// factor of 2.
func (o *Ops) Propose(ctx context.Context, roles []catalog.Role) error {
	current := o.Roles()
	roles = slices.DeleteFunc(slices.Clone(roles), func(r catalog.Role) bool { return ops.HasRole(current, r.Node) })
	if len(roles) == 0 {
		return nil
	}

	var staged []StagedRole
	for _, r := range roles {
		staged = append(staged, StagedRole{ID: r.Node.Long(), Service: r.Service, Zone: r.Zone, CapacityBytes: &r.CapacityBytes})
		if r.Witness {
			staged[len(staged)-1].Witness = &r.Witness
		}
	}

	var p Parameters
	if len(witnesses(roles)) > 0 && o.View().Copies() == 1 {
		p.Copies = 2
	}
	_, err := o.Stage(ctx, staged, p)
	return err
}

// skipRemoved tells a running layout change not to wait for removed machines. A failure is only
// logged, because the change then just waits and reports the node that it waits for.
func (o *Ops) skipRemoved(ctx context.Context) {
	if o.Members == nil {
		return
	}

	all, err := o.Members.List(ctx)
	var lost []object.NodeID
	for _, m := range all {
		if m.Removed {
			lost = append(lost, m.Nodes...)
		}
	}

	if len(lost) > 0 {
		err = o.SkipLost(ctx, lost)
	}
	if err != nil {
		o.Log.WarnContext(ctx, "the layout change may be waiting for a removed machine", "error", err)
	}
}

// WitnessWarnings warns that disks in the witness node's zone are filling up. Without the warning,
// a full disk would go unnoticed while all full replicas are online.
func (o *Ops) WitnessWarnings(l *catalog.Layout) (warnings []string) {
	if l == nil || !l.Blocks.Witnessed() {
		return nil
	}

	zones := ops.Zones(l.Roles)
	said := map[string]bool{}
	witness, has := l.Blocks.FinalWitness()
	for _, n := range o.Fleet.Cached() {
		disk := cmp.Or(n.FileSystem, n.ID.String())
		if !has || !n.Up || zones[n.ID] != zones[witness] || said[disk] || n.AvailableBytes >= reserveBytes+min(n.TotalBytes/lowSpaceShare, lowSpaceBytes) {
			continue
		}
		said[disk] = true
		warnings = append(warnings, fmt.Sprintf("the witness in zone %s has %s of %s free, including a reserve of %s: if its disk fills up, writes fail while another zone is offline",
			zones[witness], bytesText(n.AvailableBytes), bytesText(n.TotalBytes), bytesText(min(n.AvailableBytes, reserveBytes))))
	}
	return warnings
}
