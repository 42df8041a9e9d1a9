package bookkeeping

import (
	"context"
	"maps"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// Partitions tracks the partitions that the ring assigns to the node, and whether the node has all
// of their blocks.
type Partitions struct {
	storage *storage.State

	mu   iolock.Mutex
	self object.NodeID                         // guarded by mu
	ring *layout.Ring                          // guarded by mu; nil before the first
	held map[layout.Partition]index.Membership // by name; guarded by mu; as the index
}

// NewPartitions returns the Partitions of a store.
func NewPartitions(st *storage.State) *Partitions {
	return &Partitions{storage: st}
}

// Load reads the memberships from the index. It must not run concurrently with other methods.
func (ps *Partitions) Load(r kv.Reader) (err error) {
	ps.held, err = index.Memberships(r)
	return err
}

// Follow makes ring the one that the node, self, answers by. Partitions that it
// came to hold in another epoch than it remembers are incomplete from then on,
// durably: whatever it holds of them is of use, but it is not all.
func (ps *Partitions) Follow(ctx context.Context, ring *layout.Ring, self object.NodeID) error {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	changed := make(map[layout.Partition]index.Membership)
	for i := range len(ring.Assign) {
		p := layout.Partition(i)
		since, member := ring.JoinedAt(p, self)
		was, known := ps.held[ring.Name(p)]
		if !member || known && was.Since == since {
			continue
		}
		if !known && ring.Born != 0 { // what is remembered of a partition holds for its parts
			was, known = ps.held[p>>(ring.Bits-ring.Born)]
		}
		if !known || was.Since != since {
			// Who is there since the first ring has missed nothing, unless that was forgotten.
			was = index.Membership{Since: since, Complete: !known && since <= 1 && !ps.storage.Options.Damaged()}
		}
		changed[ring.Name(p)] = was
	}

	if len(changed) > 0 {
		err := ps.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
			for p, m := range changed {
				index.SetMembership(tx, p, m)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}

	maps.Copy(ps.held, changed)
	ps.ring, ps.self = ring, self
	return nil
}

// SetComplete remembers that a partition held since an epoch lacks nothing that
// was acknowledged before. It says no when that is not how it is held now.
func (ps *Partitions) SetComplete(ctx context.Context, p layout.Partition, since uint64) (bool, error) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	name := ps.ring.Name(p)
	m := ps.held[name]
	if m.Since != since {
		return false, nil
	}

	m.Complete = true
	err := ps.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
		index.SetMembership(tx, name, m)
		return nil
	})
	if err == nil {
		ps.held[name] = m
	}
	return err == nil, err
}

// Held says since which epoch the node holds a partition by the ring that it
// follows, and whether it is complete; false when it does not.
func (ps *Partitions) Held(p layout.Partition) (index.Membership, bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.at(p)
}

// IsComplete reports whether the node holds all of a partition, by a ring of at
// least epoch: by an older one it may not know yet that it was away.
func (ps *Partitions) IsComplete(p layout.Partition, epoch uint64) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	followed, _ := ps.followed()
	held, member := ps.at(p)
	return member && held.Complete && followed >= epoch
}

// HoldsFor reports whether the node is a member of a block's partition in the
// ring of epoch, at rest.
func (ps *Partitions) HoldsFor(h object.Hash, epoch uint64) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	followed, rest := ps.followed()
	if !rest || followed != epoch {
		return false
	}
	_, member := ps.at(layout.OfHash(h, ps.ring.Bits))
	return member
}

// at is Held; the caller holds mu.
func (ps *Partitions) at(p layout.Partition) (index.Membership, bool) {
	since, member := ps.ring.JoinedAt(p, ps.self)
	if !member {
		return index.Membership{}, false
	}
	held := ps.held[ps.ring.Name(p)]
	return held, held.Since == since
}

// followed is the epoch of the ring followed, and whether it is at rest.
func (ps *Partitions) followed() (epoch uint64, rest bool) {
	if ps.ring == nil {
		return 0, false
	}
	return ps.ring.Epoch, !ps.ring.Joint()
}
