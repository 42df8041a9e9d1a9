package register

// onRead: a quorum that agrees on the highest tag answers the read; otherwise
// the highest row is written back, so that a later read cannot miss it.
func (c *Coordinator) onRead(over bool) Effect {
	held := c.answered(Held)
	if !c.cfg.quorum(held) {
		if over || c.cfg.blocked(c.heard&^held) {
			return c.lost()
		}
		return Effect{}
	}
	row, holders, whole := c.highest(held)
	agreed := c.cfg.quorum(holders) || c.without&ruleWriteBack != 0
	switch {
	case agreed && whole:
		return c.finish(OK, row)
	case agreed && c.summaryFrom(holders) != nil:
		return c.finishWithSummary(row, holders)
	case !over && (!agreed || !c.heard.Has(c.ask)):
		return c.straggler()
	case whole:
		return c.carry(repairing, row)
	case c.rereads < 2:
		c.rereads++
		c.summarize = c.summarize && agreed // a write-back needs the whole body
		return c.read(holders.lowest())
	default:
		c.allBodies = true
		return c.lost()
	}
}

// onSole: what the only member there is holds is committed, and it can tell by
// itself whether that is still so when the value comes that rests on it. So a
// conditional write needs no promise, unless another one gets in between.
func (c *Coordinator) onSole() Effect {
	r := &c.replies[0]
	if r.Code != Held || r.BodyOmitted {
		return c.lost()
	}
	base := r.Row
	c.ballot = c.clock.Next(c.high)
	e := c.build(base)
	if e.Do == Send {
		c.req.Kind, c.req.Ballot = Swap, base.Tag
	}
	return e
}

// onPrepare: with a quorum of promises, nothing below the ballot can commit
// any more, and what might have been committed is among the answers.
func (c *Coordinator) onPrepare(over bool) Effect {
	promised := c.answered(Promised)
	if !c.cfg.quorum(promised) {
		if over || c.cfg.blocked(c.heard&^promised) {
			return c.lost()
		}
		return Effect{}
	}
	row, holders, whole := c.highest(promised)
	committed := c.cfg.quorum(holders)
	if c.intent == repair {
		return c.onPromises(row, holders, whole, over)
	}
	if c.sent {
		c.traces.record(c)
	}
	if over {
		c.acceptors &= promised | c.answered(Refused)
	}
	mine := c.sent && row.Op == c.op
	dead := c.sent && !mine && c.dead()
	if c.without&ruleFate != 0 {
		mine, dead = false, true
	}
	needsBase := c.intent != put
	if c.sent && !mine && !dead {
		at, done, open := c.replacedAt()
		open = open || c.mayBeCurrent(row)
		switch {
		case done:
			return c.finish(OK, Row{Tag: at, Op: c.op, Value: c.value})
		case committed && c.overtakenBy(row):
			return c.finish(OK, Row{Tag: c.applied, Op: c.op, Value: c.value})
		case !open && c.undecidable() && c.intent == put && !committed && !over:
			return c.straggler() // which may show that the row is committed
		case !open && c.undecidable() && c.intent == put && c.undecidedRounds < maxUndecidedRounds:
			c.undecidedRounds++
			return c.lost()
		case !open && c.undecidable():
			return c.finish(Indeterminate, Row{})
		case over:
			return c.lost()
		default:
			return Effect{} // a further answer may decide it
		}
	}
	if !over && !mine && needsBase && (!committed || !whole) {
		return c.straggler()
	}
	switch {
	case mine && committed:
		return c.finish(OK, row)
	case mine:
		c.mine, c.applied = true, c.ballot
		c.traces.incomplete = c.traces.incomplete || c.mayHideQuorum(0)
		e := c.carry(recommitting, Row{Tag: c.ballot, Op: row.Op, Value: c.value})
		c.req.Own, c.req.Carried = true, false
		e.Minority = Minority{} // the request brings its notes
		return e
	case needsBase && !whole:
		c.allBodies = true
		return c.pause(Effect{})
	}
	if dead && committed && c.applied.Less(row.Tag) && c.traces.allBelow(row.Tag) {
		c.renew()
	}
	return c.onBase(row, committed)
}

// renew forgets the own operation, which was never committed: every quorum has a member
// now that holds something higher than what may be left of it. What is written next has
// a name that members have not begun to forget.
func (c *Coordinator) renew() { c.sent, c.applies, c.traces = false, 0, traces{} }

// onBase: the own operation does not exist below the ballot. Whatever rests on
// the row found needs it committed first; a blind write does not.
func (c *Coordinator) onBase(row Row, committed bool) Effect {
	if c.intent == put {
		return c.write()
	}
	if c.skipUnwritten && row.Tag.IsZero() {
		return c.finish(OK, row)
	}
	if c.intent == recommit || !committed && c.without&ruleCommittedBase == 0 {
		row.Tag = c.ballot
		return c.carry(recommitting, row)
	}
	return c.build(row)
}

// build ends a read or a copy, or decides a conditional write, on a committed base.
func (c *Coordinator) build(base Row) Effect {
	if c.checksInvariants() {
		c.checkBase(base)
	}

	if c.intent != update {
		return c.finish(OK, base)
	}
	// A minority may still hold an earlier attempt of this operation that was
	// decided on the same base and could be carried on by others. So the same
	// base always gets the same value.
	if !c.decided || c.baseOp != base.Op {
		v, err := c.decide(base)
		if err != nil {
			c.result.Err = err
			return c.finish(Declined, base)
		}
		c.value, c.decided, c.baseOp = v, true, base.Op
	}
	return c.write()
}

// write proposes the own value at the ballot. A blind write is named by its tag, so that others
// see what it is: see overtakenBy.
func (c *Coordinator) write() Effect {
	c.settled, c.traces = c.ballot, traces{}
	row := Row{Tag: c.ballot, Op: c.op, Value: c.value}
	row.Tag.Seq = 1
	switch {
	case c.sent:
	case c.intent == put:
		row.Op = row.Tag
	default:
		row.Op = c.ballot
	}
	return c.apply(applying, row)
}
