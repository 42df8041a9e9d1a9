package blockapi

import (
	"context"

	"hangar.example/hangar.git/shared/domain/object"
)

// Range is a byte range of a block's decoded content.
type Range struct{ Offset, Length int64 }

// Within reports whether r is a non-empty range of a block of the given size.
func (r Range) Within(plainBytes int64) bool {
	return r.Offset >= 0 && r.Length > 0 && r.Offset < plainBytes && r.Length <= plainBytes-r.Offset
}

// RangeNode is a Node that can return a part of a block.
type RangeNode interface {
	// GetRange returns a block with only the decoded and verified bytes of r as its Data.
	// If r exceeds the block, or is no shorter than the block as stored, GetRange
	// does the same as Get, and partial is false. Errors as with Get.
	GetRange(ctx context.Context, h object.Hash, r Range) (b Block, partial bool, err error)
}

// RangeStore is a Store that can read a part of a block without transferring all of it.
type RangeStore interface {
	// GetRange returns the verified bytes of r, and the decoded size of the whole block. The caller
	// owns the bytes, as after Get. Errors: those of Get; Corrupt if r is not within the block.
	GetRange(ctx context.Context, h object.Hash, r Range) (data []byte, plainBytes int64, err error)
}
