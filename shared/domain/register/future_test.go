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
	wantEnd(t, c, runAgainst(c, c.Start(three), make([]State, 3), low, low, low), OK)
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
	wantEnd(t, c, runAgainst(c, e, []State{replica, replica}, Tag{}, Tag{}), Indeterminate)
}

// The collector has raised the low marks of two replicas. The third is slower: it accepts the write, and
// is the last to answer each request.
func TestWriteRacesWithFutureLowMark(t *testing.T) {
	future := (365 * 24 * time.Hour).Microseconds()
	for name, newWrite := range map[string]func(*Clock) *Coordinator{
		"unconditional": func(clock *Clock) *Coordinator { return NewPut(clock, DefaultTiming(), newValue("new")) },
		"conditional": func(clock *Clock) *Coordinator {
			return NewUpdate(clock, DefaultTiming(), func(Row) (*Value, error) { return newValue("new"), nil })
		},
	} {
		t.Run(name, func(t *testing.T) {
			clock := testClock()
			clock.See(at(future))
			c := newWrite(clock)
			replicas := make([]State, 3)

			e := c.Start(three)
			if e.Request.Kind == Prepare {
				e = runRound(c, e, replicas, make([]Tag, 3))
			}
			op := e.Request.Row.Op

			wantEnd(t, c, runAgainst(c, e, replicas, at(future+100), at(future+100), Tag{}), OK)
			for i, r := range replicas {
				if r.Op != op {
					t.Errorf("replica %d has the operation %v, want %v", i, r.Op, op)
				}
			}
		})
	}
}

// The only replica that has accepted a write stops answering. The write must not wait until its deadline.
func TestWriteBelowFutureLowMarkWaitsOneRoundForItsAcceptor(t *testing.T) {
	future := (365 * 24 * time.Hour).Microseconds()
	clock := testClock()
	clock.See(at(future))
	c := NewUpdate(clock, DefaultTiming(), func(Row) (*Value, error) { return newValue("new"), nil })
	replicas, lows := make([]State, 3), []Tag{at(future + 100), at(future + 100), {}}

	e := runRound(c, c.Start(three), replicas, make([]Tag, 3))
	e = runRound(c, e, replicas, lows)
	wantEnd(t, c, runRound(c, e, replicas[:2], lows), Indeterminate)
}

// A competing write wins between a conditional write's Prepare and its Apply. Meanwhile the collection of
// other rows raises the low marks above both.
func TestOutbidWriteBelowFutureLowMark(t *testing.T) {
	future := (365 * 24 * time.Hour).Microseconds()
	replicas := make([]State, 3)
	overwrite := func(tag Tag) {
		for i := range replicas {
			Handle(&replicas[i], Tag{}, Request{Kind: Apply, Row: Row{Tag: tag, Op: tag, Value: newValue("other")}})
		}
	}
	overwrite(at(future))

	clock := testClock()
	clock.See(at(future))
	c := NewUpdate(clock, DefaultTiming(), func(Row) (*Value, error) { return newValue("new"), nil })
	e := runRound(c, c.Start(three), replicas, make([]Tag, 3))

	overwrite(at(future + 10))
	e = runRound(c, e, replicas, make([]Tag, 3))
	low := at(future + 100)
	wantEnd(t, c, runAgainst(c, e, replicas, low, low, low), OK)
}

// A row that was collected and written again has lost its history, so it may have held the operation.
func TestRecreatedRowDoubtsOperationsBelowItsLowMark(t *testing.T) {
	var row State
	write := func(low, tag Tag, v *Value) {
		Handle(&row, low, Request{Kind: Apply, Row: Row{Tag: tag, Op: tag, Value: v}})
	}
	write(Tag{}, at(1), newValue("old"))
	write(Tag{}, at(2), newValue("asked for"))
	write(Tag{}, at(3), nil)
	_, _, low := Handle(&row, Tag{}, Request{Kind: Forget, Row: Row{Tag: at(3)}, Low: at(3)})

	// An old operation returns under a new tag, and is replaced.
	Handle(&row, low, Request{Kind: Apply, Row: Row{Tag: at(4), Op: at(1), Value: newValue("old")}})
	write(low, at(5), newValue("new"))

	if reply, _, _ := Handle(&row, low, Request{Kind: Prepare, Ballot: at(6), AskOp: at(2)}); !reply.Seen {
		t.Errorf("the reply is %+v, want the operation to count as seen", reply)
	}
}

// runAgainst continues an operation on three replicas, of which only the given ones answer. Each has its
// own low mark.
func runAgainst(c *Coordinator, e Effect, replicas []State, lows ...Tag) Effect {
	for e.Do == Send {
		e = runRound(c, e, replicas, lows)
	}
	return e
}

// runRound delivers one request to the replicas in order, and returns the next request or the end.
func runRound(c *Coordinator, e Effect, replicas []State, lows []Tag) Effect {
	round, request := e.Round, *e.Request
	for i := range replicas {
		reply, _, _ := Handle(&replicas[i], lows[i], request)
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

// A gateway whose clock is ahead overwrites the row between two deliveries of a write, so often that the
// replicas no longer know the write.
func TestResentWriteBelowFutureTagsIsNotRepeated(t *testing.T) {
	future := time.Hour.Microseconds()
	c := NewPut(testClock(), DefaultTiming(), newValue("new"))
	e := want(t, c.Start(three), Send)
	round, request := e.Round, *e.Request

	replicas := make([]State, 3)
	for member := range replicas {
		Handle(&replicas[member], Tag{}, request) // the answer is lost
		for i := range int64(RingSize + 1) {
			tag := at(future + i)
			Handle(&replicas[member], Tag{}, Request{Kind: Apply, Row: Row{Tag: tag, Op: tag, Value: newValue("other")}})
		}

		refusal, _, _ := Handle(&replicas[member], Tag{}, request)
		refusal.Resent = true
		if next := c.Answer(round, member, &refusal); next.Do != Wait {
			e = next
		}
	}

	if e.Do == Pause {
		e = c.Resume(three)
	}
	runAgainst(c, e, replicas, Tag{}, Tag{}, Tag{})
	for member, r := range replicas {
		if got := string(r.Value.Head); got != "other" {
			t.Errorf("replica %d: got the value %q, want the last overwrite", member, got)
		}
	}
}
