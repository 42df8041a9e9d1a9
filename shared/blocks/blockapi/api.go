// Package blockapi is the contract of the block service: immutable pieces of
// object content, named by the BLAKE3-256 of their plain bytes, each kept by
// the replicas of its partition for as long as some owner refers to it.
//
// Store is what the rest of Hangar uses: the replicated store as one thing.
// Node is what one process of the block service offers; a Store is built from
// many of them and a layout.
package blockapi

import (
	"context"
	"errors"
	"os"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
)

// ErrCatchingUp is the cause of an Unavailable error if all replicas answer, but some still lack blocks.
var ErrCatchingUp = errors.New("a replica is catching up")

// MaxBlockBytes bounds the plain size of a block.
const MaxBlockBytes = 8 << 20

// MaxUnclaimed is how long a writer may keep a block without having written
// what refers to it, or a claim. A Node collects nothing that was touched within
// MinGrace, which leaves a minute for that last write.
const (
	MaxUnclaimed = 5 * time.Minute
	MinGrace     = MaxUnclaimed + time.Minute
)

// Encoding says how Data of a block is stored and sent. Numbers are stored
// format: append only.
type Encoding uint8

// The encodings.
const (
	Plain Encoding = 0
	Zstd  Encoding = 1
)

// Owner says for whom a block is kept: one manifest (list of blocks) of one
// version of one object. Enough is in it to ask the metadata service whether
// it still lives.
type Owner struct {
	Bucket   object.BucketID
	Key      string
	Version  object.VersionID // equals the upload id for a part of an upload
	Manifest object.ManifestID
	// Part is the part number, 0 for an object that was uploaded in one piece.
	Part int32
}

// Block is a block as it travels: encoded content and how to decode it.
type Block struct {
	Hash object.Hash
	// PlainBytes is the size of the content once decoded.
	PlainBytes int64
	Encoding   Encoding
	// Data is the encoded content. Receivers must not keep or change it after
	// the call it came with returns, unless that call says otherwise.
	Data []byte
	// Hashed says that Data was checked against Hash in this process, or was
	// just held against a checksum that was taken together with the hash: a
	// receiver need not hash Data again. Hashed never travels.
	Hashed bool
	// DataSum is the XXH3-64 of Data if this process has just taken it, else 0. DataSum never
	// travels.
	DataSum uint64
}

// Released says that an owner has probably died. It is a hint: receivers
// verify before they drop anything.
type Released struct {
	Bucket  object.BucketID
	Key     string
	Version object.VersionID
	// Manifest narrows the hint to one manifest of the version; zero means all.
	Manifest object.ManifestID
	// Settled says that nobody writes the owner any more, nor anything that could
	// make it live again: if it is dead, only those who read it may still need its
	// blocks.
	Settled bool
	// Prefixes selects the nodes that get the hint. It is not sent to them.
	Prefixes Prefixes
}

// Who reads a version for longer than ReadingEvery says so that often, so that its
// blocks stay although it was replaced. A node believes it for ReadingTime, and
// keeps what was released for at least as long.
const (
	ReadingEvery = 5 * time.Second
	ReadingTime  = 30 * time.Second
)

// Node is one process of the block service. Safe for concurrent use.
//
// Writes carry the epoch of the ring that they were addressed by. A node adopts
// a newer one than its own, durably and together with the write, and refuses an
// older one: OldEpoch, nothing happened, and the caller needs the newer ring.
// So once a majority of a replica set has adopted an epoch, nothing can be
// acknowledged by the rings before.
type Node interface {
	// Put stores b and records that owner refers to it; both are durable when
	// it returns nil. The content is verified against the hash first, unless
	// it is Hashed (Corrupt).
	// Idempotent. Errors: OldEpoch, Corrupt, StorageFull, Overloaded, Invalid.
	Put(ctx context.Context, epoch uint64, owner Owner, b Block) error
	// Get returns a block whose stored checksum was verified. The caller owns
	// the Data and verifies the content hash once decoded. Errors: NotFound, Corrupt.
	Get(ctx context.Context, h object.Hash) (Block, error)
	// Reference records that owner also refers to blocks stored here already.
	// It returns those it does not have; for all others the reference is
	// durable. A referenced block is not collected. Errors as with Put.
	Reference(ctx context.Context, epoch uint64, owner Owner, hashes []object.Hash) (missing []object.Hash, err error)
	// Fetch is Reference for blocks that others have: those that are not here the node
	// fetches by itself, soon, from one that has them. They are noted durably when it
	// returns nil, but not stored yet: that counts for no quorum. Errors as with Put.
	Fetch(ctx context.Context, epoch uint64, owner Owner, hashes []object.Hash, from object.NodeID) error
	// Release passes on a hint. It never fails and may do nothing.
	Release(ctx context.Context, r Released)
	// Reading says that versions are being read. It never fails.
	Reading(ctx context.Context, versions []object.VersionID)
	// Missed says that others have stored blocks without this node, which may lack
	// them. It never fails.
	Missed(ctx context.Context)
	// Epoch is the newest one that the node has adopted.
	Epoch() uint64
}

// Stored is a block whose Data is in a file, at Offset, Bytes long.
type Stored struct {
	Block
	File          *os.File
	Offset, Bytes int64
	// Checksum is the XXH3-64 of Data, taken when that had been checked against Hash.
	Checksum uint64
}

// Opener is a Node whose blocks processes on the same machine read from its files.
type Opener interface {
	// Open finds a block and opens its file, to be closed by the caller. The content
	// is not checked: what does not match its hash is to be asked for with Get.
	Open(ctx context.Context, h object.Hash) (Stored, error)
}

// Store is the replicated block store. Safe for concurrent use.
type Store interface {
	// Put encodes and stores plain content under its hash at a write quorum of
	// the block's replicas. It does not keep plain after it returns.
	// Errors: Unavailable, StorageFull, Overloaded. A block that was stored
	// although an error was returned is collected later.
	Put(ctx context.Context, owner Owner, plain []byte) (object.Hash, error)
	// Buffer returns memory for n bytes, to fill and hand to Write or Recycle.
	Buffer(n int) []byte
	// Write is Put for whoever needs its buffer no longer: that is the store's from the
	// call on. named hears the hash before the block is on its way, so that a list of
	// blocks can be written meanwhile; after some errors it does not.
	Write(ctx context.Context, owner Owner, buf []byte, named func(object.Hash)) error
	// Get returns the verified plain content, trying replicas until one
	// answers well. The result is the caller's; give it back with Recycle when
	// convenient. Errors: NotFound, Corrupt (no good copy), Unavailable.
	Get(ctx context.Context, h object.Hash) (plain []byte, err error)
	// Recycle hands a slice got from Get or Buffer back for reuse.
	Recycle(plain []byte)
	// Reference makes owner an owner of existing blocks at a write quorum of
	// each, rewriting any that too few replicas have. Errors: NotFound (no intact copy); those of Put.
	Reference(ctx context.Context, owner Owner, hashes []object.Hash) error
	// ReferenceFully is like Reference, but writes no block, and returns nil only if every replica
	// except the witnesses has confirmed each block. Errors: Unavailable (ErrCatchingUp).
	ReferenceFully(ctx context.Context, owner Owner, hashes []object.Hash) error
	// Release hints that owners died: many at once, since each hint goes to all nodes.
	Release(ctx context.Context, all ...Released)
	// Reading says that versions are being read: see ReadingEvery.
	Reading(ctx context.Context, versions []object.VersionID)
}

// Verdict is the answer to "does this owner still refer to its blocks?".
type Verdict uint8

// The verdicts. Unknown keeps everything.
const (
	Unknown Verdict = iota
	Alive
	Dead
)

// Verifier answers, by a quorum read of the metadata, whether an owner lives.
type Verifier interface {
	Verify(ctx context.Context, owner Owner) (Verdict, error)
	// VerifyMany is Verify for many owners, in few messages. The answers are in the
	// order of owners.
	VerifyMany(ctx context.Context, owners []Owner) []Judged
}

// ReleaseVerifier is a Verifier with a cheaper check for owners that are probably dead.
type ReleaseVerifier interface {
	// VerifyReleased is as safe as VerifyMany, but a live owner costs it a write.
	VerifyReleased(ctx context.Context, owners []Owner) []Judged
}

// Judged is an answer of VerifyMany. With an error the Verdict is Unknown.
type Judged struct {
	Verdict Verdict
	Err     error
}

// Census says, by the metadata, for whom which blocks are kept.
type Census interface {
	// Owners calls visit for each list of blocks, long ones in pieces. It has all that
	// were there when it began and live on. Its error is the first of visit, or says
	// that the metadata cannot tell.
	Owners(ctx context.Context, visit func(Owner, []object.Hash) error) error
}

// PurgeResult says what Purge deleted.
type PurgeResult uint8

// What Purge may delete.
const (
	// PurgedNothing: the owner needed nothing any more.
	PurgedNothing PurgeResult = iota
	// PurgedObject: an object, in the version that it had.
	PurgedObject
	// PurgedPart: a part of an unfinished upload, which may be uploaded again.
	PurgedPart
)

// Purger deletes, in the metadata, what can never be read again because a block
// of it is lost.
type Purger interface {
	// Purge deletes what needs the blocks of owner, if anything still does; what
	// has taken its place meanwhile stays. It is durable when it returns nil, and
	// may be repeated. Errors: Conflict (an upload is being completed: try
	// again), Unavailable, Indeterminate.
	Purge(ctx context.Context, owner Owner) (PurgeResult, error)
}
