package maintenance

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/meta/internal/bodies"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/runtime/work"
)

// compactCheck is how often it is looked whether files of bodies are to be
// compacted, and shrinkEvery the least time between two times that the ordered
// store is shrunk while room is short.
const (
	compactCheck = time.Second
	shrinkEvery  = 5 * time.Minute
)

// StartFileUpkeep runs what keeps the store's files small and in their place: checkpoints of the
// journal, compaction of bodies, and a guard of their files.
func StartFileUpkeep(g *lifecycle.Group, set *work.Set, rows *badgerkv.Store, store *journal.Store, large *bodies.Log) error {
	compaction, err := set.Worker(work.WorkerOptions{Name: "compaction", Notes: func() []string {
		c := large.Counters()
		return []string{fmt.Sprintf("%d files removed, %d bytes moved since the start", c.SegmentsRemoved.Load(), c.BytesMoved.Load())}
	}})
	if err != nil {
		return err
	}
	checkpoints, err := set.Worker(work.WorkerOptions{Name: "checkpoints", Notes: func() []string {
		return []string{fmt.Sprintf("%d made since the start", store.Counters().Checkpoints.Load())}
	}})
	if err != nil {
		return err
	}
	var shrunk time.Time
	compact := func(ctx context.Context) error {
		err := large.CompactIfDue(ctx)
		if large.Short() && simtime.Since(shrunk) >= shrinkEvery {
			err = errors.Join(err, rows.Shrink())
			shrunk = simtime.Now()
		}
		return err
	}
	compaction.Go(g, func(ctx context.Context) error { return compaction.Every(ctx, compactCheck, compact) })
	checkpoints.Go(g, func(ctx context.Context) error { return store.Run(ctx, checkpoints) })
	g.Go("files of bodies", store.Log().Guard)
	return nil
}
