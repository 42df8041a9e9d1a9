package membership

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// takeoverPlan divides the machines that did not answer during a takeover.
type takeoverPlan struct {
	lockOut []machines.Machine
	offline []machines.Machine // these stay members
	// oldMajority lists the offline hosts if they are a majority of the replaced control group. They
	// serve their own control state until they reach a machine that knows of the takeover.
	oldMajority []machines.Machine
}

// planTakeover locks out the silent hosts of the control group, which could otherwise continue with
// their own control state. A silent machine may only be stopped, so a host stays a member if it has
// data that the answering machines lack. `hangar machine remove --lost` has the same condition.
func planTakeover(all []machines.Machine, group machines.Group, up machines.Survey, l *catalog.Layout, keepAll bool) (p takeoverPlan) {
	var online []object.NodeID
	for _, m := range all {
		if up.Has(m.ID) {
			online = append(online, m.NodeIDs()...)
		}
	}

	for _, m := range all {
		switch {
		case up.Has(m.ID):
		case !keepAll && group.Has(m.ID) && replicatedOn(l, m.NodeIDs(), online):
			p.lockOut = append(p.lockOut, m)
		default:
			p.offline = append(p.offline, m)
		}
	}

	spared := slices.DeleteFunc(slices.Clone(p.offline), func(m machines.Machine) bool { return !group.Has(m.ID) })
	if 2*len(spared) > len(group.Hosts) {
		p.oldMajority = spared
	}
	return p
}

// replicatedOn reports whether each partition of the given nodes has a full replica on an online node.
func replicatedOn(l *catalog.Layout, nodes, online []object.NodeID) bool {
	if l == nil {
		return true
	}
	for _, service := range catalog.StorageServices {
		ring := l.Ring(service)
		for p := range layout.Partition(len(ring.Assign)) {
			stored := slices.ContainsFunc(nodes, slices.Concat(ring.Sets(p)...).Has)
			if stored && !ring.PartitionMargin(p, layout.ReplicaSet(online).Has).HasCopy() {
				return false
			}
		}
	}
	return true
}

// print reports a plan that has been carried out.
func (p takeoverPlan) print(out io.Writer) {
	if len(p.lockOut) > 0 {
		fmt.Fprintf(out, "Locked out: %s. Keep their disks until the store is healthy.\n", joinNames(p.lockOut))
	}
	if len(p.offline) > 0 {
		fmt.Fprintf(out, "Offline, and not locked out: %s. They may have the only replica of some data, so start any that still work, after this machine. If one is lost or stolen, see docs/guide/recovery.md.\n", joinNames(p.offline))
	}
	if len(p.oldMajority) > 0 {
		fmt.Fprintf(out, "Warning: start %s only while this machine is running and reachable. Otherwise the old buckets, keys and layout stay in use there, and changes to them are discarded later, including revocations.\n", joinNames(p.oldMajority))
	}
	fmt.Fprintln(out, "Next, start this machine and run: hangar status")
}

func joinNames(some []machines.Machine) string {
	names := make([]string, len(some))
	for i, m := range some {
		names[i] = m.Name
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}
