package operator

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// Statistics implements nodeapi.Counter.
func (o *Operator) Statistics(context.Context) (all nodeapi.Statistics, err error) {
	if err := o.Gate.Enter(); err != nil {
		return all, err
	}
	defer o.Gate.Leave()
	now, err := o.Store.Usage()
	if err != nil {
		return all, err
	}
	failures, err := o.Store.Resync.Failing(object.Hash{}, maxListed)
	if err != nil {
		return all, err
	}
	all.Blocks = &nodeapi.BlockStatistics{
		Blocks: now.Blocks, LiveBytes: now.LiveBytes, DeadBytes: now.DeadBytes, Segments: int64(now.Segments), UnverifiedOwners: now.Queued,
		Wanted: o.Store.Resync.Wanted(), Failing: int64(len(failures)), FailingMore: len(failures) == maxListed,
		Comparing: nodeapi.Comparing{
			Rounds: o.Comparer.Rounds.Load(), Differing: o.Comparer.Found.Load(), Repaired: o.Store.Counters().Repaired.Load(),
		},
	}
	return all, nil
}
