package metaclient

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Rings is where a Client learns the metadata ring. Safe for concurrent use.
type Rings interface {
	// Ring returns the ring in force, the same pointer as long as it is the
	// same. Nil, or one without assignments, means that there is none yet.
	Ring() *layout.Ring
	// Await returns when Ring has reached epoch, or ctx ends.
	Await(ctx context.Context, epoch uint64)
}

// placement is what a Client derives from one ring: who is asked, and how.
// Partitions are worked out when first used.
type placement struct {
	ring *layout.Ring
	// wholes says that the ring has just been split, and that partitions are asked for by
	// the names of their wholes until the change ends: nodes listen to those already.
	wholes bool
	slots  []slotOnce
	near   map[object.NodeID]bool
	// cover is who was asked for the last listing of all partitions, by index.
	cover [2]atomic.Pointer[covered]
	// numbers has the position of each node in ring.Nodes.
	numbers map[object.NodeID]int
	// shares has the fraction of all partitions that each node holds, by its number.
	shares []float64
	// doors has for each node the subject of one of its partitions.
	doors func() map[object.NodeID]string
	// uniform reports whether all partitions have the same replicas, in any order.
	uniform func() bool
}

type slotOnce struct {
	once sync.Once
	slot slot
}

// slot is one partition: its members, numbered as in config.
type slot struct {
	name   layout.Partition
	config register.Config
	target rpc.Target
	sets   []layout.ReplicaSet
	// team names the members in order: partitions of one team reach the same nodes.
	team string
}

// newPlacement is what follows from a ring that takes the place of before, which may be nil.
func newPlacement(ring *layout.Ring, before *placement, near func(object.NodeID) bool) *placement {
	p := &placement{ring: ring, numbers: map[object.NodeID]int{}, near: map[object.NodeID]bool{}}
	if before != nil && before.ring != nil && ring.Joint() {
		p.wholes = before.ring.Bits < ring.Bits || before.wholes && before.ring.Epoch == ring.Epoch
	}
	if ring != nil && len(ring.Assign) > 0 {
		p.slots = make([]slotOnce, len(ring.Assign))
		p.shares = sharesOf(ring)
	}
	if ring != nil {
		for i, n := range ring.Nodes {
			p.numbers[n] = i
			if near(n) {
				p.near[n] = true
			}
		}
	}
	p.doors = sync.OnceValue(p.findDoors)
	p.uniform = sync.OnceValue(p.isUniform)
	return p
}

func (p *placement) isUniform() bool {
	sameMembers := func(a, b layout.ReplicaSet) bool {
		return len(a) == len(b) && !slices.ContainsFunc(a, func(n object.NodeID) bool { return !b.Has(n) })
	}
	for part := range p.slots {
		if !slices.EqualFunc(p.ring.Sets(0), p.ring.Sets(layout.Partition(part)), sameMembers) {
			return false
		}
	}
	return true
}

// name is how the members of a partition are asked for. Those that the next assignment
// adds do not listen to the name of the whole.
func (p *placement) name(part layout.Partition) layout.Partition {
	if p.wholes && len(p.ring.Gains(part)) == 0 {
		return p.whole(part)
	}
	return p.ring.Name(part)
}

// whole is the name of what a partition was a part of.
func (p *placement) whole(part layout.Partition) layout.Partition {
	return part >> (p.ring.Bits - p.ring.BornBits())
}

// epoch is that of the ring, 0 when there is none.
func (p *placement) epoch() uint64 { return epochOf(p.ring) }

func epochOf(ring *layout.Ring) uint64 {
	if ring == nil {
		return 0
	}
	return ring.Epoch
}

// slot returns where a row lives. It has no sets when no layout is known.
func (p *placement) slot(k *metaapi.RowKey) *slot {
	if len(p.slots) == 0 {
		return &slot{config: register.Config{Epoch: p.epoch()}}
	}
	part := layout.OfRow(k.Bucket, k.Key, p.ring.Bits)
	s := &p.slots[part]
	s.once.Do(func() {
		s.slot = newSlot(p.ring, part, p.name(part))
		for _, n := range s.slot.target.Nodes {
			s.slot.target.Doors = append(s.slot.target.Doors, p.doors()[n])
		}
	})
	return &s.slot
}

// findDoors are the subjects where each node lets a coordinator in to send it requests
// about rows of any partition: those of its first.
func (p *placement) findDoors() map[object.NodeID]string {
	doors := make(map[object.NodeID]string, len(p.ring.Nodes))
	for i := range p.ring.Assign {
		part := layout.Partition(i)
		for _, set := range p.ring.Sets(part) {
			for _, n := range set {
				if _, ok := doors[n]; ok {
					continue
				}
				doors[n] = metarpc.RowSubject(p.ring.Name(part))
				if p.wholes && p.ring.Holds(part, n) {
					doors[n] = metarpc.RowSubject(p.whole(part))
				}
			}
		}
	}
	return doors
}

func newSlot(ring *layout.Ring, part, name layout.Partition) slot {
	s := slot{
		name:   name,
		config: register.Config{Epoch: ring.Epoch},
		target: rpc.Target{Subject: metarpc.RowSubject(name)},
		sets:   ring.Sets(part),
	}
	for _, set := range s.sets {
		var members register.Set
		for _, n := range set {
			i := s.index(n)
			if i < 0 {
				i = len(s.target.Nodes)
				s.target.Nodes = append(s.target.Nodes, n)
			}
			members |= 1 << i
		}
		s.config.Sets = append(s.config.Sets, members)
	}
	s.config.Members = len(s.target.Nodes)
	names := make([]string, len(s.target.Nodes))
	for i, n := range s.target.Nodes {
		names[i] = string(n[:])
	}
	slices.Sort(names)
	s.team = strings.Join(names, "")
	return s
}

// set is the member n, or empty when it is none.
func (s *slot) set(n object.NodeID) register.Set {
	if i := s.index(n); i >= 0 {
		return 1 << i
	}
	return 0
}

// index is the number of member n, or -1.
func (s *slot) index(n object.NodeID) int { return slices.Index(s.target.Nodes, n) }
