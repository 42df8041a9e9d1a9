// Package problems assesses the health of the cluster.
package problems

import (
	"context"
	"fmt"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/admin/internal/ops/machines"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/outage"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	// Outages detects unreachable zones; nil if there are no other zones.
	Outages  *outage.Watch
	Layouts  *layouts.Ops
	Machines *machines.Ops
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
	// Wrong is what is wrong although every storage node may be up: see Ops.wrong.
	Wrong []string
}

// LookAround has Health know whether other zones answer now.
func (o *Ops) LookAround(ctx context.Context) { o.Outages.Look(ctx) }

// Health looks at the layout and at which nodes are up. One whose disk takes no
// writes counts for no quorum: it may answer reads still, but not all requests.
func (o *Ops) Health() Health {
	v, up, sound, reads := o.View(), map[object.NodeID]bool{}, map[object.NodeID]bool{}, map[object.NodeID]bool{}
	failing := map[object.NodeID]string{}
	var h Health
	h.Wrong = append(o.wrong(), o.unmounted(v.Layout)...)
	h.Wrong = append(h.Wrong, o.lockedOut()...)
	out := o.Outages.Now()
	if out != nil {
		h.Wrong = append(h.Wrong, out.Report())
	}
	known := map[object.NodeID]bool{}
	for _, n := range o.Fleet.Nodes() {
		known[n.ID] = true
		if n.Refuses != "" {
			h.Warnings = append(h.Warnings, fmt.Sprintf("a %s node on %s refuses to start: %s", n.Service, n.Hostname, n.Refuses))
		}
		if n.Up && !partitioned(out, n) {
			h.warn(n)
			up[n.ID] = true
			h.ConnectedNodes++
			reads[n.ID] = n.Failing == "" || n.ReadOnly
			if n.Failing != "" {
				failing[n.ID] = n.Failing
			}
		}
	}
	for id := range up {
		sound[id] = failing[id] == ""
	}
	h.Status = Unavailable
	if v.Layout != nil {
		for _, r := range v.Layout.Roles {
			known[r.Node] = true
			h.StorageNodes++
			if up[r.Node] {
				h.StorageNodesUp++
			}
			if sound[r.Node] {
				h.StorageNodesOK++
			}
		}
		h.Changing = v.Layout.Joint()
		if v.Layout.Meta.Epoch > 0 && v.Layout.Blocks.Epoch > 0 {
			h.Partitions = max(len(v.Layout.Meta.Assign), len(v.Layout.Blocks.Assign))
		}
	}
	h.KnownNodes = len(known)
	for p := range h.Partitions {
		m := layout.Partition(p * len(v.Layout.Meta.Assign) / h.Partitions)
		b := layout.Partition(p * len(v.Layout.Blocks.Assign) / h.Partitions)
		quorumM, allM := layouts.Reach(&v.Layout.Meta, m, sound)
		quorumB, allB := layouts.Reach(&v.Layout.Blocks, b, sound)
		readM, _ := layouts.Reach(&v.Layout.Meta, m, reads)
		readB, _ := layouts.Reach(&v.Layout.Blocks, b, reads)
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
	switch {
	case h.Partitions == 0 || h.PartitionsQuorum < h.Partitions:
	case h.StorageNodesOK == h.StorageNodes && h.PartitionsAllOK == h.Partitions:
		h.Status = Healthy
	default:
		h.Status = Degraded
	}
	h.explain(v.Layout, up)
	h.Warnings = append(h.Warnings, o.Layouts.WitnessWarnings(v.Layout)...)
	h.Reasons = append(h.Reasons, h.Wrong...)
	if len(h.Wrong) > 0 && h.Status == Healthy {
		h.Status = Degraded
	}
	h.Reasons = append(h.Reasons, failures(v.Layout, failing)...)
	return h
}

// warn takes what a node warns of, but for what is wrong everywhere.
func (h *Health) warn(n ops.Node) {
	for _, w := range n.Warnings {
		if slices.Contains(h.Wrong, w) {
			continue
		}
		h.Warnings = append(h.Warnings, fmt.Sprintf("%s on %s: %s", n.Service, n.Hostname, w))
	}
}

// explain finds the reasons for a state that is not healthy.
func (h *Health) explain(l *catalog.Layout, up map[object.NodeID]bool) {
	if l == nil {
		h.Reasons = append(h.Reasons, "no layout was applied yet")
		return
	}
	if n := h.Partitions - h.PartitionsReadable; n > 0 {
		h.Reasons = append(h.Reasons, fmt.Sprintf("%d of %d partitions have no quorum", n, h.Partitions))
	}
	if n := h.PartitionsReadable - h.PartitionsQuorum; n > 0 {
		h.Reasons = append(h.Reasons, fmt.Sprintf("%d of %d partitions can be read, but take no writes", n, h.Partitions))
	}
	for _, s := range catalog.StorageServices {
		ring := l.Ring(s)
		for _, n := range ring.Nodes {
			if up[n] {
				continue
			}
			what := "is down"
			if ring.Joint() && !layouts.Holds(ring.Next, ring.Nodes, n) {
				what = "is down and leaving"
			} else if !layouts.Holds(ring.Assign, ring.Nodes, n) {
				what = "is down and joining"
			}
			h.Reasons = append(h.Reasons, fmt.Sprintf("%s node %s %s", s, n, what))
		}
		for _, r := range l.Roles { // those with a role and no partitions
			if r.Service == s && !up[r.Node] && !slices.Contains(ring.Nodes, r.Node) {
				h.Reasons = append(h.Reasons, fmt.Sprintf("%s node %s is down and holds nothing", s, r.Node))
			}
		}
	}
}

// wrong says why the control state is not followed, which node runs twice, and which is
// too old for the cluster.
func (o *Ops) wrong() (reasons []string) {
	reasons = o.Mirror.Warnings()
	for _, n := range o.Fleet.Nodes() {
		if n.Up && n.Twin != "" {
			reasons = append(reasons, fmt.Sprintf("%s node %s runs twice, as process %d on %s in %s and as %s: one has a copy of the other's directory, stop it",
				n.Service, n.ID, n.PID, n.Hostname, n.Dir, n.Twin))
		}
		if l := o.View().Cluster.Level; n.Up && n.Level < l {
			reasons = append(reasons, fmt.Sprintf("%s node %s on %s (%s) is too old for feature level %d of the cluster, and may damage data: upgrade it, or stop it",
				n.Service, n.ID, n.Hostname, n.Version, l))
		}
	}
	return reasons
}

// lockedOut reports a cluster in which no running gateway has a root key of the keyring. Such a
// cluster refuses every client.
func (o *Ops) lockedOut() []string {
	ring := o.View().Seals()
	if !ring.Begun() {
		return nil
	}
	gateways := 0
	for _, n := range o.Fleet.Nodes() {
		if !n.Up || n.Service != "gateway" {
			continue
		}
		if gateways++; slices.ContainsFunc(ring.Roots(), func(id sealkey.ID) bool { return slices.Contains(n.Seals, id.String()) }) {
			return nil
		}
	}
	if gateways == 0 {
		return nil
	}
	return []string{"no gateway has a root key of this cluster, so every client is refused: add the key to HANGAR_SEAL_KEY"}
}

// unmounted says which storage node may have begun anew in the folder of one that is
// down: where its disk is not mounted there is an empty folder.
func (o *Ops) unmounted(l *catalog.Layout) (reasons []string) {
	if l == nil {
		return nil
	}
	nodes, hasRole := map[object.NodeID]ops.Node{}, make(map[object.NodeID]bool, len(l.Roles))
	for _, n := range o.Fleet.Nodes() {
		nodes[n.ID] = n
	}
	for _, r := range l.Roles {
		hasRole[r.Node] = true
	}
	for _, r := range l.Roles {
		was, heard := nodes[r.Node]
		if was.Up {
			continue
		}
		for _, n := range nodes {
			same := heard && n.Hostname == was.Hostname && n.Dir == was.Dir || !heard && n.Zone == r.Zone
			if n.Up && n.Service == r.Service && same && !hasRole[n.ID] && len(n.Replaces) == 0 {
				reasons = append(reasons, fmt.Sprintf("%s node %s is new and holds nothing: if %s on %s is where node %s was, that disk is not mounted, or was moved: stop the process and bring the folder back",
					n.Service, n.ID, n.Dir, n.Hostname, r.Node))
			}
		}
	}
	return reasons
}

// failures words what nodes say of their disks.
func failures(l *catalog.Layout, failing map[object.NodeID]string) (reasons []string) {
	if l == nil {
		return nil
	}
	for _, r := range l.Roles {
		if why := failing[r.Node]; why != "" {
			reasons = append(reasons, fmt.Sprintf("%s node %s takes no writes: %s", r.Service, r.Node, why))
		}
	}
	return reasons
}

// Examine returns the current Health and, for a cluster of joined machines, the Overview.
func (o *Ops) Examine(ctx context.Context) (Health, *machines.Overview, error) {
	o.LookAround(ctx)
	if !o.Machines.Joined() {
		return o.Health(), nil, nil
	}
	v, err := o.Machines.Overview(ctx)
	if err != nil {
		return Health{}, nil, err
	}
	// Drop the messages about unreachable zones and unmounted disks, which are guesses. The overview
	// knows whether a machine is offline, removed or wiped.
	h := o.Health()
	var guesses []string
	if out := o.Outages.Now(); out != nil {
		guesses = append(guesses, out.Report())
	}
	if slices.ContainsFunc(v.Machines, func(m adminv2.Machine) bool { return !m.Up }) {
		guesses = append(guesses, o.unmounted(o.View().Layout)...)
	}
	isGuess := func(text string) bool { return slices.Contains(guesses, text) }
	h.Wrong, h.Reasons = slices.DeleteFunc(h.Wrong, isGuess), slices.DeleteFunc(h.Reasons, isGuess)
	return h, v, nil
}
