package outbox

import (
	"cmp"
	"context"
	"time"
)

// Handler delivers the entries of a Consumer to their destination.
type Handler interface {
	// Deliver delivers a page of entries, in order for each object, and removes the delivered entries
	// with Queue.Take. Entries that were not removed are passed to Deliver again later.
	Deliver(ctx context.Context, entries []Entry) Outcome
	// HandleGap reacts to changes that a full outbox has dropped. The record of dropped changes is
	// cleared if HandleGap returns nil.
	HandleGap(ctx context.Context, gap Gap) error
}

// Outcome is the result of delivering a page.
type Outcome struct {
	// Removed counts the entries that were delivered and removed. Err is the reason why the other
	// entries were not delivered.
	Removed int
	Err     error
	// Stop ends the current pass over the outbox. Resume is the key at which the next pass starts if
	// the current pass ends with this page, so that objects which always fail cannot block the
	// objects after them.
	Stop   bool
	Resume string
}

// Consumer drains a Queue, one page at a time. A Consumer's state is only a hint, so another
// process can take over at any time. It is not safe for concurrent use.
type Consumer struct {
	Queue *Queue
	// GapAfter is how long the record of dropped changes must stay unchanged before it is handled.
	// Outside tests, the field equals the constant GapAfter.
	GapAfter time.Duration

	resume  string
	gap     Gap // unchanged since gapSeen
	gapSeen time.Time
}

// Pass hands every pending entry to h, unless h stops the pass. A pass that resumes at a key wraps
// around and then covers the whole outbox. Pass returns the number of removed entries, whether the
// outbox had dropped changes, and the last error.
func (c *Consumer) Pass(ctx context.Context, h Handler) (removed int, hadGap bool, failed error) {
	from, fromStart := c.resume, c.resume == ""
	for {
		batch, err := c.Queue.Next(ctx, from)
		if err != nil {
			return removed, hadGap, err
		}

		var o Outcome
		if len(batch.Entries) > 0 {
			o = h.Deliver(ctx, batch.Entries)
		}

		removed = removed + o.Removed
		hadGap = hadGap || batch.Gap
		failed = cmp.Or(o.Err, failed)
		c.resume = o.Resume
		if from = batch.Next; o.Stop || from == "" && fromStart {
			break
		}
		fromStart = fromStart || from == ""
	}

	if hadGap && failed == nil {
		failed = c.closeGap(ctx, h)
	}
	return removed, hadGap, failed
}

// closeGap calls h.HandleGap once writers have stopped dropping changes, and then clears the record
// of dropped changes.
func (c *Consumer) closeGap(ctx context.Context, h Handler) error {
	gap, err := c.Queue.Gap(ctx)
	if err != nil {
		return err
	}
	if gap != c.gap {
		c.gap = gap
		c.gapSeen = time.Now()
	}
	if time.Since(c.gapSeen) < c.GapAfter {
		return nil
	}

	if err := h.HandleGap(ctx, gap); err != nil {
		return err
	}
	return c.Queue.Mended(ctx, gap)
}
