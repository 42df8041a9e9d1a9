package store

import (
	"context"
	"encoding/binary"
	"log/slog"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

type hash = object.Hash

// The periods of background work.
const (
	compactEvery = 10 * time.Second
	shortEvery   = time.Second     // how often it is looked whether room is short
	shrinkEvery  = 5 * time.Minute // how often the index is shrunk then, at most
	sweepCheck   = time.Minute
	clockEvery   = time.Minute
	maxCollect   = 5 * time.Second
	// drainEvery is how often it is looked whether what could not be drained can
	// be now.
	drainEvery = time.Minute
)

// employ makes the workers part of a set.
func (s *Store) employ(set *work.Set) error {
	if set == nil {
		var err error
		if set, err = work.Open(work.Options{Log: s.opts.Log}); err != nil {
			return err
		}
	}
	var err error
	add := func(o work.WorkerOptions) (w *work.Worker) {
		if err == nil {
			w, err = set.Worker(o)
		}
		return w
	}
	s.Sweeper.window = set.Window
	s.Collector.worker = add(work.WorkerOptions{Name: "collect", Queue: s.Collector.queued.Load})
	s.Sweeper.worker = add(work.WorkerOptions{Name: "sweep", Tranquility: "1"})
	s.Compactor.worker = add(work.WorkerOptions{Name: "compact", Tranquility: "1"})
	s.Balancer.worker = add(work.WorkerOptions{Name: "drain", Tranquility: "1", Queue: s.Inventory.undrained})
	return err
}

// Run commits changes and does the background work until ctx ends. Requests
// must have ended before.
func (s *Store) Run(ctx context.Context) error {
	return lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		g.Go("committer", s.committer.Run)
		g.Go("clock", s.keepClock)
		g.Go("uploads", s.Stager.closeIdleUploads)
		g.Go("hints", s.Collector.takeHints)
		every := func(w *work.Worker, period time.Duration, do func(context.Context) error) {
			w.Go(g, func(ctx context.Context) error { return w.Every(ctx, period, do) })
		}
		every(s.Collector.worker, min(s.opts.Grace/10, maxCollect), s.Collector.Collect)
		s.Sweeper.worker.Go(g, s.Sweeper.run)
		every(s.Compactor.worker, shortEvery, s.Compactor.compactIfDue)
		s.Balancer.worker.Go(g, s.Balancer.keepDraining)
		g.Go("directories", s.log.Run)
		return nil
	})
}

// keepClock saves the age of the node now and then. Errors are logged: the next
// time tries again. While nothing else is written there are no owners whose time
// runs, and a clock that goes back does not matter. Its commit also flushes
// the index's buffer.
func (s *Store) keepClock(ctx context.Context) error {
	updates := &s.committer.Stats().Updates
	var saved int64
	return s.opts.Work.Repeat(ctx, "uptime", work.Schedule{Period: clockEvery}, func(ctx context.Context) error {
		before := updates.Load()
		if before == saved {
			return nil
		}
		err := s.saveClock(ctx)
		if err == nil {
			saved = before + 1 // its own; with others there are more, and it is saved again
		} else if ctx.Err() == nil {
			s.opts.Log.LogAttrs(ctx, slog.LevelWarn, "cannot persist the clock", slog.Any("error", err))
		}
		return err
	})
}

// runningTime is how long the node has run since it was born. Unlike the time
// of day nobody can set it, and while the node is down it stands still: both
// only ever make owners seem younger than they are.
func runningTime(r kv.Reader) (func() time.Duration, error) {
	base, err := timeMark(r, markClock)
	start := simtime.Now()
	return func() time.Duration { return base + simtime.Since(start) }, err
}

func (s *Store) saveClock(ctx context.Context) error {
	return s.committer.Update(ctx, func(tx *kv.Tx) error {
		index.SetMark(tx, markClock, encodeTime(s.now()))
		return nil
	})
}

func encodeTime(t time.Duration) []byte { return binary.BigEndian.AppendUint64(nil, uint64(t)) }

func timeMark(r kv.Reader, name string) (time.Duration, error) {
	v, found, err := index.Mark(r, name)
	if err != nil || !found {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fault.New(fault.Corrupt, "index: mark %s of %d bytes", name, len(v))
	}
	return time.Duration(binary.BigEndian.Uint64(v)), nil
}
