package index

import (
	"iter"

	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Nowhere is the segment of blocks whose location is unknown. No file has this number.
const Nowhere segment.ID = 0

// Defect is a set of reasons why the local copy of a block cannot be used. The values are stored.
type Defect uint8

const (
	// Unreadable means that a read failed, or returned the wrong bytes.
	Unreadable Defect = 1 << iota
	// Absent means that the block's segment file or data directory is gone.
	Absent
)

// Missing reports whether the node is known to have no intact copy of the block. A missing block
// keeps its references, so that its objects can be named, and its location, in case the disk
// returns.
func (b Block) Missing() bool { return b.Defects != 0 }

func missingKey(h object.Hash) []byte { return key(keyMissing, h[:]) }

// setBlock replaces the entry `was` by b, and keeps the list of missing blocks in step.
func setBlock(tx *kv.Tx, h object.Hash, was, b Block) {
	if b.Segment == Nowhere {
		b.Defects |= Absent
	}
	tx.Set(blockKey(h), b.encode())
	if b.Missing() {
		tx.Set(missingKey(h), nil)
	} else if was.Missing() {
		tx.Delete(missingKey(h))
	}
}

// SetDefect adds a defect to a block or removes it, unless the block has left the given location.
func SetDefect(tx *kv.Tx, h object.Hash, at segment.Location, d Defect, present bool) error {
	was, found, err := getBlock(tx, h)
	if err != nil || !found || was.Location != at {
		return err
	}
	b := was
	b.Defects &^= d
	if present {
		b.Defects |= d
	}
	if b != was {
		setBlock(tx, h, was, b)
	}
	return nil
}

// ReferMissing adds a reference to a block that this node should have. An unknown block is recorded
// as missing.
func ReferMissing(tx *kv.Tx, t Touch, h object.Hash) error {
	// The offset distinguishes the entry from the zero Location, which means "no entry".
	if err := RestoreLocation(tx, segment.Entry{Hash: h, Location: segment.Location{Segment: Nowhere, Offset: 1}}); err != nil {
		return err
	}
	b, _, err := getBlock(tx, h)
	if err != nil {
		return err
	}
	if err := addRef(tx, IDOf(t.Owner), h, b); err != nil {
		return err
	}
	return touch(tx, t)
}

// MissingAfter lists up to limit missing blocks that follow a hash, in hash order.
func MissingAfter(r kv.Reader, after object.Hash, limit int) (hashes []object.Hash, err error) {
	it := r.Iterate([]byte{keyMissing})
	defer it.Close()

	for ok := it.Seek(missingKey(after)); ok && len(hashes) < limit; ok = it.Next() {
		if len(it.Key()) != 1+hashBytes {
			return nil, fault.New(fault.Corrupt, "index: key of a missing block of %d bytes", len(it.Key()))
		}
		h := object.Hash(it.Key()[1:])
		// The block's entry decides, because release 1.0 changes blocks without updating the list.
		b, _, err := getBlock(r, h)
		if err != nil {
			return nil, err
		}
		if h != after && b.Missing() && b.Refs > 0 {
			hashes = append(hashes, h)
		}
	}
	return hashes, it.Err()
}

// Located is a block's entry together with its hash.
type Located struct {
	Block
	Hash object.Hash
}

// Record returns the record that the entry points to.
func (b Located) Record() segment.Entry {
	return segment.Entry{Location: b.Location, Hash: b.Hash, Encoding: b.Encoding, PlainBytes: b.PlainBytes}
}

// Select scans the whole index, and yields the matching blocks in batches that fit into one change.
// Each batch comes from a new snapshot. An error ends the sequence.
func Select(idx kv.Store, match func(Block) bool) iter.Seq2[[]Located, error] {
	return func(yield func([]Located, error) bool) {
		var after object.Hash
		for {
			var batch []Located
			err := idx.View(func(r kv.Reader) (err error) {
				batch, err = selectAfter(r, after, match)
				return err
			})
			if err == nil && len(batch) == 0 || !yield(batch, err) || err != nil || len(batch) < selectBatch {
				return
			}
			after = batch[len(batch)-1].Hash
		}
	}
}

const selectBatch = MaxChange / 2

func selectAfter(r kv.Reader, after object.Hash, match func(Block) bool) (batch []Located, err error) {
	it := r.Iterate([]byte{keyBlock})
	defer it.Close()

	for ok := it.Seek(blockKey(after)); ok && len(batch) < selectBatch; ok = it.Next() {
		if len(it.Key()) != 1+hashBytes {
			return nil, fault.New(fault.Corrupt, "index: block key of %d bytes", len(it.Key()))
		}
		b, err := decodeValue(it, decodeBlock)
		if err != nil {
			return nil, err
		}
		if h := object.Hash(it.Key()[1:]); h != after && match(b) {
			batch = append(batch, Located{b, h})
		}
	}
	return batch, it.Err()
}
