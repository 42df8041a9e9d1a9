package corruption

import (
	"time"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// RecreateRecords derives a node's own records from the layout, if corruption has destroyed them.
// born is the number of partition bits with which the cluster began. ring may be nil.
func RecreateRecords(store *badgerkv.Store, born uint8, ring *layout.Ring, node object.NodeID, now time.Time) error {
	d := division(born, ring)
	return table.RecreateLostRecords(store, d, holdings(d.Bits, ring, node), now)
}

// division derives the number of partitions from the layout, for a store in which corruption has
// destroyed that number. All counters of such a store are recomputed.
func division(born uint8, ring *layout.Ring) record.Division {
	d := record.Undivided(born)
	if ring != nil && ring.Epoch > 0 {
		d.Bits, d.Counted = ring.Bits, ring.Bits
	}
	return d
}

// holdings derives this node's membership in each partition from the layout, for a store that lost
// its own membership record.
func holdings(bits uint8, ring *layout.Ring, node object.NodeID) []record.Holding {
	all := make([]record.Holding, 1<<bits)
	for p := range all {
		all[p].Since = 1
		if ring != nil && ring.Epoch > 0 {
			all[p].Since, _ = ring.JoinedAt(layout.Partition(p), node)
		}
	}
	return all
}
