package register

import (
	"fmt"
	"strings"
	"testing"
)

// TestReplicaInvariantsDetectFaults falsifies a correct write in one way per invariant.
func TestReplicaInvariantsDetectFaults(t *testing.T) {
	old := State{Row: held(5, "old").Row}
	correct := transition{before: old, after: old, request: Request{Kind: Apply, Row: held(7, "new").Row}}
	correct.reply, correct.change, _ = Handle(&correct.after, Tag{}, correct.request)

	for invariant, falsify := range map[string]func(*transition){
		"low mark never decreases": func(x *transition) { x.lowBefore = at(1) },
		"floor never decrease":     func(x *transition) { x.before.Tag = at(8) },
		"every change is reported": func(x *transition) { x.change = Unchanged },
		"a promise is recorded":    func(x *transition) { x.reply.Code = Promised },
		"acknowledged write":       func(x *transition) { x.after = old },
		"only one value":           func(x *transition) { x.before.Tag = at(7) },
		"below the low mark":       func(x *transition) { x.lowBefore, x.lowAfter = at(8), at(8) },
		"below a promise":          func(x *transition) { x.before.Promised, x.after.Promised = at(8), at(8) },
		"only its base":            func(x *transition) { x.request.Kind = Swap },
		"counts as seen":           func(x *transition) { x.after.Ring = nil },
		"bounded and sorted":       func(x *transition) { x.after.Ring = []Accepted{{Op: at(5)}, {Op: at(4)}} },
		"only a tombstone":         func(x *transition) { x.change = Forgotten },
		"the low mark covers": func(x *transition) {
			x.before.Value = nil
			x.change = Forgotten
		},
	} {
		faulty := correct
		falsify(&faulty)
		if got := faulty.brokenInvariant(); !strings.Contains(got, invariant) {
			t.Errorf("broken invariant: got %q, want one with %q", got, invariant)
		}
	}
}

// TestCoordinatorInvariantsDetectFaults forces a forbidden step after one promise of three.
func TestCoordinatorInvariantsDetectFaults(t *testing.T) {
	row := held(5, "uncommitted").Row
	for invariant, step := range map[string]func(*Coordinator){
		"a quorum has promised": func(c *Coordinator) { c.write() },
		"a committed value":     func(c *Coordinator) { c.build(row) },
		"stored at a quorum":    func(c *Coordinator) { c.finish(OK, row) },
		"above every tag": func(c *Coordinator) {
			c.req.Ballot = at(4)
			c.send(preparing, Nobody)
		},
		"the promised ballot": func(c *Coordinator) {
			c.replies[1] = c.replies[0]
			c.carry(recommitting, row)
		},
		"only a write proposes": func(c *Coordinator) {
			c.intent = get
			c.write()
		},
		"learned from a quorum": func(c *Coordinator) {
			c.sent = true
			c.finish(OK, row)
		},
		"reported as not executed": func(c *Coordinator) {
			c.sent = true
			c.finish(Unavailable, Row{})
		},
	} {
		t.Run(invariant, func(t *testing.T) {
			c := NewUpdate(testClock(), DefaultTiming(), func(Row) (*Value, error) { return newValue("new"), nil })
			c.Answer(c.Start(three).Round, 0, promised(row, false))

			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, invariant) {
					t.Errorf("panic: got %q, want one with %q", got, invariant)
				}
			}()
			step(c)
		})
	}
}
