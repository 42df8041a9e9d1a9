package meta

import (
	"context"
	"fmt"

	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/collector"
	"hangar.example/hangar.git/services/meta/internal/membership"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/disk/kv"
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

// repair makes the worker that compares rows with other nodes.
func (s *Service) repair(set *work.Set, rows *table.Table, members *membership.Members, writer *kv.Committer, client *metaclient.Client) (*antientropy.Worker, error) {
	w, err := set.Worker(work.WorkerOptions{Name: "anti-entropy", Tranquility: restful})
	return &antientropy.Worker{
		Self: s.node, Local: local{members, rows}, Ring: s.ring, Changed: s.deps.Control.Changed,
		Remote: func(n object.NodeID) antientropy.Remote { return s.remote(n) },
		Repair: client.Repair, Pending: members.Pending,
		Refill: (&refiller{caller: s.deps.Caller, rows: members, repair: client.Repair}).refill,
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

const (
	// fewKept rows without a value are nothing to speak of: a restart leaves as many.
	fewKept = 1000
	// manyKept slow listings that pass them down. A few times as many, and such
	// listings fail.
	manyKept = 1_000_000
)

// costOfAbsence says what it costs that another node is away.
func costOfAbsence(rows int64, absent object.NodeID) []string {
	switch {
	case rows < fewKept:
		return nil
	case rows < manyKept:
		return []string{fmt.Sprintf("%d tombstones must be kept while metadata node %s is offline; if it is still offline when there are %d, remove it: hangar layout remove %s",
			rows, absent, manyKept, absent)}
	}
	return []string{fmt.Sprintf("%d tombstones must be kept while metadata node %s is offline, and listings get slow, then fail: bring it back or remove it now: hangar layout remove %s",
		rows, absent, absent)}
}
