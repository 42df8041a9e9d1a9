// Package problems keeps the list of current problems. The health and status commands, the console,
// metrics and alerts are views of that list.
package problems

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"hangar.example/hangar.git/services/admin/internal/coordinator"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/admin/internal/ops/machines"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/outage"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	// Outages detects unreachable zones; nil if there are no other zones.
	Outages      *outage.Watch
	Layouts      *layouts.Ops
	Machines     *machines.Ops
	BackupStatus func(context.Context) (adminv2.BackupStatus, error)
	// Connected reports whether this process is connected to NATS.
	Connected func() bool
	// Withdrawals returns the people who have lost each built-in policy; nil without single sign-on.
	Withdrawals func() map[string][]*catalog.Key

	starts startTimes
	// backups and overview cache the answers that need a request; nil before the first one.
	backups    backupCache
	overview   atomic.Pointer[adminv2.Overview]
	hadGateway atomic.Bool
}

// The states of a cluster.
const (
	// Healthy: all copies of all partitions are within reach. While a layout
	// changes, those of the present and of the next assignment.
	Healthy = "healthy"
	// Degraded: every partition has a quorum, in both assignments while the
	// layout changes, so that everything can be read and written; but something
	// is down.
	Degraded = "degraded"
	// Unavailable: some partition has no quorum that takes writes, or there is no
	// layout.
	Unavailable = "unavailable"
)

// Health sums the cluster up. A partition counts as one of rows and one of
// blocks together: both must do for it to do.
type Health struct {
	adminv2.ClusterHealth
	// PartitionsReadable counts the partitions with a quorum of nodes that answer reads.
	PartitionsReadable int

	// offlineNodes are the nodes of the disks that running servers report as offline.
	offlineNodes []object.NodeID
}

// Health computes the list of problems from cached information. It sends no requests, so it works
// during any outage.
func (o *Ops) Health() Health {
	h := Health{ClusterHealth: adminv2.ClusterHealth{Problems: []adminv2.Problem{}}}
	v := o.View()
	nodes := o.Fleet.Cached()
	out := o.Outages.Now()
	joined := o.overview.Load()
	control := o.Mirror.Warnings()
	for _, w := range control {
		h.add(ControlUnavailable, "", "%s", w)
	}

	byID := map[object.NodeID]ops.Node{}
	for _, n := range nodes {
		if n.Refuses != "" {
			h.add(NodeRefusingToStart, n.Service+" on "+n.Hostname, "a %s node on %s refuses to start: %s", n.Service, n.Hostname, n.Refuses)
		}
		n.Up = n.Up && !partitioned(out, n)
		if n.Up {
			h.ConnectedNodes++
			h.checkProcess(n, v.Cluster.Level, control)
		}
		if other := byID[n.ID]; !other.Up || n.Up && n.Failing != "" { // several services may share an id
			byID[n.ID] = n
		}
	}

	h.KnownNodes = len(byID)
	h.checkStorage(v.Layout, byID, joined)
	o.checkGateways(&h, nodes)
	o.checkPeople(&h)
	h.checkStandby(v)
	h.checkBackups(o.backups.load(), nodes, o.DataTime())
	for _, w := range o.Layouts.WitnessWarnings(v.Layout) {
		h.add(DiskSpace, "witness", "%s", w)
	}

	// Joined machines know whether a machine is offline, removed or wiped. Other clusters infer it.
	switch {
	case o.Machines.Joined():
		if joined != nil && !joined.Serves {
			h.add(MachinesOffline, "", "%s", joined.Summary)
		}
	case !o.Connected():
		h.add(NATSUnreachable, "", "this admin process is not connected to NATS, so the state of other nodes is unknown")
		fallthrough
	default:
		if out != nil {
			h.add(ZoneUnreachable, "", "%s", out.Report())
		}
	}

	if joined == nil || !slices.ContainsFunc(joined.Machines, func(m adminv2.Machine) bool { return !m.Up }) {
		for _, w := range o.unmounted(v.Layout) {
			h.add(DiskUnmounted, "", "%s", w)
		}
	}

	h.summarize()
	o.starts.assign(h.Problems, o.Now())
	return h
}

// subjectOf identifies a process across restarts. Only storage nodes keep their ids.
func subjectOf(n ops.Node) string {
	if n.DiskPath != "" {
		return n.DiskPath + " on " + n.Hostname
	}
	if slices.Contains(ops.StorageServices, n.Service) {
		return fmt.Sprintf("%s node %.16s", n.Service, n.ID)
	}
	return n.Hostname
}

// checkProcess adds the problems of a running process, except for the warnings in skip.
func (h *Health) checkProcess(n ops.Node, level feature.Level, skip []string) {
	if n.Twin != "" {
		h.add(NodeDuplicate, subjectOf(n), "%s node %s is running twice, as process %d on %s in %s and as %s: stop the one that uses the copied directory",
			n.Service, n.ID, n.PID, n.Hostname, n.Dir, n.Twin)
	}
	if n.Level < level {
		h.add(NodeOutdated, subjectOf(n), "%s node %s on %s (%s) is too old for feature level %d of the cluster, and may corrupt data: upgrade it, or stop it",
			n.Service, n.ID, n.Hostname, n.Version, level)
	}

	h.offlineNodes = append(h.offlineNodes, n.OfflineNodes...)
	for i, w := range n.Warnings {
		source := ""
		if i < len(n.WarningSources) {
			source = n.WarningSources[i]
		}
		name := nameOfSource(source)
		subject := subjectOf(n)
		if kinds[name].clusterWide {
			subject = ""
		}
		if !slices.Contains(skip, w) {
			h.add(name, subject, "%s on %s: %s", n.Service, n.Hostname, w)
		}
	}
}

// A disk is nearly full when its free space is below both 1/lowSpaceShare of its size and
// lowSpaceBytes.
const (
	lowSpaceShare = 20
	lowSpaceBytes = 50 << 30
)

// checkStorage checks the nodes of the layout, and the quorums that they form.
func (h *Health) checkStorage(l *catalog.Layout, nodes map[object.NodeID]ops.Node, joined *adminv2.Overview) {
	if l == nil {
		h.add(NoLayout, "", "no layout has been applied yet")
		return
	}

	offline := h.checkOfflineDisks(l, nodes)
	h.Changing = l.Joint()
	h.StorageNodes = len(l.Roles)
	members := map[object.NodeID]string{} // includes nodes that are leaving, which have no role
	for _, service := range catalog.StorageServices {
		for _, id := range l.Ring(service).Nodes {
			members[id] = service
		}
	}

	for _, r := range l.Roles {
		members[r.Node] = r.Service
		switch n, known := nodes[r.Node]; {
		case !known:
			h.KnownNodes++
		case n.Up && n.Failing == "":
			h.StorageNodesOK++
			fallthrough
		case n.Up:
			h.StorageNodesUp++
		}
	}

	readable, writable := map[object.NodeID]bool{}, map[object.NodeID]bool{}
	for id, service := range members {
		n := nodes[id]
		n.ID, n.Service = id, service
		readable[id], writable[id] = n.Up && (n.Failing == "" || n.ReadOnly), n.Up && n.Failing == ""
		if !offline[id] {
			h.checkStorageNode(n, l, joined)
		}
	}
	h.checkDisks(l, nodes, writable, joined)
	h.checkQuorums(l, readable, writable)
	h.checkCorruptReplicas(&l.Meta, nodes, readable)
}

func (h *Health) checkStorageNode(n ops.Node, l *catalog.Layout, joined *adminv2.Overview) {
	switch {
	case !n.Up:
		h.add(NodeDown, subjectOf(n), "%s node %s %s", n.Service, n.ID, describeDown(n, l, joined))
		return
	case n.Failing != "":
		h.add(NodeUnwritable, subjectOf(n), "%s node %s refuses writes: %s", n.Service, n.ID, n.Failing)
	}

	if n.AvailableBytes < min(n.TotalBytes/lowSpaceShare, lowSpaceBytes) {
		h.add(DiskSpace, subjectOf(n), "the %s node on %s has less than %d %% of its disk space left", n.Service, n.Hostname, 100/lowSpaceShare)
	}
	for _, d := range n.Directories {
		if d.State == "failing" {
			h.add(DiskFailing, subjectOf(n), "the disk at %s on %s has failed", d.Path, n.Hostname)
		}
	}
}

// describeDown says where a node that is down was, and what its duty in the layout is.
func describeDown(n ops.Node, l *catalog.Layout, joined *adminv2.Overview) string {
	text := "is down"
	switch ring := l.Ring(n.Service); {
	case !slices.Contains(ring.Nodes, n.ID):
		text += " and stores no data"
	case ring.Joint() && !layouts.Holds(ring.Next, ring.Nodes, n.ID):
		text += " and leaving"
	case !layouts.Holds(ring.Assign, ring.Nodes, n.ID):
		text += " and joining"
	}

	if machine := machineOf(n.ID, joined); machine != "" {
		return text + " (machine " + machine + ")"
	}
	if n.Hostname != "" {
		text += ", last seen on " + n.Hostname
	}
	if i := slices.IndexFunc(l.Roles, func(r catalog.Role) bool { return r.Node == n.ID }); i >= 0 {
		text += " (zone " + l.Roles[i].Zone + ")"
	}
	return text
}

func (h *Health) checkQuorums(l *catalog.Layout, readable, writable map[object.NodeID]bool) {
	if l.Meta.Epoch == 0 || l.Blocks.Epoch == 0 {
		h.add(NoLayout, "", "the layout needs both metadata and block nodes")
		return
	}

	h.Partitions = max(len(l.Meta.Assign), len(l.Blocks.Assign))
	for p := range h.Partitions {
		m := layout.Partition(p * len(l.Meta.Assign) / h.Partitions)
		b := layout.Partition(p * len(l.Blocks.Assign) / h.Partitions)
		quorumM, allM := coordinator.Reach(&l.Meta, m, writable)
		quorumB, allB := coordinator.Reach(&l.Blocks, b, writable)
		readM, _ := coordinator.Reach(&l.Meta, m, readable)
		readB, _ := coordinator.Reach(&l.Blocks, b, readable)
		if readM && readB {
			h.PartitionsReadable++
		}
		if quorumM && quorumB {
			h.PartitionsQuorum++
		}

		if allM && allB {
			h.PartitionsAllOK++
		}
	}

	h.Readable = h.Partitions > 0 && h.PartitionsReadable == h.Partitions
	if n := h.Partitions - h.PartitionsReadable; n > 0 {
		h.add(NoQuorum, "", "%d of %d partitions have no quorum", n, h.Partitions)
	}
	if n := h.PartitionsReadable - h.PartitionsQuorum; n > 0 {
		h.add(ReadOnly, "", "%d of %d partitions are read-only", n, h.Partitions)
	}
}

// checkCorruptReplicas adds a problem if a partition's quorum needs a node with lost rows. The partition
// counts as readable, because the node serves all other keys and load balancers must keep sending requests.
func (h *Health) checkCorruptReplicas(ring *layout.Ring, nodes map[object.NodeID]ops.Node, readable map[object.NodeID]bool) {
	intact := func(id object.NodeID) bool { return readable[id] && !nodes[id].LacksRows() }
	affected := 0
	for p := range layout.Partition(len(ring.Assign)) {
		if ring.PartitionMargin(p, layout.OnlyUp(readable)).HasQuorum() && !ring.PartitionMargin(p, intact).HasQuorum() {
			affected++
		}
	}

	if affected > 0 {
		h.add(UnreadableMetadata, "", "%d of %d partitions depend on a node with corrupt metadata, so requests for some keys may fail", affected, len(ring.Assign))
	}
}

// checkGateways reports a cluster in which no gateway can serve clients. A new cluster, whose first
// gateway has yet to start, is not reported.
func (o *Ops) checkGateways(h *Health, nodes []ops.Node) {
	ring := o.View().Seals()
	running := false
	for _, n := range nodes {
		if !n.Up || n.Service != ops.ServiceGateway {
			continue
		}
		running = true
		o.hadGateway.Store(true)
		if !ring.Begun() || slices.ContainsFunc(ring.Roots(), func(id sealkey.ID) bool { return slices.Contains(n.Seals, id.String()) }) {
			return
		}
	}

	if running {
		h.add(NoRootKey, "", "no gateway has a root key of this cluster, so every client is refused: add the key to HANGAR_SEAL_KEY")
	} else if o.hadGateway.Load() {
		h.add(NoGateway, "", "no gateway is running, so clients cannot connect")
	}
}

// unmounted says which storage node may have begun anew in the folder of one that is
// down: where its disk is not mounted there is an empty folder.
func (o *Ops) unmounted(l *catalog.Layout) (reasons []string) {
	if l == nil {
		return nil
	}

	nodes, hasRole := map[object.NodeID]ops.Node{}, make(map[object.NodeID]bool, len(l.Roles))
	for _, n := range o.Fleet.Cached() {
		nodes[n.ID] = n
	}

	for _, r := range l.Roles {
		hasRole[r.Node] = true
	}
	for _, r := range l.Roles {
		was, heard := nodes[r.Node]
		if was.Up || r.Disk != "" {
			continue
		}
		for _, n := range nodes {
			same := heard && n.Hostname == was.Hostname && n.Dir == was.Dir || !heard && n.Zone == r.Zone
			if n.Up && n.Service == r.Service && same && !hasRole[n.ID] && len(n.Replaces) == 0 {
				reasons = append(reasons, fmt.Sprintf("%s node %s is new and empty: if %s on %s belonged to node %s, its disk is not mounted or was moved. Stop the process and restore the directory",
					n.Service, n.ID, n.Dir, n.Hostname, r.Node))
			}
		}
	}
	return reasons
}

// machineOf returns the name of the joined machine that runs a node, or "".
func machineOf(node object.NodeID, joined *adminv2.Overview) string {
	if joined == nil {
		return ""
	}
	id := node.Long()
	for _, m := range joined.Machines {
		if slices.Contains(m.Nodes, id) {
			return m.Name
		}
	}
	return ""
}
