package gc

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Sweeper finds the dead owners for which no deletion hint arrived, and queues them for the Collector.
type Sweeper struct {
	storage *storage.State
	gc      *Collector
	worker  *work.Worker

	// window is when the sweep begins.
	window      func() work.Window
	cachedState kv.Seen[sweepState]

	// pass is the unfinished sweep, or nil, and begun its start. Only the worker uses them.
	pass  *SweepPass
	begun time.Duration
}

// NewSweeper returns the Sweeper of a store.
func NewSweeper(st *storage.State, collector *Collector) *Sweeper {
	return &Sweeper{storage: st, gc: collector}
}

// Register adds the sweeper's worker to a set. The sweeper follows the set's maintenance window.
func (s *Sweeper) Register(set *work.Set) (err error) {
	s.window = set.Window
	s.worker, err = set.Worker(work.WorkerOptions{Name: "sweep", Tranquility: "1"})
	return err
}

// Start sweeps whenever a sweep is due, until g stops.
func (s *Sweeper) Start(g *lifecycle.Group) { s.worker.Go(g, s.run) }

// sweepCheck is how often the sweeper checks whether a sweep is due.
const sweepCheck = time.Minute

// saveSweepEvery is how often a sweep saves its position, at the cost of a sync.
const saveSweepEvery = 5 * time.Minute

// Sweep queues the dead owners that were not touched for the grace period, so that lost hints and
// crashed uploads leak no space. It resumes an interrupted sweep.
func (s *Sweeper) Sweep(ctx context.Context) error {
	if s.pass == nil {
		after, begun, err := s.sweepState()
		if err != nil {
			return err
		}
		if after == (index.OwnerID{}) {
			begun = s.storage.Now()
		}
		s.pass = s.NewPass(after)
		s.begun = begun
	}

	saved := time.Now()
	for {
		began := time.Now()
		done, err := s.pass.Step(ctx)
		if err != nil {
			return err
		}
		if done {
			s.pass = nil
			s.worker.Progress("100 %%")
			return s.saveSweep(ctx, index.OwnerID{}, s.begun)
		}

		if time.Since(saved) >= saveSweepEvery && s.pass.After != (index.OwnerID{}) {
			if err := s.saveSweep(ctx, s.pass.After, s.begun); err != nil {
				return err
			}
			saved = time.Now()
		}

		s.worker.Progress("%s", Share(s.pass.After[:]))
		if err := s.worker.Rest(ctx, time.Since(began)); err != nil {
			return err
		}
	}
}

// NewPass begins a pass over the owners that follow after, or over all for the zero id.
func (s *Sweeper) NewPass(after index.OwnerID) *SweepPass {
	p := &SweepPass{storage: s.storage, gc: s.gc, After: after, counted: after}
	if s.storage.Options.Rows != nil {
		p.counts = map[object.BucketID]int64{}
	}
	if after == (index.OwnerID{}) {
		p.lostHints = s.storage.Counters.HintsLost.Load()
	}
	return p
}

// run sweeps whenever a sweep is due, until ctx ends.
func (s *Sweeper) run(ctx context.Context) error {
	return s.worker.Repeat(ctx, work.Schedule{Period: s.storage.Options.SweepEvery, Poll: sweepCheck}, s.worker.Reporting(s.sweepIfDue))
}

func (s *Sweeper) sweepIfDue(ctx context.Context) error {
	if due, err := s.Due(); err != nil || !due {
		return cmp.Or(err, work.ErrNotDue)
	}
	return s.Sweep(ctx)
}

// Share says for people how far a walk in the order of evenly spread keys has
// come that stands at key.
func Share(key []byte) string {
	var at [2]byte
	copy(at[:], key)
	return fmt.Sprintf("%.1f %%", float64(binary.BigEndian.Uint16(at[:]))/(1<<16)*100)
}

// sweepState is the progress of the garbage collector's sweep over all manifests (owners). The
// field `after` is the last manifest that the running sweep has checked, or zero if no sweep is
// running. The field `begun` is the start time of the latest sweep.
type sweepState struct {
	after index.OwnerID
	begun time.Duration
}

func (s *Sweeper) sweepState() (after index.OwnerID, begun time.Duration, err error) {
	now, err := s.cachedState.Get(s.storage.Committer, func() (now sweepState, err error) {
		err = s.storage.Index.View(func(r kv.Reader) error {
			v, _, err := index.Mark(r, markCursor)
			copy(now.after[:], v)
			if err == nil {
				now.begun, err = storage.TimeMark(r, markBegun)
			}
			return err
		})
		return now, err
	})
	return now.after, now.begun, err
}

func (s *Sweeper) saveSweep(ctx context.Context, after index.OwnerID, begun time.Duration) error {
	return s.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
		index.SetMark(tx, markCursor, after[:])
		index.SetMark(tx, markBegun, storage.EncodeTime(begun))
		return nil
	})
}

// Due reports whether a sweep is under way or it is time for the next.
func (s *Sweeper) Due() (bool, error) {
	after, begun, err := s.sweepState()
	return s.pass != nil || after != (index.OwnerID{}) || s.window().Due(simtime.Now(), s.storage.Now()-begun, s.storage.Options.SweepEvery), err
}
