package blockapi

import "hangar.example/hangar.git/shared/domain/object"

const (
	// PrefixBytes of a hash determine the block's partition in every ring.
	PrefixBytes = 2
	// MaxPrefixes is the largest number of blocks that Prefixes describes.
	MaxPrefixes = 16
)

// Prefixes holds the first bytes of the hash of each block of a version, so that the nodes that store
// the version can be found without its block list. If it is empty, the blocks may be on any node.
type Prefixes string

// PrefixesOf returns the prefixes of all given hashes, or none if there are more than MaxPrefixes.
func PrefixesOf(hashes []object.Hash) Prefixes {
	if len(hashes) > MaxPrefixes {
		return ""
	}

	var packed []byte
	for _, h := range hashes {
		packed = append(packed, h[:PrefixBytes]...)
	}
	return Prefixes(packed)
}

// Hashes returns the prefixes, each padded with zeros.
func (p Prefixes) Hashes() []object.Hash {
	hashes := make([]object.Hash, len(p)/PrefixBytes)
	for i := range hashes {
		copy(hashes[i][:PrefixBytes], p[i*PrefixBytes:])
	}
	return hashes
}
