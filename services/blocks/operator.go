package blocks

import (
	"context"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/blocks/internal/gate"
	"hangar.example/hangar.git/services/blocks/internal/loss"
	"hangar.example/hangar.git/services/blocks/internal/operator"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// serveOperator answers operators, and reports lost data in the node's health.
func (s *Service) serveOperator(g *lifecycle.Group, set *work.Set, st *store.Store, requests *gate.Gate, r *repair) error {
	inspector := &loss.Inspector{
		Self: s.node, Store: st, Gate: requests, Network: r.network,
		Ring: s.ring, Replicated: s.held, LossRecorded: s.lossRecorded,
		Verifier: s.deps.Verifier, Rows: s.deps.Rows, Purger: s.deps.Purger, Now: s.deps.Now,
	}
	o := &operator.Operator{Set: set, Gate: requests, Store: st, Resync: r.worker, Comparer: r.comparer, Tasks: r.tasks, Loss: inspector}

	stop, err := nodeapi.ServeOperator(s.deps.Server, service, s.node, o)
	if err != nil {
		return err
	}
	g.Defer("operator endpoint", func(context.Context) error { stop(); return nil })

	stopBlocks, err := nodeapi.ServeBlockOperator(s.deps.Server, service, s.node, o)
	if err != nil {
		return err
	}
	g.Defer("block operator endpoint", func(context.Context) error { stopBlocks(); return nil })

	stopCounting, err := nodeapi.ServeStatistics(s.deps.Server, service, s.node, o)
	if err != nil {
		return err
	}
	g.Defer("statistics endpoint", func(context.Context) error { stopCounting(); return nil })

	monitor, err := loss.NewMonitor(set, inspector, s.log, s.disks.expire)
	if err != nil {
		return err
	}
	stopLoss, err := nodeapi.ServeLossInspector(s.deps.Server, service, s.node, monitor)
	if err != nil {
		return err
	}
	g.Defer("lost data endpoint", func(context.Context) error { stopLoss(); return nil })

	s.deps.Telemetry.Health.Warn("lost-data", monitor.Warnings)
	r.tasks.Publish = monitor.Refresh
	monitor.Start(g)
	return nil
}
