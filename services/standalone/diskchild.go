package standalone

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/bridge"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// diskMemory is the soft limit of the Go runtime in a disk's process.
	diskMemory = 64 << 20
	// diskProcessors keeps its threads and per-CPU caches from growing with the machine.
	diskProcessors = 4
)

// A disk's process runs the server's own binary. It branches off before main, so that any program that
// calls Run can have disks.
func init() { subprocess.Main(disks.ProcessName, serveDisk) }

// diskChild runs the storage nodes of one disk, in that disk's process. The server calls configure
// first, and then starts one node at a time.
type diskChild struct {
	s        *server // only the parts that storage nodes need
	settings diskSettings
	socket   net.Listener // of the next node
	started  sync.Once

	mu      sync.Mutex
	failing []func() error       // guarded by mu
	metrics prometheus.Gatherers // guarded by mu
}

func serveDisk(c *subprocess.Child) {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(min(runtime.GOMAXPROCS(0), diskProcessors))
	}
	process.SaveMemory(c.Group.Context())
	d := &diskChild{s: &server{g: c.Group, buffers: new(blockcodec.Buffers), storageStarted: make(chan struct{})}}

	disks.Serve(c, d.isFailing)
	disks.ServeMetrics(c, d)
	configureDisk.Handle(c, d.configure)
	listenOnDisk.Handle(c, d.listen)
	startOnDisk.Handle(c, d.startNode)
	peersStarted.Handle(c, d.peersStarted)
}

func (d *diskChild) configure(settings diskSettings) (err error) {
	s := d.s
	ctx := s.g.Context()
	process.LimitMemory(ctx, diskMemory)
	process.ShareProcessors()

	d.settings = settings
	s.c = Config{Version: settings.Version, Zone: settings.Zone, NATSToken: settings.NATSToken}
	s.c.Admin.MaxLevel = settings.MaxLevel
	s.network = settings.Ticket
	if err := d.observe(); err != nil {
		return err
	}
	if s.now, err = process.Clock(slog.New(slog.DiscardHandler)); err != nil { // the server has warned
		return err
	}

	conn, err := settings.Ticket.DialControl(ctx)
	if err != nil {
		return err
	}
	mirror, follow, err := control.NewFollower(conn, s.t.Logger)
	if err != nil {
		return err
	}
	s.mirror = mirror
	s.g.Go("control mirror", follow)
	return mirror.WaitSynced(ctx)
}

// observe creates the telemetry of the process.
func (d *diskChild) observe() error {
	t, err := telemetry.New(d.s.g.Context(), d.settings.Telemetry, "hangar", d.settings.Version)
	if err != nil {
		return err
	}
	d.s.g.Defer("telemetry", t.Shutdown)
	t.Logger = t.Logger.With("disk", d.settings.Path)
	slog.SetDefault(t.Logger)

	d.s.t = t
	d.s.metrics = process.NewMetrics(t.Registry)
	d.addMetrics(prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := t.Registry.Gather()
		return slices.DeleteFunc(families, describesServer), err
	}))
	t.Jobs, err = work.Open(work.Options{Service: "process", Registry: t.Registry, Log: t.Logger, Warn: t.Health.Warn})
	return err
}

// describesServer reports whether only the server's main process exports a metric that every process has.
func describesServer(f *dto.MetricFamily) bool {
	perDisk := []string{"hangar_rpc_request_", "hangar_rpc_errors_", "hangar_job_", "process_cpu_", "process_resident_"}
	return !slices.ContainsFunc(perDisk, func(prefix string) bool { return strings.HasPrefix(f.GetName(), prefix) })
}

func (d *diskChild) listen(subprocess.None) (addr string, err error) {
	if d.socket, err = bridge.Listen(d.s.g.Context()); err != nil {
		return "", err
	}
	return d.socket.Addr().String(), nil
}

// startNode starts a node with its own health checks, so that its failure is not the server's.
func (d *diskChild) startNode(node diskNode) (err error) {
	s := d.s
	conn, err := connect(s.g, s.connOptions(node.Service, node.ID))
	if err != nil {
		return err
	}
	n := storageNode{
		Runtime: s.runtime(conn), g: s.g, disk: d.settings.Path, serverPID: os.Getppid(),
		inlet: rpc.Inlet{On: d.socket, Announce: node.Addr, Afar: true},
	}
	n.Telemetry = &telemetry.Instance{Logger: s.t.Logger, Tracers: s.t.Tracers, Registry: prometheus.NewRegistry(), Health: telemetry.NewHealth(), Jobs: s.t.Jobs}
	if node.InCluster { // a clone of the disk may be running elsewhere
		if err := process.Alone(s.g.Context(), n.Conn, process.Describe(node.Service, s.c.Version, s.c.Zone, node.ID), n.disk); err != nil {
			return err
		}
	}

	n.Clock = process.GuardClock(s.g, n.Telemetry, s.now, s.mirror, membership.Meta, n.Conn)
	var failing func() error
	if node.Service == membership.Meta {
		failing, err = s.startMeta(n, d.settings.Meta, markOutdated)
	} else {
		n.Telemetry.Health = s.t.Health // with the warnings of the process's jobs; metadata nodes report the clock
		failing, err = s.startBlocks(n, d.settings.Blocks, n.NewQuorumClient())
	}
	if err != nil {
		return err
	}

	d.addMetrics(n.Telemetry.Registry)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failing = append(d.failing, failing)
	return nil
}

func markOutdated(_ context.Context, err error) error {
	if meta.NeedsRefill(err) {
		return fmt.Errorf("%w: %w", disks.ErrOutdated, err)
	}
	return err
}

func (d *diskChild) peersStarted(subprocess.None) error {
	d.started.Do(func() { close(d.s.storageStarted) })
	if node := d.s.blockNode.Load(); node != nil {
		node.Resync()
	}
	return nil
}

func (d *diskChild) isFailing() bool {
	d.mu.Lock()
	nodes := d.failing
	d.mu.Unlock()
	return slices.ContainsFunc(nodes, func(failing func() error) bool { return failing() != nil })
}

func (d *diskChild) addMetrics(from prometheus.Gatherer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.metrics = append(d.metrics, from)
}

// Gather implements prometheus.Gatherer.
func (d *diskChild) Gather() ([]*dto.MetricFamily, error) {
	d.mu.Lock()
	all := d.metrics
	d.mu.Unlock()
	return all.Gather()
}
