package work

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/quantity"
)

const (
	day = 24 * time.Hour
	// leastInterval and mostInterval bound what operators may choose.
	leastInterval, mostInterval = time.Hour, 3650 * day
	// off is the interval of a task that begins by order only.
	off = "off"
)

// Interval is about how long after the end of a run a task begins the next by
// itself; Off: never. Runs keep to it only within a sixth, by chance: nodes that
// were started together do not run together.
type Interval time.Duration

// Off is the interval of a task that begins by order only.
const Off Interval = 0

// Daily is the interval of what has dates: 20 to 28 hours.
const Daily = Interval(day)

// Monthly is the interval of what goes through everything that a node holds: 25
// to 35 days.
const Monthly = Interval(30 * day)

// ParseInterval reads "off", or a time span of at least an hour such as 30d. Errors:
// Invalid.
func ParseInterval(s string) (Interval, error) {
	if s == off {
		return Off, nil
	}
	d, err := quantity.Span(s)
	if err != nil || d < leastInterval || d > mostInterval {
		return Off, fault.New(fault.Invalid, "%q is neither a time like 30d or 12h (an hour to ten years) nor %q", s, off)
	}
	return Interval(d), nil
}

// String is what ParseInterval reads.
func (i Interval) String() string {
	switch d := time.Duration(i); {
	case i == Off:
		return off
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	default:
		s := d.String() // 6h0m0s
		for _, none := range []string{"0s", "0m"} {
			if short := strings.TrimSuffix(s, none); strings.HasSuffix(short, "m") || strings.HasSuffix(short, "h") {
				s = short
			}
		}
		return s
	}
}

// most is the longest time until the next run.
func (i Interval) most() time.Duration { return time.Duration(i) + time.Duration(i)/6 }

// next chooses when the run after now begins by itself, zero: never.
func (i Interval) next(now time.Time) time.Time {
	if i == Off {
		return time.Time{}
	}
	least := time.Duration(i) - time.Duration(i)/6
	// Without its monotonic reading, the result is recognized as too late once the clock is set back.
	return now.Round(0).Add(least + rand.N(i.most()-least+1))
}
