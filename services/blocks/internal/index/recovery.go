package index

import (
	"time"

	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
)

// LastTouched returns the latest time, by the node's own clock, at which any manifest's references
// were updated. The result is a lower bound for the node's clock.
func LastTouched(r kv.Reader) (last time.Duration, err error) {
	it := r.Iterate([]byte{keyOwner})
	defer it.Close()
	for it.Next() {
		o, err := decodeValue(it, func(v []byte) (Owner, error) { return decodeOwner(OwnerID(it.Key()[1:]), v) })
		if err != nil {
			return 0, err
		}
		last = max(last, o.Touched)
	}
	return last, it.Err()
}

// RestoreLocation adds a block's location to the index, unless the index knows the block already.
// The caller must restore and recount the block's references afterwards.
func RestoreLocation(tx *kv.Tx, e segment.Entry) error {
	_, found, err := getBlock(tx, e.Hash)
	if err != nil || found {
		return err
	}
	setBlock(tx, e.Hash, Block{}, Block{Location: e.Location, Encoding: e.Encoding, PlainBytes: e.PlainBytes})
	return account(tx, e.Location, 1)
}

// MayBeLost reports whether the index entry of a block may have been lost.
func MayBeLost(h object.Hash, lost func(key []byte) bool) bool { return lost(blockKey(h)) }
