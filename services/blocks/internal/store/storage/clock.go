package storage

import (
	"context"
	"encoding/binary"
	"log/slog"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/work"
)

// markClock is the index mark with the node's age.
const markClock = "clock"

// clockEvery is how often the node's age is saved.
const clockEvery = time.Minute

// LoadClock continues the node's running time from the index, unless the options have a clock.
func (s *State) LoadClock(r kv.Reader) (err error) {
	if s.Now == nil {
		s.Now, err = runningTime(r)
	}
	return err
}

// KeepClock saves the age of the node now and then. Errors are logged: the next
// time tries again. While nothing else is written there are no owners whose time
// runs, and a clock that goes back does not matter. Its commit also flushes
// the index's buffer.
func (s *State) KeepClock(ctx context.Context) error {
	updates := &s.Committer.Stats().Updates
	var saved int64
	return s.Options.Work.Repeat(ctx, "uptime", work.Schedule{Period: clockEvery}, func(ctx context.Context) error {
		before := updates.Load()
		if before == saved {
			return nil
		}
		err := s.SaveClock(ctx)
		if err == nil {
			saved = before + 1 // its own; with others there are more, and it is saved again
		} else if ctx.Err() == nil {
			s.Options.Log.LogAttrs(ctx, slog.LevelWarn, "cannot persist the clock", slog.Any("error", err))
		}
		return err
	})
}

// runningTime is how long the node has run since it was born. Unlike the time
// of day nobody can set it, and while the node is down it stands still: both
// only ever make owners seem younger than they are.
func runningTime(r kv.Reader) (func() time.Duration, error) {
	base, err := TimeMark(r, markClock)
	start := simtime.Now()
	return func() time.Duration { return base + simtime.Since(start) }, err
}

// SaveClock stores the age of the node.
func (s *State) SaveClock(ctx context.Context) error {
	return s.Committer.Update(ctx, func(tx *kv.Tx) error {
		index.SetMark(tx, markClock, EncodeTime(s.Now()))
		return nil
	})
}

// EncodeTime encodes an age of the node as the value of a mark.
func EncodeTime(t time.Duration) []byte { return binary.BigEndian.AppendUint64(nil, uint64(t)) }

// TimeMark reads a mark that EncodeTime has encoded. A missing mark is 0.
func TimeMark(r kv.Reader, name string) (time.Duration, error) {
	v, found, err := index.Mark(r, name)
	if err != nil || !found {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fault.New(fault.Corrupt, "index: mark %s of %d bytes", name, len(v))
	}
	return time.Duration(binary.BigEndian.Uint64(v)), nil
}
