package meta

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/patience"
)

const (
	// countRetry is the delay before the worker checks whether a recount has succeeded.
	countRetry = time.Second
	// totalsInterval is how often the worker checks whether the node's summed counters must be
	// computed again, for example after corruption was repaired or space was freed on a full disk.
	totalsInterval = time.Minute
)

// countWorker sums the node's counters for statistics, and recounts the rows of each partition
// after a partition split. A layout change waits for the recount.
type countWorker struct {
	rows *table.Table
	work *work.Worker
	wake chan struct{} // signals a layout change; capacity 1
}

func newCountWorker(set *work.Set, rows *table.Table) (*countWorker, error) {
	w, err := set.Worker(work.WorkerOptions{Name: "count", Tranquility: unresting})
	return &countWorker{rows, w, make(chan struct{}, 1)}, err
}

// run computes totals and recounts rows as needed, until ctx ends.
func (c *countWorker) run(ctx context.Context) error {
	for ctx.Err() == nil {
		again := totalsInterval
		if _, unknown := c.rows.Held(); unknown != nil {
			c.runStep(ctx, func() error { return c.rows.Total(ctx, c.work.Rest) })
		}
		if !c.rows.Counted() {
			c.runStep(ctx, func() error {
				_, err := c.rows.Recount(ctx, table.Sums, c.work.Rest)
				return err
			})
			again = countRetry
		}
		patience.Doze(ctx, again, c.wake)
	}
	return nil
}

// runStep calls the given function, and records the result in the worker's status.
func (c *countWorker) runStep(ctx context.Context, count func() error) {
	c.work.Busy()
	err := count()
	c.work.Idle()
	if ctx.Err() == nil {
		c.work.Result(err)
	}
}
