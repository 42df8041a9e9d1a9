package layouts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/plan"
)

// Outlook estimates the effect of a layout change on the stored data.
type Outlook struct {
	// Before and After are the fault tolerance before and after the layout change. During the change,
	// the lower of the two tolerances applies.
	Before, After adminv2.Safety
	// StoredBefore and StoredAfter are the total bytes on all disks, and Copied is the number of
	// bytes to transfer. All three values are 0 if no node reports its size.
	StoredBefore, StoredAfter, Copied int64
	// Takes is the duration of the transfer if each node receives Bandwidth bytes per second.
	Takes     time.Duration
	Bandwidth int64
	// LimitedBy is the zone whose bandwidth limit lengthens the transfer; empty if no limit does.
	LimitedBy string
}

// outlook fills in the Outlook of a layout plan. The parameter `bandwidth` is the bytes per second
// that each node receives, or 0 for the default.
func (o *Ops) outlook(p *LayoutPlan, current *catalog.Layout, u usage, bandwidth int64) {
	out := &p.Outlook
	out.Bandwidth = cmp.Or(bandwidth, plan.Usual.Bandwidth)
	out.Before, out.After = safety(current), safety(p.Layout.Settled())
	p.estimateMoves(current, u.held)

	for _, service := range catalog.StorageServices {
		size := partitionSizer(current.Ring(service), u.held)
		after := p.Layout.Ring(service)
		for i := range after.Assign {
			part := layout.Partition(i)
			sets, _ := keepers(after, part)
			out.StoredBefore += size(part, after) * int64(len(sets[0]))
			out.StoredAfter += size(part, after) * int64(len(sets[len(sets)-1]))
		}
	}

	most := int64(0)
	for _, in := range u.inflows(current, &p.Layout) {
		out.Copied += in.bytes
		most = max(most, in.bytes)
	}

	out.Takes = time.Duration(float64(most) / float64(out.Bandwidth) * float64(time.Second))
	if lines := o.View().Lines; lines != nil {
		out.applyZoneLimits(p.Moves, slices.Concat(current.Roles, p.Layout.Roles), lines.Zones)
	}
	p.describeOutlook()
}

// applyZoneLimits increases the estimated duration (Takes) to account for the zones' bandwidth
// limits. If a node has several roles, the last role decides the node's zone.
func (o *Outlook) applyZoneLimits(moves []Move, roles []catalog.Role, lines map[string]allowance.Line) {
	zones := ops.Zones(roles)
	sent := map[string]int64{}
	received := map[string]int64{}
	for _, m := range moves {
		if from, to := zones[m.From], zones[m.To]; from != to {
			sent[from], received[to] = sent[from]+m.Bytes, received[to]+m.Bytes
		}
	}

	const century = 100 * 365 * 24 * time.Hour // a cap that avoids overflowing a Duration
	through := func(zone string, rate allowance.Rate, bytes int64) {
		mean := rate.Mean(8 * o.Bandwidth)
		if rate.IsZero() || mean == 0 {
			return
		}
		if takes := time.Duration(min(8*float64(bytes)/mean, century.Seconds()) * float64(time.Second)); takes > o.Takes {
			o.Takes, o.LimitedBy = takes, zone
		}
	}

	for _, zone := range slices.Sorted(maps.Keys(lines)) {
		through(zone, lines[zone].Send, sent[zone])
		through(zone, lines[zone].Receive, received[zone])
	}
}

// estimateMoves sets the size of each move whose source node has reported its stored bytes.
func (p *LayoutPlan) estimateMoves(current *catalog.Layout, held map[object.NodeID]int64) {
	for i := range p.Moves {
		m := &p.Moves[i]
		if bytes, known := held[m.From]; known {
			stored, _ := PartitionUse(current.Ring(m.Service), nil)
			m.Bytes, m.Known = int64(float64(bytes)*float64(m.Partitions)/float64(max(stored[m.From], 1))), true
		}
	}
	p.Message = nil
	p.explain()
}

// partitionSizer returns a function that estimates the bytes in a partition of a later layout,
// which may have more partitions. The estimate is the largest average partition size among the
// partition's current replicas. With a witness per partition it is the average of all nodes, because
// a node also holds the blocks that a full one lacks.
func partitionSizer(ring *layout.Ring, held map[object.NodeID]int64) func(layout.Partition, *layout.Ring) int64 {
	stored, _ := PartitionUse(ring, nil)
	var bytes, partitions int64
	for n, count := range stored {
		if size, known := held[n]; known {
			bytes += size
			partitions += int64(count)
		}
	}

	return func(p layout.Partition, later *layout.Ring) (most int64) {
		if len(ring.Assign) == 0 {
			return 0
		}
		parts := len(later.Assign) / len(ring.Assign)
		if ring.LastIsWitness {
			return bytes / max(partitions, 1) / int64(parts)
		}
		for _, i := range ring.Assign[int(p)/parts] {
			n := ring.Nodes[i]
			if stored[n] > 0 { // a witness has no partitions of its own
				most = max(most, held[n]/int64(stored[n])/int64(parts))
			}
		}
		return most
	}
}

// FinalSafety returns the fault tolerance of a layout once any running change has finished, or nil
// unless the layout has both metadata and block nodes.
func FinalSafety(l *catalog.Layout) *adminv2.Safety {
	if l == nil || l.Meta.Epoch == 0 || l.Blocks.Epoch == 0 {
		return nil
	}
	return new(safety(l.Settled()))
}

// safety returns the combined fault tolerance of a layout's metadata and blocks.
func safety(l *catalog.Layout) (s adminv2.Safety) {
	zones := ops.Zones(l.Roles)
	for i, service := range catalog.StorageServices {
		ring := l.Ring(service)
		if ring.Epoch == 0 {
			return adminv2.Safety{}
		}
		away, lost := plan.Tolerated(ring, zones)
		if i == 0 {
			s = adminv2.Safety{Copies: ring.Copies(), MetaCopies: ring.Copies(), Away: away, Lost: lost}
			continue
		}
		s.Copies, s.Witness, s.Away, s.Lost = min(s.Copies, ring.Copies()), !ring.Witness.IsZero(), s.Away.Least(away), s.Lost.Least(lost)
	}
	return s
}

// describeOutlook appends a description of the Outlook to the plan's Message.
func (p *LayoutPlan) describeOutlook() {
	o := &p.Outlook
	if describeCopies(o.Before) != describeCopies(o.After) && o.Before.Copies > 0 {
		p.say("")
		p.say("replication factor: %s instead of %s", describeCopies(o.After), describeCopies(o.Before))
		p.say("  before: %s", describeSafety(o.Before))
		p.say("  after:  %s", describeSafety(o.After))
		if o.After.Witness {
			p.say("  the witness stores new writes while a node is offline; once its disk is full, such writes are refused")
		}
		if min(o.Before.Away.Nodes, o.After.Away.Nodes) == 0 && o.After.Away.Nodes > 0 {
			p.say("  until the change has finished, every node must stay online")
		}
	}

	if o.StoredBefore == 0 || o.Copied == 0 && o.StoredAfter == o.StoredBefore {
		return
	}
	p.say("")
	p.say("space in use on all disks: about %s now, %s afterwards", bytesText(o.StoredBefore), bytesText(o.StoredAfter))
	if o.LimitedBy != "" {
		p.say("data to copy in the background: about %s, in %s within the bandwidth limit of zone %s", bytesText(o.Copied), durationText(o.Takes), o.LimitedBy)
	} else if o.Copied > 0 {
		p.say("data to copy in the background: about %s, in %s at %.0f Mbit/s into each node", bytesText(o.Copied), durationText(o.Takes), float64(o.Bandwidth)*8/1e6)
	}
}

// describeCopies formats the replication factors for display.
func describeCopies(s adminv2.Safety) string {
	text := fmt.Sprint(s.Copies)
	if s.Witness {
		text += " and a witness"
	}
	if s.MetaCopies != s.Copies {
		text += fmt.Sprintf(" (%d for metadata)", s.MetaCopies)
	}
	return text
}

// describeSafety describes the failures that the layout tolerates.
func describeSafety(s adminv2.Safety) string {
	away := "while a node is offline, its data cannot be read or written"
	if s.Away.Nodes > 0 {
		away = "reads and writes continue while " + describeTolerance(s.Away) + " is offline"
	}
	lost := "a failed disk loses data"
	if s.Lost.Nodes > 0 {
		lost = "all data survives the loss of " + describeTolerance(s.Lost)
	}
	return lost + "; " + away
}

// describeTolerance formats the number of nodes or zones that may fail at the same time.
func describeTolerance(t plan.Tolerance) string {
	words := func(n int, what string) string {
		if n == 1 {
			return "1 " + what
		}
		return fmt.Sprintf("%d %ss", n, what)
	}
	text := "any " + words(t.Nodes, "node")
	if t.Zones > 0 {
		text += " or every node in " + words(t.Zones, "zone")
	}
	return text
}

// durationText formats a duration in rounded minutes, hours or days.
func durationText(d time.Duration) string {
	switch {
	case d < time.Minute:
		return "less than a minute"
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f minutes", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f hours", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}
