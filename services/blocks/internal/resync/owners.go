package resync

import (
	"context"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	// maxVerdicts bounds the owners remembered.
	maxVerdicts = 1 << 16
	// aliveFor is how long a live owner is remembered. If it dies meanwhile, its references may be
	// copied once more, and are dropped after the next comparison.
	aliveFor = 5 * time.Second
	// verifyTimeout bounds one question.
	verifyTimeout = 30 * time.Second
)

// owners remembers for a while which owners live. Safe for concurrent use.
type owners struct {
	verifier blockapi.Verifier
	// written reports whether a version is being written.
	written func(object.VersionID) bool
	// deadFor is how long a dead owner is remembered. An upload looks dead too until it writes its row
	// or a claim, so its blocks are fetched only by a comparison after that time.
	deadFor time.Duration

	mu       sync.Mutex
	verdicts map[index.OwnerID]verdict // guarded by mu
}

type verdict struct {
	is    blockapi.Verdict
	until time.Time
}

func newOwners(v blockapi.Verifier, written func(object.VersionID) bool, interval time.Duration) *owners {
	deadFor := min(blockapi.MaxUnclaimed, interval/2)
	return &owners{verifier: v, written: written, deadFor: deadFor, verdicts: make(map[index.OwnerID]verdict)}
}

// known is what is known of an owner without asking, or Unknown.
func (o *owners) known(owner blockapi.Owner) blockapi.Verdict {
	if o.written(owner.Version) {
		return blockapi.Alive
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	v, ok := o.verdicts[index.IDOf(owner)]
	if !ok || simtime.Now().After(v.until) {
		return blockapi.Unknown
	}
	return v.is
}

// verify asks the metadata unless the answer is remembered. asked says that it
// did.
func (o *owners) verify(ctx context.Context, owner blockapi.Owner) (is blockapi.Verdict, asked bool, err error) {
	if is := o.known(owner); is != blockapi.Unknown || o.verifier == nil {
		return is, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	is, err = o.verifier.Verify(ctx, owner)
	if err != nil {
		return blockapi.Unknown, true, err
	}
	v := verdict{is, simtime.Now().Add(aliveFor)}
	switch is {
	case blockapi.Alive:
	case blockapi.Dead:
		v.until = simtime.Now().Add(o.deadFor)
	default:
		return blockapi.Unknown, true, nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.verdicts) >= maxVerdicts {
		clear(o.verdicts)
	}
	o.verdicts[index.IDOf(owner)] = v
	return is, true, nil
}
