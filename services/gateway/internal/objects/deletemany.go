package objects

import (
	"context"
	"slices"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/shared/rows/metaapi"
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
