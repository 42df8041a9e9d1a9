package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/internal/diskerrors"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// diskRoles returns the roles that name a disk, including the disks that are being removed.
func diskRoles(l *catalog.Layout) (roles []catalog.Role) {
	all := l.Roles
	if l.Change != nil {
		all = slices.Concat(all, l.Change.RolesBefore)
	}
	for _, r := range all {
		if r.Disk != "" && !slices.ContainsFunc(roles, func(o catalog.Role) bool { return o.Zone == r.Zone && o.Disk == r.Disk && o.Service == r.Service }) {
			roles = append(roles, r)
		}
	}
	slices.SortFunc(roles, func(a, b catalog.Role) int {
		return cmp.Or(cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.Disk, b.Disk), cmp.Compare(a.Service, b.Service))
	})
	return roles
}

// checkDisks describes each disk, and decides whether one may fail now.
func (h *Health) checkDisks(l *catalog.Layout, nodes map[object.NodeID]ops.Node, writable map[object.NodeID]bool, joined *adminv2.Overview) {
	shared := sharedStorage(l, nodes, joined)
	if shared != "" {
		h.SharedStorage = "Replicas share a device, and its failure can lose data: " + shared + "."
	}

	roles := diskRoles(l)
	if len(roles) == 0 {
		return
	}
	stored, size := layouts.PartitionUse(&l.Blocks, l.Roles)
	partitions := map[string]int64{} // by file system, which disks may share
	for id, count := range stored {
		if n := nodes[id]; n.FileSystem != "" {
			partitions[n.FileSystem] += int64(count)
			size = min(size, n.TotalBytes/partitions[n.FileSystem])
		}
	}
	v := &adminv2.DiskOverview{Copies: l.Blocks.Copies(), UsableBytes: size * int64(len(l.Blocks.Assign)), FreeBytes: freeForObjects(l, nodes)}
	failed := ""
	unsafe := shared
	for _, r := range roles {
		n := nodes[r.Node]
		d := describeDisk(r, n, stored[r.Node], l.Blocks.Joint())
		if last := len(v.Disks) - 1; last < 0 || v.Disks[last].Path != d.Path || v.Disks[last].Zone != d.Zone {
			v.Disks = append(v.Disks, d)
		} else if !writable[r.Node] { // the disk's metadata node
			v.Disks[last] = d
		}

		switch {
		case !writable[r.Node]:
			failed = d.Path + " is " + d.State
		case n.LacksRows():
			unsafe = cmp.Or(unsafe, d.Path+" has corrupt metadata")
		case d.State == "syncing":
			unsafe = cmp.Or(unsafe, d.Path+" is catching up with the other disks")
		}
	}
	for i := range v.Disks {
		addErrors(&v.Disks[i], roles, nodes)
	}

	redundant, spare := margins(l, writable)
	v.Redundant, v.MayFail = redundant && unsafe == "", spare && unsafe == ""
	switch {
	case v.MayFail:
		v.Summary = "Any one disk may fail."
	case failed != "" || unsafe != "" && !l.Joint():
		v.Summary = "No disk may fail now: " + cmp.Or(failed, unsafe) + "."
	case l.Joint():
		v.Summary = "No disk may fail until the data has been copied."
	case v.Redundant:
		v.Summary = "A failed disk loses no data, but stops requests until you remove it. A third disk avoids that: hangar disk add PATH"
	case v.Copies == 1 && len(v.Disks) > 1:
		v.Summary = "No disk may fail: each object is stored once. To store it twice, run: hangar disk copies 2"
	case v.Copies == 1:
		v.Summary = "No disk may fail: each object is stored once. To add a disk, run: hangar disk add PATH"
	default:
		v.Summary = "No disk may fail while another node is down."
	}
	if caveat := unknownDevices(roles, nodes); caveat != "" && v.Redundant {
		v.Summary = caveat + " If they are: " + v.Summary
	}
	if i := slices.IndexFunc(v.Disks, func(d adminv2.DiskStatus) bool { return d.State == "failing" }); i >= 0 && v.Redundant {
		v.Summary = v.Disks[i].Path + " is failing. Only if its copies are still intact: " + v.Summary
	}
	h.Disks = v
}

// freeForObjects returns the bytes that fit until the first disk is full, or nil if that is unknown.
// Hashes fill all partitions evenly.
func freeForObjects(l *catalog.Layout, nodes map[object.NodeID]ops.Node) (free *int64) {
	if l.Blocks.Joint() {
		return nil
	}

	stored, _ := layouts.PartitionUse(&l.Blocks, nil)
	partitions := map[string]int64{} // by file system, which disks may share
	for id, count := range stored {
		n := nodes[id]
		disk := cmp.Or(n.FileSystem, id.String())
		partitions[disk] += int64(count)
		if fits := n.WritableBytes() / partitions[disk] * int64(len(l.Blocks.Assign)); n.Up && (free == nil || fits < *free) {
			free = &fits
		}
	}
	return free
}

// describeDisk describes a disk by one of its nodes, which is to keep the given number of partitions.
func describeDisk(r catalog.Role, n ops.Node, partitions int, changing bool) adminv2.DiskStatus {
	d := adminv2.DiskStatus{Path: r.Disk, Zone: r.Zone, State: "ok", UsedBytes: n.TotalBytes - n.AvailableBytes, TotalBytes: n.TotalBytes}
	switch {
	case !n.Up:
		d.State, d.UsedBytes, d.TotalBytes = "offline", 0, 0
	case n.Failing != "":
		d.State = "unwritable"
	case r.Service != ops.ServiceBlocks || n.Disk == nil:
	case changing && partitions == 0:
		d.State = "draining"
	case changing && n.Unfilled > 0:
		d.State = "filling"
		d.Detail = fmt.Sprintf("%d %%", n.FillPercent)
	case n.PendingBlocks > 0:
		d.State = "syncing"
		d.Detail = fmt.Sprintf("blocks to fetch or hand over: %d", n.PendingBlocks)
	case n.Uncompared || n.Unfilled > 0:
		d.State, d.Detail = "syncing", "not yet compared with all other disks"
	case n.TotalBytes-n.TotalBytes/10 > r.CapacityBytes:
		d.Detail = fmt.Sprintf("the layout uses %d %% of it: see hangar layout assign", r.CapacityBytes/max(n.TotalBytes/100, 1))
	}
	return d
}

// addErrors adds the error counts of a disk's nodes to its status.
func addErrors(d *adminv2.DiskStatus, roles []catalog.Role, nodes map[object.NodeID]ops.Node) {
	var sum nodeapi.DiskErrors
	for _, r := range roles {
		n := nodes[r.Node]
		if r.Disk != d.Path || r.Zone != d.Zone || n.Disk == nil {
			continue
		}
		sum = sum.Plus(n.Errors)
		if d.State == "ok" && slices.Contains(n.WarningSources, diskerrors.Source) {
			d.State = "failing"
		}
	}

	d.ReadErrors, d.WriteErrors, d.ChecksumErrors = sum.Read, sum.Write, sum.Checksum
	if sum.Total() > 0 {
		d.Detail = strings.TrimPrefix(d.Detail+"; "+sum.String(), "; ")
	}
}

// margins reports whether, after the loss of one more node, every acknowledged write would still
// have a replica, and whether every partition would still have a quorum. A layout change can finish
// at any moment, so both must also hold for its result.
func margins(l *catalog.Layout, writable map[object.NodeID]bool) (redundant, spare bool) {
	final := l.Settled()
	m := layout.MarginOf(layout.OnlyUp(writable), &l.Meta, &l.Blocks, &final.Meta, &final.Blocks)
	return m.Writes > 0, m.Quorum > 0
}

// checkOfflineDisks returns the nodes of the running servers' offline disks. A disk that its server has
// given up is marked as down, even if a hung node still announces itself.
func (h *Health) checkOfflineDisks(l *catalog.Layout, nodes map[object.NodeID]ops.Node) map[object.NodeID]bool {
	offline := map[object.NodeID]bool{}
	for _, r := range diskRoles(l) {
		n := nodes[r.Node]
		if slices.Contains(h.offlineNodes, r.Node) { // the server's warning is already listed
			n.Up = false
			nodes[r.Node], offline[r.Node] = n, true
		} else if !n.Up && slices.ContainsFunc(l.Roles, func(o catalog.Role) bool { return o.Zone == r.Zone && nodes[o.Node].Up }) {
			offline[r.Node] = true
			h.add(DiskOffline, "", "%s is offline", r.Disk)
		}
	}

	for i := 0; l.Change != nil && i < len(l.Change.RolesBefore); i++ {
		if r := l.Change.RolesBefore[i]; r.Disk != "" && !offline[r.Node] && !nodes[r.Node].Up && slices.Contains(l.Change.Skip, r.Node) {
			offline[r.Node] = true
			h.add(DiskOffline, r.Disk, "the data of the lost disk %s is being rebuilt", r.Disk).NextStep = "Wait for the copy to finish."
		}
	}
	return offline
}
