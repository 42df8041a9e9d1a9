package allowance

import (
	"maps"
	"slices"
	"time"
)

const (
	// The function Left evaluates the bandwidth schedule in steps of leftStep, up to leftHorizon
	// ahead. Beyond leftHorizon, Left extrapolates the average rate.
	leftStep, leftHorizon = 10 * time.Minute, 7 * 24 * time.Hour
)

// Left estimates the remaining time of work that would take d at the current rate, taking into
// account that bandwidth limits vary with the time of day. The parameter `pace` is the current rate
// in bits per second, or 0 if the rate is unknown.
func Left(d time.Duration, pace float64, now time.Time, lines []Line) time.Duration {
	if !slices.ContainsFunc(lines, func(l Line) bool { return len(l.Send.Hours)+len(l.Receive.Hours) > 0 }) {
		return d
	}

	done := time.Duration(0) // the completed work, expressed as time at the current rate
	for after := time.Duration(0); after < leftHorizon; after += leftStep {
		part := time.Duration(float64(leftStep) * share(pace, now, now.Add(after), lines))
		if done+part >= d {
			return after + time.Duration(float64(leftStep)*float64(d-done)/float64(part))
		}
		done += part
	}
	if done == 0 {
		return d
	}
	return time.Duration(float64(leftHorizon) * float64(d) / float64(done))
}

// share returns the expected rate at a later time (`then`), divided by the current rate.
func share(pace float64, now, then time.Time, lines []Line) float64 {
	least := -1.0
	for _, l := range lines {
		for _, r := range []Rate{l.Send, l.Receive} {
			part := 1.0
			switch a, b := r.at(l.clock(now)), r.at(l.clock(then)); {
			case b == nil || a != nil && *a == 0:
			case a != nil:
				part = float64(*b) / float64(*a)
			case pace > 0:
				part = min(1, float64(*b)/pace)
			}
			if !r.IsZero() && (least < 0 || part < least) {
				least = part
			}
		}
	}

	if least < 0 {
		return 1
	}
	return least
}

// Narrow reports whether any zone has a bandwidth limit.
func (m *Meter) Narrow() bool { return len(m.o.Map().Lines) > 0 }

// Left estimates the remaining time of cross-zone work that would take d at the current rate.
func (m *Meter) Left(d time.Duration) time.Duration {
	return Left(d, 0, m.o.Now(), slices.Collect(maps.Values(m.o.Map().Lines)))
}
