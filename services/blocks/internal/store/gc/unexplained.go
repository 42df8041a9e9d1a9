package gc

import (
	"fmt"
	"hash/maphash"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Deleting or overwriting an object sends the block nodes a hint that names the object's manifest
// (the owner of its blocks). A manifest is unexplained if the garbage collector finds it missing
// from the metadata without such a hint. A few unexplained manifests are normal after each crash or
// lost hint. Many unexplained manifests suggest that the metadata has lost rows or is older than
// the blocks. In that case the garbage collector must keep their blocks instead of trusting the
// metadata.
const (
	// Manifests that vanished without a deletion hint are garbage-collected only while their number
	// is at most plausibleOwners, or at most the fraction plausibleShare of all manifests.
	plausibleShare, plausibleOwners = 0.02, 10
	// overrideLifetime is how long an operator's permission to collect all unexplained manifests
	// lasts.
	overrideLifetime = 24 * time.Hour
	// countOwnersEvery is how long the total number of manifests is cached.
	countOwnersEvery = 10 * time.Minute
	// sweepTimeout is the time without a step after which a sweep counts as abandoned.
	sweepTimeout = time.Hour
)

// DeletionGuard holds back garbage collection if too many queued manifests vanished from the
// metadata without a deletion hint. It is safe for concurrent use.
type DeletionGuard struct {
	storage *storage.State
	suspects

	usedHints     atomic.Int64 // dropped hints that have explained a manifest, or have lapsed; changed under mu
	overrideUntil atomic.Int64 // Unix seconds; until this time, all unexplained manifests may be collected
	sweepUntil    atomic.Int64 // the node's age until which a sweep counts as running

	mu      sync.Mutex // guards the fields `owners` and `counted`
	owners  int64
	counted time.Time
}

// NewDeletionGuard returns the DeletionGuard of a store.
func NewDeletionGuard(st *storage.State) *DeletionGuard {
	return &DeletionGuard{storage: st, suspects: suspects{seed: maphash.MakeSeed()}}
}

// spareHints returns the number of deletion hints that this node had to drop, and that can each still
// explain one missing manifest.
func (g *DeletionGuard) spareHints() int64 {
	return g.storage.Counters.HintsLost.Load() - g.usedHints.Load()
}

// forget records that a manifest has left the queue.
func (g *DeletionGuard) forget(id index.OwnerID) {
	if !g.remove(id) {
		return
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.spareHints() > 0 {
		g.usedHints.Add(1)
	}
}

// sweepRuns records that a sweep may still find more unexplained manifests.
func (g *DeletionGuard) sweepRuns() { g.sweepUntil.Store(int64(g.storage.Now() + sweepTimeout)) }

// sweepEnded records that a sweep has queued the manifests behind the first lostHints dropped hints.
// The surplus named manifests of other nodes. It lapses, so that it cannot excuse a later loss of rows.
func (g *DeletionGuard) sweepEnded(lostHints int64) {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.usedHints.Store(max(g.usedHints.Load(), lostHints-g.unexplained()))
	g.sweepUntil.Store(0)
}

// suspicious returns the number of unexplained manifests, or 0 if they are few or an operator has
// allowed their collection.
func (g *DeletionGuard) suspicious() int64 {
	n := g.unexplained() - g.spareHints()
	if n <= plausibleOwners || g.overridden() {
		return 0
	}
	return n
}

// keepsUnexplained reports whether unexplained manifests must stay for now. Their number is known only
// at the end of a sweep: collected as fast as a long sweep finds them, they would never seem many.
func (g *DeletionGuard) keepsUnexplained() (bool, error) {
	if g.suspicious() > 0 && int64(g.storage.Now()) < g.sweepUntil.Load() {
		return true, nil
	}
	return g.withheld()
}

// withheld reports whether garbage collection is held back, because too many manifests vanished
// without a deletion hint and no operator has allowed their collection.
func (g *DeletionGuard) withheld() (bool, error) {
	n := g.suspicious()
	if n == 0 {
		return false, nil
	}
	if g.fillsQueue() { // on a very large node, plausibleShare is more than the queue holds
		return true, nil
	}

	g.mu.Lock()
	defer g.mu.Unlock()

	if simtime.Since(g.counted) > countOwnersEvery {
		err := g.storage.Index.View(func(r kv.Reader) (err error) {
			g.owners, err = index.CountOwners(r)
			return err
		})
		if err != nil {
			return true, err
		}
		g.counted = simtime.Now()
	}
	return float64(n) > plausibleShare*float64(g.owners), nil
}

// fillsQueue reports whether suspicious manifests take half of the queue. Hints need the other half.
func (g *DeletionGuard) fillsQueue() bool { return g.suspicious() > g.storage.Options.QueueLimit/2 }

// Withheld returns the number of manifests that are missing from the metadata, but are not
// garbage-collected because implausibly many are missing. The result is normally 0.
func (g *DeletionGuard) Withheld() int64 {
	if held, err := g.withheld(); err != nil || !held {
		return 0
	}
	return g.unexplained()
}

// The values of the worker variable collect-unexplained.
const (
	collectNo  = "no"
	collectYes = "yes"
)

// overridden reports whether the operator's permission is in force. One that lasts too long was given
// before the clock was set back.
func (g *DeletionGuard) overridden() bool {
	left := simtime.Until(time.Unix(g.overrideUntil.Load(), 0))
	return left > 0 && left <= 2*overrideLifetime
}

// CollectUnexplained returns the value of the worker variable collect-unexplained: "no", or "yes
// until" and a time.
func (g *DeletionGuard) CollectUnexplained() string {
	until := time.Unix(g.overrideUntil.Load(), 0)
	if !g.overridden() {
		return collectNo
	}
	return collectYes + " until " + until.UTC().Format(time.RFC3339)
}

// SetCollectUnexplained allows, for up to a day, the garbage collection of all manifests that
// vanished without a deletion hint, or revokes that permission. The argument is "yes", "no", or a
// value that CollectUnexplained returned.
func (g *DeletionGuard) SetCollectUnexplained(order string) error {
	until, timed := strings.CutPrefix(order, collectYes+" until ")
	switch {
	case order == collectNo:
		g.overrideUntil.Store(0)
	case order == collectYes:
		g.overrideUntil.Store(simtime.Now().Add(overrideLifetime).Unix())
	case timed:
		t, err := time.Parse(time.RFC3339, until)
		if err != nil {
			return fault.Wrap(fault.Invalid, err, "%q", order)
		}
		if simtime.Until(t) > 2*overrideLifetime { // a stored permission must not return at a boot with the clock behind
			return fault.New(fault.Invalid, "%q is more than a day ahead: check the clock, and use %s", order, collectYes)
		}
		g.overrideUntil.Store(min(t.Unix(), simtime.Now().Add(overrideLifetime).Unix()))
	default:
		return fault.New(fault.Invalid, "%q is neither %s nor %s", order, collectYes, collectNo)
	}
	return nil
}

// UnexplainedWarning returns a health warning with advice while garbage collection is held back
// because implausibly many manifests are missing. At other times the result is "".
func (g *DeletionGuard) UnexplainedWarning() string {
	n := g.Withheld()
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("the metadata does not know %d owners of blocks, more than is plausible: their blocks are kept. "+
		"If it has lost rows or was restored from an older copy, restore the missing metadata. "+
		"Only if no object is missing, delete these blocks permanently with: hangar worker set collect-unexplained %s", n, collectYes)
}
