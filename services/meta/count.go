package meta

import (
	"context"
	"errors"
	"time"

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
	total := c.work.Reporting(func(ctx context.Context) error { return c.rows.Total(ctx, c.work.Rest) })
	recount := c.work.Reporting(func(ctx context.Context) error {
		_, err := c.rows.Recount(ctx, table.Sums, c.work.Rest)
		return err
	})

	var pause time.Duration
	when := work.Schedule{Period: totalsInterval, Prompt: true, Wake: c.wake, Pause: func(time.Duration) time.Duration { return pause }}
	return c.work.Repeat(ctx, when, func(ctx context.Context) (err error) {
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
