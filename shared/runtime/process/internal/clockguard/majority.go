package clockguard

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// pollInterval is how long Confirm reuses a confirmation, and how often Run checks the clock.
	pollInterval = time.Minute
	// saveInterval bounds the age of the state file if the daily expiry run, which saves it, is off.
	saveInterval = 7 * day
)

var errChanged = fault.New(fault.Unavailable, "cannot confirm the time: the clock or the layout has just changed")

// PollFunc asks the other nodes for their clocks. It passes each answer to receive, one at a time,
// until receive returns true or a timeout of its own expires.
type PollFunc func(ctx context.Context, receive func(Reading) (done bool)) error

// Reading is the answer of one node to a poll.
type Reading struct {
	Node   object.NodeID
	Clock  time.Time
	Jumped bool
	// Jump is the size of the jump, or 0 if the node does not report it.
	Jump time.Duration
}

// vote is the clock of one node.
type vote struct {
	clock  anchor
	jumped bool
	jump   time.Duration
}

// tally returns the latest time that the clocks of a majority of the voters have reached, and the
// distance from there to the earliest time that a majority has not passed. A clock that has jumped
// counts only if it agrees with one that has not, because nodes that share a host or a time server
// jump together.
func tally(votes map[object.NodeID]vote, voters int) (reached time.Time, spread time.Duration, err error) {
	var times []time.Time
	for _, v := range votes {
		for _, other := range votes {
			if !other.jumped && other.clock.now().Sub(v.clock.now()).Abs() <= maxSkew {
				times = append(times, v.clock.now())
				break
			}
		}
	}

	quorum := voters/2 + 1
	switch {
	case len(votes) < quorum:
		return time.Time{}, 0, fault.New(fault.Unavailable, "cannot confirm the time: %d of %d nodes answer", len(votes), voters)
	case len(times) < quorum:
		return time.Time{}, 0, ErrPaused
	}

	slices.SortFunc(times, time.Time.Compare)
	reached = times[len(times)-quorum]
	return reached, times[quorum-1].Sub(reached), nil
}

// poll holds a vote and stores its outcome. If too few nodes answer, the last outcome stays valid.
func (g *Guard) poll(ctx context.Context) error {
	ring := g.opts.Voters()
	if ring == nil {
		return fault.New(fault.Unavailable, "cannot confirm the time: there is no layout yet")
	}

	before := g.observe()
	own := anchorAt(before.wall)
	votes := map[object.NodeID]vote{}
	receive := func(r Reading) bool {
		if slices.Contains(ring.Nodes, r.Node) && !r.Clock.IsZero() {
			votes[r.Node] = vote{anchorAt(r.Clock), r.Jumped, r.Jump}
		}
		agreeing := 0
		for _, v := range votes {
			if !v.jumped && v.clock.now().Sub(own.now()).Abs() <= precision {
				agreeing++
			}
		}
		return len(votes) == len(ring.Nodes) || agreeing > len(ring.Nodes)/2
	}
	if !receive(Reading{g.opts.Self, before.wall, before.jump != 0, before.jump}) {
		if err := g.opts.Poll(ctx, receive); err != nil {
			return err
		}
	}

	t, spread, err := tally(votes, len(ring.Nodes))
	g.mu.Lock()
	defer g.mu.Unlock()

	if (g.jump-before.jump).Abs() > precision || g.opts.Wall().Sub(own.now()).Abs() > precision {
		return errChanged // this node's own vote is outdated
	}
	if errors.Is(err, ErrPaused) {
		g.majority = anchor{}
		g.inheritJump(own, votes)
	}
	if err != nil {
		return err
	}

	g.majority = anchorAt(t)
	g.epoch = ring.Epoch
	g.spread = spread
	g.inherited = false
	if g.jump != 0 && t.Sub(own.now()).Abs() <= maxSkew {
		g.trusted, g.jump = own, 0 // the jump has corrected the clock
	}
	return nil
}

// inheritJump adopts the jump of the voters whose wrong clock this process shares. A process without a
// state file, such as a gateway or the server of several disks, cannot detect a jump before its start
// by itself. The caller holds mu.
func (g *Guard) inheritJump(own anchor, votes map[object.NodeID]vote) {
	var trusted time.Time
	for _, v := range votes {
		if v.jump != 0 && v.clock.now().Sub(own.now()).Abs() <= maxSkew {
			trusted = later(trusted, v.clock.now().Add(-v.jump))
		}
	}
	if g.file != "" || trusted.IsZero() {
		return
	}

	g.trusted = anchorAt(trusted)
	g.jump = own.now().Sub(trusted)
	g.inherited = true
}

// Confirmed returns a time that has passed according to the last vote, or the zero time if there is
// none. It does not block, and suits deletions that are tried again later.
func (g *Guard) Confirmed() time.Time {
	o := g.observe()
	if now := o.now(); now.Before(o.majority.Add(precision)) {
		return now
	}
	return o.majority
}

// Confirm is like Confirmed, but first holds a vote unless there was a recent one. Errors:
// ErrPaused; Unavailable if too few nodes answer.
func (g *Guard) Confirm(ctx context.Context) (now time.Time, err error) {
	if o := g.observe(); o.majority.IsZero() || o.age > pollInterval || o.disagrees() && o.age > precision {
		_, err, _ = g.polls.Do("", func() (any, error) { return nil, g.poll(context.WithoutCancel(ctx)) })
	}
	if now = g.Confirmed(); !now.IsZero() {
		return now, nil
	}
	return now, cmp.Or(err, errChanged)
}

// disagrees reports whether the wall clock lacks the confirmation of a majority.
func (o observation) disagrees() bool {
	return o.majority.Sub(o.wall).Abs() > maxSkew || o.inDoubt()
}

// Run keeps the confirmation and the state file current until ctx ends. It sends no messages while
// the clock is steady and confirmed.
func (g *Guard) Run(ctx context.Context) error {
	jumped := false
	saved := simtime.Now()
	when := work.Schedule{Period: pollInterval, Prompt: true, Retry: time.Second, MaxRetry: pollInterval, Wake: g.stepped}
	return g.opts.Jobs.Repeat(ctx, "clock-guard", when, func(ctx context.Context) (err error) {
		if g.observe().disagrees() {
			err = g.poll(ctx)
		}

		if now := g.Jumped(); now != jumped || simtime.Since(saved) > saveInterval {
			jumped = now
			saved = simtime.Now()
			g.Save()
		}

		if err == nil && g.observe().disagrees() {
			return errors.New("the clock differs from those of the other nodes")
		}
		return err
	})
}
