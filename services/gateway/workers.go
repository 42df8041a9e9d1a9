package gateway

import (
	"context"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/replicator"
	"hangar.example/hangar.git/services/gateway/internal/sweeper"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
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
	w.Set, err = work.Open(work.Options{
		Service: "gateway", Window: g.cfg.Window, Registry: t.Registry, Log: t.Logger, Warn: t.Health.Warn,
		Hold: work.Hold{Reason: func() error { return g.deps.View().Layout.CheckNoLoss() }, Changed: g.deps.LayoutChanged},
	})
	if err != nil || g.cfg.RequestsOnly {
		return w, err
	}
	if w.replication, err = w.Worker(work.WorkerOptions{Name: "replication"}); err != nil {
		return w, err
	}
	if w.reencryption, err = w.Worker(work.WorkerOptions{Name: "reencryption"}); err != nil {
		return w, err
	}

	lists := &sweeper.Sweeper{
		Conn: g.deps.Conn, View: g.deps.View, Rows: g.deps.Rows, Store: g.store.Load, Report: func(err error) { g.workers.sweep.Result(err) },
	}
	w.sweep, err = w.Task(work.TaskOptions{
		WorkerOptions: work.WorkerOptions{Name: "block-lists", Tranquility: "10"}, Interval: work.Daily, Step: lists.Step,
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
