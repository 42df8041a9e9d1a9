package storage

import (
	"log/slog"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/services/internal/diskerrors"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Options of a Store.
type Options struct {
	// Node is whose blocks they are; Directories are its data directories, none:
	// only the main one. A main directory that is not among them is drained.
	Node        object.NodeID
	Directories []volume.Spec
	// Segments says how the files are kept.
	Segments segment.Options
	// Grace is how long an owner must not have been touched before it may be
	// found dead, and how long a hint waits. It must exceed the longest request.
	Grace time.Duration
	// Settled is the same for owners that nobody writes any more; Grace by default.
	Settled time.Duration
	// QueueLimit bounds the owners waiting to be verified.
	QueueLimit int64
	// WantedLimit bounds the blocks waiting to be resynchronised.
	WantedLimit int64
	// SweepEvery is the least time between the begins of two sweeps.
	SweepEvery time.Duration
	// DeadShare is the share of dead bytes from which a segment is rewritten.
	DeadShare float64
	// Damaged reports whether the index has lost something that is not found again:
	// nothing is deleted then. Nil: never.
	Damaged func() bool
	// LossRecorded reports whether the metadata may lack writes. The Verifier then calls most dead owners
	// alive, so their deletion hints stay queued. Nil: never.
	LossRecorded func() bool
	// Errors, unless nil, counts the blocks that cannot be read.
	Errors *diskerrors.Counter
	// Verifier decides whether an owner lives.
	Verifier blockapi.Verifier
	// Rows lets the sweep list the live versions. Without it, the sweep verifies every owner.
	Rows metaapi.Rows
	// Buffers to take blocks' memory from.
	Buffers *blockcodec.Buffers
	// Concurrency is how many blocks are decompressed at once.
	Concurrency int
	// Clock is the age of the node; its own running time by default.
	Clock func() time.Duration
	// Work is what the background work belongs to; nil is a Set of its own.
	Work *work.Set
	// Log gets what went wrong in the background.
	Log *slog.Logger
}

func (o Options) withDefaults() Options {
	if o.Grace <= 0 {
		o.Grace = 10 * time.Minute
	}
	if o.Settled <= 0 {
		o.Settled = o.Grace
	}
	if o.QueueLimit <= 0 {
		o.QueueLimit = 1 << 20
	}
	if o.WantedLimit <= 0 {
		o.WantedLimit = 1 << 20
	}
	if o.SweepEvery <= 0 {
		o.SweepEvery = 24 * time.Hour
	}
	if o.DeadShare <= 0 {
		o.DeadShare = 0.5
	}
	if o.Damaged == nil {
		o.Damaged = func() bool { return false }
	}
	if o.LossRecorded == nil {
		o.LossRecorded = func() bool { return false }
	}
	if o.Buffers == nil {
		o.Buffers = &blockcodec.Buffers{}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return o
}
