package volume

import (
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/object"
)

// Placement says where a record should go.
type Placement struct {
	// Version is the object that the block belongs to. Its blocks go to one directory while that has
	// room, so that a lost disk destroys few objects instead of a piece of each.
	Version object.VersionID
	Lane    segment.Lane
	// InReserve lets the record use the first quarter of a disk's reserve.
	InReserve bool
}

// affinityGeneration is the least number of recently written objects whose directory is remembered.
const affinityGeneration = 1 << 13

// affinity maps recently written objects to positions in Set.volumes. The zero value is empty. It is
// not safe for concurrent use.
type affinity struct{ young, old map[object.VersionID]int }

func (a *affinity) get(v object.VersionID) (position int, found bool) {
	if position, found = a.young[v]; !found {
		position, found = a.old[v]
	}
	return position, found
}

func (a *affinity) set(v object.VersionID, position int) {
	if a.young == nil || len(a.young) >= affinityGeneration {
		a.young, a.old = make(map[object.VersionID]int), a.young
	}
	a.young[v] = position
}
