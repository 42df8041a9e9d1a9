// Package admin is the service that changes a cluster: layout, keys, buckets.
// Operators talk to it over HTTP, gateways over rpc. It keeps nothing itself:
// what it changes is control state, so any number of it may run.
package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/connlimit"
	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/admin/internal/ages"
	"hangar.example/hangar.git/services/admin/internal/alerts"
	"hangar.example/hangar.git/services/admin/internal/auditor"
	"hangar.example/hangar.git/services/admin/internal/controlplane"
	"hangar.example/hangar.git/services/admin/internal/controlrestore"
	"hangar.example/hangar.git/services/admin/internal/coordinator"
	"hangar.example/hangar.git/services/admin/internal/copycheck"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/httpapi"
	"hangar.example/hangar.git/services/admin/internal/joinservers"
	"hangar.example/hangar.git/services/admin/internal/metrics"
	"hangar.example/hangar.git/services/admin/internal/minioapi"
	"hangar.example/hangar.git/services/admin/internal/notify"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/buckets"
	"hangar.example/hangar.git/services/admin/internal/ops/reports"
	"hangar.example/hangar.git/services/admin/internal/ops/setup"
	"hangar.example/hangar.git/services/admin/internal/sso"
	"hangar.example/hangar.git/services/admin/internal/uploadexpiry"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/acmecert"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/cluster/sealkey/keyservice"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/quantity"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/certificate"
	"hangar.example/hangar.git/shared/wire/outage"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Config is what an operator may set; see package config.
type Config struct {
	Addr            string `env:"HANGAR_ADMIN_ADDR" envDefault:":3903" desc:"Address of the Admin API"`
	Token           string `env:"HANGAR_ADMIN_TOKEN" file:"true" desc:"Bearer token that gives access to the whole Admin API"`
	TLSCert         string `env:"HANGAR_ADMIN_TLS_CERT" desc:"File with the certificate of the Admin API; empty serves plain HTTP"`
	TLSKey          string `env:"HANGAR_ADMIN_TLS_KEY" desc:"File with the private key of that certificate"`
	PublicCert      string `env:"HANGAR_ADMIN_PUBLIC_CERT" desc:"File with a further certificate and its key, which the console and the Admin API serve for the host names in it. Other names get HANGAR_ADMIN_TLS_CERT"`
	MetricsToken    string `env:"HANGAR_METRICS_TOKEN" file:"true" desc:"Bearer token for /metrics of the Admin API; empty leaves it open"`
	S3RootDomain    string `env:"HANGAR_S3_ROOT_DOMAIN" desc:"Domain whose subdomains are buckets, such as .s3.example.org; empty allows path-style requests only"`
	ACLs            bool   `env:"HANGAR_S3_ACLS" envDefault:"false" desc:"Enable access control lists, such as public-read, in new buckets. Set it on gateways and admin processes"`
	PublicS3        string `env:"HANGAR_CONSOLE_S3_URL" desc:"URL of S3 in the share links and client configurations of the console, such as https://s3.example.org; empty: the host of the console, on a gateway's port"`
	EventTargets    string `env:"HANGAR_EVENT_TARGETS" file:"true" desc:"Targets for event notifications and the audit log, each as NAME=ADDRESS, such as orders=https://example.org/hook or bus=nats://example.org:4222/subject (also kafka, amqp, mqtt and redis); separated by semicolons or lines. A token or a password may follow the address after a space"`
	ControlReplicas int    `env:"HANGAR_CONTROL_REPLICAS" envDefault:"0" desc:"Number of NATS servers that replicate buckets, keys and layout: 1, 3 or 5. 0 changes nothing, and means 1 for a new cluster"`

	MaxLevel feature.Level `env:"HANGAR_MAX_FEATURE_LEVEL" envDefault:"0" desc:"Feature level above which an upgraded cluster does not rise, so that it can be rolled back: 20 for release 1.3. 0 sets no limit"`

	UploadExpiry quantity.Retention `env:"HANGAR_UPLOAD_EXPIRY" envDefault:"0s" desc:"Abort multipart uploads that have had no new part for this long, unless a lifecycle rule covers them or they began before this was set. 0s keeps them, as AWS does"`

	ACME acmecert.Config

	Seal keyservice.Config

	Audit Audit

	OIDC        openid.Config
	OIDCConsole openid.ConsoleConfig

	Alerts alerts.Config

	ZoneLimits allowance.Limits `env:"HANGAR_ZONE_LIMITS" desc:"Bandwidth limits for background work by zone, such as: attic 5Mbit 01-06=40Mbit; office 50Mbit. They are applied at each start, as with hangar zone limit"`

	Window work.Window `env:"HANGAR_MAINTENANCE_WINDOW" envDefault:"03:00" desc:"Local time of day at which daily and less frequent maintenance starts, such as scrubs, so that idle disks can spin down for the rest of the day. off: at any time"`
}

// minTokenBytes keeps tokens from being guessed.
const minTokenBytes = 8

// Validate implements config.Validator.
func (c *Config) Validate() error {
	switch {
	case c.Token == "":
		return errors.New("HANGAR_ADMIN_TOKEN (or HANGAR_ADMIN_TOKEN_FILE) must be set")
	case len(c.Token) < minTokenBytes:
		return fmt.Errorf("HANGAR_ADMIN_TOKEN must have at least %d characters", minTokenBytes)
	case c.PublicCert != "" && c.TLSCert == "":
		return errors.New("HANGAR_ADMIN_PUBLIC_CERT is a second certificate: for the only one, set HANGAR_ADMIN_TLS_CERT and HANGAR_ADMIN_TLS_KEY")
	case c.MaxLevel < 0:
		return errors.New("HANGAR_MAX_FEATURE_LEVEL must be a feature level, or 0 for no limit")
	case c.MaxLevel != 0 && c.MaxLevel < feature.Oldest:
		return fmt.Errorf("HANGAR_MAX_FEATURE_LEVEL is %d, but this version needs level %d, from which a store cannot return to a release before 1.3: "+
			"set it to %[2]d to keep a rollback to 1.3 possible, or stay on your release", c.MaxLevel, feature.Oldest)
	case c.ControlReplicas < 0 || c.ControlReplicas > 5 || c.ControlReplicas != 0 && c.ControlReplicas%2 == 0:
		return errors.New("HANGAR_CONTROL_REPLICAS must be 0, 1, 3 or 5")
	}
	if _, _, err := c.targets(); err != nil {
		return err
	}
	_, err := alerts.New(c.Alerts)
	return cmp.Or(err, c.OIDC.Validate(), c.OIDCConsole.Validate(), sso.ValidateGrants(c.OIDCConsole.BuiltinPolicies), c.ACME.Validate(), c.certificate(nil).Validate())
}

func (c *Config) certificate(log *slog.Logger) certificate.Files {
	return certificate.Files{Cert: c.TLSCert, Key: c.TLSKey, Setting: "HANGAR_ADMIN_TLS", Log: log}
}

// Deps is what an admin service stands on. The mirror must be running.
type Deps struct {
	// Host provides the network. The zero value is the real machine.
	Host host.Host

	Conn *rpc.Conn
	// Control is a connection that may change the control state; nil: Conn may.
	Control *rpc.Conn
	// Store changes the control state; nil: New opens one, and waits for JetStream.
	Store *control.Store
	// Listener is the open port of the Admin API; nil: Run opens Config.Addr.
	Listener net.Listener
	Mirror   *control.Mirror
	// Rows tells whether buckets are empty. Without it none can be deleted.
	Rows metaapi.Rows
	// LeftRows are what backups read: see controlplane.Options. Nil means Rows.
	LeftRows metaapi.Rows
	// Outages notices when other zones do not answer; nil: there are none.
	Outages *outage.Watch
	// Blocks are what backups read and restores write. Without it there are none.
	Blocks blockapi.Store
	// Dir is the data directory, where background work keeps how far it is and what
	// operators set of it; empty: both last as long as the process.
	Dir string
	// Registry is what /metrics shows; nil makes one.
	Registry *prometheus.Registry
	// Health holds checks of this process that /health reports too; may be nil.
	Health *telemetry.Health
	// Warn takes what operators are to be warned of; nil: they are not.
	Warn func(name string, warnings func() []string)
	// Machines are those of a cluster of several hangar server; nil: the machines that have joined
	// through NATS servers.
	Machines Machines
	// MachineID identifies a server across restarts. It is empty for a separate admin process.
	MachineID string
	// TokenReplaced says that the previous start is known to have had another admin token.
	TokenReplaced bool
	// UpdateDisks changes the disks of this server; nil if it has one data directory.
	UpdateDisks func(context.Context, adminv2.DiskUpdate) (adminv2.DiskUpdateState, error)
	// Disks is set together with UpdateDisks.
	Disks RecoveryDisks
	// MinIOSettings holds the settings for `mc admin config`, by the names of MinIO's variables. It is
	// nil unless the server runs in MinIO's place.
	MinIOSettings map[string]string
	// CheckMinIOConfig, unless nil, returns an error if a restart would change these settings.
	CheckMinIOConfig func() error
	// CheckMachines, unless nil, returns an error while a joined machine prevents the migration.
	CheckMachines func(context.Context) error
	// LiteralBuckets, unless nil, returns the buckets that keep leading slashes in their keys when a
	// store of release 1.1 or earlier is migrated.
	LiteralBuckets func(*control.View) ([]object.BucketID, error)
	// IgnoreACLs makes the buckets that this service creates accept ACLs without effect, as Garage's do.
	IgnoreACLs bool
	// Log defaults to slog.Default.
	Log *slog.Logger
	// Now is the wall clock; nil means time.Now.
	Now func() time.Time
	// Clock guards deletions against a wrong Now. If it is nil, Now is trusted.
	Clock *process.ClockGuard
	// Jobs registers the periodic jobs. It may be nil.
	Jobs *work.Set
}

// Machines are those that hangar join has brought into the cluster.
type Machines = ops.Machines

// Peers are Machines that each run hangar server.
type Peers = ops.Peers

// Machine is one of Machines.
type Machine = ops.Machine

// BootstrapInput is what a cluster starts with.
type BootstrapInput = setup.BootstrapInput

// Bootstrapped is what there is after Bootstrap, and what it made.
type Bootstrapped = setup.Bootstrapped

// Service is one admin process. Methods are safe for concurrent use.
type Service struct {
	cfg      Config
	deps     Deps
	fleet    *fleet.Monitor
	store    *control.Store
	drive    *coordinator.Driver
	ops      *controlplane.Plane
	day      *reports.Recorder
	expiry   *uploadexpiry.Record
	restorer *controlrestore.Restorer
	copied   *copycheck.Checker
	// auditor records changes; nil without Deps.Rows.
	auditor *auditor.Auditor
	// notify sends events; nil without targets.
	notify *notify.Sender
	alerts *alerts.Sender
	sso    *sso.Service // nil without an identity provider
	http   *httpapi.Server
	ready  chan struct{}
	addr   net.Addr // set before ready is closed
}

// New connects to the control state and creates its stream when there is none,
// waiting for JetStream until ctx ends. It starts nothing.
func New(ctx context.Context, cfg Config, deps Deps) (*Service, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	deps.Log = cmp.Or(deps.Log, slog.Default())
	deps.Control = cmp.Or(deps.Control, deps.Conn)
	if deps.Registry == nil {
		deps.Registry = prometheus.NewRegistry()
	}
	if deps.Now == nil {
		deps.Now = time.Now
	}
	if deps.Warn == nil {
		deps.Warn = func(string, func() []string) {}
	}
	store := deps.Store
	if store == nil {
		var err error
		if store, err = control.OpenStore(ctx, deps.Control.NATS(), control.StoreOptions{Replicas: cfg.ControlReplicas, Mirror: deps.Mirror}); err != nil {
			return nil, err
		}
	}
	s := &Service{cfg: cfg, deps: deps, store: store, fleet: fleet.New(deps.Conn, deps.Mirror), ready: make(chan struct{})}
	deps.Warn("clocks", s.fleet.ClockSkewWarnings)
	deps.Warn("nats", s.fleet.NATSWarnings)
	deps.Warn("workers", s.fleet.MissingGatewayWorkers)
	s.drive = coordinator.New(coordinator.Options{
		Store: store, Mirror: deps.Mirror, Caller: deps.Conn, Node: deps.Conn.Node(), Log: deps.Log, Jobs: deps.Jobs,
	})
	var err error
	if s.alerts, err = alerts.New(cfg.Alerts); err != nil {
		return nil, err
	}
	if err := s.setUpEvents(); err != nil {
		return nil, err
	}
	if deps.Machines == nil {
		deps.Machines = joinservers.Machines{Fleet: s.fleet, Conn: deps.Conn, Mirror: deps.Mirror}
	}
	cluster := &ops.Cluster{Store: store, Mirror: deps.Mirror, Fleet: s.fleet, Caller: deps.Conn, Self: deps.Conn.Node(), Log: deps.Log, Now: deps.Now, Clock: deps.Clock, Jobs: deps.Jobs, MaxLevel: cfg.MaxLevel}
	cluster.Host = deps.Host
	s.ops = controlplane.New(cluster, controlplane.Options{
		Notify: s.notify, Driver: s.drive, Rows: deps.Rows, SurvivingRows: deps.LeftRows, ACLs: cfg.ACLs, Blocks: deps.Blocks, Outages: deps.Outages, Machines: deps.Machines,
		Connected: deps.Conn.NATS().IsConnected,
	})
	s.ops.Machines.UpdateDisks = deps.UpdateDisks
	s.ops.Recovery.Disks = deps.Disks
	s.ops.Buckets.IgnoreACLs = deps.IgnoreACLs
	s.restorer = &controlrestore.Restorer{Conn: deps.Conn, Store: store, Mirror: deps.Mirror, Fleet: s.fleet, Log: deps.Log, Jobs: deps.Jobs}
	s.copied = &copycheck.Checker{Store: store, Mirror: deps.Mirror, Log: deps.Log, Dir: deps.Dir, Root: os.DirFS("/")}
	s.expiry = &uploadexpiry.Record{Buckets: s.ops.Buckets, Dir: deps.Dir}
	s.ops.Buckets.UploadExpiry = s.expiry.Load(time.Duration(cfg.UploadExpiry))
	deps.Warn("uploads", s.ops.Buckets.AbandonedUploads)
	s.auditor = s.newAuditor()
	s.day = reports.NewRecorder(s.ops.Reports, deps.Dir)
	deps.Registry.MustRegister(metrics.Layout{Driver: s.drive, Mirror: deps.Mirror}, metrics.Cluster{Ops: s.ops})
	s.sso = s.newSSO()
	s.http = httpapi.New(httpapi.Options{
		Ops: s.ops, SSO: s.sso, Day: s.day, Alerts: s.alerts, Auditor: s.auditor, Proxies: cfg.Audit.Proxies, AdminToken: cfg.Token, MachineID: deps.MachineID, TokenReplaced: deps.TokenReplaced, MetricsToken: cfg.MetricsToken, S3RootDomain: cfg.S3RootDomain, PublicS3: cfg.PublicS3, Registry: deps.Registry, Health: deps.Health, Log: deps.Log,
	})
	return s, nil
}

// Bootstrap creates what a new cluster lacks (cluster, layout, first key and
// bucket) and leaves alone what is there. It first migrates an older store. It may
// run before Run, at every start, and in several processes at once.
func (s *Service) Bootstrap(ctx context.Context, in BootstrapInput) (Bootstrapped, error) {
	if err := s.migration().AtStart(ctx); err != nil {
		return Bootstrapped{}, err
	}
	made, err := s.ops.Setup.Bootstrap(ctx, in)
	if err != nil {
		return made, err
	}
	return made, s.copied.Check(ctx)
}

// Propose stages roles of nodes that have none, for the operator to apply.
func (s *Service) Propose(ctx context.Context, roles []catalog.Role) error {
	return s.ops.Layouts.Propose(ctx, roles)
}

// Buckets is what gateways of the same process may use without rpc.
func (s *Service) Buckets() adminapi.Buckets {
	return s.auditor.Buckets(buckets.S3Buckets{Ops: s.ops.Buckets})
}

// Management is the same for calls of MinIO's admin API.
func (s *Service) Management() adminapi.Management {
	return s.sso.Management(s.auditor.Management(minioapi.API{Ops: s.ops, Settings: s.deps.MinIOSettings, CheckConfig: s.deps.CheckMinIOConfig}))
}

// ConsolePath is the path of a link that signs in at the console once.
func (s *Service) ConsolePath() string { return s.http.ConsolePath() }

// Ready is closed once clients can connect.
func (s *Service) Ready() <-chan struct{} { return s.ready }

// Addr is where the Admin API is served; valid once Ready is closed.
func (s *Service) Addr() net.Addr { return s.addr }

// Run serves until ctx ends. It may be called once.
func (s *Service) Run(ctx context.Context) error {
	ln, files, err := s.listen(ctx)
	if err != nil {
		return err
	}
	return lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		// Whoever asks for health first gets an answer that means something.
		if _, err := s.fleet.Confirm(ctx, nodeapi.Quiet); err != nil {
			s.deps.Log.WarnContext(ctx, "cannot list the nodes yet", "error", err)
		}
		g.Go("presence", func(ctx context.Context) error { return s.fleet.Run(ctx, s.deps.Jobs) })
		g.Go("limits of zones", func(ctx context.Context) error { return s.ops.Setup.ApplyZoneLimits(ctx, s.cfg.ZoneLimits) })
		g.Go("deletions", s.ops.Run)
		stopStatus, err := s.drive.Serve(s.deps.Conn)
		if err != nil {
			return errors.Join(err, ln.Close())
		}
		g.Defer("status of layout changes", func(context.Context) error { stopStatus(); return nil })
		g.Go("layout changes", s.drive.Run)
		stopDay, err := s.day.Serve(s.deps.Conn)
		if err != nil {
			return errors.Join(err, ln.Close())
		}
		g.Defer("statistics of the last day", func(context.Context) error { stopDay(); return nil })
		g.Go("last day", s.day.Run)
		g.Go("control state", s.restorer.Run)
		g.Go("copied directories", s.copied.Run)
		s.startMonitors(g)
		s.watchProblems(g)
		tracker := &ages.Tracker{Cluster: s.ops.Cluster, Layouts: s.ops.Layouts}
		g.Go("places", tracker.Run)
		g.Go("feature level", s.migration().Maintain)
		g.Go("keyring", s.ops.Seals.Run)
		s.revokeReplacedToken(ctx, g)
		if s.sso != nil {
			g.Go("ended credentials", s.sso.CleanUp)
		}
		if s.notify != nil {
			g.Go("events", s.notify.Run)
			g.Defer("targets of events", func(context.Context) error { s.notify.Close(); return nil })
		}
		s.startAuditJobs(g)
		set, rules, err := s.background(g)
		if err != nil {
			return errors.Join(err, ln.Close())
		}
		stopOperator, err := nodeapi.ServeOperator(s.deps.Conn, ops.ServiceAdmin, s.deps.Conn.Node(), buckets.Operator{Ops: s.ops.Buckets, Driver: s.drive, Set: set, Lifecycle: rules})
		if err != nil {
			return errors.Join(err, ln.Close())
		}
		g.Defer("requests of operators", func(context.Context) error { stopOperator(); return nil })
		sealed := adminapi.SealedServer(s.deps.Conn, s.deps.Mirror.Seals)
		stop, err := adminapi.Serve(sealed, s.Buckets(), s.Management())
		if err != nil {
			return errors.Join(err, ln.Close())
		}
		g.Defer("requests of gateways", func(context.Context) error { stop(); return nil })
		if err := s.serveProposals(g); err != nil {
			return errors.Join(err, ln.Close())
		}
		ln = s.withHTTPS(g, ln, files)
		g.Go("Admin API", func(ctx context.Context) error { return s.http.Serve(ctx, ln) })
		s.addr = ln.Addr()
		close(s.ready)
		s.deps.Log.InfoContext(ctx, "serving the Admin API", "addr", ln.Addr().String())
		return nil
	})
}

// Listen opens the port of the Admin API before Run does, so that clients wait instead of being
// refused. It must not be called concurrently with Run, which closes the listener.
func (s *Service) Listen(ctx context.Context) (_ net.Listener, err error) {
	if s.deps.Listener == nil {
		if s.deps.Listener, err = s.deps.Host.Listen(ctx, s.cfg.Addr); err != nil {
			return nil, fmt.Errorf("HANGAR_ADMIN_ADDR: %w", err)
		}
	}
	return s.deps.Listener, nil
}

// listen opens the port of the Admin API, and loads its certificate files if it has any.
func (s *Service) listen(ctx context.Context) (l net.Listener, files *tls.Config, err error) {
	if l, err = s.Listen(ctx); err != nil {
		return nil, nil, err
	}
	if files, err = s.certificateFiles(); err != nil {
		return nil, nil, errors.Join(err, l.Close())
	}
	return connlimit.Listener(l, httpapi.MaxIdleConnections), files, nil
}
