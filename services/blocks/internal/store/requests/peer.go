package requests

import (
	"context"
	"slices"
	"sync/atomic"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// Peer lists, compares and hands over blocks for replication between nodes.
type Peer struct {
	storage    *storage.State
	fence      *bookkeeping.Fence
	inventory  *bookkeeping.Inventory
	partitions *bookkeeping.Partitions
	reader     *Reader
	resync     *bookkeeping.ResyncQueue
	scanner    *bookkeeping.Scanner

	detailed atomic.Int64 // see DetailedComparisons

	// cachedDigests holds the digests of all partitions, indexed by the ring's number of partition bits.
	cachedDigests [layout.MaxBits + 1]kv.Seen[[]blockapi.Digest]
}

var _ blockapi.Peer = (*Peer)(nil)

// PeerDeps are the parts of a store that a Peer uses.
type PeerDeps struct {
	Fence      *bookkeeping.Fence
	Inventory  *bookkeeping.Inventory
	Partitions *bookkeeping.Partitions
	Reader     *Reader
	Resync     *bookkeeping.ResyncQueue
	Scanner    *bookkeeping.Scanner
}

// NewPeer returns the Peer of a store.
func NewPeer(st *storage.State, d PeerDeps) *Peer {
	return &Peer{
		storage: st, fence: d.Fence, inventory: d.Inventory, partitions: d.Partitions,
		reader: d.Reader, resync: d.Resync, scanner: d.Scanner,
	}
}

// List implements blockapi.Peer.
func (pr *Peer) List(ctx context.Context, l blockapi.Listing) (p blockapi.Page, err error) {
	if _, err := pr.fence.Adopt(ctx, l.Epoch); err != nil {
		return p, err
	}
	if len(l.DiskOrder) > 0 {
		return pr.scanner.ListInDiskOrder(l)
	}
	if l.Complete && !pr.partitions.IsComplete(l.Partition, l.Epoch) {
		return p, fault.New(fault.Unavailable, "partition %d is not complete here in epoch %d", l.Partition, l.Epoch)
	}
	err = pr.storage.Index.View(func(r kv.Reader) error {
		p, err = index.List(r, l.Span, l.After, min(l.Bytes, bookkeeping.MaxPageBytes))
		return err
	})
	return p, err
}

// DetailedComparisons counts the calls of Digests, each of which follows a difference between replicas.
func (pr *Peer) DetailedComparisons() int64 { return pr.detailed.Load() }

// Digests implements blockapi.Peer.
func (pr *Peer) Digests(_ context.Context, p layout.Partition, span blockapi.Span, known blockapi.Digest) (d blockapi.Digests, err error) {
	pr.detailed.Add(1)
	err = pr.storage.Index.View(func(r kv.Reader) error {
		d.All, d.Leaves, err = index.Digests(r, span)
		return err
	})
	if d.All.Same(known) {
		d.Leaves = nil
	}
	d.Complete = pr.partitions.IsComplete(p, 0)
	return d, err
}

// Sum implements blockapi.Peer.
func (pr *Peer) Sum(_ context.Context, of blockapi.Partitions) (sum blockapi.Digest, err error) {
	bits, ok := of.Bits()
	if !ok {
		return sum, fault.New(fault.Invalid, "no ring has %d partitions", 8*len(of))
	}
	all, err := pr.cachedDigests[bits].Get(pr.storage.Committer, func() (all []blockapi.Digest, err error) {
		err = pr.storage.Index.View(func(r kv.Reader) error {
			all, err = index.PartitionDigests(r, bits)
			return err
		})
		return all, err
	})
	if err != nil {
		return sum, err
	}
	for p, d := range all {
		if of.Has(layout.Partition(p)) {
			sum.Add(d)
		}
	}
	return sum, nil
}

// Confirm implements blockapi.Peer. The asking node deletes its copy of a confirmed block, so each
// block is read from the disk first.
func (pr *Peer) Confirm(ctx context.Context, epoch uint64, from object.NodeID, entries []blockapi.Entry) (lacking []int, err error) {
	var want []index.Wanted
	n := 0
	for _, e := range entries {
		if !pr.partitions.HoldsFor(e.Hash, epoch) {
			return nil, fault.New(fault.Unavailable, "block %s does not belong to this node in epoch %d", e.Hash, epoch)
		}
		intact, err := pr.reader.Intact(ctx, e.Hash)
		if err != nil {
			return nil, err
		}
		unreferenced, _, err := pr.inventory.Lacking(e.Hash, e.Owners)
		if err != nil {
			return nil, err
		}
		for _, o := range e.Owners {
			if !intact || slices.Contains(unreferenced, o) {
				lacking = append(lacking, n)
			}
			n++
		}
		if !intact || len(unreferenced) > 0 {
			want = append(want, index.Wanted{Hash: e.Hash, From: from, Suspect: !intact && len(unreferenced) < len(e.Owners)})
		}
	}
	return lacking, pr.resync.Want(ctx, want)
}

// giveChange is the most references that are given up in one commit.
const giveChange = 200

// Give drops references that all nodes of the ring of epoch have confirmed, and
// blocks with their last one. It stops (OldEpoch) once a newer epoch was
// adopted: the block may have come home again.
func (pr *Peer) Give(ctx context.Context, epoch uint64, entries []blockapi.Entry) error {
	type ref struct {
		h object.Hash
		o index.OwnerID
	}
	var refs []ref
	for _, e := range entries {
		for _, o := range e.Owners {
			refs = append(refs, ref{e.Hash, index.IDOf(o)})
		}
	}
	for part := range slices.Chunk(refs, giveChange) {
		err := pr.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
			for _, r := range part {
				if err := index.DropRef(tx, epoch, r.o, r.h); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
