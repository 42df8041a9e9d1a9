package catalog

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
)

// The services that keep data, hence have roles and a ring.
const (
	ServiceMeta   = "meta"
	ServiceBlocks = "blocks"
)

// StorageServices lists them.
var StorageServices = []string{ServiceMeta, ServiceBlocks}

// Ring returns the ring of a storage service.
func (l *Layout) Ring(service string) *layout.Ring {
	if service == ServiceMeta {
		return &l.Meta
	}
	return &l.Blocks
}

// Settled returns what a layout is once its change has ended.
func (l *Layout) Settled() *Layout {
	end := *l
	for _, s := range StorageServices {
		if ring := end.Ring(s); ring.Joint() {
			*ring = *ring.End(false)
		}
	}
	return &end
}

// Joint reports whether a ring is joint: data is on its way.
func (l *Layout) Joint() bool { return l.Meta.Joint() || l.Blocks.Joint() }

// Placement is what a layout is to become.
type Placement struct {
	Roles          []Role
	Bystanders     []Bystander
	ZoneRedundancy int
	// Bits gives the number of partitions that the cluster was born with. An
	// assignment may have more.
	Bits         uint8
	Meta, Blocks layout.Assignment
}

// Begin returns the layout after l that leads to p. A ring without an
// assignment takes its first one at once, one whose assignment stays is left
// alone, any other becomes joint. One that gets more partitions is split first, and
// becomes joint even if nothing moves: nodes count anew before the change ends.
// While a change is under way nothing else can begin: Conflict.
func (l *Layout) Begin(p Placement, now time.Time) (Layout, error) {
	if l.Change != nil || l.Joint() {
		return Layout{}, fault.New(fault.Conflict,
			"layout version %d is still being applied: wait until it is done, or abort it first", l.Version)
	}
	next := *l
	next.Version++
	next.Roles, next.Bystanders, next.ZoneRedundancy = p.Roles, p.Bystanders, p.ZoneRedundancy
	for _, s := range StorageServices {
		a := p.Meta
		if s == ServiceBlocks {
			a = p.Blocks
		}
		ring := next.Ring(s)
		if ring.Epoch == 0 {
			*ring = layout.Ring{Epoch: 1, Bits: a.Bits(), Nodes: a.Nodes, Assign: a.Assign, Witness: a.Witness, LastIsWitness: a.LastIsWitness}
			if p.Bits != ring.Bits {
				ring.Born = p.Bits
			}
			continue
		}
		from := ring
		if bits := a.Bits(); bits > ring.Bits && ring.Born == 0 {
			from = ring.Split(bits)
			if s == ServiceMeta {
				next.MetaLows = splitLows(l.MetaLows, bits-ring.Bits)
			}
		}
		if len(from.Assign) != len(a.Assign) {
			return Layout{}, fault.New(fault.Invalid, "an assignment of %d partitions, not %d", len(a.Assign), len(from.Assign))
		}
		if joint := from.Begin(a); joint.Moves() > 0 || from != ring {
			*ring = *joint
		}
	}
	if next.Joint() {
		next.Change = &Change{Began: now.UTC(), RolesBefore: l.Roles, ZoneRedundancyBefore: l.ZoneRedundancy}
	}
	return next, nil
}

// splitLows gives the low marks of partitions to all their parts.
func splitLows(lows map[layout.Partition]register.Tag, by uint8) map[layout.Partition]register.Tag {
	split := make(map[layout.Partition]register.Tag, len(lows)<<by)
	for p, low := range lows {
		for i := range layout.Partition(1) << by {
			split[p<<by+i] = low
		}
	}
	return split
}

// Replace returns the layout after l in which one node has the place of another, and
// all else stays. Errors: Conflict, as of Begin; NotFound, old has no role.
func (l *Layout) Replace(old, by object.NodeID, now time.Time) (Layout, error) {
	p := Placement{Roles: slices.Clone(l.Roles), Bystanders: l.Bystanders, ZoneRedundancy: l.ZoneRedundancy, Bits: l.Meta.Bits}
	i := slices.IndexFunc(p.Roles, func(r Role) bool { return r.Node == old })
	if i < 0 {
		return Layout{}, fault.New(fault.NotFound, "node %s has no role", old)
	}
	p.Roles[i].Node = by
	SortRoles(p.Roles)
	replaced := func(r *layout.Ring) layout.Assignment {
		nodes := slices.Clone(r.Nodes)
		if i := slices.Index(nodes, old); i >= 0 {
			nodes[i] = by
		}
		a := layout.Assignment{Nodes: nodes, Assign: r.Assign, Witness: r.Witness, LastIsWitness: r.LastIsWitness}
		if a.Witness == old {
			a.Witness = by
		}
		return a
	}
	p.Meta, p.Blocks = replaced(&l.Meta), replaced(&l.Blocks)
	return l.Begin(p, now)
}

// TakeLows writes down the low marks of all partitions of rows, gathered for
// the joint epoch from a majority of those that held them before. What was
// written for that epoch already, by another driver, holds. Like the other
// changes of a layout below it returns an error, and leaves l alone, when there
// is nothing to change.
func (l *Layout) TakeLows(epoch uint64, lows map[layout.Partition]register.Tag) error {
	if !l.Meta.Joint() || l.Meta.Epoch != epoch || l.MetaLowsEpoch >= epoch {
		return ErrUnchanged
	}
	merged := maps.Clone(l.MetaLows)
	if merged == nil {
		merged = map[layout.Partition]register.Tag{}
	}
	for p := range l.Meta.Assign {
		p := layout.Partition(p)
		low, ok := lows[p]
		if !ok {
			return fault.New(fault.Invalid, "the low-water mark of partition %d is missing", p)
		}
		if low = low.Max(merged[p]); !low.IsZero() {
			merged[p] = low
		}
	}
	l.MetaLows, l.MetaLowsEpoch = merged, epoch
	return nil
}

// EndRing makes the next assignment of a service's ring, joint in that epoch,
// the only one. The caller knows that all its data is in place.
func (l *Layout) EndRing(service string, epoch uint64) error {
	ring := l.Ring(service)
	switch {
	case !ring.Joint() || ring.Epoch != epoch:
		return ErrUnchanged
	case service == ServiceMeta && l.MetaLowsEpoch != epoch:
		return fault.New(fault.Conflict, "the low-water marks of epoch %d are not recorded", epoch)
	}
	*ring = *ring.End(false)
	if !l.Joint() {
		l.Change = nil
	}
	return nil
}

// Abort takes version back: joint rings return to where they came from, and so
// do the roles of their services. A ring that has ended already stays where it
// is, with its roles. Further changes may follow, hence the version moves on.
func (l *Layout) Abort(version uint64) error {
	if l.Change == nil {
		return fault.New(fault.Conflict, "no layout change is under way")
	}
	if l.Version != version {
		return fault.New(fault.Conflict, "version %d is under way, not %d", l.Version, version)
	}
	for _, s := range StorageServices {
		ring := l.Ring(s)
		if !ring.Joint() {
			continue
		}
		*ring = *ring.End(true)
		var roles []Role
		for _, r := range l.Roles {
			if r.Service != s {
				roles = append(roles, r)
			}
		}
		for _, r := range l.Change.RolesBefore {
			if r.Service == s {
				roles = append(roles, r)
			}
		}
		l.Roles = roles
	}
	SortRoles(l.Roles)
	l.ZoneRedundancy = l.Change.ZoneRedundancyBefore
	l.Change, l.AbortedVersion = nil, version
	l.Version++
	return nil
}

// Skip notes that nothing is waited for that only nodes could do. Where they were half of
// a partition it goes on without one of them, and an abort does not bring that back.
func (l *Layout) Skip(version uint64, nodes []object.NodeID) error {
	if l.Change == nil {
		return fault.New(fault.Conflict, "no layout change is under way")
	}
	if l.Version != version {
		return fault.New(fault.Conflict, "version %d is under way, not %d", l.Version, version)
	}
	known := len(l.Change.Skip)
	for _, n := range nodes {
		if !slices.Contains(l.Change.Skip, n) {
			l.Change.Skip = append(l.Change.Skip, n)
		}
	}
	if len(l.Change.Skip) == known {
		return ErrUnchanged
	}
	slices.SortFunc(l.Change.Skip, func(a, b object.NodeID) int { return slices.Compare(a[:], b[:]) })
	for _, s := range StorageServices {
		if ring := l.Ring(s); ring.Joint() {
			*ring = *ring.Without(l.Change.Skip)
		}
	}
	return nil
}

// SortRoles puts roles into their canonical order.
func SortRoles(roles []Role) {
	slices.SortFunc(roles, func(a, b Role) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), slices.Compare(a.Node[:], b.Node[:]))
	})
}
