package nodeapi

import (
	"context"

	"hangar.example/hangar.git/shared/domain/object"
)

const opLostBlocks = "lost-blocks"

// LostReference is an object version or a multipart upload that needs a block which no replica can
// read.
type LostReference struct {
	Bucket object.BucketID `json:"bucket"`
	Key    string          `json:"key"`
	// Content is the content id of the version, or the upload id.
	Content object.VersionID `json:"content"`
	Block   object.Hash      `json:"block"`
}

// LostPage is one page of a block node's lost references, in the order of block hashes. A version
// with several lost blocks can appear on several pages, and a page can be empty.
type LostPage struct {
	References []LostReference `json:"references"`
	// Next is the cursor of the next page, or empty after the last page.
	Next []byte `json:"next,omitempty"`
}

// LostBlocks returns the page at the cursor, which is empty for the first page. Errors: Invalid;
// Unavailable if a replica cannot be asked.
func (r Remote) LostBlocks(ctx context.Context, cursor []byte) (LostPage, error) {
	return query[LostPage](ctx, r, opLostBlocks, cursor)
}
