package register

import "slices"

// This file determines whether a write succeeded when its coordinator retries the write with a
// Prepare, and finds that the row holds the value of a different write. Either the write was
// committed and later overwritten, or the write is dead: it was never committed and never will be.
// In this file, "the operation" is the coordinator's own write, and a "member" is a replica of the
// row. A Tag serves as the Paxos ballot under which a replica accepts a value.

// dead reports whether the replies prove that the coordinator's write was never committed and never
// will be. The proof is possible only in the layout epoch of the write's first Apply request, or in
// the next epoch. After more layout changes, a replica that accepted the write may have joined and
// left again.
func (c *Coordinator) dead() bool {
	_, unseen := c.promisersBySeen()
	return c.adjacent() && c.cfg.dead(unseen) || c.committedUnderNoTag(0)
}

// undecidable reports whether waiting for the remaining replies to the Prepare is pointless,
// because these replies could not prove that the coordinator's write was never committed. A replica
// that reports having seen the write never retracts that answer.
func (c *Coordinator) undecidable() bool {
	seen, _ := c.promisersBySeen()
	return (!c.adjacent() || !c.cfg.dead(^seen)) && !c.committedUnderNoTag(^c.answered(Promised))
}

// maxUndecidedRounds limits the extra rounds that a coordinator spends on an unconditional write
// with an unknown outcome. In these rounds the coordinator checks whether a later write has made
// the outcome irrelevant: see overtakenBy.
const maxUndecidedRounds = 16

// overtakenBy reports whether the coordinator's unconditional write can be acknowledged even if it
// was never committed, because the committed value of the given row has superseded the write. The
// coordinator's write is then linearized immediately before the superseding write, so no reader
// could have observed it. The superseding write must meet three conditions:
//   - The superseding write was unconditional too, since a conditional write depends on the
//     previous value.
//   - The superseding write took effect after the coordinator's write began.
//   - The superseding write has a higher ballot than every ballot under which a replica may still
//     hold the coordinator's write.
func (c *Coordinator) overtakenBy(row Row) bool {
	since := row.Tag
	if row.Tag.Seq == 0 {
		since = row.Op // the value was rewritten, possibly many times, so use its original ballot
	}
	blind := row.Op.Seq == 1 || row.Op == row.Tag
	return blind && c.intent == put && c.cfg.Epoch == c.first &&
		!c.heardOf.IsZero() && c.heardOf.Less(since) && c.applied.Less(row.Tag)
}

// replacedAt checks whether the coordinator's write was committed before another value replaced it.
// The result `done` is true if a quorum accepted the write under a single ballot, in the layout
// epoch in which the write was first sent. The result `at` is the ballot of that quorum. If no such
// quorum is known, the result `open` reports whether the replicas that have not answered the
// Prepare yet could still complete one.
func (c *Coordinator) replacedAt() (at Tag, done, open bool) {
	if c.cfg.Epoch != c.first {
		return Tag{}, false, false
	}
	missing := ^c.answered(Promised)
	for _, t := range c.traces.tags {
		if c.cfg.quorum(t.acceptedBy) || c.without&ruleQuorumReplaced != 0 && t.acceptedBy != 0 {
			return t.tag, true, false
		}
		open = open || c.cfg.quorum(t.acceptedBy|missing)
	}
	return Tag{}, false, open
}

// mayBeCurrent reports whether the coordinator's write is newer than the given row, which is the highest
// among the promises, and a replica that has acknowledged the write has not promised yet. That replica's
// promise may let the coordinator complete the write, even if all others doubt it because of a low mark.
func (c *Coordinator) mayBeCurrent(row Row) bool {
	return c.cfg.Epoch == c.first && row.Tag.Less(c.applied) && c.acceptors&^c.answered(Promised) != 0
}

// adjacent reports whether the layout has changed at most once since the coordinator sent its first
// Apply request.
func (c *Coordinator) adjacent() bool {
	return c.cfg.Epoch == c.first || c.cfg.Epoch == c.first+1
}

// promisersBySeen splits the replicas that answered the Prepare with a promise into two sets, by
// whether they may have accepted the coordinator's write. Ballots below c.settled are ignored,
// because the coordinator has already proven that its write can never be committed under such a
// ballot.
func (c *Coordinator) promisersBySeen() (seen, unseen Set) {
	for i := range c.replies {
		switch r := &c.replies[i]; {
		case r.Code != Promised:
		case r.Seen && (r.SeenAt.IsZero() || !r.SeenAt.Less(c.settled)):
			seen |= 1 << i
		default:
			unseen |= 1 << i
		}
	}
	return seen, unseen
}

// traces collects the ballots (Tags) under which replicas report having accepted the coordinator's
// write. Ballots below Coordinator.settled are ignored, because the write is known not to be
// committed under such a ballot.
//
// A write may have been committed under a ballot that the write's own coordinator chose. A write
// may also have been committed by another coordinator, which found the value on a minority of the
// replicas and rewrote it under a new ballot.
//
// The collected ballots cover commits by either coordinator. Suppose that a quorum accepted the
// write under a ballot T below the current ballot. Quorums intersect, so at least one replica of
// the accepting quorum answers the Prepare. That replica reports either T, or a higher ballot under
// which it accepted the write later. If another coordinator chose the higher ballot, that ballot is
// at least as good evidence of a commit as T. If this coordinator chose the higher ballot in an
// earlier attempt, the same argument applies to the replies of that attempt. The argument requires
// that the replicas still remember the write, and that the layout epoch has not changed.
type traces struct {
	tags []trace
	gaps []gap
	// incomplete is set if, in any Prepare round, so many replicas had forgotten the coordinator's
	// write that a ballot under which the write was committed may have gone unreported.
	incomplete bool
}

// trace is a ballot under which the coordinator's write was accepted. acceptedBy holds the replicas
// that are known to have accepted the write under this ballot. Other replicas may have accepted the
// write under the same ballot too.
type trace struct {
	tag        Tag
	acceptedBy Set
}

// gap records an open interval of ballots under which a replica never accepted the coordinator's
// write. The lower bound is a ballot under which the replica accepted the write, or the zero Tag.
// The upper bound is either the next ballot under which the replica accepted the write, or, if
// there is none, a ballot that the replica promised afterwards.
type gap struct {
	member        int
	after, before Tag
}

// forTag returns the trace for the given ballot, and creates the trace if necessary.
func (t *traces) forTag(tag Tag) *trace {
	i := slices.IndexFunc(t.tags, func(one trace) bool { return one.tag == tag })
	if i < 0 {
		i = len(t.tags)
		t.tags = append(t.tags, trace{tag: tag})
	}
	return &t.tags[i]
}

// allBelow reports whether all recorded ballots are below the given ballot.
func (t *traces) allBelow(tag Tag) bool {
	return !slices.ContainsFunc(t.tags, func(one trace) bool { return !one.tag.Less(tag) })
}

// record adds the information from the replies to the current Prepare: the ballots under which each
// replica accepted the write, and the intervals in which it did not.
func (t *traces) record(c *Coordinator) {
	for i := range c.replies {
		r := &c.replies[i]
		if r.Code != Promised || r.Seen && r.SeenAt.IsZero() {
			continue
		}

		t.addGap(i, r.SeenAt, c.ballot)
		for at, rest := r.SeenAt, r.Earlier; !at.IsZero(); at, rest = rest[0], rest[1:] {
			if !at.Less(c.settled) && c.without&ruleOthersTags == 0 {
				t.forTag(at).acceptedBy |= 1 << i
			}
			if firstTag(c.op, at) || len(rest) == 0 && c.without&ruleEarlierTags != 0 {
				rest = []Tag{{}}
			}
			if len(rest) == 0 {
				break // the replica may have forgotten earlier ballots
			}
			t.addGap(i, rest[0], at)
		}
	}
}

// addGap records an interval of ballots under which a replica never accepted the write, unless the
// interval is already known.
func (t *traces) addGap(member int, after, before Tag) {
	if g := (gap{member, after, before}); !slices.Contains(t.gaps, g) {
		t.gaps = append(t.gaps, g)
	}
}

// mayHideQuorum reports whether another coordinator may have committed this coordinator's write
// under a ballot that no reply mentions. Such a commit is possible if the replicas that have not
// promised, or have forgotten the write, form a quorum. The replicas in the given set are assumed
// never to have seen the write.
func (c *Coordinator) mayHideQuorum(silent Set) bool {
	unknown := ^(c.answered(Promised) | silent)
	for i := range c.replies {
		if r := &c.replies[i]; r.Code == Promised && r.Seen && r.SeenAt.IsZero() {
			unknown |= 1 << i
		}
	}
	return c.cfg.quorum(unknown)
}

// committedUnderNoTag reports whether the replies rule out a quorum for every ballot under which
// the coordinator's write was accepted. If so, the write has not been committed, and never will be
// under a ballot below the current one. The replicas in the given set are assumed never to have
// seen the write.
func (c *Coordinator) committedUnderNoTag(silent Set) bool {
	if c.cfg.Epoch != c.first || c.traces.incomplete || c.mayHideQuorum(silent) {
		return false
	}
	return !slices.ContainsFunc(c.traces.tags, func(t trace) bool {
		never := silent &^ t.acceptedBy
		for _, g := range c.traces.gaps {
			if g.after.Less(t.tag) && t.tag.Less(g.before) {
				never |= 1 << g.member
			}
		}
		return c.cfg.quorum(^never)
	})
}
