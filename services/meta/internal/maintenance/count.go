// Package maintenance has the workers that keep a metadata node's local data in shape: its
// counters, its listing index, and the files of its journal and bodies.
package maintenance

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// countRetry is the delay before the worker checks whether a recount has succeeded.
	countRetry = time.Second
	// totalsInterval is how often the worker checks whether the node's summed counters must be
	// computed again, for example after corruption was repaired or space was freed on a full disk.
	totalsInterval = time.Minute
)

// Counter sums the node's counters for statistics, and recounts the rows of each partition
// after a partition split. A layout change waits for the recount.
type Counter struct {
	rows *table.Table
	Work *work.Worker
	wake chan struct{} // signals a layout change; capacity 1
}

// NewCounter registers the worker.
func NewCounter(set *work.Set, rows *table.Table) (*Counter, error) {
	w, err := set.Worker(work.WorkerOptions{Name: "count", Tranquility: "0"})
	return &Counter{rows, w, make(chan struct{}, 1)}, err
}

// Wake tells the worker that the layout has changed.
func (c *Counter) Wake() { patience.Wake(c.wake) }

// Run computes totals and recounts rows as needed, until ctx ends.
func (c *Counter) Run(ctx context.Context) error {
	total := c.Work.Reporting(func(ctx context.Context) error { return c.rows.Total(ctx, c.Work.Rest) })
	recount := c.Work.Reporting(func(ctx context.Context) error {
		_, err := c.rows.Recount(ctx, table.Sums, c.Work.Rest)
		return err
	})

	var pause time.Duration
	when := work.Schedule{Period: totalsInterval, Prompt: true, Wake: c.wake, Pause: func(time.Duration) time.Duration { return pause }}
	return c.Work.Repeat(ctx, when, func(ctx context.Context) (err error) {
		pause = totalsInterval
		if _, unknown := c.rows.Held(); unknown != nil {
			err = total(ctx)
		}
		if !c.rows.Counted() {
			err = errors.Join(err, recount(ctx))
			pause = countRetry
		}
		return err
	})
}
