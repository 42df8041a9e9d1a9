package blocks

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/blocks/internal/resync"
	"hangar.example/hangar.git/services/blocks/internal/scrub"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
)

// workFile in the data directory keeps what operators set of background work.
const workFile = "work.json"

// slowest is how long a block may take from another node: lines between homes are slow,
// and what was cut off would have to cross them again.
const slowest = 2 * time.Minute

// openWork makes the set that all background work belongs to.
func (s *Service) openWork(g *lifecycle.Group) (*work.Set, error) {
	set, err := work.Open(work.Options{
		Service: service, Window: s.cfg.Window, File: filepath.Join(s.cfg.Dir, workFile), Registry: s.deps.Telemetry.Registry, Log: s.log,
		Warn: s.deps.Telemetry.Health.Warn,
	})
	if err != nil {
		return nil, err
	}
	g.Defer("work", func(context.Context) error { set.Close(); return nil })
	return set, nil
}

// repair is the background work that makes this node hold what it should.
type repair struct {
	worker   *resync.Worker
	comparer *resync.Comparer
	mover    *resync.Mover
	tasks    *scrub.Tasks
	network  *blockrpc.Client
}

// newRepair makes the workers, which rest while the index is damaged. Their client is
// closed after them.
func (s *Service) newRepair(g *lifecycle.Group, set *work.Set, st *store.Store) (*repair, error) {
	meter := allowance.New(allowance.Options{
		Self: s.node, Map: (&process.Allowances{Layouts: s.deps.Control}).Map, Caller: s.deps.Caller, Server: s.deps.Server, Log: s.log,
	})
	g.Defer("allowance", func(context.Context) error { meter.Close(); return nil })
	network, err := blockrpc.NewClient(meter.Caller(), s.ring, blockrpc.Options{Buffers: s.deps.Buffers, ReadTimeout: slowest, Turns: meter})
	if err != nil {
		return nil, err
	}
	g.Defer("repair client", func(context.Context) error { network.Close(); return nil })
	var concurrency atomic.Int64
	concurrency.Store(int64(s.cfg.RepairConcurrency))
	if err := set.Variable(work.Number("resync-worker-count", &concurrency, 1, maxConcurrency)); err != nil {
		return nil, err
	}
	err = set.Variable(work.Variable{Name: "collect-unexplained", Get: st.Guard.CollectUnexplained, Set: st.Guard.SetCollectUnexplained})
	if err != nil {
		return nil, err
	}
	ring := func() *layout.Ring {
		if st.Damaged() {
			return nil // what is here is not known yet: it would be fetched once more
		}
		return s.ring()
	}
	d := resync.Deps{
		Store: st, Network: network, Verifier: s.deps.Verifier, Self: s.node,
		Ring: ring, Skip: s.skip, Changed: s.deps.Control.Changed,
		Interval: s.cfg.RepairInterval, Concurrency: func() int { return int(concurrency.Load()) },
		Line: meter, Work: set, Log: s.log,
	}
	r := &repair{network: network}
	if r.worker, err = resync.NewWorker(d); err != nil {
		return nil, err
	}
	if r.comparer, err = resync.NewComparer(r.worker); err != nil {
		return nil, err
	}
	if r.mover, err = resync.NewMover(d); err != nil {
		return nil, err
	}
	r.tasks, err = scrub.New(set, st, r.comparer.Now, s.held, s.log)
	return r, err
}

// mended has the workers go on: the index knows again what is here.
func (r *repair) mended() {
	r.worker.Now()
	r.mover.Now()
	r.comparer.Now()
}

// Resync makes the node compare and hand over blocks now, because another node has come back.
func (s *Service) Resync() {
	if r := s.repair.Load(); r != nil {
		r.mended()
	}
}

// start begins the work once the node serves.
func (r *repair) start(g *lifecycle.Group, ready <-chan struct{}) {
	r.worker.Start(g, ready)
	r.comparer.Start(g, ready)
	r.mover.Start(g, ready)
	r.tasks.Start(g)
}

// held reports whether other nodes hold a leaf too.
func (s *Service) held(leaf blockapi.Leaf) bool {
	ring := s.ring()
	if ring == nil {
		return false
	}
	peers, member := resync.Others(ring, leaf, s.node)
	return member && len(peers) > 0
}

// skip are the nodes that the operator declared dead.
func (s *Service) skip() []object.NodeID {
	if l := s.deps.Control.View().Layout; l != nil && l.Change != nil {
		return append([]object.NodeID(nil), l.Change.Skip...)
	}
	return nil
}

// soleReplica reports whether this node is the only replica of a leaf.
func (s *Service) soleReplica(leaf blockapi.Leaf) bool {
	ring := s.ring()
	if ring == nil {
		return false
	}
	peers, member := resync.Others(ring, leaf, s.node)
	return member && len(peers) == 0
}

func (s *Service) lossRecorded() bool { return s.deps.Control.View().Layout.OpenLoss() != nil }
