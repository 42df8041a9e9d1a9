package register

import (
	"testing"
	"time"
)

// After a clock was ahead, tags advance by one per write. A busy process then overtakes an idle one,
// and its tombstones leave low marks just above the idle one's next tag.
func TestWriteJustBelowFutureLowMark(t *testing.T) {
	future := (365 * 24 * time.Hour).Microseconds()
	low := at(future + 100)
	clock := testClock()
	clock.See(at(future))

	var replicas [3]State
	c := NewPut(clock, DefaultTiming(), newValue("new"))
	e := c.Start(three)
	for e.Do == Send {
		round, request := e.Round, *e.Request
		for i := range replicas {
			reply, _, _ := Handle(&replicas[i], low, request)
			if next := c.Answer(round, i, &reply); next.Do != Wait {
				e = next
			}
		}
		if e.Do == Pause {
			e = c.Resume(three)
		}
	}
	wantEnd(t, c, e, OK)
}

func TestRefusalOfResentWriteProvesNothing(t *testing.T) {
	future := at(time.Hour.Microseconds())
	for resent, status := range map[bool]Status{false: Unavailable, true: Indeterminate} {
		c := NewPut(testClock(), DefaultTiming(), newValue("new"))
		e := want(t, c.Start(three), Send)
		c.Answer(e.Round, 0, &Reply{Code: Refused, High: future})
		c.Answer(e.Round, 1, &Reply{Code: Refused, High: future})
		c.Answer(e.Round, 2, &Reply{Code: Refused, High: future, Seen: resent})
		wantEnd(t, c, c.Expire(), status)
	}
}
