package objects

import (
	"context"
	"slices"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/versions"
)

const (
	// deleteBatch is the number of objects whose rows are written together.
	deleteBatch = 100
	// conditionalBatch bounds the conditional writes among them. Each fetches its row with up to 32 KiB
	// of inline content, at worst from every replica, and these replies must cross a slow link within
	// the timeout of one round.
	conditionalBatch = 16
	// deleteWorkers bounds the concurrency of the steps that cannot be batched.
	deleteWorkers = 16
)

// DeleteMany implements Store.
func (s *deleter) DeleteMany(ctx context.Context, all []Deletion) [][]Deleted {
	results := make([][]Deleted, len(all))

	// A batch can change a row only once, so the nth deletion of a key belongs to the nth round.
	var rounds [][]int
	seen := make(map[string]int, len(all))
	for i := range all {
		key := all[i].Targets[0].Key
		n := seen[key]
		seen[key]++
		if n == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[n] = append(rounds[n], i)
	}

	for _, round := range rounds {
		for len(round) > 0 {
			round = s.deleteTogether(ctx, all, round, results)
		}
	}
	return results
}

// deleteTogether takes one batch from a queue of indexes, runs these deletions through the steps of
// Delete, and sets their results. One UpdateMany writes the objects' rows, and a second one cleans up
// after them. It returns the rest of the queue.
func (s *deleter) deleteTogether(ctx context.Context, all []Deletion, queue []int, results [][]Deleted) []int {
	defer s.fence.writes.Enter().Leave() // before the bucket's versioning state is read

	var pending []*pendingDeletion
	var writes []metaapi.Change
	conditional := 0
	for len(queue) > 0 && len(writes) < deleteBatch && conditional < conditionalBatch {
		i := queue[0]
		queue = queue[1:]
		d := &pendingDeletion{Deletion: &all[i], s: s.admittedBy(all[i].Admission), index: i}
		write, err := d.plan(ctx)
		if err != nil {
			results[i] = slices.Repeat([]Deleted{{Err: err}}, len(d.Targets))
			continue
		}
		pending = append(pending, d)
		writes = append(writes, write)
		if !write.Blind {
			conditional++
		}
	}

	written := s.committer.rows.UpdateMany(ctx, writes)
	cleanup := newCleanupBatch(s.committer.internal)
	parallel.For(deleteWorkers, len(pending), func(i int) { pending[i].cleanUp(ctx, written[i], cleanup) })
	cleanup.flush(ctx)
	parallel.For(deleteWorkers, len(pending), func(i int) { results[pending[i].index] = pending[i].finish(ctx, written[i]) })
	return queue
}

// admittedBy returns a deleter whose row operations have another admission.
func (s *deleter) admittedBy(a metaapi.Admission) *deleter {
	scope := s.committer.rows.Scope()
	scope.Admission = a

	own := *s
	own.committer = new(*s.committer)
	own.committer.storage = new(*s.committer.storage)
	own.committer.bind(*scope.Bind(&s.committer.rows))
	return &own
}

// pendingDeletion is the state of a Deletion between the steps of its batch.
type pendingDeletion struct {
	*Deletion
	s     *deleter
	index int // in the arguments of DeleteMany

	// row is set if the object's row is deleted as a whole. Otherwise the remaining fields are used.
	row *replacement

	removal *removal
	change  *versionChange
	outcome versions.Outcome
	err     error
}

// plan returns the write of the object's row.
func (d *pendingDeletion) plan(ctx context.Context) (write metaapi.Change, err error) {
	at := d.Targets[0]
	if err := checkKey(at.Key); err != nil {
		return write, err
	}

	switch mode := d.s.versioning(at.Bucket); {
	case len(d.Targets) > 1:
		d.removal = d.s.versionsRemoval(ctx, d.Targets, d.If.Bypass)
	case deletesRow(at, mode):
		if d.row, err = d.s.committer.planReplacement(ctx, at, nil, object.VersionID{}, d.If); err != nil {
			return write, err
		}
		return d.row.write, nil
	default:
		d.removal = d.s.removalOf(at, d.If, mode)
	}

	d.change = d.s.committer.planChange(ctx, d.removal.at, d.removal.decide)
	return d.change.write(), nil
}

// cleanUp determines the outcome of a change to versions, and adds its cleanup to the batch.
func (d *pendingDeletion) cleanUp(ctx context.Context, written metaapi.Changed, cleanup *cleanupBatch) {
	if d.row != nil {
		return
	}
	d.outcome, d.err = d.change.update.Finish(written)
	if d.err == nil {
		d.change.cleanUp(ctx, cleanup, d.outcome)
	}
}

// finish announces the deletion, and returns the result of each target.
func (d *pendingDeletion) finish(ctx context.Context, written metaapi.Changed) []Deleted {
	switch {
	case d.row != nil:
		deleted, err := d.s.retryIfVersioned(ctx, d.Targets[0], d.If, d.row.finish(ctx, written))
		deleted.Err = err
		return []Deleted{deleted}
	case d.err != nil:
		return d.s.finishRemoval(ctx, d.removal, translateVersionError(d.removal.at, d.err))
	}
	return d.s.finishRemoval(ctx, d.removal, d.change.announce(ctx, d.outcome))
}
