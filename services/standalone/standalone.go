// Package standalone is all of Hangar in one process: the four services and
// the message broker between them, on one data directory. The services are
// the very ones that run as processes of their own; here they find each other
// in the process instead of over sockets. With several disks, the storage nodes
// of each disk run in a child process.
package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/neterr"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/internal/sdnotify"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/backup/autobackup"
	"hangar.example/hangar.git/services/standalone/internal/banner"
	"hangar.example/hangar.git/services/standalone/internal/birth"
	"hangar.example/hangar.git/services/standalone/internal/bridge"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/garage"
	"hangar.example/hangar.git/services/standalone/internal/localca"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/minioserver"
	"hangar.example/hangar.git/services/standalone/internal/recovery"
	"hangar.example/hangar.git/services/standalone/internal/startapply"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Config is what an operator may set; see package config.
type Config struct {
	Listen  Listen // first: the help shows these defaults, not those of the services
	Gateway gateway.Config
	Admin   admin.Config
	Meta    meta.Config
	Blocks  blocks.Config
	Apply   startapply.Config
	Backup  autobackup.Config

	LocalTLS localca.Config

	Disks      []string `env:"HANGAR_DISKS" desc:"Directories on separate disks, comma separated. The store survives the loss of any one of them"`
	DiskCopies int      `env:"HANGAR_DISK_COPIES" envDefault:"0" desc:"Number of disks in HANGAR_DISKS that hold each object: 1, 2 or 3. 0 changes nothing, and means 2 for a new store"`

	Region      string              `env:"HANGAR_REGION" envDefault:"hangar" desc:"S3 region of a new cluster"`
	Consistency catalog.Consistency `env:"HANGAR_CONSISTENCY_MODE" envDefault:"consistent" desc:"Consistency mode of a new cluster: consistent; degraded (reads need only one replica); dangerous (reads and writes need only one replica)"`
	Zone        string              `env:"HANGAR_ZONE" envDefault:"local" desc:"Zone of this server in a new cluster"`
	AccessKey   string              `env:"HANGAR_DEFAULT_ACCESS_KEY" desc:"Access key to create if it does not exist; empty: the first start creates one with a random id"`
	SecretKey   string              `env:"HANGAR_DEFAULT_SECRET_KEY" file:"true" desc:"Secret key for HANGAR_DEFAULT_ACCESS_KEY. A change takes effect at the next start, unless the key has been rotated"`
	Bucket      string              `env:"HANGAR_DEFAULT_BUCKET" desc:"Bucket to create if it does not exist"`
	NewStore    bool                `env:"HANGAR_NEW_STORE" envDefault:"true" desc:"Create a new store if the data directory has none. Set it to false to refuse to start when the disk is not mounted"`
	NATSListen  string              `env:"HANGAR_NATS_LISTEN" desc:"Address on which the built-in NATS server accepts connections; empty: it accepts none"`
	NATSToken   string              `env:"HANGAR_NATS_TOKEN" file:"true" desc:"Token that NATS clients must present; required with HANGAR_NATS_LISTEN"`

	ClusterAddr     string   `env:"HANGAR_CLUSTER_ADDR" desc:"Listen address for the other machines of a cluster, opened at the first hangar invite; empty: port 3901, or a free port if that is in use"`
	ClusterAnnounce []string `env:"HANGAR_CLUSTER_ANNOUNCE" desc:"Addresses advertised to the other machines, for NAT or a DNS name: host:port, comma separated"`
	ClusterPeers    []string `env:"HANGAR_CLUSTER_PEERS" desc:"Additional addresses of the other machines, in case their known addresses are unreachable: host:port, comma separated"`

	LogLevel  string `env:"HANGAR_LOG_LEVEL" envDefault:"WARN" desc:"Minimum log level: DEBUG, INFO, WARN or ERROR"`
	LogFormat string `env:"HANGAR_LOG_FORMAT" envDefault:"text" desc:"Log format: text or json"`
	OpsAddr   string `env:"HANGAR_OPS_ADDR" desc:"Additional address for /health and /metrics, and for profiles if HANGAR_PPROF is set"`
	Pprof     bool   `env:"HANGAR_PPROF" envDefault:"false" desc:"Serve Go profiles at /debug/pprof/ on HANGAR_OPS_ADDR"`

	// Dir is the data directory, Version this program's, Out where to say how
	// to reach the server. Whoever makes the Config sets them.
	Dir     string    `env:"-"`
	Version string    `env:"-"`
	Out     io.Writer `env:"-"`
	// Owned says that AccessKey is the owner's, who may do everything: see admin.Owner. Buckets
	// are made for the owner, unless they were deleted.
	Owned   bool     `env:"-"`
	Buckets []string `env:"-"`
	// Notices are told to the operator once the server is ready.
	Notices []string `env:"-"`
	// Invited, unless nil, has the machine join a cluster first.
	Invited *Invited `env:"-"`

	// openIDGrant is the result of minio.Start.OpenIDGrant.
	openIDGrant string `env:"-"`
	// setup, unless nil, runs before S3 clients are served.
	setup minioserver.Setup `env:"-"`
	// volume, unless empty, is the folder whose subfolders become buckets.
	volume string `env:"-"`
	// takeoverDir holds the state of a takeover, and dataLink is HANGAR_DATA_LINK.
	takeoverDir string `env:"-"`
	dataLink    string `env:"-"`
	// disabledRoot, unless empty, is the id of a disabled root user. AccessKey is then localRoot.
	disabledRoot string `env:"-"`
	// minioSettings are the settings of MinIO that are in effect.
	minioSettings map[string]string `env:"-"`
	// checkMinIOConfig is minio.Start.CheckUnchanged.
	checkMinIOConfig func() error `env:"-"`
	// tokenReplaced is admin.Deps.TokenReplaced.
	tokenReplaced bool
	// literalKeys is datadir.Access.LiteralKeys.
	literalKeys bool `env:"-"`
	// minioProblems describe the settings of MinIO that are not in effect.
	minioProblems []string `env:"-"`
	// origin, unless empty, is the store of hangar minio server that moves to Disks.
	origin string `env:"-"`
	// garage is nil unless the server runs in Garage's place.
	garage *garage.Start `env:"-"`
	// disks is nil for a server with one data directory.
	disks *disks.Set `env:"-"`
}

func (c *Config) localCA() localca.CA {
	return localca.CA{Config: c.LocalTLS, Dir: c.Dir, Gateway: &c.Gateway, Admin: &c.Admin}
}

// mostMemory is what the Go runtime stays below, if it can.
const mostMemory = 320 << 20

// Run serves until ctx ends. Its errors are one line each and leave the data
// directory as it was.
func Run(ctx context.Context, c Config) (ended error) {
	defer func() { ended = shared.Explain(c.Dir, ended) }()
	if err := c.openDisks(); err != nil {
		return err
	}
	if c.disks != nil {
		defer c.disks.Close()
	}
	c.linkDataDir()
	process.LimitMemory(ctx, c.memoryLimit())
	process.ShareProcessors()
	notice, err := c.listen()
	if err != nil {
		return err
	}
	if err := c.prepare(ctx); err != nil {
		return err
	}
	lock, err := datadir.Lock(c.Dir, datadir.Server)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := c.limitSpool(); err != nil {
		return err
	}
	if c.Invited != nil {
		if err := membership.Join(ctx, c.membership(nil), c.Invited.Request); err != nil || c.Invited.Only {
			return err
		}
	}
	https, err := c.localCA().Use()
	if err != nil {
		return err
	}
	notice = strings.TrimSpace(https + "\n\n" + notice)
	if membership.IsGuest(c.Dir) {
		if c.Backup.IsSet() {
			return errors.New("HANGAR_BACKUP_TO, HANGAR_BACKUP_DESTINATIONS: this machine has no Admin API: run hangar autobackup against another machine")
		}
		if c.Apply.File != "" {
			return errors.New("HANGAR_APPLY_FILE: this machine has no Admin API: run hangar apply against another machine")
		}
		return lifecycle.Run(ctx, func(g *lifecycle.Group) error { return c.startGuest(g, notice) })
	}
	for {
		access, err := c.recall()
		if err != nil {
			return err
		}
		err = lifecycle.Run(ctx, func(g *lifecycle.Group) error { return c.start(g, access, notice) })
		if !errors.Is(err, membership.ErrRestart) {
			return err
		}
	}
}

// prepare finds what is wrong before anything is written.
func (c *Config) prepare(ctx context.Context) error {
	c.Meta.Dir, c.Blocks.Dir = filepath.Join(c.Dir, "meta"), filepath.Join(c.Dir, "blocks")
	c.Gateway.SpoolDir = cmp.Or(c.Gateway.SpoolDir, c.Dir)
	for _, v := range []interface{ Validate() error }{&c.Gateway, &c.Meta, &c.Blocks, &c.Apply, &c.Backup} {
		if err := v.Validate(); err != nil {
			return err
		}
	}
	switch {
	case (c.AccessKey == "") != (c.SecretKey == ""):
		return errors.New("HANGAR_DEFAULT_ACCESS_KEY and HANGAR_DEFAULT_SECRET_KEY must be set together")
	case c.NATSListen != "" && c.NATSToken == "":
		return errors.New("HANGAR_NATS_LISTEN exposes internal cluster traffic to the network: set HANGAR_NATS_TOKEN too")
	}
	if err := cmp.Or(c.validateBirth(), c.localCA().Validate()); err != nil {
		return err
	}
	for _, a := range []struct{ name, addr string }{
		{"HANGAR_S3_ADDR", c.Gateway.S3Addr}, {"HANGAR_ADMIN_ADDR", c.Admin.Addr}, {"HANGAR_K2V_ADDR", c.Gateway.K2VAddr},
		{"HANGAR_WEB_ADDR", c.Gateway.WebAddr},
	} {
		_, port, err := net.SplitHostPort(a.addr)
		switch {
		case a.addr == "", a.name == "HANGAR_WEB_ADDR" && port == gateway.UsualWebPort: // which several servers leave to the first
			continue
		case err != nil:
			return fmt.Errorf("%s: %q is not an address: use a value such as 127.0.0.1:3900, or :3900 to let other machines connect", a.name, a.addr)
		}
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", a.addr)
		if neterr.IsAddrInUse(err) {
			return fmt.Errorf("%s: address %s is in use: is Hangar running already? Stop the other process, or set another address", a.name, a.addr)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", a.name, err)
		}
		defer l.Close() // all are open at once: two may not be the same
	}
	if c.disks != nil {
		return nil
	}
	// Before a new store begins where a disk is not mounted.
	if err := cmp.Or(shared.Emptied(c.Dir, c.Meta.Dir), shared.Mounted(c.Meta.Dir, "node-id"), shared.Mounted(c.Blocks.Dir, "node-id")); err != nil {
		return errors.New(control.Reason(err))
	}
	if _, err := recovery.Find(c.Dir); err != nil && !c.NewStore && c.Invited == nil {
		return fmt.Errorf("%s holds no store, and HANGAR_NEW_STORE=false forbids creating one: is its disk mounted?", c.Dir)
	}
	if err := privatedir.Make(c.Dir); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}

// validateBirth finds what is wrong with what a new cluster shall begin with.
func (c *Config) validateBirth() error {
	validID := catalog.ValidKeyID
	if c.Owned {
		validID = catalog.ValidOwnerID
	}
	for _, v := range []struct {
		name, value string
		check       func(string) error
	}{
		{"HANGAR_REGION", c.Region, catalog.ValidRegion},
		{"HANGAR_DEFAULT_ACCESS_KEY", c.AccessKey, validID},
		{"HANGAR_DEFAULT_SECRET_KEY", c.SecretKey, catalog.ValidSecret},
		{"HANGAR_DEFAULT_BUCKET", c.Bucket, catalog.ValidBucketName},
	} {
		if v.value == "" {
			continue
		}
		if err := v.check(v.value); err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
	}
	if err := c.Consistency.Validate(); err != nil {
		return fmt.Errorf("HANGAR_CONSISTENCY_MODE: %w", err)
	}
	return nil
}

// recall brings back what earlier starts made up.
func (c *Config) recall() (datadir.Access, error) {
	a, err := datadir.ReadAccess(c.Dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		a.Loopback = true
	case err != nil:
		return a, err
	}
	if err := minioserver.NoteLiteralKeys(c.Dir, &a); err != nil {
		return a, err
	}
	c.literalKeys = a.LiteralKeys
	c.admitMinIOOpenID(&a)
	c.Admin.Token = cmp.Or(c.Admin.Token, a.AdminToken, catalog.NewSecret())
	c.tokenReplaced = a.ReplacedAdminToken != "" || a.AdminToken != "" && a.AdminToken != c.Admin.Token
	return a, cmp.Or(a.CheckAdminToken(c.Admin.Token), c.Admin.Validate())
}

// server is what start builds up.
type server struct {
	seals   []string // the ids of its root keys
	c       Config
	g       *lifecycle.Group
	t       *telemetry.Instance
	metrics *process.Metrics
	member  *membership.Member
	startup membership.Startup
	lane    *rpc.Lane
	mirror  *control.Mirror
	now     func() time.Time // the wall clock
	clock   *process.ClockGuard
	// failing are those of the storage nodes that run.
	failing   []func() error
	adminPort net.Listener // nil: the admin service opens its port itself
	// consolePath makes a link that signs in at the console; nil before there is one.
	consolePath func() string
	// hold is closed when Config.setup has finished; nil without one.
	hold chan struct{}
	// privateS3 is the URL at which setup reaches the S3 API.
	privateS3 string
	// buffers is the memory that block client and block service share.
	buffers *blockcodec.Buffers
	// blockNode is the block node of this process, if it has one.
	blockNode atomic.Pointer[blocks.Service]
	// network leads to NATS and to the nodes of other processes. In the main process it is hub.
	network bridge.Network
	hub     *bridge.Hub

	// storageStarted is closed once the storage nodes of this machine have started.
	storageStarted chan struct{}
}

func (c *Config) telemetry() (telemetry.Config, error) {
	tc := telemetry.Config{LogFormat: c.LogFormat, OpsAddr: c.OpsAddr, Pprof: c.Pprof}
	if err := tc.LogLevel.UnmarshalText([]byte(c.LogLevel)); err != nil {
		return tc, fmt.Errorf("HANGAR_LOG_LEVEL: %q is not one of DEBUG, INFO, WARN, ERROR", c.LogLevel)
	}
	return tc, nil
}

func (c *Config) start(g *lifecycle.Group, before datadir.Access, notice string) error {
	ctx := g.Context()
	tc, err := c.telemetry()
	if err != nil {
		return err
	}
	t, err := process.Observe(g, tc, "hangar", c.Version)
	if err != nil {
		return err
	}
	s := &server{c: *c, g: g, t: t, metrics: process.NewMetrics(t.Registry), lane: rpc.NewLane(), buffers: new(blockcodec.Buffers)}
	if s.now, err = process.Clock(t.Logger); err != nil {
		return err
	}
	if err := s.startMember(ctx); err != nil {
		return err
	}
	return s.services(ctx, before, func(made admin.Bootstrapped) error { return s.ready(before, made, notice) })
}

// ready ends the start, and tells the operator.
func (s *server) ready(before datadir.Access, made admin.Bootstrapped, notice string) error {
	access, err := s.remember(before, made)
	if err != nil {
		return err
	}
	s.t.Health.Register("ready", func(context.Context) error { return nil })
	away, err := s.away()
	if err != nil {
		return err
	}
	lacking := len(away) > 0 && (s.c.disks == nil || !s.c.disks.Available())
	if welcome := s.member.Welcome(); welcome != "" {
		away, lacking = []string{welcome}, false
	}
	if banner.IsTerminal(s.c.Out) { // a service has no terminal, nor has a container
		away = append(away, shared.Lends(s.c.Dir))
	}
	s.announceAsMinIO(access)
	first := made.MadeCluster || made.MadeKey && s.c.AccessKey == ""
	b := banner.Banner{
		Access: s.c.advertised(access), Dir: s.c.Dir, First: first, ChosenSecret: s.c.SecretKey != "",
		Lacking: lacking, Refusal: s.refusal(), ConsolePath: s.consolePath,
	}
	b.Print(s.c.Out, slices.Concat(away, s.deleted(made), []string{notice}, s.c.Notices)...)
	sdnotify.Ready("serving")
	return nil
}

// connOptions describe a service's own connection, which answers as the given node.
func (s *server) connOptions(name string, node object.NodeID) rpc.Options {
	return rpc.Options{
		InProcess: s.network, Dial: s.network.Dial, Buffers: s.buffers, Token: s.c.NATSToken, Name: "hangar " + name,
		Node: node, Lane: s.lane, Tracer: s.t.Tracers, ObserveContext: s.metrics.ObserveContext, Logger: s.t.Logger,
	}
}

// connect opens a connection that is closed when g stops.
func connect(g *lifecycle.Group, o rpc.Options) (*rpc.Conn, error) {
	conn, err := process.Dial(g.Context(), o)
	if err == nil {
		g.Defer(o.Name+" connection", func(ctx context.Context) error { defer conn.Close(); return conn.Drain(ctx) })
	}
	return conn, err
}

// keep writes down a key that is about to be made. The rest of what remember
// knows follows once the server is reachable.
func (s *server) keep(before datadir.Access) func(catalog.Key) error {
	return func(k catalog.Key) error {
		before.AccessKey, before.SecretKey, before.AdminToken = k.ID, k.Secret, s.c.Admin.Token
		return datadir.WriteAccess(s.c.Dir, before)
	}
}

// remember writes down how to reach the server.
func (s *server) remember(before datadir.Access, made admin.Bootstrapped) (datadir.Access, error) {
	a := datadir.Access{
		S3Endpoint: endpoint(s.c.Gateway.TLSCert != "", s.c.Gateway.S3Addr), Region: made.Cluster.Region,
		Bucket:        cmp.Or(s.c.Bucket, before.Bucket),
		AdminEndpoint: endpoint(s.c.Admin.TLSCert != "", s.c.Admin.Addr), AdminToken: s.c.Admin.Token, Loopback: before.Loopback,
		Owners: before.Owners, MinIOOpenID: before.MinIOOpenID, CA: s.c.localCA().File(),
		LiteralKeys: before.LiteralKeys && made.Cluster.NeedsMigration(),
	}
	if addr := s.c.Gateway.K2VAddr; addr != "" {
		a.K2VEndpoint = endpoint(s.c.Gateway.TLSCert != "", addr)
	}
	if !s.member.Runs(membership.Gateway) {
		a.S3Endpoint, a.K2VEndpoint = "", ""
	}
	if public := s.c.advertised(a).S3Endpoint; public != a.S3Endpoint {
		a.PublicS3 = public
	}
	if made.BucketDeleted {
		a.Bucket = ""
	}
	if s.c.Owned {
		a.Owners = s.c.root().Owners() // the others have ended
		a.Certificate = s.c.Admin.TLSCert
	}
	if made.Key != nil {
		a.AccessKey, a.SecretKey = made.Key.ID, made.Key.Secret
	}
	if control.Unopened(a.SecretKey) { // the root key is missing: the file keeps what it has
		a.AccessKey, a.SecretKey = before.AccessKey, before.SecretKey
	}
	if err := datadir.WriteAccess(s.c.Dir, a); err != nil || s.c.disks == nil {
		return a, err
	}
	return a, s.c.disks.Sync()
}

// deleted says what of what was asked for is not there because it was deleted.
func (s *server) deleted(made admin.Bootstrapped) (notices []string) {
	if made.KeyDeleted {
		notices = append(notices, birth.KeyDeleted(s.c.AccessKey))
	}
	if made.BucketDeleted {
		notices = append(notices, fmt.Sprintf("Bucket %s was deleted and is not recreated. To recreate it: hangar bucket create %s", s.c.Bucket, s.c.Bucket))
	}
	return notices
}

// away says which folders of this server hold nothing of what the cluster stored. That
// is as it should be if other machines hold all of it.
func (s *server) away() (notices []string, err error) {
	if s.c.disks != nil {
		return s.c.disks.Warnings(), nil
	}
	l, staged := s.mirror.View().Layout, s.mirror.View().Staged
	if l == nil {
		return nil, nil
	}
	for _, x := range []struct {
		service, dir string
		identify     func(string) (object.NodeID, error)
		ring         *layout.Ring
	}{{membership.Meta, s.c.Meta.Dir, meta.Identify, &l.Meta}, {membership.Blocks, s.c.Blocks.Dir, blocks.Identify, &l.Blocks}} {
		node, err := x.identify(x.dir)
		if err != nil {
			return nil, err
		}
		switch {
		case !s.member.Runs(x.service) || len(x.ring.Nodes) == 0 || slices.Contains(x.ring.Nodes, node):
		case replaces(x.dir, x.ring):
			notices = append(notices, fmt.Sprintf("%s was an outdated or corrupt copy. The other machines are refilling it: see hangar layout watch", x.dir))
		case staged != nil && slices.ContainsFunc(staged.Changes, func(c catalog.RoleChange) bool { return c.Node == node && c.Role != nil }):
			notices = append(notices, fmt.Sprintf("%s stores nothing until its role is applied: see hangar layout preview", x.dir))
		default:
			notices = append(notices, fmt.Sprintf("%s has none of the stored data: if you lost its disk or it is not mounted, most requests fail. See hangar status", x.dir))
		}
	}
	return notices, nil
}

// refusal says why writes are refused, nil while they are taken.
func (s *server) refusal() error {
	for _, failing := range s.failing {
		if err := failing(); err != nil {
			return err
		}
	}
	return nil
}

// startTimeout bounds the wait for the built-in broker and the control state.
const startTimeout = time.Minute
