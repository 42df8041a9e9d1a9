package gateway

import (
	"context"
	"fmt"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/replicator"
	"hangar.example/hangar.git/services/internal/liveset"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/lease"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
	"hangar.example/hangar.git/shared/runtime/work"
)

// workers are the cluster-wide background jobs of a gateway. If Config.RequestsOnly is set, the
// embedded work.Set is empty and the other fields are nil.
type workers struct {
	*work.Set
	replication, reencryption *work.Worker
	sweep                     *work.Task
}

// Repair implements nodeapi.Operator.
func (workers) Repair(context.Context, nodeapi.Repair) error {
	return fault.New(fault.NotImplemented, "a gateway stores nothing to repair")
}

// Snapshot implements nodeapi.Operator.
func (workers) Snapshot(context.Context) error {
	return fault.New(fault.NotImplemented, "a gateway stores no metadata")
}

// openWorkers registers the background workers without starting them. The caller must close the
// returned work.Set.
func (g *Gateway) openWorkers() (w workers, err error) {
	t := g.deps.Telemetry
	w.Set, err = work.Open(work.Options{Service: "gateway", Window: g.cfg.Window, Registry: t.Registry, Log: t.Logger, Warn: t.Health.Warn})
	if err != nil || g.cfg.RequestsOnly {
		return w, err
	}
	if w.replication, err = w.Worker(work.WorkerOptions{Name: "replication"}); err != nil {
		return w, err
	}
	if w.reencryption, err = w.Worker(work.WorkerOptions{Name: "reencryption"}); err != nil {
		return w, err
	}

	w.sweep, err = w.Task(work.TaskOptions{
		WorkerOptions: work.WorkerOptions{Name: "block-lists", Tranquility: "10"}, Interval: work.Daily, Step: (&sweeper{g: g}).step,
	})
	return w, err
}

// startWorkers starts bucket replication and the sweep for orphaned block lists, and serves the
// worker commands of admin processes. SealBacklog starts re-encryption.
func (g *Gateway) startWorkers(group *lifecycle.Group, r *replicator.Replicator, store *objects.Service) error {
	if !g.cfg.RequestsOnly {
		g.workers.replication.Go(group, func(ctx context.Context) error { return r.Run(ctx, store) })
		g.workers.sweep.Go(group)
	}
	if g.deps.Conn == nil {
		return nil
	}
	stop, err := nodeapi.ServeOperator(g.deps.Conn, "gateway", g.deps.Conn.Node(), g.workers)
	if err == nil {
		group.Defer("worker commands", func(context.Context) error { stop(); return nil })
	}
	return err
}

// sweeper removes the block lists that belong to no object version, in all buckets. A sweeper is
// not safe for concurrent use. A gateway has no local storage, so a restart abandons the current
// sweep.
type sweeper struct {
	g *Gateway
	// buckets lists the buckets that existed at the start of the sweep. The sweep resumes in
	// buckets[next], behind the row key in the field `after`.
	buckets []object.BucketID
	next    int
	after   string
	// live has the versions of a bucket with more than a page of block lists, and is otherwise nil.
	live *liveset.Set
	// steps serves as the cursor, which has to change while the sweep advances.
	steps int
}

// assumedBlockLists sizes the listing of a large bucket, because block lists are not counted.
const assumedBlockLists = 1 << 20

// step sweeps one page of a bucket's rows. Only the gateway that holds the lease starts a new
// sweep.
func (s *sweeper) step(ctx context.Context, cursor []byte) (work.Step, error) {
	if cursor == nil {
		if conn := s.g.deps.Conn; conn != nil {
			live, err := nodeapi.Gateways(ctx, conn.NATS())
			if err != nil {
				return work.Step{}, err
			}
			if holder := lease.Sweep().Holder(conn.Node(), live); holder != conn.Node() {
				return work.Step{Done: true, Progress: "left to gateway " + holder.String()}, nil
			}
		}
		s.buckets = s.g.deps.View().BucketIDs()
		s.next = 0
		s.after = ""
		s.live = nil
	}

	if s.next == len(s.buckets) {
		return work.Step{Done: true, Progress: "100 %"}, nil
	}

	s.steps++
	running := work.Step{Cursor: fmt.Append(nil, s.steps), Progress: fmt.Sprintf("%d %%", 100*s.next/len(s.buckets))}
	if s.live != nil && !s.live.Filled() {
		return running, s.live.Fill(ctx)
	}

	after, more, err := s.g.store.Load().Sweep(ctx, s.buckets[s.next], s.after, s.live)
	if err != nil && ctx.Err() == nil {
		// Retries could fail forever on a corrupt row, so the rest of the bucket waits for the next run.
		s.g.workers.sweep.Result(fmt.Errorf("bucket %s: %w", s.buckets[s.next], err))
	}

	s.after = after
	if !more {
		s.next, s.after = s.next+1, ""
		s.live = nil
	} else if s.live == nil {
		s.live = liveset.New(s.g.deps.Rows, map[object.BucketID]int64{s.buckets[s.next]: assumedBlockLists}, simtime.Now())
	}
	return running, nil
}
