package blockcodec

import (
	"slices"
	"sync"

	"lukechampine.com/blake3"

	"hangar.example/hangar.git/shared/domain/object"
)

// hashStepBytes is the longest write that the library hashes without starting goroutines. They would
// only add CPU time, because the blocks of a transfer are hashed concurrently already.
const hashStepBytes = 64 << 10

var hashers = sync.Pool{New: func() any { return blake3.New(len(object.Hash{}), nil) }}

// Hash returns the BLAKE3 hash of a block's plaintext, which is the block's address.
func Hash(plain []byte) (sum object.Hash) {
	h := hashers.Get().(*blake3.Hasher)
	defer hashers.Put(h)

	h.Reset()
	for step := range slices.Chunk(plain, hashStepBytes) {
		_, _ = h.Write(step) // a hash never fails
	}
	h.Sum(sum[:0])
	return sum
}
