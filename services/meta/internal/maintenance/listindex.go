package maintenance

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// listIndexPause is the shortest time between two runs of the listing index's maintenance. While
// maintenance fails, the pause grows to listIndexMaxBackoff.
const listIndexPause, listIndexMaxBackoff = 100 * time.Millisecond, time.Minute

// Ages identifies the processes that have run on a node's rows. *age.Tracker implements it.
type Ages interface {
	// HasRunAge reports whether Age identifies this process yet.
	HasRunAge() bool
	Age() nodeapi.Age
	IsPreviousRun(a nodeapi.Age) bool
}

// ListIndexer builds and compacts the listing index: see package listindex.
type ListIndexer struct {
	rows *table.Table
	ages Ages
	work *work.Worker
	// claimed is set once this process is recorded as the index's maintainer. pending is set while
	// there may be maintenance work left.
	claimed, pending bool
}

// NewListIndexer registers the worker that maintains the listing index. Listings do not use the
// index until the worker has recorded this process as the index's maintainer.
func NewListIndexer(set *work.Set, rows *table.Table, ages Ages) (*ListIndexer, error) {
	rows.SuspendListIndex()
	w, err := set.Worker(work.WorkerOptions{Name: "listings", Tranquility: "1"})
	return &ListIndexer{rows: rows, ages: ages, work: w, pending: true}, err
}

// Start maintains the index until g stops.
func (r *ListIndexer) Start(g *lifecycle.Group) { r.work.Go(g, r.run) }

func (r *ListIndexer) run(ctx context.Context) error {
	when := work.Schedule{
		Period: listIndexMaxBackoff, Poll: listIndexPause, Prompt: true, Wait: r.wait,
		Retry: 2 * listIndexPause, MaxRetry: listIndexMaxBackoff,
	}
	return r.work.Repeat(ctx, when, r.work.Reporting(r.maintain))
}

// wait spends a pause, and then sleeps until there is work, or until the job's period has passed.
func (r *ListIndexer) wait(ctx context.Context, pause time.Duration) {
	patience.Doze(ctx, pause, nil)
	if r.pending {
		return
	}

	select {
	case <-r.rows.ListIndexDue():
		r.pending = true
	case <-time.After(listIndexMaxBackoff - pause):
	case <-ctx.Done():
	}
}

// maintain does all pending maintenance of the listing index. The first call also records this
// process as the index's maintainer.
func (r *ListIndexer) maintain(ctx context.Context) error {
	if !r.claimed {
		if !r.ages.HasRunAge() {
			return nil // the age counter identifies this process, and is not set until a peer is reachable
		}
		last := func(maintainer uint64) bool { return r.ages.IsPreviousRun(nodeapi.Age(maintainer)) }
		if err := r.rows.ClaimListIndex(ctx, last, uint64(r.ages.Age())); err != nil {
			return err
		}
		r.claimed = true
	}

	select {
	case <-r.rows.ListIndexDue():
		r.pending = true
	default:
	}

	for r.pending && ctx.Err() == nil {
		began := time.Now()
		done, err := r.rows.MaintainListIndex(ctx)
		if err != nil {
			return err
		}
		r.pending = done
		if done {
			_ = r.work.Rest(ctx, time.Since(began)) // fails only when ctx ends
		}
	}
	return nil
}
