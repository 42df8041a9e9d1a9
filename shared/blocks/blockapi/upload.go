package blockapi

import (
	"context"

	"hangar.example/hangar.git/shared/domain/object"
)

// Stager is a Node that can make many blocks of one owner durable with one sync.
type Stager interface {
	// Stage is Put without durability: until Commit, the block may be unreadable or lost.
	Stage(ctx context.Context, epoch uint64, owner Owner, b Block) error
	// Commit makes the owner's staged blocks durable. It returns those of the given blocks that the
	// node does not hold durably for the owner, for example because it has restarted since they were
	// staged. Idempotent. Errors as with Put.
	Commit(ctx context.Context, epoch uint64, owner Owner, hashes []object.Hash) (missing []object.Hash, err error)
}

// Upload writes the blocks of one owner.
type Upload interface {
	// Write is Store.Write, except that the block is durable only after Commit. It is safe for
	// concurrent use.
	Write(ctx context.Context, buf []byte, named func(object.Hash)) error
	// Commit returns nil once all written blocks are durable at a write quorum. All calls of Write
	// must have returned. Errors as with Store.Put.
	Commit(ctx context.Context) error
}

// Uploader is a Store that needs fewer syncs for an Upload than for separate writes.
type Uploader interface {
	NewUpload(Owner) Upload
}
