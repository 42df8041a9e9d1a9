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

	c := NewPut(clock, DefaultTiming(), newValue("new"))
	wantEnd(t, c, runAgainst(c, c.Start(three), make([]State, 3), low), OK)
}

// The silent replica has accepted the write, and a reader's write-back has overtaken the other requests.
// Their refusals look like those of a write that nobody has seen, so a majority of them proves nothing.
func TestOvertakenWriteBelowFutureTagsIsNotRepeated(t *testing.T) {
	future := time.Hour.Microseconds()
	c := NewPut(testClock(), DefaultTiming(), newValue("new"))
	e := want(t, c.Start(three), Send)

	var replica State
	Handle(&replica, Tag{}, Request{Kind: Apply, Row: e.Request.Row, Carried: true})
	for i := range int64(2 * RingSize) {
		tag := at(future + i)
		Handle(&replica, Tag{}, Request{Kind: Apply, Row: Row{Tag: tag, Op: tag, Value: newValue("other")}})
	}
	wantEnd(t, c, runAgainst(c, e, []State{replica, replica}, Tag{}), Indeterminate)
}

// runAgainst continues an operation on three replicas, of which only the given ones answer.
func runAgainst(c *Coordinator, e Effect, replicas []State, low Tag) Effect {
	for e.Do == Send {
		round, request := e.Round, *e.Request
		for i := range replicas {
			reply, _, _ := Handle(&replicas[i], low, request)
			if next := c.Answer(round, i, &reply); next.Do != Wait {
				e = next
			}
		}
		if e.Do == Send && e.Round == round {
			e = c.Timeout(round)
		}
		if e.Do == Pause {
			e = c.Resume(three)
		}
	}
	return e
}

func TestRefusedDuplicateStaysUndecided(t *testing.T) {
	future := time.Hour.Microseconds()
	for overwrites := int64(1); overwrites <= 2*RingSize; overwrites++ {
		clock := testClock()
		clock.See(at(future))
		c := NewPut(clock, DefaultTiming(), newValue("new"))
		e := want(t, c.Start(three), Send)

		var replica State
		Handle(&replica, Tag{}, *e.Request) // the answer is lost
		for i := range overwrites {
			tag := at(future + 10 + i)
			Handle(&replica, Tag{}, Request{Kind: Apply, Row: Row{Tag: tag, Op: tag, Value: newValue("other")}})
		}

		refusal, _, _ := Handle(&replica, at(future+100), *e.Request)
		for member := range 3 {
			c.Answer(e.Round, member, &refusal)
		}
		wantEnd(t, c, c.Expire(), Indeterminate)
	}
}
