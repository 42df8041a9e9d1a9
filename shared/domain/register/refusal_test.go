package register

import "testing"

// runWithFull plays an operation on replicas of which the full ones refuse every value that they lack.
func runWithFull(c *Coordinator, cfg Config, replicas []State, full Set) Result {
	for e := c.Start(cfg); e.Do != Finish; {
		if e.Do == Pause {
			e = c.Resume(cfg)
			continue
		}

		round := e.Round
		q := *e.Request
		e = Effect{}
		for i := len(replicas) - 1; e.Do == Wait; i-- {
			if full.Has(i) && q.Kind.Writes() && q.Row.Op != replicas[i].Op {
				e = c.Fail(round, i, Refusing)
				continue
			}
			reply, _, _ := Handle(&replicas[i], Tag{}, q)
			e = c.Answer(round, i, &reply)
		}
	}
	return c.Result()
}

func TestFullReplicasBlockNeitherReadsNorCopies(t *testing.T) {
	older, newer := State{Row: held(1, "older").Row}, State{Row: held(2, "newer").Row}
	for name, c := range map[string]struct {
		operation func(*Clock, Timing) *Coordinator
		sets      []Set
		full      Set
		status    Status
		op        Tag
	}{
		"a read":                      {NewGet, []Set{0b0111}, 0b0011, OK, older.Op},
		"one full replica stays":      {NewRecommit, []Set{0b0111, 0b1101}, 0b0011, OK, newer.Op},
		"both full replicas stay":     {NewRecommit, []Set{0b0111, 0b1011}, 0b0011, OK, older.Op},
		"the new replica is full too": {NewRecommit, []Set{0b0100, 0b1101}, 0b1011, Rejected, Tag{}},
	} {
		cfg := Config{Epoch: 1, Members: 2 + len(c.sets), Sets: c.sets}
		replicas := []State{older, older, newer, {}}[:cfg.Members]
		if got := runWithFull(c.operation(testClock(), DefaultTiming()), cfg, replicas, c.full); got.Status != c.status || got.Row.Op != c.op {
			t.Errorf("%s: got status %d with %v, want %d with %v", name, got.Status, got.Row.Op, c.status, c.op)
		}
	}
}
