package register

// A full replica still promises, but refuses values that it lacks. This file keeps such replicas from
// blocking reads and the layout change that would give them space.

// copied reports whether a copy has reached enough replicas. A majority of the last set must have
// stored it, because every later quorum includes one of them. Replicas of the old set may refuse:
// no client learns the value from the copy, so an aborted change need not keep it.
func (c *Coordinator) copied(done Set) bool {
	last := c.cfg.Sets[len(c.cfg.Sets)-1]
	return (last&done).Len() > last.Len()/2 && c.cfg.quorum(done|c.refusing)
}

// narrow prepares one more attempt after a whole quorum has refused a write-back. The value is then
// usually left over from a write that the same replicas refused. The next Prepare listens only to
// them, as if the other replies were lost, and so finds the value that they already store.
func (c *Coordinator) narrow() bool {
	if c.narrowed || c.sent || c.intent == repair || !c.req.Carried || !c.cfg.quorum(c.refusing) {
		return false
	}

	c.narrowed = true
	c.allBodies = true
	c.ignored = (1<<c.cfg.Members - 1) &^ c.refusing
	return true
}
