package register

// NewSummaryGet returns a linearizable read that may end with Result.Summary instead of the row's
// body. If the replicas disagree, it fetches the whole body and writes that back, like any read.
func NewSummaryGet(clock *Clock, t Timing) *Coordinator {
	c := NewGet(clock, t)
	c.summarize = true
	return c
}

// summaryFrom returns the summary that one of the given replicas has sent in this round, or nil.
func (c *Coordinator) summaryFrom(holders Set) []byte {
	for i := range c.replies {
		if c.summarize && holders.Has(i) && c.replies[i].Summary != nil {
			return c.replies[i].Summary
		}
	}
	return nil
}

func (c *Coordinator) finishWithSummary(row Row, holders Set) Effect {
	c.result.Summary = c.summaryFrom(holders)
	return c.finish(OK, row)
}
