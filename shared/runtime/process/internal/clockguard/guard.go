// Package clockguard keeps a wrong wall clock from doing irreversible harm. It detects jumps of the
// local clock, and finds the time that a majority of the storage nodes confirms. Deletions by age
// use only that time, and no default compliance lock starts while the date is in doubt. See
// docs/reference/clocks.md.
package clockguard

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	day = 24 * time.Hour
	// maxStep is the largest change of the clock that is accepted without confirmation. It covers a
	// wrong time zone and a machine that was suspended over a weekend.
	maxStep = 3 * day
	// maxDowntime is how far the clock may move forwards across a restart.
	maxDowntime = 90 * day
	// bootPeriod is how long maxDowntime still applies after a restart. A machine without a battery
	// clock starts at the time of its shutdown, and NTP corrects that later.
	bootPeriod = time.Hour
	// settlePeriod is how long NTP gets to correct a clock that claims a downtime beyond maxStep.
	settlePeriod = 15 * time.Minute
	// maxAdvances is the number of accepted forward steps that a correction can undo.
	maxAdvances = 4
	// maxSkew is the largest difference between two clocks that agree, as for S3 signatures.
	maxSkew = 15 * time.Minute
	// precision is the difference between two times that is attributed to measurement.
	precision = 2 * time.Second
)

// earliest precedes this release, so a clock that shows an earlier time is wrong.
var earliest = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

var (
	// ErrPaused means that no time is confirmed because clocks have jumped. Retrying does not help
	// until an operator or NTP intervenes.
	ErrPaused = fault.New(fault.Unavailable, "expiry is paused because a clock has jumped; see hangar status")
	// ErrBehind means that the clock is too far behind to start a lifetime or a retention period.
	ErrBehind = errors.New("the server's clock is far behind")
	// ErrInDoubt means that the plausible times are days apart.
	ErrInDoubt = errors.New("the server cannot tell today's date")
)

// Options configure a Guard.
type Options struct {
	// Wall is the clock to be checked.
	Wall func() time.Time
	// Voters returns the ring of the nodes that confirm the time, or nil if there is no layout yet.
	Voters func() *layout.Ring
	// Self is this process's node, which need not be a voter.
	Self object.NodeID
	Poll PollFunc
	Log  *slog.Logger
	// Jobs registers the job of Run. It may be nil.
	Jobs *work.Set
}

// Guard checks the wall clock of one process. It is safe for concurrent use.
type Guard struct {
	opts    Options
	polls   singleflight.Group
	saving  sync.Mutex    // serializes writes of the state file
	stepped chan struct{} // wakes Run when the clock has been set

	mu sync.Mutex // guards the fields below
	// trusted is the last plausible reading of the wall clock, and jump is the clock's distance from
	// it. A jump of 0 means that the clock is plausible.
	trusted anchor
	jump    time.Duration
	// inherited is set if the jump is that of the voters, so that a restart would not clear it.
	inherited bool
	// downtime is the unused part of maxDowntime. It lapses one bootPeriod after steadySince.
	downtime    time.Duration
	steadySince time.Time
	// advances are the latest forward steps of more than a day that were accepted, oldest first. Each
	// was either downtime or an error of the clock.
	advances []time.Duration
	// settled is the end of the settlePeriod on the monotonic clock.
	settled time.Time
	// majority is the last confirmed time, or zero, and epoch identifies the ring that confirmed it.
	// The clocks of a majority were at most spread ahead of it.
	majority anchor
	spread   time.Duration
	epoch    uint64
	file     string // empty if the state is not stored
}

// anchor is a time that advances with the monotonic clock, which nobody can set.
type anchor struct{ wall, taken time.Time }

func anchorAt(t time.Time) anchor { return anchor{t.Round(0), simtime.Now()} }

func (a anchor) now() time.Time {
	if a.taken.IsZero() {
		return time.Time{}
	}
	return a.wall.Add(simtime.Since(a.taken))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// New returns a Guard that knows nothing of earlier runs. See Restore.
func New(o Options) *Guard {
	return &Guard{opts: o, stepped: make(chan struct{}, 1), trusted: anchorAt(later(o.Wall(), earliest))}
}

// observation is the state of the clock at one moment.
type observation struct {
	wall, trusted time.Time
	jump          time.Duration
	// majority is zero if no time is confirmed, and age is the age of the confirmation.
	majority time.Time
	age      time.Duration
	spread   time.Duration
}

// observe reads the wall clock and checks it for a jump.
func (g *Guard) observe() observation {
	ring := g.opts.Voters()
	g.mu.Lock()
	defer g.mu.Unlock()

	wall := g.opts.Wall()
	step := wall.Sub(g.trusted.now())
	if (step - g.jump).Abs() > precision {
		if g.undoAdvances(step) || wall.Sub(g.majority.now()).Abs() <= maxSkew {
			g.downtime -= step
			step = 0 // the step has corrected the clock
		}
		g.majority = anchor{} // the vote may have a different outcome now
		patience.Wake(g.stepped)
	}
	if ring == nil || ring.Epoch != g.epoch {
		g.majority = anchor{}
	}

	if g.jump < 0 {
		g.steadySince = simtime.Now() // NTP has yet to set the clock
	} else if g.jump == 0 && simtime.Since(g.steadySince) > bootPeriod {
		g.downtime = 0
	}
	g.jump = step
	if -maxStep <= step && step <= max(maxStep, g.downtime) {
		g.acceptStep(wall, step)
	}

	return observation{wall, g.trusted.now(), g.jump, g.majority.now(), simtime.Since(g.majority.taken), g.spread}
}

// acceptStep trusts a clock that has moved by a plausible step. The caller holds mu.
func (g *Guard) acceptStep(wall time.Time, step time.Duration) {
	g.trusted = anchorAt(wall)
	g.jump = 0
	g.downtime -= step

	if step > day {
		g.advances = append(g.advances, step)
		g.advances = g.advances[max(0, len(g.advances)-maxAdvances):]
	}
	if step > maxStep {
		g.settled = simtime.Now().Add(settlePeriod)
	}
}

// undoAdvances reports whether a large backward step returns the clock to the course that it had
// before its latest advances, and forgets these advances if so. The caller holds mu.
func (g *Guard) undoAdvances(step time.Duration) bool {
	if step >= -maxStep {
		return false
	}

	for i, advance := range slices.Backward(g.advances) {
		step += advance
		if step.Abs() <= maxStep {
			g.advances = g.advances[:i]
			g.settled = time.Time{}
			return true
		}
	}
	return false
}

// now implements Guard.Now.
func (o observation) now() time.Time {
	latest := o.majority.Add(o.spread)
	switch {
	case o.majority.IsZero() && o.jump < 0:
		return o.trusted
	case o.majority.IsZero():
		return o.wall
	case o.majority.After(o.wall.Add(maxSkew)):
		return o.majority
	case o.wall.After(latest.Add(maxSkew)):
		return latest
	}
	return o.wall
}

// inDoubt reports whether the plausible times are more than maxStep apart.
func (o observation) inDoubt() bool {
	if o.majority.IsZero() {
		return o.jump != 0
	}
	return o.spread > maxStep
}

// Now returns the time with which new data is dated: the wall clock, unless a majority outvotes it.
// After an unconfirmed jump it is the later of the two times, so that data does not age when the
// clock is corrected.
func (g *Guard) Now() time.Time { return g.observe().now() }

// Certain is Now for the start of a period that must be neither too short nor too long, such as a
// compliance lock. Errors: Unavailable with ErrInDoubt.
func (g *Guard) Certain() (time.Time, error) {
	o := g.observe()
	ring := g.opts.Voters()
	awaitsPeers := o.majority.IsZero() && g.Settling() > 0 && ring != nil && len(ring.Nodes) > 1
	if o.inDoubt() || awaitsPeers {
		return time.Time{}, fault.Wrap(fault.Unavailable, ErrInDoubt, "its clock shows %s", o.wall.UTC().Format(time.DateOnly))
	}
	return o.now(), nil
}

// Settling returns how much longer scheduled deletions should wait for NTP, after a start at which
// the clock was days later than at the shutdown. A nil Guard returns 0.
func (g *Guard) Settling() time.Duration {
	if g == nil {
		return 0
	}

	g.observe()
	g.mu.Lock()
	defer g.mu.Unlock()
	return max(0, simtime.Until(g.settled))
}

// Jumped reports whether the wall clock has made a jump that nobody has confirmed.
func (g *Guard) Jumped() bool { return g.observe().jump != 0 }

// Jump returns the size of the unconfirmed jump, or 0.
func (g *Guard) Jump() time.Duration { return g.observe().jump }

// CheckNotBehind returns ErrBehind if the clock has lost the date. Now is then too early by the
// unknown downtime, and the retention dates of clients that share the clock are in the past.
func (g *Guard) CheckNotBehind() error {
	if o := g.observe(); o.now().Sub(o.wall) > maxDowntime {
		return fault.Wrap(fault.Unavailable, ErrBehind, "it shows %s", o.wall.UTC().Format(time.DateOnly))
	}
	return nil
}

// Accept ends a pause if the wall clock shows the given date in some time zone. The operator has to
// state the date, so that resuming cannot approve a wrong clock by accident. Errors: Invalid.
func (g *Guard) Accept(date string) error {
	stated, err := time.Parse(time.DateOnly, date)
	if err != nil {
		return fault.New(fault.Invalid, "%q is not a date: give today's date as YYYY-MM-DD", date)
	}

	wall := g.opts.Wall()
	if wall.Before(stated.Add(-14*time.Hour)) || wall.After(stated.Add(day+12*time.Hour)) {
		return fault.New(fault.Invalid, "this machine's clock does not show %s: if that is today's date, set the clock", date)
	}

	g.mu.Lock()
	g.trusted = anchorAt(wall)
	g.jump = 0
	g.downtime = 0
	g.majority = anchor{}
	g.advances = nil
	g.settled = time.Time{}
	g.mu.Unlock()
	g.Save()
	return nil
}

const locksRefused = "buckets with a default compliance lock refuse uploads here"

// Warnings describes an unconfirmed jump and the next step, for the process's health.
func (g *Guard) Warnings() []string {
	o := g.observe()
	if o.jump == 0 && o.inDoubt() {
		return []string{fmt.Sprintf("the machines' clocks are %d days apart, so %s. Set the wrong clock", o.spread.Round(day)/day, locksRefused)}
	}
	if o.jump == 0 {
		return nil
	}

	direction, effect := "forwards", "lifecycle expiry and the end of retention are paused"
	if o.jump < 0 {
		direction = "backwards"
	}
	if !o.majority.IsZero() {
		effect = "expiry follows the clocks of the other machines"
	}
	if g.CheckNotBehind() != nil {
		effect += ", and buckets with lifecycle rules or Object Lock refuse uploads here"
	} else if o.inDoubt() {
		effect += ", and " + locksRefused
	}

	resume := "confirm today's date: hangar worker set confirm-date YYYY-MM-DD"
	g.mu.Lock()
	if g.file == "" && !g.inherited {
		resume = "restart this process"
	}
	g.mu.Unlock()
	return []string{fmt.Sprintf("the clock has jumped %s by %d days, so %s. Set the clock; if it is right, %s",
		direction, o.jump.Abs().Round(day)/day, effect, resume)}
}
