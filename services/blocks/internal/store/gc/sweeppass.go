package gc

import (
	"context"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/internal/liveset"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
)

// SweepPass is one sweep over the owners. The index has them in hash order, and the metadata in key
// order, so a lookup for each would be a random read. Instead, a pass makes three sequential scans:
//
//  1. It counts the owners of each bucket.
//  2. It lists the live versions of these buckets.
//  3. It reads the owners again, and looks up only the ones without a live version.
//
// A pass is not safe for concurrent use.
type SweepPass struct {
	storage *storage.State
	gc      *Collector

	// After is the last owner that the third scan has checked. A new pass can resume there.
	After index.OwnerID

	counts  map[object.BucketID]int64 // nil after the first scan
	counted index.OwnerID
	live    *liveset.Set // nil before the second scan, and without Options.Rows

	// lostHints is the number of hints that were dropped before the pass. It is 0 for a resumed pass.
	lostHints int64
}

// Step reads one page, and reports whether the pass is done. It may be repeated after an error.
func (p *SweepPass) Step(ctx context.Context) (done bool, err error) {
	p.gc.guard.sweepRuns()
	switch {
	case p.counts != nil:
		return false, p.count()
	case p.live != nil && !p.live.Filled():
		return false, p.live.Fill(ctx)
	}

	done, err = p.check(ctx)
	if done {
		p.gc.guard.sweepEnded(p.lostHints)
	}
	return done, err
}

// count counts a page of owners by bucket.
func (p *SweepPass) count() error {
	owners, err := p.owners(p.counted)
	if err != nil {
		return err
	}

	for _, o := range owners {
		p.counts[o.Bucket]++
	}
	if len(owners) == CollectPage {
		p.counted = index.IDOf(owners[CollectPage-1].Owner)
		return nil
	}

	p.live = liveset.New(p.storage.Options.Rows, p.counts, simtime.Now())
	p.counts = nil
	return nil
}

// check queues the dead owners of a page for the Collector.
func (p *SweepPass) check(ctx context.Context) (done bool, err error) {
	if p.gc.guard.fillsQueue() {
		return true, nil // further owners would only be withheld too
	}
	if err := p.awaitRoom(ctx); err != nil {
		return false, err
	}

	owners, err := p.owners(p.After)
	if err != nil || len(owners) == 0 {
		return err == nil, err
	}

	ask := p.doubtful(owners)
	var dead []index.OwnerID
	for i, verdict := range p.gc.verify(ctx, ask, false) {
		if verdict == blockapi.Dead {
			dead = append(dead, index.IDOf(ask[i]))
		}
	}
	if err := ctx.Err(); err != nil {
		return false, err
	}
	if err := p.gc.suspect(ctx, dead, p.storage.Options.Grace, true); err != nil {
		return false, err
	}

	p.After = index.IDOf(owners[len(owners)-1].Owner)
	return len(owners) < CollectPage, nil
}

// awaitRoom waits until the queue has room for what a piece of a sweep may find.
func (p *SweepPass) awaitRoom(ctx context.Context) error {
	for p.gc.queued.Load() > max(0, p.storage.Options.QueueLimit-CollectPage) && p.gc.queued.Load() > 0 {
		if err := patience.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

// doubtful selects the owners that need a lookup.
func (p *SweepPass) doubtful(owners []index.Owner) (ask []blockapi.Owner) {
	withheld := sync.OnceValue(p.gc.guard.Withheld)
	for i, o := range owners {
		if p.storage.Now() < o.Touched+p.storage.Options.Grace || p.live.Has(o.Owner) && !sharesPart(owners, i) {
			continue
		}

		// Withheld owners would fill the queue with an entry a day. Once the guard lets them go, a
		// second entry shortens their backoff.
		if queued, hinted := p.gc.guard.status(index.IDOf(o.Owner)); hinted || queued && withheld() > 0 {
			continue
		}
		ask = append(ask, o.Owner)
	}
	return ask
}

// sharesPart reports whether a neighbor of owners[i] stands for the same part of the same version.
// Only one of the two can be in use.
func sharesPart(owners []index.Owner, i int) bool {
	same := func(j int) bool {
		return j >= 0 && j < len(owners) && owners[j].Version == owners[i].Version && owners[j].Part == owners[i].Part
	}
	return same(i-1) || same(i+1)
}

func (p *SweepPass) owners(after index.OwnerID) (owners []index.Owner, err error) {
	err = p.storage.Index.View(func(r kv.Reader) error {
		owners, err = index.Owners(r, after, CollectPage)
		return err
	})
	return owners, err
}
