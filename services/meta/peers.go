package meta

import (
	"context"

	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/collector"
	"hangar.example/hangar.git/services/meta/internal/corruption"
	"hangar.example/hangar.git/services/meta/internal/membership"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/runtime/work"
)

// busyQueue is how many writes may wait before repairs do.
const busyQueue = kv.DefaultQueue / 8

// remote is another node.
func (s *Service) remote(n object.NodeID) metarpc.Node { return metarpc.At(s.deps.Caller, n) }

// local is this node, with what only its table knows.
type local struct {
	*membership.Members
	marks
}

// marks are where the worker keeps how far it is.
type marks interface {
	RepairMark() (record.RepairMark, error)
	SaveRepairMark(ctx context.Context, m record.RepairMark) error
}

// collector makes the worker that forgets old delete markers.
func (s *Service) collector(set *work.Set, rows *table.Table, members *membership.Members) (*collector.Collector, error) {
	w, err := set.Worker(work.WorkerOptions{Name: "marker-collection", Tranquility: restful})
	return &collector.Collector{
		Table: rows, Self: s.node, Ring: s.collectorRing, Grace: s.cfg.Grace, Now: s.deps.Now, Work: w,
		Peer: func(n object.NodeID) metaapi.Peer {
			if n == s.node {
				return members
			}
			return s.remote(n)
		},
	}, err
}

// collectorRing returns the ring in which tombstones are collected, or nil before the first layout.
func (s *Service) collectorRing() *layout.Ring {
	l := s.deps.Control.View().Layout
	if l == nil || l.Meta.Epoch == 0 {
		return nil
	}
	return &l.Meta
}

// antiEntropy makes the worker that compares rows with other nodes.
func (s *Service) antiEntropy(set *work.Set, rows *table.Table, members *membership.Members, writer *kv.Committer, client *metaclient.Client) (*antientropy.Worker, error) {
	w, err := set.Worker(work.WorkerOptions{Name: "anti-entropy", Tranquility: restful})
	return &antientropy.Worker{
		Self: s.node, Local: local{members, rows}, Ring: s.ring, Changed: s.deps.Control.Changed,
		Remote: func(n object.NodeID) antientropy.Remote { return s.remote(n) },
		Repair: client.Repair, Pending: members.Pending,
		Refill: corruption.NewRefill(s.deps.Caller, members, client.Repair),
		Busy:   func() bool { return writer.Queued() > busyQueue || rows.Writable() != nil },
		Await:  func(ctx context.Context, n object.NodeID) error { return s.meter.Await(ctx, n) },
		Far:    s.isFar, Now: s.deps.Now, Interval: s.cfg.Repair, Work: w, Log: s.log,
	}, err
}

// onceReady delays a worker until the first layout is served.
func (s *Service) onceReady(run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-s.ready:
			return run(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}
