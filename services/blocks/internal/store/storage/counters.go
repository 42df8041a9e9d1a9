package storage

import (
	"sync/atomic"
)

// Counters count what a Store did since it was opened.
type Counters struct {
	Puts, Gets, Known, CorruptReads             atomic.Int64
	Verified, OwnersDropped, HintsLost, Unknown atomic.Int64
	SegmentsRemoved, BytesMoved                 atomic.Int64
	// OldEpochs are writes refused; Repaired blocks and references that other
	// nodes had and this one lacked.
	OldEpochs, Repaired, RepairedRefs atomic.Int64
}
