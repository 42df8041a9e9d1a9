package register

import (
	"slices"

	"hangar.example/hangar.git/internal/invariant"
)

// checkInvariants is true in tests and in the servers that they start. A broken invariant panics at the
// step that breaks it, whereas a linearizability checker notices only if a client observes the result.
var checkInvariants = invariant.Enabled()

// transition is the effect of one request on a replica's row.
type transition struct {
	before, after       State
	lowBefore, lowAfter Tag
	request             Request
	reply               Reply
	change              Change
}

// handleChecked is Handle with invariant checks.
func handleChecked(st *State, low Tag, q *Request) (Reply, Change, Tag) {
	t := transition{before: *st, lowBefore: low, request: *q}
	t.reply, t.change, t.lowAfter = handle(st, low, q)
	t.after = *st

	if broken := t.brokenInvariant(); broken != "" && lifted == 0 {
		invariant.Broken("register: %s (request kind %d, tag %v before, %v after)", broken, q.Kind, t.before.Tag, t.after.Tag)
	}
	return t.reply, t.change, t.lowAfter
}

// brokenInvariant returns the first replica invariant that t breaks, or "".
func (t *transition) brokenInvariant() string {
	before, after, q := &t.before, &t.after, &t.request
	switch {
	case t.lowAfter.Less(t.lowBefore):
		return "the low mark never decreases"
	case t.change == Forgotten:
		return t.brokenByForget()
	case after.Tag.Less(before.Tag), after.Promised.Less(before.Promised), after.Floor.Less(before.Floor):
		return "the tag, the promise and the floor never decrease"
	case after.Row != before.Row && t.change != RowReplaced, after.Promised != before.Promised && t.change == Unchanged:
		return "every change is reported, so that it is persisted"
	case t.reply.Code == Promised && (after.Promised != q.Ballot || t.reply.Row != after.Row):
		return "a promise is recorded, and returns the current row"
	case t.reply.Code == Done && after.Tag != q.Row.Tag:
		return "an acknowledged write is stored"
	case t.change == RowReplaced:
		return t.brokenByWrite()
	}
	return ""
}

func (t *transition) brokenByWrite() string {
	before, after, q := &t.before, &t.after, &t.request
	remembered, _ := after.seen(before.Op, t.lowAfter)
	switch {
	case after.Tag == before.Tag:
		return "a tag has only one value"
	case after.Tag.Less(t.lowBefore):
		return "nothing is accepted below the low mark"
	case after.Tag.Less(before.Promised) && !q.Chosen:
		return "only a committed value is accepted below a promise"
	case q.Kind == Swap && q.Ballot != before.Tag:
		return "a Swap replaces only its base"
	case !before.Op.IsZero() && !remembered:
		return "a replaced operation still counts as seen"
	case len(after.Ring) > RingSize, !slices.IsSortedFunc(after.Ring, func(a, b Accepted) int { return a.Op.Compare(b.Op) }):
		return "the list of replaced operations is bounded and sorted"
	}
	return ""
}

func (t *transition) brokenByForget() string {
	switch {
	case t.before.Value != nil:
		return "only a tombstone is removed"
	case t.lowAfter.Less(t.before.Tag), t.lowAfter.Less(t.before.Promised):
		return "the low mark covers the tag and the promise of a removed row"
	}
	return ""
}

// checksInvariants is false for a coordinator with a disabled rule. The tests that disable rules
// show that the linearizability checker finds the fault without help.
func (c *Coordinator) checksInvariants() bool { return checkInvariants && c.without == 0 }

func (c *Coordinator) assert(holds bool, claim string) {
	if !holds {
		invariant.Broken("register: %s (round %d, ballot %v)", claim, c.round, c.ballot)
	}
}

// checkSend checks the next request, c.req, against the replies of the round that is ending.
func (c *Coordinator) checkSend() {
	q := &c.req
	c.assert(!q.Own || c.intent == put || c.intent == update, "only a write proposes a new value")

	if q.Kind == Prepare {
		c.assert(c.high.Less(q.Ballot), "a ballot is above every tag that was reported")
	}
	if q.Kind.Writes() && c.phase == preparing {
		c.assert(c.cfg.quorum(c.answered(Promised)), "a ballot is used only after a quorum has promised it")
		c.assert(firstTag(c.ballot, q.Row.Tag), "a write after Prepare carries the promised ballot")
	}
}

// checkBase checks the row from which a result or a new value is about to be derived.
func (c *Coordinator) checkBase(base Row) {
	c.assert(c.enough(c.holdersOf(base.Tag)), "a decision is based on a committed value")
}

// checkFinish checks a result against the replies of the last round.
func (c *Coordinator) checkFinish(s Status, row Row) {
	switch {
	case s == Rejected || s == Unavailable:
		c.assert(!c.sent, "a write that may have been accepted is never reported as not executed")
	case s != OK || c.readsOne():
	case c.sent && c.phase == preparing: // the write has been replaced since, or completed by others
		c.assert(c.cfg.quorum(c.answered(Promised)), "the outcome of a write is learned from a quorum")
	default:
		c.assert(c.enough(c.holdersOf(row.Tag)), "a returned row is stored at a quorum")
	}
}

// holdersOf returns the replicas that have reported or accepted a tag in the current round.
func (c *Coordinator) holdersOf(tag Tag) (holders Set) {
	for i := range c.replies {
		r := &c.replies[i]
		reported := (r.Code == Held || r.Code == Promised) && r.Row.Tag == tag
		accepted := r.Code == Done && c.req.Row.Tag == tag
		if reported || accepted {
			holders |= 1 << i
		}
	}
	return holders
}
