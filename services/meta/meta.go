// Package meta is the metadata service: one node of the replicated table that
// holds objects, uploads and lists of blocks. It keeps rows in an ordered store
// in its data directory, their larger bodies and a journal of all changes in a
// log of segments beside it, and answers coordinators over rpc.
package meta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/internal/diskerrors"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/services/meta/internal/admission"
	"hangar.example/hangar.git/services/meta/internal/age"
	"hangar.example/hangar.git/services/meta/internal/bodies"
	"hangar.example/hangar.git/services/meta/internal/corruption"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/maintenance"
	"hangar.example/hangar.git/services/meta/internal/membership"
	"hangar.example/hangar.git/services/meta/internal/metrics"
	"hangar.example/hangar.git/services/meta/internal/recovery"
	"hangar.example/hangar.git/services/meta/internal/rollback"
	"hangar.example/hangar.git/services/meta/internal/snapshot"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/services/meta/internal/transfer"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/disk/diskprobe"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metafar"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// format of the data directory: 1 was without the journal.
const format = 2

// Where, in the data directory, the ordered store and the log of bodies are.
const (
	rowsDir   = snapshot.RowsDir
	bodiesDir = snapshot.BodiesDir
)

// data is what the node keeps in its directory.
func data(dir string, node object.NodeID) process.Data {
	return process.Data{Node: node, Dir: dir, Marked: rowsDir, Further: []string{bodiesDir}}
}

// Identify returns the id of the node that lives in dir. A new or empty
// directory becomes a node with a new id. Errors name the directory.
func Identify(dir string) (object.NodeID, error) { return datadir.Open(dir, "meta", rowsDir, format) }

// Control is how the service sees the control state; *control.Mirror is one.
type Control interface {
	// View is the newest picture. It must hold a cluster once Run is called.
	View() *control.View
	// Changed is closed when the layout next changes.
	Changed() <-chan struct{}
}

// Deps is what the service stands on.
type Deps struct {
	// Host provides the disk. The zero value is the real machine.
	Host host.Host

	// Server answers requests as the node that Identify returned.
	Server rpc.Server
	// Caller sends requests to other nodes, and to this one.
	Caller  rpc.Caller
	Control Control
	// Fresh returns once Control shows every change that was complete before the call;
	// nil: it always does.
	Fresh     func(context.Context) error
	Telemetry *telemetry.Instance
	// Stirred, unless nil, returns a time that changes soon after NATS has made a connection
	// anew. With it, nodes whose rows stay as they are ask each other for their ages less often.
	Stirred func() time.Time
	// BlocksStarted, unless nil, is closed once the block nodes of this process have started. Expiry
	// waits for that, because a block node takes deletions that it has missed for lost metadata.
	BlocksStarted <-chan struct{}
	// Now is the wall clock, by which delete markers grow old; nil means
	// time.Now.
	Now func() time.Time
	// Clock guards deletions against a wrong Now. If it is nil, Now is trusted.
	Clock *process.ClockGuard
}

// Service is a metadata node.
type Service struct {
	cfg      Config
	deps     Deps
	node     object.NodeID
	rows     string // the store's directory
	log      *slog.Logger
	ready    chan struct{}
	followed atomic.Uint64 // the epoch whose partitions are served
	gate     atomic.Pointer[admission.Gate]
	disk     *diskprobe.Probe
	errors   *diskerrors.Counter
	syncs    prometheus.Histogram
	failing  atomic.Pointer[func() error] // set once the store is open
	ages     *age.Tracker
	// meter keeps what the node does by itself to what other uses of the lines leave.
	meter *allowance.Meter

	compared   atomic.Pointer[atomic.Int64]        // see nodeapi.Disk.ComparedAt; nil before Run
	corruption atomic.Pointer[corruption.Repairer] // nil before Run
}

// Age is how far the node's rows have come: see package age.
func (s *Service) Age() nodeapi.Age { return s.ages.Age() }

// Failing says why this node's disk is not to be relied on, nil while it takes
// writes. It waits for no disk.
func (s *Service) Failing() error {
	if f := s.failing.Load(); f != nil {
		return (*f)()
	}
	return nil
}

// diskOf is the state of the disk under an open store.
func (s *Service) diskOf(rows *table.Table, store *journal.Store) error {
	return diskprobe.Explain(s.cfg.Dir, cmp.Or(rows.Writable(), s.disk.Failing(), store.Log().Failing(diskprobe.Stall)))
}

// New makes a service. It starts nothing, but claims a new data directory. Errors:
// Precondition, the rows in it are older than the cluster remembers, or gone;
// Invalid, they are another store's.
func New(cfg Config, deps Deps) (*Service, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	node, err := Identify(cfg.Dir)
	if err != nil {
		return nil, err
	}
	if err := data(cfg.Dir, node).Check(deps.Control.View()); err != nil {
		return nil, err
	}
	if err := recovery.CheckGivenUp(deps.Control.View().Layout, node); err != nil {
		return nil, err
	}
	if deps.Now == nil {
		deps.Now = time.Now
	}
	if deps.Clock != nil {
		deps.Clock.Restore(cfg.Dir)
		deps.Now = deps.Clock.Now
	}
	rows := filepath.Join(cfg.Dir, rowsDir)
	ages, err := age.Open(deps.Control.View(), node, rows, deps.Now())
	if err != nil {
		return nil, err
	}
	meter := allowance.New(allowance.Options{
		Self: node, Map: (&process.Allowances{Layouts: deps.Control}).Map, Caller: deps.Caller, Server: deps.Server, Log: deps.Telemetry.Logger,
	})
	deps.Caller = meter.Caller()
	s := &Service{
		cfg: cfg, deps: deps, node: node, ages: ages, rows: rows, ready: make(chan struct{}), meter: meter,
		log:    deps.Telemetry.Logger.With("node", node.String()),
		syncs:  metrics.NewSyncs(),
		errors: diskerrors.Open(cfg.Dir, deps.Telemetry.Logger),
		disk:   diskprobe.New(cfg.Dir, diskprobe.On(deps.Host.Disk), deps.Telemetry.Logger),
	}
	return s, nil
}

// Ready is closed once the node answers and serves the partitions of the
// layout that was in force when it started.
func (s *Service) Ready() <-chan struct{} { return s.ready }

// DescribeDisk completes the measurement of the node's file system.
func (s *Service) DescribeDisk(d *nodeapi.Disk) {
	d.ReserveBytes = min(d.FreeBytes, s.cfg.ReserveMiB<<20)
	d.Errors = s.errors.Sum()
	if at := s.compared.Load(); at != nil {
		d.ComparedAt = at.Load()
	}
	if repairer := s.corruption.Load(); repairer != nil {
		d.UnrestoredRows = repairer.LacksRows()
		d.CorruptRanges = repairer.Unrestorable()
	}
}

// node is what a running service consists of.
type node struct {
	base    *badgerkv.Store // under store
	store   *journal.Store
	writer  *kv.Committer
	large   *bodies.Log
	rows    *table.Table
	members *membership.Members
	client  *metaclient.Client
	set     *work.Set
	count   *maintenance.Counter
}

// Run serves until ctx ends; then requests under way are finished. It is called
// once. An error is a data directory in use or damaged, or another cluster's.
func (s *Service) Run(ctx context.Context) error {
	defer s.meter.Close()
	return badgerkv.RestartAfterCorruption(s.log, s.ready, func() error { return s.run(ctx) })
}

func (s *Service) run(ctx context.Context) error {
	return lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		n, err := s.load(g)
		if err != nil {
			return err
		}
		if err := s.persistClock(g, n.set); err != nil {
			return err
		}
		err = s.ages.Start(g, age.Deps{
			Server: s.deps.Server, Caller: s.deps.Caller, Ring: s.ring, Stirred: s.deps.Stirred, Jobs: n.set, Log: s.log,
			Changes: n.store.Changes, Known: func() nodeapi.Age { return s.deps.Control.View().Age(s.node) },
			ReadOne: process.Rings{Mirror: s.deps.Control}.ReadOne,
		})
		if err != nil {
			return err
		}
		copier, err := s.copier(n.set, n.store, n.writer, n.client)
		if err != nil {
			return fmt.Errorf("%s: %w", s.rows, err)
		}
		old, err := s.collector(n.set, n.rows, n.members)
		if err != nil {
			return err
		}
		compare, err := s.antiEntropy(n.set, n.rows, n.members, n.writer, n.client)
		if err != nil {
			return err
		}
		s.compared.Store(&compare.Stats().LastSuccess)
		repairer, err := corruption.NewRepairer(n.set, corruption.Deps{
			Store: n.base, Rows: n.rows, Restore: compare.Restore, Checkpoint: n.store.Checkpoint, LayoutChanged: s.deps.Control.Changed,
			GivenUp: func() string { return s.deps.Control.View().Layout.OpenLoss().RowsGivenUpOn(s.node) },
		})
		if err != nil {
			return err
		}
		s.corruption.Store(repairer)
		listIndex, err := maintenance.NewListIndexer(n.set, n.rows, s.ages)
		if err != nil {
			return err
		}
		orders, repairs, err := s.operator(n, compare)
		if err != nil {
			return err
		}
		g.Go("committer", n.writer.Run)
		g.Defer("rows", func(context.Context) error { n.rows.Close(); return nil })
		g.Go("members", n.members.Run)
		g.Go("copier", copier.Run)
		if err := maintenance.StartFileUpkeep(g, n.set, n.base, n.store, n.large); err != nil {
			return err
		}
		listIndex.Start(g)
		g.Go("disk probe", func(ctx context.Context) error {
			return s.disk.Run(ctx, func() uint64 { return n.base.Changes() + n.store.Log().Writes() })
		})
		failing := func() error { return s.diskOf(n.rows, n.store) }
		s.failing.Store(&failing)
		// Before the first request, so that none finds the health unknown.
		s.deps.Telemetry.Health.Register("meta", func(context.Context) error { return s.check() })
		s.deps.Telemetry.Health.Warn("absence", old.Warnings)
		s.deps.Telemetry.Health.Warn("meta", func() []string { return append(repairer.Warnings(), repairs.Warnings()...) })
		s.deps.Telemetry.Health.Warn("metadata size", n.base.AddressSpaceWarnings)
		unregister := metrics.Register(s.deps.Telemetry.Registry, metrics.Sources{
			Store: n.base, Journal: n.store, Committer: n.writer, Bodies: n.large, Rows: n.rows, Members: n.members,
			Copier: copier, Collector: old, AntiEntropy: compare,
			Probe: s.disk, Syncs: s.syncs, Failing: s.Failing, Dir: s.cfg.Dir, ReserveBytes: s.cfg.ReserveMiB << 20,
		})
		g.Defer("metrics", func(context.Context) error { unregister(); return nil })

		server, err := s.serve(g, n.members, copier)
		if err != nil {
			return err
		}
		n.count.Work.Go(g, s.onceReady(n.count.Run))
		old.Work.Go(g, s.onceReady(old.Run))
		compare.Work.Go(g, s.onceReady(compare.Run))
		repairer.Work.Go(g, s.onceReady(repairer.Run))
		if err := s.operate(g, orders); err != nil {
			return err
		}
		// This comes last, because following the first layout makes the node ready.
		g.Go("layout", func(ctx context.Context) error { return s.follow(ctx, server, &n) })
		return nil
	})
}

// load opens what the data directory holds. Nothing runs yet.
func (s *Service) load(g *lifecycle.Group) (n node, err error) {
	if n.base, n.store, err = s.open(g); err != nil {
		return n, err
	}
	n.writer = kv.NewCommitter(n.store)
	unreadable := func(err error) { s.errors.ReadFailed(s.cfg.Dir, err) }
	if n.large, err = bodies.New(n.store, n.writer, bodies.Options{DeadShare: s.cfg.DeadShare, CacheDivisor: s.cfg.cacheDivisor(), OnReadError: unreadable, Log: s.log}); err != nil {
		return n, err
	}
	bits := s.deps.Control.View().Cluster.PartitionBits
	once, err := recovery.Incarnation(s.cfg.Dir)
	if err != nil {
		return n, err
	}
	if n.rows, err = table.Open(n.store, n.writer, n.large, bits, once); err != nil {
		return n, fmt.Errorf("%s: %w", s.rows, err)
	}
	if n.members, err = membership.Open(n.rows, bits, s.node, s.log); err != nil {
		return n, fmt.Errorf("%s: %w", s.rows, err)
	}
	n.client = s.client()
	if n.set, err = s.background(g); err != nil {
		return n, err
	}
	if err := s.errors.Start(g, n.set); err != nil {
		return n, err
	}
	s.deps.Telemetry.Health.Warn(diskerrors.Source, s.errors.Warnings)
	n.count, err = maintenance.NewCounter(n.set, n.rows)
	return n, err
}

// serve answers requests until the group stops.
func (s *Service) serve(g *lifecycle.Group, members *membership.Members, copier *transfer.Worker) (*metarpc.Server, error) {
	gate := admission.New(members, s.deps.Control.View)
	s.gate.Store(gate)
	// What is passed on is the last copy of what a client has just written.
	afar := metafar.NewServer(allowance.ForClient(g.Context()), s.deps.Server, s.deps.Caller, s.node, s.log)
	g.Defer("rows to pass on", func(context.Context) error { afar.Close(); return nil })
	server, err := metarpc.Serve(afar, s.node, s.ages.Gate(gate), record.Summarize)
	if err != nil {
		return nil, err
	}
	g.Defer("server", func(context.Context) error { server.Close(); return nil })
	stopPeer, err := metarpc.ServePeer(s.deps.Server, s.node, members)
	if err != nil {
		return nil, err
	}
	g.Defer("peers", func(context.Context) error { stopPeer(); return nil })
	if err := s.serveSources(g); err != nil {
		return nil, err
	}
	return server, s.serveTransfers(g, members, copier)
}

// serveSources offers the rows of this directory's former nodes.
func (s *Service) serveSources(g *lifecycle.Group) error {
	return salvage.Serve(g, s.deps.Server, s.deps.Telemetry, salvage.Options{
		Service: catalog.ServiceMeta, Node: s.node, View: s.deps.Control.View, Roots: []string{s.cfg.Dir}, OpenRows: OpenFormerRows,
	})
}

// Await returns once this node has applied the control state of a revision, and
// has finished the requests that it let in before: it then takes part no more in
// anything that rests on an older one. Others' barriers rest on it.
func (s *Service) Await(ctx context.Context, m *control.Mirror, rev catalog.Revision) error {
	if err := m.WaitRevision(ctx, rev); err != nil {
		return err
	}
	if g := s.gate.Load(); g != nil {
		return g.Quiesce(ctx)
	}
	return nil
}

// open opens the store, which stays locked until the group stops.
func (s *Service) open(g *lifecycle.Group) (*badgerkv.Store, *journal.Store, error) {
	if !s.cfg.Sync {
		s.log.Warn("HANGAR_META_SYNC is false: acknowledged writes may be lost when power fails")
	}
	if err := data(s.cfg.Dir, s.node).Mark(s.deps.Control.View()); err != nil {
		return nil, nil, err
	}
	base, err := badgerkv.Open(s.rows, badgerkv.Options{
		MemTableBytes: process.Staggered(s.node, s.cfg.MemTableMiB<<20),
		CacheBytes:    s.cfg.CacheMiB << 20 / int64(s.cfg.cacheDivisor()),
		ReserveBytes:  s.cfg.rowsReserve(),
		NoSync:        true, // the journal syncs, if anything does
		Disk:          s.deps.Host.Disk,
		Log:           s.log,
	})
	if err != nil {
		return nil, nil, err
	}
	g.Defer("store", func(context.Context) error { return base.Close() })
	if len(base.Damage()) > 0 {
		born := s.deps.Control.View().Cluster.PartitionBits
		if err := corruption.RecreateRecords(base, born, s.ring(), s.node, s.deps.Now()); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", s.rows, err)
		}
	}
	_, restored, err := datadir.ReadAge(s.rows)
	if err != nil && !fault.Is(err, fault.Corrupt) { // a damaged file says nothing of the rows
		return nil, nil, err
	}
	store, err := journal.Open(filepath.Join(s.cfg.Dir, bodiesDir), base, journal.Options{
		Segments: segment.Options{
			SegmentBytes: s.cfg.SegmentMiB << 20,
			ReserveBytes: s.cfg.ReserveMiB << 20,
			NoSync:       !s.cfg.Sync,
			ZeroAhead:    process.Staggered(s.node, 7<<17),
			OnSync:       func(d time.Duration) { s.syncs.Observe(d.Seconds()) },
			OnWriteError: func(_ string, err error) { s.errors.WriteFailed(s.cfg.Dir, err) },
			Log:          s.log,
		}.On(s.deps.Host.Disk),
		Restored: restored,
		Log:      s.log,
	})
	if errors.Is(err, journal.ErrLacking) {
		err = rollback.IncompleteError{Err: fmt.Errorf("%w. The disk may be faulty, or the directory was copied while it was in use", err)}
	}
	if err != nil {
		return nil, nil, err
	}
	g.Defer("journal", func(context.Context) error { return store.Close() })
	return base, store, nil
}

// ring is the metadata ring in force, nil when there is none.
func (s *Service) ring() *layout.Ring { return process.Rings{Mirror: s.deps.Control}.Ring() }

// follow fences off older layouts, settles which partitions this node may serve
// in the newest, and only then is to be asked for them.
func (s *Service) follow(ctx context.Context, server *metarpc.Server, n *node) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	var givenUp error
	err := process.FollowLayout(ctx, s.log, s.deps.Control.Changed, s.ready, func(ctx context.Context) error {
		l := s.deps.Control.View().Layout
		if givenUp = recovery.CheckGivenUp(l, s.node); givenUp != nil {
			stop()
			return givenUp
		}
		if err := n.members.Follow(ctx, l); err != nil || l == nil {
			return err
		}
		n.count.Wake()
		if err := server.Follow(&l.Meta); err != nil {
			return err
		}
		s.followed.Store(l.Meta.Epoch)
		return nil
	})
	return cmp.Or(givenUp, err)
}

// check reports why requests would fail at present.
func (s *Service) check() error {
	if err := s.Failing(); err != nil {
		return err
	}
	if ring := s.ring(); ring != nil && s.followed.Load() < ring.Epoch {
		return errors.New("the current layout has not been adopted yet")
	}
	return nil
}
