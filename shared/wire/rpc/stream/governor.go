package stream

import (
	"math"
	"slices"
	"time"
)

// A line between two sites is as fast as its narrowest part, and in front of that part is
// a buffer. TCP sends until the buffer is full: the line carries no more for that, and
// everybody's round trip takes several times as long. A governor finds the rate that fills
// the line and not the buffer, from how long the round trip takes and what arrives.

const (
	// nearby is the round trip within a site, where nothing is governed.
	nearby = 2 * time.Millisecond
	// leastAllowed and mostAllowed bound how much longer than at rest a round trip may take:
	// without any waiting bytes, the line would not always be busy.
	leastAllowed, mostAllowed = 8 * time.Millisecond, 16 * time.Millisecond
	// Answers are allowed this part of that. A home that hands a block on delays the
	// acknowledgements for the next block, and the sender must not take that for its own delay.
	answersAllowed = 3
	// looks is how many steps in a row have to show a delay.
	looks = 3
	// A step lasts one round trip, at least and at most this long: then its effect shows.
	shortestStep, longestStep = 100 * time.Millisecond, 500 * time.Millisecond
	// While the rate is not limited, TCP doubles it in each round trip: steps are shorter then.
	firstStep = 40 * time.Millisecond
	// Arrivals that differ by less than growing from one such step to the next count as steady.
	growing = 1.3
	// leastRate is in bytes a second.
	leastRate = 16 << 10
	// leastMore is added to every rate: so slow senders catch up with others on the same line.
	leastMore = 512
	// The rate is what the line carries, and so much more or less that the delay would be as
	// allowed after drained. That is well above the time until a new rate shows in the round
	// trip, or the rate would swing. deepestCut is the least part that is left.
	drained, deepestCut = 600 * time.Millisecond, 0.5
	// averaged is about over how long arrivals are averaged while the line is full.
	averaged = time.Second
	// While more arrives than the line is taken to carry, and without delay, the line is taken to
	// carry more: by gentle in the first step, and by bolder times as much in each further step, up to
	// boldest. After freeSteps in a row, the rate is not limited any more.
	gentle, bolder, boldest, freeSteps = 0.006, 1.8, 0.3, 40
	// Up to near of the most that the line has carried, each such step adds swift.
	near, swift = 0.85, 0.1
	// From briskRate on a block is gone within two steps, too soon to show what the line carries.
	briskRate = 4 << 20
	// A delay that stays for inVain, although the rate is below vainly of what the line
	// carried, is not of this process's making. It is put up with for a while.
	inVain, vainly, toleranceLasts = 5 * time.Second, 0.3, 30 * time.Second
	// mostLasts is about for how much of a full line's time the most that it carried counts.
	mostLasts = 2 * time.Minute
	// baseLasts is how long the shortest round trip counts, at least.
	baseLasts = 15 * time.Minute
)

// reading is what connections to one machine showed in a step.
type reading struct {
	// rtt is the round trip at present, and least the shortest that was seen.
	rtt, least time.Duration
	// arrived are the bytes that the other side confirmed in the step, which has lasted so long.
	arrived int64
	lasted  time.Duration
	// gap is the time between two packets at the rate: what is acknowledged in
	// pairs seems to take so much longer.
	gap time.Duration
	// hungry says that there was always something left to send.
	hungry bool
}

// rate is in bytes a second.
func (r reading) rate() float64 { return float64(r.arrived) / r.lasted.Seconds() }

// governor decides how fast a process sends to one machine. It is not safe for concurrent
// use.
type governor struct {
	rate float64 // bytes a second; 0: not limited

	base, nextBase time.Duration // the shortest round trip, and that since renewed
	renewed        time.Time
	recent         []time.Duration // round trips of the last steps
	carries        float64         // what the line carries for this process, in bytes a second
	most           float64         // the most that it has carried of late
	free           int             // steps in a row in which the rate was used without delay
	late           time.Time       // since when there is too much delay; zero: there is not
	carried        float64         // carries at that time
	tolerated      time.Duration
	tolerateUntil  time.Time
}

// step takes a reading, and returns how long the next step is.
// allowed is how much longer than at rest the round trip may take.
func (g *governor) step(now time.Time, r reading, allowed time.Duration) time.Duration {
	g.learn(now, r)
	if g.base < nearby {
		g.rate = 0
		return longestStep
	}
	if now.After(g.tolerateUntil) {
		g.tolerated = 0
	}
	// A buffer that fills delays everything; a busy machine or radio now and then something.
	if g.recent = append(g.recent, r.rtt); len(g.recent) > looks {
		g.recent = g.recent[1:]
	}
	delay := slices.Min(g.recent) - r.gap - g.base - g.tolerated
	if g.rate == 0 && !g.fills(r, allowed) {
		return min(max(r.rtt, firstStep), longestStep)
	}
	g.estimate(r, delay > allowed/2)
	switch {
	case g.free > freeSteps:
		g.rate, g.free = 0, 0
	case delay <= allowed || !r.hungry:
		g.late = time.Time{}
		g.aim(allowed - delay)
	case g.inVain(now):
		g.tolerated, g.tolerateUntil = r.rtt-g.base, now.Add(toleranceLasts)
		g.carries, g.late = g.carried, time.Time{}
		g.aim(0)
	default:
		g.aim(allowed - delay)
	}
	return min(max(r.rtt, shortestStep), longestStep)
}

// learn keeps the shortest round trip of the last minutes: the way may have changed.
func (g *governor) learn(now time.Time, r reading) {
	if now.Sub(g.renewed) > baseLasts {
		g.base, g.nextBase, g.renewed = g.nextBase, 0, now
	}
	for _, least := range []*time.Duration{&g.base, &g.nextBase} {
		if *least == 0 || r.least < *least {
			*least = r.least
		}
	}
}

// fills learns what the line carries while the rate is not limited, and reports whether the line
// is full: the round trip has become much longer, and no more arrives than before.
func (g *governor) fills(r reading, allowed time.Duration) bool {
	got, before := r.rate(), g.carries
	if !r.hungry {
		g.carries = max(got, before)
		return false
	}
	if g.carries = got; got > before*growing || got < before/growing || r.rtt-g.base-g.tolerated <= 2*allowed {
		return false
	}
	g.carries = (got + before) / 2
	return true
}

// estimate learns what the line carries. full says that bytes wait in front of the line.
func (g *governor) estimate(r reading, full bool) {
	got := r.rate()
	switch {
	case !r.hungry && !full && g.rate > briskRate:
		g.free++
	case !r.hungry: // the sender is slower than the line
	case full:
		g.free = 0
		g.carries += (got - g.carries) * min(r.lasted.Seconds()/averaged.Seconds(), 0.5)
		g.most = max(g.carries, g.most*(1-r.lasted.Seconds()/mostLasts.Seconds()))
	case got > g.carries:
		g.free++
		more := min(gentle*math.Pow(bolder, float64(g.free-1)), boldest)
		g.carries = max(g.carries*(1+more), min(g.carries*(1+swift), near*g.most))
	}
}

// aim sets the rate at which the delay changes by room.
func (g *governor) aim(room time.Duration) {
	g.rate = max(g.carries*max(1+room.Seconds()/drained.Seconds(), deepestCut)+leastMore, leastRate)
}

// inVain notes that there is too much delay, and reports whether lower rates have not helped.
func (g *governor) inVain(now time.Time) bool {
	if g.late.IsZero() {
		g.late, g.carried = now, g.carries
	}
	return now.Sub(g.late) > inVain && g.rate < vainly*g.carried
}
