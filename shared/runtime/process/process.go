// Package process is what every process of a cluster stands on: the
// connection to NATS, the mirror of the control state, telemetry, and making
// itself known. A service's main is this and the service.
package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/sdnotify"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Config is what every service reads from the environment beside its own.
type Config struct {
	NATS      NATS
	Telemetry telemetry.Config
	Zone      string `env:"HANGAR_ZONE" desc:"Zone of this node. It is the default for its layout role, and requests prefer nodes in the same zone"`
	// Ready, unless nil, is called whenever the service has begun to serve.
	Ready func(nodeapi.Node, *telemetry.Health) `env:"-"`
	// TCPOnly disables the Unix socket for direct connections, as if all peers were on other machines.
	TCPOnly bool `env:"-"`
	// Host is the machine that the process runs on. The zero value is the real one.
	Host host.Host `env:"-"`
}

// Describe returns the description of a node that runs with this configuration.
func (c Config) Describe(service, version string, id object.NodeID) nodeapi.Node {
	n := Describe(service, version, c.Zone, id)
	n.Hostname = cmp.Or(c.Host.Name, n.Hostname)
	return n
}

// NATS says how to reach the message broker.
type NATS struct {
	URL      string `env:"HANGAR_NATS_URL" envDefault:"nats://127.0.0.1:4222" desc:"Addresses of the NATS servers, comma separated, the nearest first: the others are used while it is down"`
	User     string `env:"HANGAR_NATS_USER" desc:"User name for NATS"`
	Password string `env:"HANGAR_NATS_PASSWORD" file:"true" desc:"Password for NATS"`
	Token    string `env:"HANGAR_NATS_TOKEN" file:"true" desc:"Token for NATS, instead of user and password"`
	CA       string `env:"HANGAR_NATS_CA" desc:"File with the certificates to trust; turns on TLS"`
	Cert     string `env:"HANGAR_NATS_CERT" desc:"File with this process's certificate, if NATS asks for one"`
	Key      string `env:"HANGAR_NATS_KEY" desc:"File with the private key of that certificate"`
	Inbox    string `env:"HANGAR_NATS_INBOX" desc:"Inbox prefix for replies to this process, if its NATS user is restricted to one"`
	// Setting is the variable that Password is from; empty: its own.
	Setting string `env:"-"`
	// Adapt, unless nil, changes the options of each connection. It is for a program that runs
	// several services and has its own way to NATS.
	Adapt func(*rpc.Options) `env:"-"`
}

// Options are those of a connection to the broker.
func (n NATS) Options() rpc.Options {
	o := rpc.Options{
		URL: n.URL, User: n.User, Password: n.Password, Token: n.Token,
		Fresh: func() string { return config.Fresh(cmp.Or(n.Setting, "HANGAR_NATS_PASSWORD"), n.Password) },
		TLSCA: n.CA, TLSCert: n.Cert, TLSKey: n.Key, InboxPrefix: n.Inbox,
	}
	if n.Adapt != nil {
		n.Adapt(&o)
	}
	return o
}

// ControlCopy is the file in a data directory that holds a copy of the control
// state.
const ControlCopy = "control.export"

// connectTimeout bounds how long a starting process waits for the control state
// while it is connected to NATS.
const connectTimeout = time.Minute

// Process is what Start made. It lives as long as its group.
type Process struct {
	Conn      *rpc.Conn
	Mirror    *control.Mirror
	Telemetry *telemetry.Instance
	// Now is the wall clock: see Clock.
	Now func() time.Time
	// Clock guards deletions against a wrong Now.
	Clock *ClockGuard

	metrics  *Metrics
	id       Identity
	host     host.Host
	tcpOnly  bool
	ready    func(nodeapi.Node, *telemetry.Health) // may be nil
	appeared func() error                          // ends that it is said to start; nil once it serves
	// bootWait ends the start of the systemd unit if Announce does not come in time.
	bootWait *time.Timer
}

// Identity is who the process is.
type Identity struct {
	Node    nodeapi.Node
	DataDir string // where the mirror keeps its copy and the disk is measured; may be empty
	// Guest says that DataDir holds data whose owner is not known yet: see Settle.
	Guest bool
	// Await answers barriers: it returns once a revision is in force here.
	// Nil waits for the mirror.
	Await func(ctx context.Context, rev catalog.Revision) error
	// Failing says why the node should not be relied on to store anything; it
	// does not wait. Nil: there is nothing to say.
	Failing func() error
	// Restoring, unless nil, reports whether the node has yet to restore the entries of a corrupt
	// database. It does not wait.
	Restoring func() bool
	// Log hears when the node ceases to take writes, and when it takes them again.
	// Nil: nobody does.
	Log *slog.Logger
	// Age is how far the node's data has come; nil: it does not say.
	Age func() nodeapi.Age
	// Disks is the room of a node with directories of its own besides DataDir, and
	// how they fare; without any, DataDir is measured. It does not wait. Nil: there
	// are none.
	Disks func() (nodeapi.Disk, []nodeapi.Directory)
	// DescribeDisk, unless nil, adds the facts that only the node knows. It does not wait.
	DescribeDisk func(*nodeapi.Disk)
	// Now is the wall clock; nil means time.Now.
	Now func() time.Time
	// Clock is the guard of Now; may be nil.
	Clock *ClockGuard
	// Warnings are what needs care although requests succeed: those of the process's
	// health, unless they are given. It does not wait.
	Warnings func() []string
	// Health supplies the warnings, with their sources, if Warnings is nil.
	Health *telemetry.Health
	// Traffic is what a gateway has served; nil: it does not say.
	Traffic func() nodeapi.Traffic
	// Sealing is how far a gateway has sealed old data; nil: it does not say.
	Sealing func() *nodeapi.Sealing
	// Endpoint is a gateway's announcement of where it takes the console's requests; may be nil.
	Endpoint func() []byte
	// Buffers is where memory for blocks on their way comes from: see rpc.Options.
	Buffers rpc.Buffers
	// OfflineNodes and FailingRoutes, unless nil, return the fields of nodeapi.Status with these names.
	OfflineNodes  func() []object.NodeID
	FailingRoutes func() map[string]string

	disk host.Disk // of DataDir; nil for the operating system's
}

// Observe makes the telemetry of a process, which belongs to g, and serves it at
// c's address if there is one. Its health is that of a process which starts,
// until the caller replaces the check "ready".
func Observe(g *lifecycle.Group, c telemetry.Config, service, version string) (*telemetry.Instance, error) {
	t, err := telemetry.New(g.Context(), c, service, version)
	if err != nil {
		return nil, err
	}
	g.Defer("telemetry", t.Shutdown)
	t.Health.Register("ready", func(context.Context) error { return errors.New("starting") })
	if t.Jobs, err = work.Open(work.Options{Service: "process", Registry: t.Registry, Log: t.Logger, Warn: t.Health.Warn}); err != nil {
		return nil, err
	}
	g.Go("warnings", warningLogger(t))
	if c.OpsAddr == "" {
		return t, nil
	}
	l, err := c.Listen(g.Context(), t.Registry)
	if err != nil {
		return nil, err
	}
	g.Go("ops server", func(ctx context.Context) error { return t.Serve(ctx, l) })
	return t, nil
}

// maxBootWait is how long systemd waits for a service to serve. Its own timeout is 90 seconds, and
// would kill the process.
const maxBootWait = 30 * time.Second

// Start connects, follows the control state and serves /health and /metrics.
// It returns once the mirror has caught up. Everything it starts belongs to g.
func Start(g *lifecycle.Group, c Config, id Identity) (*Process, error) {
	c.Telemetry.Hostname = id.Node.Hostname
	c.Telemetry.Zone = id.Node.Zone
	c.Telemetry.Node = id.Node.ID.String()
	c.Telemetry.Host = c.Host
	t, err := Observe(g, c.Telemetry, id.Node.Service, id.Node.Version)
	if err != nil {
		return nil, err
	}
	now, err := Clock(t.Logger)
	if err != nil {
		return nil, err
	}
	if c.Host.Now != nil {
		now = c.Host.Now
	}
	WarnOfDates(t.Health, now, id.DataDir)
	metrics := NewMetrics(t.Registry)
	p := &Process{Telemetry: t, Now: now, metrics: metrics, id: id, ready: c.Ready, host: c.Host, tcpOnly: c.TCPOnly}
	p.bootWait = sdnotify.ReadyAfter(maxBootWait, "not serving yet: recovering, or waiting for the cluster")
	t.Health.Register("nats", func(context.Context) error { return errors.New("cannot reach NATS yet; still trying") })
	conn, err := p.Connect(g, c.NATS)
	if err != nil {
		return nil, err
	}
	t.Health.Register("nats", func(context.Context) error {
		if !conn.NATS().IsConnected() {
			return fmt.Errorf("not connected to NATS")
		}
		return nil
	})
	o := control.MirrorOptions{Log: t.Logger}
	if id.DataDir != "" {
		o.PersistTo, o.Guest = filepath.Join(id.DataDir, ControlCopy), id.Guest
	} else {
		o.Borrow = func(ctx context.Context) (*control.Copy, error) { return borrowCopy(ctx, conn) }
	}
	m, err := Follow(g, conn, o)
	if err != nil {
		return nil, err
	}
	metrics.Follow(m)
	p.Conn, p.Mirror = conn, m
	p.Clock = GuardClock(g, t, now, m, id.Node.Service, conn)
	t.Health.Warn("control", m.Warnings)
	if id.DataDir == "" {
		return p, nil
	}
	if err := p.offerCopy(g, o.PersistTo); err != nil {
		return nil, err
	}
	self := nodeapi.Starting{ID: id.Node.ID, Service: id.Node.Service, Known: *known(m)}
	p.appeared, err = nodeapi.Appear(conn.NATS(), self)
	return p, err
}

// Connect makes a connection that belongs to g. A process has one of its own
// already; this is for one that needs further rights.
func (p *Process) Connect(g *lifecycle.Group, n NATS) (*rpc.Conn, error) {
	o := n.Options()
	o.Name, o.Node, o.Buffers = "hangar "+p.id.Node.Service, p.id.Node.ID, p.id.Buffers
	o.Tracer, o.ObserveContext, o.Logger = p.Telemetry.Tracers, p.metrics.ObserveContext, p.Telemetry.Logger
	if p.host.Network != nil {
		o.Dial = p.host.Dial
	}
	conn, err := Dial(g.Context(), o)
	if err != nil {
		return nil, err
	}
	p.metrics.Connected(conn)
	g.Defer("NATS connection", func(ctx context.Context) error { defer conn.Close(); return conn.Drain(ctx) })
	return conn, nil
}

// Open lets other processes send requests past NATS to i, which the setting named says.
// "off" lets none. Where nobody asked for an address, none that can be had is no reason
// not to start.
func (p *Process) Open(ctx context.Context, i rpc.Inlet, setting string) error {
	if i.Listen == "off" {
		return nil
	}
	if p.host.Network != nil {
		l, err := p.host.Listen(ctx, cmp.Or(i.Listen, ":0"))
		if err != nil {
			return fmt.Errorf("%s: %w", setting, err)
		}
		i = rpc.Inlet{On: l, Announce: cmp.Or(i.Announce, l.Addr().String()), Afar: true}
	}
	i.Afar = i.Afar || p.tcpOnly
	err := p.Conn.Open(ctx, i)
	if err != nil && i.Listen == "" {
		p.Telemetry.Logger.WarnContext(ctx, "all requests come over NATS", "error", err)
		return nil
	}
	return fault.Wrap(fault.KindOf(err), err, "%s", setting)
}

// Follow starts a mirror that belongs to g. It does not wait for it.
func Follow(g *lifecycle.Group, conn *rpc.Conn, o control.MirrorOptions) (*control.Mirror, error) {
	m, err := control.NewMirror(conn.NATS(), o)
	if err != nil {
		return nil, err
	}
	g.Go("control mirror", m.Run)
	return m, nil
}

// AwaitControl returns once the mirror shows a cluster that this process may serve
// in, or says what is wrong. Where NATS has lost it, that is the one which this
// process knows.
func (p *Process) AwaitControl(ctx context.Context) error {
	return p.WhileConnected(ctx, connectTimeout, p.checkControl)
}

func (p *Process) checkControl(ctx context.Context) error {
	for {
		next := p.Mirror.Updated()
		if err := outgrown(p.Mirror); err != nil {
			return err
		}
		if p.Mirror.View().Cluster.ID != "" {
			if doubt := p.Mirror.Doubt(); fault.Is(doubt, fault.Invalid) {
				return p.Refuse(ctx, fmt.Errorf("%s, which %s belongs to: %s; to join the other cluster begin with an empty directory",
					control.Reason(doubt), p.id.DataDir, RestoreAdvice))
			}
			if err := p.awaitMigration(ctx); err != nil {
				return err
			}
			if p.id.DataDir == "" {
				return p.awaitLatest(ctx)
			}
			if err := p.awaitKnown(ctx); err != nil {
				return err
			}
			return Alone(ctx, p.Conn, p.id.Node, p.id.DataDir)
		}
		select {
		case <-next:
		case <-ctx.Done():
			return fmt.Errorf("no cluster in the control state: is an admin service running? Or has NATS lost its data? Then %s", RestoreAdvice)
		}
	}
}

// Announce makes the service visible and answer barriers, and marks the
// process ready. Call it last.
func (p *Process) Announce(g *lifecycle.Group, id Identity) error {
	id.Now, id.Clock = p.Now, p.Clock
	id.Health = p.Telemetry.Health
	id.disk = p.host.Disk
	stop, err := Announce(p.Conn, p.Mirror, id)
	if err != nil {
		return err
	}
	g.Defer("presence", func(context.Context) error { return stop() })
	if p.appeared != nil {
		if err := p.appeared(); err != nil {
			return err
		}
		p.appeared = nil
	}
	g.Go("feature level", func(ctx context.Context) error { return FollowLevel(ctx, p.Mirror) })
	if id.Failing != nil {
		p.Telemetry.Health.Register(DiskCheck, id.checkDisk)
	}
	switch rings := (Rings{p.Mirror}); id.Node.Service {
	case "meta":
		p.Telemetry.Health.RegisterStrict("replica", p.replicaCheck(rings.Ring))
		p.Telemetry.Health.RegisterStrict("restored", restoredCheck(id, rings.Ring))
	case "blocks":
		p.Telemetry.Health.RegisterStrict("replica", p.replicaCheck(rings.Blocks))
		p.Telemetry.Health.RegisterStrict("restored", restoredCheck(id, rings.Blocks))
	}
	p.Telemetry.Health.Register("ready", func(context.Context) error { return nil })
	if p.ready != nil {
		p.ready(id.Node, p.Telemetry.Health)
	}
	if p.bootWait != nil {
		p.bootWait.Stop()
	}
	sdnotify.Ready("serving")
	return nil
}

// Announce registers a node and answers barriers for it.
func Announce(conn *rpc.Conn, m *control.Mirror, id Identity) (stop func() error, err error) {
	await := id.Await
	if await == nil {
		await = m.WaitRevision
	}
	stopBarrier, err := nodeapi.ServeBarrier(conn, func(ctx context.Context, revision uint64) error {
		err := await(ctx, revision)
		if err == nil {
			m.WaitSaved(ctx, revision)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if id.DataDir != "" && id.Node.Dir == "" {
		if id.Node.Dir, err = filepath.Abs(id.DataDir); err != nil {
			return nil, err
		}
	}
	if from := conn.NATS().LocalAddr(); strings.Contains(from, ":") {
		id.Node.Addr = from
	}
	tell := id.teller()
	tell(id.status()) // who begins with a full disk says so at once
	leave, err := nodeapi.Register(conn.NATS(), id.Node, func() nodeapi.Status {
		s := id.status()
		tell(s)
		s.Known, s.Ways = known(m), conn.Ways()
		if id.Age != nil {
			s.Age = id.Age()
		}
		return s
	})
	if err != nil {
		stopBarrier()
		return nil, err
	}
	return func() error { err := leave(); stopBarrier(); return err }, nil
}

// teller logs when the node ceases to take writes and when it takes them again. It
// is called by one goroutine at a time.
func (id Identity) teller() func(nodeapi.Status) {
	failing := false
	return func(s nodeapi.Status) {
		if id.Log == nil || failing == (s.Failing != "") {
			return
		}
		log := id.Log.With("node", id.Node.ID.String())
		if failing = !failing; failing {
			log.Warn("a "+id.Node.Service+" node refuses writes", "reason", s.Failing)
		} else {
			log.Warn("a " + id.Node.Service + " node accepts writes again")
		}
	}
}

// status is how the node fares at present.
func (id Identity) status() (s nodeapi.Status) {
	if s.Clock = time.Now(); id.Now != nil {
		s.Clock = id.Now()
	}
	if id.Clock != nil {
		s.ClockJump = id.Clock.Jump()
	}
	s.ClockJumped = s.ClockJump != 0
	if id.DataDir != "" {
		disk, err := id.measureDisk()
		if err != nil {
			s.Failing = err.Error()
		} else {
			s.Disk = &disk
		}
	}
	if id.Disks != nil {
		if disk, dirs := id.Disks(); len(dirs) > 0 {
			s.Disk, s.Directories = &disk, dirs
		}
	}
	if id.DescribeDisk != nil && s.Disk != nil {
		id.DescribeDisk(s.Disk)
	}
	if id.Failing != nil {
		if err := id.Failing(); err != nil {
			s.Failing, s.ReadOnly = err.Error(), fault.Is(err, fault.StorageFull)
		}
	}
	if id.Warnings != nil {
		s.Warnings = id.Warnings()
	} else if id.Health != nil {
		s.Warnings, s.WarningSources = id.Health.WarningsWithSources()
	}
	if id.OfflineNodes != nil {
		s.OfflineNodes = id.OfflineNodes()
	}
	if id.FailingRoutes != nil {
		s.FailingRoutes = id.FailingRoutes()
	}
	if id.Sealing != nil {
		s.Sealing = id.Sealing()
	}
	if id.Endpoint != nil {
		s.Endpoint = id.Endpoint()
	}
	if id.Traffic != nil {
		s.Traffic = new(id.Traffic())
	}
	return s
}

// Describe makes a Node of this machine.
func Describe(service, version, zone string, id object.NodeID) nodeapi.Node {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return nodeapi.Node{ID: id, Service: service, Version: version, Level: feature.Newest, Hostname: host, PID: os.Getpid(), Started: time.Now(), Zone: zone}
}
