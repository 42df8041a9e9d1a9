package meta

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// listIndexPause is the shortest time between two runs of the listing index's maintenance. While
// maintenance fails, the pause grows to listIndexMaxBackoff.
const listIndexPause, listIndexMaxBackoff = 100 * time.Millisecond, time.Minute

// listIndexWorker builds and compacts the listing index: see package listindex.
type listIndexWorker struct {
	rows *table.Table
	ages *ageTracker
	work *work.Worker
	// claimed is set once this process is recorded as the index's maintainer. pending is set while
	// there may be maintenance work left.
	claimed, pending bool
}

// newListIndexWorker registers the worker that maintains the listing index. Listings do not use the
// index until the worker has recorded this process as the index's maintainer.
func (s *Service) newListIndexWorker(n node) (*listIndexWorker, error) {
	n.rows.SuspendListIndex()
	w, err := n.set.Worker(work.WorkerOptions{Name: "listings", Tranquility: restful})
	return &listIndexWorker{rows: n.rows, ages: s.ages, work: w, pending: true}, err
}

func (r *listIndexWorker) run(ctx context.Context) error {
	when := work.Schedule{
		Period: listIndexMaxBackoff, Poll: listIndexPause, Prompt: true, Wait: r.wait,
		Retry: 2 * listIndexPause, MaxRetry: listIndexMaxBackoff,
	}
	return r.work.Repeat(ctx, when, r.work.Reporting(r.maintain))
}

// wait spends a pause, and then sleeps until there is work, or until the job's period has passed.
func (r *listIndexWorker) wait(ctx context.Context, pause time.Duration) {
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
func (r *listIndexWorker) maintain(ctx context.Context) error {
	if !r.claimed {
		if !r.ages.hasRunAge() {
			return nil // the age counter identifies this process, and is not set until a peer is reachable
		}
		last := func(maintainer uint64) bool { return r.ages.startAge.SameRun(nodeapi.Age(maintainer)) }
		if err := r.rows.ClaimListIndex(ctx, last, r.ages.age.Load()); err != nil {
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
