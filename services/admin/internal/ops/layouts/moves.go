package layouts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// Move is a number of partitions that one node hands, or copies, to another.
type Move struct {
	Service    string
	From, To   object.NodeID
	Partitions int
	// Bytes is an estimate from the room that is taken on From's disk, hence at
	// most that; 0 when it is not known.
	Bytes int64
	// Known says that Bytes is about what From holds of them.
	Known bool
}

// Space is the capacity of a service before and after a layout change.
type Space struct {
	adminv2.ServiceSpace
	// Parts is the number of partitions into which each partition is split; usually 1.
	Parts int
}

// keepers returns the replica sets of a partition without witnesses, and the keepers that only
// the next set has.
func keepers(ring *layout.Ring, p layout.Partition) (sets []layout.ReplicaSet, gained []object.NodeID) {
	sets = ring.Sets(p)
	for i, witness := range []object.NodeID{ring.WitnessOf(p), ring.FinalWitnessOf(p)}[:len(sets)] {
		sets[i] = slices.DeleteFunc(sets[i], func(n object.NodeID) bool { return n == witness })
	}
	return sets, slices.DeleteFunc(slices.Clone(sets[len(sets)-1]), sets[0].Has)
}

// moves pairs, partition by partition, who gains it with who loses it, or with one that
// keeps it.
func (o *Ops) moves(service string, ring *layout.Ring) (moves []Move) {
	type pair struct{ from, to object.NodeID }
	count := map[pair]int{}
	for i := range ring.Next {
		p := layout.Partition(i)
		sets, gained := keepers(ring, p)
		if len(sets[0]) == 0 { // an interrupted recovery has left one replica, in the place of the witness
			continue
		}

		for _, n := range sets[0] {
			if len(gained) > 0 && !sets[1].Has(n) {
				count[pair{n, gained[0]}]++
				gained = gained[1:]
			}
		}
		for i, n := range gained { // one copy more than there was
			count[pair{sets[0][(int(p)+i)%len(sets[0])], n}]++
		}
	}
	held, _ := PartitionUse(&layout.Ring{Nodes: ring.Nodes, Assign: ring.Assign, LastIsWitness: ring.LastIsWitness}, nil)
	used := map[object.NodeID]int64{}
	for _, n := range o.Fleet.Cached() {
		if n.Service == service && n.TotalBytes > 0 {
			used[n.ID] = n.TotalBytes - n.AvailableBytes
		}
	}
	for k, n := range count {
		moves = append(moves, Move{service, k.from, k.to, n, used[k.from] / int64(held[k.from]) * int64(n), false})
	}
	slices.SortFunc(moves, func(a, b Move) int {
		return cmp.Or(slices.Compare(a.From[:], b.From[:]), slices.Compare(a.To[:], b.To[:]))
	})
	return moves
}

// space compares what a service holds in two layouts.
func space(service string, before, after *catalog.Layout) Space {
	from, to := before.Ring(service), after.Ring(service)
	s := Space{Parts: 1, ServiceSpace: adminv2.ServiceSpace{Service: service, Partitions: len(to.Assign), PartitionsMoved: to.Moves(), Nodes: []adminv2.NodeSpace{}}}
	heldBefore, sizeBefore := PartitionUse(from, before.Roles)
	heldAfter, sizeAfter := PartitionUse(to, after.Roles)
	if len(from.Assign) > 0 {
		s.Parts = len(to.Assign) / len(from.Assign)
	}
	s.UsableBefore, s.UsableAfter = sizeBefore*int64(len(from.Assign)), sizeAfter*int64(len(to.Assign))
	zones, all := map[object.NodeID]string{}, map[object.NodeID]catalog.Role{}
	count := map[string]bool{}
	for _, r := range before.Roles {
		if r.Service == service {
			all[r.Node], count[r.Zone] = r, true
		}
	}
	s.ZonesBefore = len(count)
	clear(count)
	for _, r := range after.Roles {
		if r.Service == service {
			all[r.Node], zones[r.Node], count[r.Zone] = r, r.Zone, true
		}
	}
	s.ZonesAfter = len(count)
	for p := range to.Assign {
		sets, _ := keepers(to, layout.Partition(p))
		spans := map[string]bool{}
		for _, n := range sets[len(sets)-1] {
			spans[zones[n]] = true
		}
		if p == 0 || len(spans) < s.LeastZones {
			s.LeastZones = len(spans)
		}
	}
	for n, r := range all {
		s.Nodes = append(s.Nodes, adminv2.NodeSpace{ID: adminv2.Node(n), Zone: r.Zone, Capacity: r.CapacityBytes, Before: heldBefore[n] * s.Parts, After: heldAfter[n], UsableAfter: int64(heldAfter[n]) * sizeAfter})
	}
	slices.SortFunc(s.Nodes, func(a, b adminv2.NodeSpace) int {
		return cmp.Or(cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.ID, b.ID))
	})
	return s
}

// explain says it line by line, in columns.
func (p *LayoutPlan) explain() {
	for _, s := range p.Space {
		p.say("%s: version %d, %d of %d partitions move, %d zones (each partition in at least %d)",
			s.Service, p.Layout.Version, s.PartitionsMoved, s.Partitions, s.ZonesAfter, s.LeastZones)
		if s.Parts > 1 {
			p.say("  each partition is split into %d", s.Parts)
		}
		p.say("  %-16s  %-12s  %10s  %22s  %10s", "NODE", "ZONE", "CAPACITY", "PARTITIONS", "USABLE")
		for _, n := range s.Nodes {
			change := fmt.Sprintf("%d", n.After)
			if n.After != n.Before {
				change = fmt.Sprintf("%d -> %d", n.Before, n.After)
			}
			if witness, _ := p.Layout.Blocks.FinalWitness(); n.ID == adminv2.Node(witness) {
				change = "witness"
			}
			p.say("  %-16s  %-12s  %10s  %22s  %10s", n.ID[:16], n.Zone, bytesText(n.Capacity), change, bytesText(n.UsableAfter))
		}
		p.say("  usable capacity %s (before: %s)", bytesText(s.UsableAfter), bytesText(s.UsableBefore))
		for _, m := range p.Moves {
			if m.Service != s.Service {
				continue
			}
			size := ""
			switch {
			case m.Known:
				size = ", about " + bytesText(m.Bytes)
			case m.Bytes > 0:
				size = ", at most " + bytesText(m.Bytes)
			}
			p.say("  %s -> %s: %d partitions%s", m.From.String()[:16], m.To.String()[:16], m.Partitions, size)
		}
		p.say("")
	}
	p.Message = p.Message[:max(0, len(p.Message)-1)]
}

func (p *LayoutPlan) say(format string, args ...any) {
	p.Message = append(p.Message, strings.TrimRight(fmt.Sprintf(format, args...), " "))
}

// bytesText writes a size for people.
func bytesText(n int64) string {
	v, unit := float64(n), 0
	for v >= 1024 && unit < 6 {
		v, unit = v/1024, unit+1
	}
	if unit == 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %ciB", v, "KMGTPE"[unit-1])
}
