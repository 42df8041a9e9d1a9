// Package blocks is the block service: one node that keeps pieces of object
// content in its data directory and answers the clients of blockrpc.
package blocks

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/blocks/internal/gate"
	"hangar.example/hangar.git/services/blocks/internal/indexrepair"
	"hangar.example/hangar.git/services/blocks/internal/loss"
	"hangar.example/hangar.git/services/blocks/internal/metrics"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/services/internal/diskerrors"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/disk/diskprobe"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	service = "blocks"
	// indexDir in the data directory holds the index.
	indexDir = "index"
	// The formats of a data directory: of a node that never had others, and of
	// one whose segments may lie in several. Who knows only the first would take
	// those for damaged.
	oneDirectory, manyDirectories = 1, 2
)

// data is what the node keeps in its directory.
func data(dir string, node object.NodeID) process.Data {
	return process.Data{Node: node, Dir: dir, Marked: indexDir, Further: []string{volume.SegmentsOf("")}}
}

// Identify returns the id of the node that lives in dir. A new or empty
// directory becomes a node with a new id. Errors name the directory.
func Identify(dir string) (object.NodeID, error) {
	return datadir.OpenUpTo(dir, service, indexDir, oneDirectory, manyDirectories)
}

// Control is how the service sees the control state; *control.Mirror is one.
type Control interface {
	// View is the newest picture.
	View() *control.View
	// Changed is closed when the layout next changes.
	Changed() <-chan struct{}
}

// Deps is what the service stands on.
type Deps struct {
	// Host provides the disk. The zero value is the real machine.
	Host host.Host
	// Now is the wall clock from which the process takes its tags. The default is time.Now.
	Now func() time.Time

	// Server answers requests as the node that Identify returned.
	Server rpc.Server
	// Caller reaches the other nodes, as the same one.
	Caller  rpc.Caller
	Control Control
	// Verifier decides whether the owner of a block lives.
	Verifier blockapi.Verifier
	// Purger deletes what needs blocks that an operator gives up for lost; nil:
	// none can be.
	Purger blockapi.Purger
	// Census tells whose blocks these are, when the index has lost that and no other
	// node knows. Nil: nobody does, and such blocks stay for good.
	Census blockapi.Census
	// Rows lets the sweep list the live versions. Without it, the sweep verifies every owner.
	Rows      metaapi.Rows
	Telemetry *telemetry.Instance
	// Buffers may be shared with a block client in the same process; nil is a
	// pool of its own.
	Buffers *blockcodec.Buffers
	// ServerDir is the disk or data directory of the hangar server that runs the node, if any.
	// OpenFormerRows reads the former metadata nodes there.
	ServerDir      string
	OpenFormerRows func(dir string) (salvage.Rows, error)
}

// Service is a node of the block service.
type Service struct {
	cfg      Config
	dirs     []volume.Spec
	deps     Deps
	node     object.NodeID
	log      *slog.Logger
	ready    chan struct{}
	followed atomic.Uint64 // the epoch whose partitions are served
	disk     *diskprobe.Probe
	errors   *diskerrors.Counter

	opened sync.RWMutex // held while the state of the store is looked at
	store  *store.Store // guarded by opened; nil before it is open and when it closes
	disks  disks
	repair atomic.Pointer[repair] // nil before the store is open
}

// New makes a service. It starts nothing, but claims a new data directory. Invalid:
// what that holds is another store's.
func New(cfg Config, deps Deps) (*Service, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	dirs, err := volume.Parse(cfg.DataDirs)
	if err != nil {
		return nil, err
	}
	format := oneDirectory
	if len(dirs) > 0 {
		format = manyDirectories
	}
	node, err := datadir.OpenUpTo(cfg.Dir, service, indexDir, format, manyDirectories)
	if err == nil {
		err = data(cfg.Dir, node).Check(deps.Control.View())
	}
	if err != nil {
		return nil, err
	}
	if deps.Now == nil {
		deps.Now = time.Now
	}
	if deps.Verifier != nil && deps.Rows != nil {
		deps.Verifier = loss.NewVerifier(deps.Verifier, deps.Rows, deps.Control, deps.Now)
	}
	return &Service{
		cfg: cfg, dirs: dirs, deps: deps, node: node, ready: make(chan struct{}),
		log:    deps.Telemetry.Logger.With("node", node.String()),
		disk:   diskprobe.New(cfg.Dir, diskprobe.On(deps.Host.Disk), deps.Telemetry.Logger),
		errors: openErrorCounter(cfg.Dir, dirs, deps.Telemetry.Logger),
	}, nil
}

// Ready is closed once the node answers and serves the partitions of the
// layout that was in force when it started.
func (s *Service) Ready() <-chan struct{} { return s.ready }

// Run serves until ctx ends; then requests under way are finished. It is
// called once. An error is a data directory in use or damaged.
func (s *Service) Run(ctx context.Context) error {
	return badgerkv.RestartAfterCorruption(s.log, s.ready, func() error { return s.run(ctx) })
}

func (s *Service) run(ctx context.Context) error {
	return lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		m := metrics.New()
		set, err := s.openWork(g)
		if err != nil {
			return err
		}
		idx, st, err := s.open(g, m, set)
		if err != nil {
			return err
		}
		if err := s.errors.Start(g, set); err != nil {
			return err
		}
		g.Go("store", st.Run)
		g.Go("disk probe", func(ctx context.Context) error {
			return s.disk.Run(ctx, func() uint64 { return idx.Changes() + st.Writes() })
		})
		s.show(st)
		g.Defer("health", func(context.Context) error { s.show(nil); return nil })
		r, err := s.newRepair(g, set, st)
		if err != nil {
			return err
		}
		sources := metrics.Sources{
			Store: st, Resync: r.worker, Comparer: r.comparer, Mover: r.mover,
			Probe: s.disk, Failing: s.Failing, Dir: s.cfg.Dir, ReserveBytes: s.cfg.ReserveMiB << 20,
		}
		if err := m.Register(s.deps.Telemetry.Registry, sources); err != nil {
			return err
		}
		g.Defer("metrics", func(context.Context) error { m.Unregister(s.deps.Telemetry.Registry); return nil })
		err = indexrepair.Start(g, idx, indexrepair.Deps{
			Store: st, Work: set, Replicated: s.held, Sole: s.soleReplica, Census: s.deps.Census, Repaired: r.mended,
		})
		if err != nil {
			return err
		}
		s.deps.Telemetry.Health.Warn(service+" index", idx.Warnings)
		requests := gate.New(st, r.mover, set.Foreground())
		g.Defer("requests", requests.Drain)
		endpoint, err := s.serve(g, requests)
		if err != nil {
			return err
		}
		if err := s.serveOperator(g, set, st, requests, r); err != nil {
			return err
		}
		s.repair.Store(r)
		r.start(g, s.ready)
		s.deps.Telemetry.Health.Register(service, func(context.Context) error { return s.check() })
		s.deps.Telemetry.Health.Warn(service, s.warnings)
		s.deps.Telemetry.Health.Warn(diskerrors.Source, s.errors.Warnings)
		s.deps.Telemetry.Health.Warn("index size", idx.AddressSpaceWarnings)
		// This comes last, because following the first layout makes the node ready.
		g.Go("layout", func(ctx context.Context) error { return s.follow(ctx, endpoint, st) })
		return nil
	})
}

// serve answers requests of clients, of other nodes and of the layout's driver.
func (s *Service) serve(g *lifecycle.Group, requests *gate.Gate) (*blockrpc.Endpoint, error) {
	endpoint, err := blockrpc.Serve(s.deps.Server, s.node, requests)
	if err != nil {
		return nil, err
	}
	g.Defer("endpoint", func(context.Context) error { endpoint.Close(); return nil })
	stopPeer, err := blockrpc.ServePeer(s.deps.Server, s.node, requests)
	if err != nil {
		return nil, err
	}
	g.Defer("peer endpoint", func(context.Context) error { stopPeer(); return nil })
	stopTransfers, err := nodeapi.ServeTransfers(s.deps.Server, service, s.node, requests)
	if err != nil {
		return nil, err
	}
	g.Defer("transfer endpoint", func(context.Context) error { stopTransfers(); return nil })
	return endpoint, s.serveSources(g)
}

// open opens index and segments. The index comes first: it locks the directory.
func (s *Service) open(g *lifecycle.Group, m *metrics.Metrics, set *work.Set) (idx indexrepair.Index, st *store.Store, err error) {
	if err := data(s.cfg.Dir, s.node).Mark(s.deps.Control.View()); err != nil {
		return idx, nil, err
	}
	idx.Store, err = badgerkv.Open(filepath.Join(s.cfg.Dir, indexDir), badgerkv.Options{
		MemTableBytes: process.Staggered(s.node, s.cfg.MemTableMiB<<20),
		CacheBytes:    s.cfg.CacheMiB << 20 / int64(min(max(s.cfg.Disks, 1), 16)),
		ReserveBytes:  s.cfg.indexReserve(),
		Disk:          s.deps.Host.Disk,
		Log:           s.log,
	})
	if err != nil {
		return idx, nil, err
	}
	g.Defer("index", func(context.Context) error { return idx.Close() })
	if err := idx.Prepare(); err != nil {
		return idx, nil, err
	}
	st, err = store.Open(s.cfg.Dir, idx, storage.Options{
		Damaged:      idx.Damaged,
		LossRecorded: s.lossRecorded,
		Errors:       s.errors,
		Node:         s.node,
		Directories:  s.dirs,
		Segments: segment.Options{
			SegmentBytes: s.cfg.SegmentMiB << 20,
			ReserveBytes: s.cfg.ReserveMiB << 20,
			SlowSync:     slowSync[s.cfg.SlowDisk],
			OnSync:       m.ObserveSync,
			OnWriteError: func(segments string, err error) { s.errors.WriteFailed(filepath.Dir(segments), err) },
			Log:          s.log,
		}.On(s.deps.Host.Disk),
		Grace:       cmp.Or(s.cfg.GCGrace, defaultGrace),
		Settled:     cmp.Or(s.cfg.GCGrace, blockapi.ReadingTime),
		SweepEvery:  s.cfg.GCSweep,
		DeadShare:   s.cfg.DeadShare,
		Verifier:    s.deps.Verifier,
		Rows:        s.deps.Rows,
		Buffers:     s.deps.Buffers,
		Concurrency: runtime.GOMAXPROCS(0),
		Work:        set,
		Log:         s.log,
	})
	if err != nil {
		return idx, nil, err
	}
	g.Defer("segments", func(context.Context) error { return st.Close() })
	return idx, st, nil
}

// ring is the ring of blocks in force, nil when there is none.
func (s *Service) ring() *layout.Ring {
	return process.Rings{Mirror: s.deps.Control}.Blocks()
}

// follow serves the partitions that the layout gives this node.
func (s *Service) follow(ctx context.Context, endpoint *blockrpc.Endpoint, st *store.Store) error {
	return process.FollowLayout(ctx, s.log, s.deps.Control.Changed, s.ready, func(ctx context.Context) error {
		ring := s.ring()
		if err := endpoint.Follow(ring); err != nil || ring == nil {
			return err
		}
		if err := st.Partitions.Follow(ctx, ring, s.node); err != nil {
			return err
		}
		s.followed.Store(ring.Epoch)
		return nil
	})
}
