// Package gateway is the service that clients of S3 and K2V talk to. It keeps nothing: it
// checks who asks and whether they may, turns requests into rows and blocks,
// and can be started as often as the load asks for.
package gateway

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/tracequota"
	"hangar.example/hangar.git/services/gateway/internal/changes"
	"hangar.example/hangar.git/services/gateway/internal/controlstate"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/services/gateway/internal/minioadmin"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/replicator"
	"hangar.example/hangar.git/services/gateway/internal/requestlog"
	"hangar.example/hangar.git/services/gateway/internal/s3"
	"hangar.example/hangar.git/services/gateway/internal/s3port"
	"hangar.example/hangar.git/services/gateway/internal/spool"
	"hangar.example/hangar.git/services/gateway/internal/trail"
	"hangar.example/hangar.git/services/gateway/internal/watch"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/acmecert"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/sealkey/keyservice"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/certificate"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Config is what an operator may set; see package config.
type Config struct {
	S3Addr         string          `env:"HANGAR_S3_ADDR" envDefault:":3900" desc:"Address of the S3 API"`
	RootDomain     string          `env:"HANGAR_S3_ROOT_DOMAIN" desc:"Domain whose subdomains are buckets, such as .s3.example.org; empty allows path-style requests only"`
	SignatureV2    bool            `env:"HANGAR_S3_SIGNATURE_V2" envDefault:"true" desc:"Accept S3 requests and presigned URLs with AWS Signature Version 2, which many older clients use"`
	Encrypted      bool            `env:"HANGAR_S3_DISKS_ENCRYPTED" envDefault:"false" desc:"Set this if all disks of the cluster are encrypted: S3 clients may then ask for x-amz-server-side-encryption: AES256, which is refused otherwise"`
	ACLs           bool            `env:"HANGAR_S3_ACLS" envDefault:"false" desc:"Enable access control lists, such as public-read, in new buckets. Set it on gateways and admin processes"`
	IgnoreACLs     bool            `env:"HANGAR_S3_IGNORE_ACLS" envDefault:"false" desc:"Accept but ignore access control lists, such as public-read, in new buckets that S3 clients create, as MinIO does. HANGAR_S3_ACLS takes precedence"`
	Lenient        bool            `env:"HANGAR_S3_LENIENT" envDefault:"false" desc:"Accept harmless mistakes that MinIO accepts and AWS refuses, such as an empty PUT without Content-Length, or policy elements in lower case"`
	CORSOrigins    []string        `env:"HANGAR_S3_CORS_ORIGINS" desc:"Origins of web pages that may use buckets without CORS rules of their own, comma separated, such as https://app.example.org; * is any. Requests must still be signed or presigned"`
	MinIORequests  bool            `env:"HANGAR_S3_MINIO_REQUESTS" envDefault:"false" desc:"Treat requests as MinIO does where AWS differs: drop the leading slash of keys, apply HANGAR_S3_MINIO_DENY_SCOPE, keep the type of posted files, accept signatures without x-amz-content-sha256, and serve Veeam's capacity files"`
	MinIODenyScope string          `env:"HANGAR_S3_MINIO_DENY_SCOPE" envDefault:"except-root" desc:"With HANGAR_S3_MINIO_REQUESTS, the callers to which a bucket's first Deny for * applies: except-root, anonymous (as in MinIO) or everyone (as on AWS). The bucket records it"`
	MinIOHealth    bool            `env:"HANGAR_S3_MINIO_HEALTH" envDefault:"false" desc:"Serve /minio/health/live, /minio/health/ready and /minio/health/cluster on the S3 API without a signature, as MinIO does"`
	MinIOMetrics   string          `env:"HANGAR_S3_MINIO_METRICS" desc:"Serve /minio/v2/metrics/cluster, /node and /bucket, and /minio/metrics/v3, on the S3 API, with MinIO's metric names. public: without authentication; jwt: with a token from mc admin prometheus generate; empty: disabled"`
	MinIOAdmin     bool            `env:"HANGAR_S3_MINIO_ADMIN" envDefault:"false" desc:"Serve mc admin on the S3 API, as MinIO does, for the root user and users with the policy consoleAdmin. In a bucket named minio, keys that begin with admin/ become unreachable"`
	ConsolePort    string          `env:"HANGAR_S3_CONSOLE_PORT" desc:"Port of the console, to which browsers that open the S3 address are redirected; empty: no redirect"`
	ConsoleURL     string          `env:"HANGAR_S3_CONSOLE_URL" desc:"Redirect URL to use instead of HANGAR_S3_CONSOLE_PORT, for a console behind a proxy. If it is a path on the host of S3, objects on that host are sandboxed even before an administrator signs in there"`
	TLSCert        string          `env:"HANGAR_TLS_CERT" desc:"File with the certificate of the S3 and the K2V API; empty serves plain HTTP"`
	TLSKey         string          `env:"HANGAR_TLS_KEY" desc:"File with the private key of that certificate"`
	TLSProxy       string          `env:"HANGAR_TLS_PROXY" desc:"Address, as host:port, of a load balancer that terminates TLS in front of this gateway. Hangar warns before its certificates expire"`
	MaxRequests    int             `env:"HANGAR_S3_MAX_REQUESTS" envDefault:"512" desc:"Maximum concurrent requests per access key, plus six times as many downloads; further requests get SlowDown. An additional third is reserved for other keys"`
	StallTimeout   time.Duration   `env:"HANGAR_S3_STALL_TIMEOUT" envDefault:"60s" desc:"How long a client may stall, neither sending nor reading a byte, before its request is aborted; a download may stall for a day unless the gateway is short of slots or memory, or stops"`
	Grace          time.Duration   `env:"HANGAR_S3_GRACE" envDefault:"20s" desc:"How long a gateway waits for running requests at shutdown"`
	Drain          time.Duration   `env:"HANGAR_S3_DRAIN" envDefault:"0s" desc:"How long a gateway that is shutting down continues to serve while /health already fails, so that load balancers send new requests elsewhere"`
	DrainTimeout   time.Duration   `env:"HANGAR_S3_DRAIN_TIMEOUT" envDefault:"0s" desc:"How long a separate gateway process then continues to serve while long transfers run, before HANGAR_S3_GRACE begins. It logs its progress"`
	InlineBytes    config.Bytes    `env:"HANGAR_INLINE_BYTES" envDefault:"32768" desc:"Largest object in bytes that is stored with its metadata instead of in blocks; 1024 at most while the layout has a witness"`
	BlockBytes     config.Bytes    `env:"HANGAR_BLOCK_BYTES" envDefault:"1048576" desc:"Size in bytes of the blocks that larger objects are split into"`
	WriteMemory    config.Bytes    `env:"HANGAR_WRITE_MEMORY" envDefault:"67108864" desc:"Memory for data that is being written to block nodes, in bytes or as 64MiB"`
	TraceNames     bool            `env:"HANGAR_TRACE_NAMES" envDefault:"false" desc:"Include the names of buckets and keys in traces. Everybody who can read the traces then sees them"`
	TraceRate      uint16          `env:"HANGAR_TRACE_RATE" envDefault:"20" desc:"Requests per second, for each API of a gateway, whose traces the shipped collector always keeps. Above that rate it keeps errors, slow requests and a sample"`
	K2VAddr        string          `env:"HANGAR_K2V_ADDR" envDefault:":3904" empty:"true" desc:"Address of the K2V API; empty turns it off"`
	K2VRequests    int             `env:"HANGAR_K2V_MAX_REQUESTS" envDefault:"512" desc:"Maximum concurrent K2V requests per access key, excluding waiting polls; further requests get SlowDown. An additional third is reserved for other keys"`
	K2VPolls       int             `env:"HANGAR_K2V_MAX_POLLS" envDefault:"16384" desc:"Maximum waiting K2V polls per access key; further polls get SlowDown. An additional third is reserved for other keys"`
	WebAddr        string          `env:"HANGAR_WEB_ADDR" envDefault:":3902" empty:"true" desc:"Address of static websites; empty turns them off"`
	WebRootDomain  string          `env:"HANGAR_WEB_ROOT_DOMAIN" desc:"Root domain of bucket websites, such as .web.example.org; any other host name selects the bucket with that name"`
	TrustedProxies config.Networks `env:"HANGAR_TRUSTED_PROXIES" desc:"Addresses and ranges of your proxies, comma separated. Policies then use the client address and protocol from X-Forwarded-For and X-Forwarded-Proto"`
	ProxyTLS       string          `env:"HANGAR_PROXY_TLS_HEADER" desc:"Header in which trusted proxies report the client's TLS version, for policies with s3:TlsVersion. The proxies must overwrite any value that a client sends"`
	BehindTLS      bool            `env:"HANGAR_BEHIND_TLS" envDefault:"false" desc:"Set this if a proxy terminates TLS for all S3 and K2V clients. Requests that need a secure connection (SSE-C) are then accepted over plain HTTP"`
	OIDCIssuer     string          `env:"HANGAR_OIDC_ISSUER" desc:"Issuer URL of an OpenID Connect provider, for single sign-on in the console and for AssumeRoleWithWebIdentity. Set the HANGAR_OIDC_ settings on gateways and admin processes"`
	OIDCClient     string          `env:"HANGAR_OIDC_CLIENT_ID" desc:"Client id for which the provider issues tokens"`
	OIDCClaim      string          `env:"HANGAR_OIDC_CLAIM" envDefault:"off" desc:"Claim in the tokens that contains the names or ids of the access keys whose permissions a user gets; off: none"`
	OIDC           openid.Options
	SlowRequest    time.Duration `env:"HANGAR_SLOW_REQUEST" envDefault:"1s" desc:"Duration from which the request record has a request as slow, plus a second for each 10 MiB transferred; 0s: none"`
	AuditRequests  trail.Audited `env:"HANGAR_AUDIT_REQUESTS" envDefault:"off" desc:"Client requests to record in the audit log: off, writes or all"`
	AuditTargets   []string      `env:"HANGAR_AUDIT_TARGETS" desc:"Names of the targets in HANGAR_EVENT_TARGETS that receive the audit log, comma separated. Set it on gateways and admin processes"`
	BucketLogAfter time.Duration `env:"HANGAR_BUCKET_LOG_AFTER" envDefault:"60s" desc:"How long a gateway buffers a bucket's access log before it writes a log object, from 1s to 1h. A crash loses the buffered lines"`
	ReadMemory     config.Bytes  `env:"HANGAR_READ_MEMORY" envDefault:"67108864" desc:"Memory for data that is read ahead from block nodes, in bytes or as 64MiB"`
	SpoolDir       string        `env:"HANGAR_SPOOL_DIR" desc:"Directory for encrypted temporary files that hold one block for each slow client while memory is scarce; empty: the data directory of hangar server, or else the temporary directory of the system"`
	SpoolKeepFree  int64         `env:"-"` // bytes of its disk that the spool leaves to the control state

	RequestsOnly bool        `env:"HANGAR_GATEWAY_REQUESTS_ONLY" envDefault:"false" desc:"Serve requests only, and leave bucket replication, re-encryption and the daily sweep to other gateways. At least one gateway must run without this"`
	Window       work.Window `env:"HANGAR_MAINTENANCE_WINDOW" envDefault:"03:00" desc:"Local time of day at which daily and less frequent maintenance starts, such as scrubs, so that idle disks can spin down for the rest of the day. off: at any time"`

	ACME         acmecert.Config
	ACMEHTTPAddr string `env:"HANGAR_ACME_HTTP_ADDR" envDefault:":80" empty:"true" desc:"Address that answers HTTP challenges while HANGAR_TLS_DOMAIN is set; empty: port 443 of the domain must lead to S3 or websites"`
	ACMEExport   string `env:"HANGAR_ACME_EXPORT_DIR" desc:"Directory in which each certificate of HANGAR_TLS_DOMAIN is kept with its private key as DOMAIN.pem, for a load balancer that terminates TLS"`

	// Seal is for process.Unlock: a gateway has the keys of its View.
	Seal keyservice.Config
}

// Validate implements config.Validator.
func (c *Config) Validate() error {
	switch {
	case c.MaxRequests < 1:
		return errors.New("HANGAR_S3_MAX_REQUESTS must be at least 1")
	case c.K2VRequests < 1:
		return errors.New("HANGAR_K2V_MAX_REQUESTS must be at least 1")
	case c.K2VPolls < 1:
		return errors.New("HANGAR_K2V_MAX_POLLS must be at least 1")
	case c.StallTimeout <= 0:
		return errors.New("HANGAR_S3_STALL_TIMEOUT must be more than 0s")
	case c.MinIOMetrics != "" && c.MinIOMetrics != s3port.MetricsPublic && c.MinIOMetrics != s3port.MetricsJWT:
		return fmt.Errorf("HANGAR_S3_MINIO_METRICS must be %s, %s or empty", s3port.MetricsPublic, s3port.MetricsJWT)
	case c.MinIODenyScope != "" && policy.DenyScope(c.MinIODenyScope).Description() == "":
		return errors.New("HANGAR_S3_MINIO_DENY_SCOPE must be except-root, anonymous or everyone")
	case c.BucketLogAfter < time.Second || c.BucketLogAfter > time.Hour:
		return errors.New("HANGAR_BUCKET_LOG_AFTER must be between 1s and 1h")
	case c.Grace < 0:
		return errors.New("HANGAR_S3_GRACE must not be less than 0s")
	case c.Drain < 0 || c.Drain > maxDrain:
		return fmt.Errorf("HANGAR_S3_DRAIN must be between 0s and %s", maxDrain)
	case c.DrainTimeout < 0:
		return errors.New("HANGAR_S3_DRAIN_TIMEOUT must not be less than 0s")
	case c.BlockBytes < 64<<10 || c.BlockBytes > blockapi.MaxBlockBytes:
		return fmt.Errorf("HANGAR_BLOCK_BYTES must be between 65536 and %d", blockapi.MaxBlockBytes)
	case c.InlineBytes < 0 || c.InlineBytes > c.BlockBytes:
		return errors.New("HANGAR_INLINE_BYTES must be between 0 and HANGAR_BLOCK_BYTES")
	}
	if _, _, err := net.SplitHostPort(c.ACMEHTTPAddr); err != nil && c.ACMEHTTPAddr != "" {
		return fmt.Errorf("HANGAR_ACME_HTTP_ADDR: %q is not an address such as :80", c.ACMEHTTPAddr)
	}
	if _, _, err := net.SplitHostPort(c.TLSProxy); err != nil && c.TLSProxy != "" {
		return fmt.Errorf("HANGAR_TLS_PROXY: %q is not an address such as proxy.example.org:443", c.TLSProxy)
	}
	return cmp.Or(c.openID().Validate(), c.ACME.Validate(), c.certificate(nil).Validate())
}

func (c *Config) openID() *openid.Config {
	return &openid.Config{Issuer: c.OIDCIssuer, ClientID: c.OIDCClient, KeyClaim: c.OIDCClaim, Options: c.OIDC}
}

// maxDrain leaves room within the time that a part of a process has to stop.
const maxDrain = 25 * time.Second

func (c *Config) certificate(log *slog.Logger) certificate.Files {
	return certificate.Files{Cert: c.TLSCert, Key: c.TLSKey, Setting: "HANGAR_TLS", Log: log}
}

// Deps is what a gateway stands on.
type Deps struct {
	// Host provides the network. The zero value is the real machine.
	Host host.Host

	Rows metaapi.ItemRows
	// While is that of objects.Config.
	While  func(context.Context, metaapi.RowKey) (context.Context, func())
	Blocks blockapi.Store
	// Bus tells gateways of each other's writes; nil is for one on its own.
	Bus     changes.Bus
	Buckets adminapi.Buckets
	// Conn serves the worker commands of admin processes and finds the other gateways; may be nil.
	Conn *rpc.Conn
	// Management answers mc admin.
	Management adminapi.Management
	// Told has the events of a bucket sent soon if that is done in this process; may be nil.
	Told func(object.BucketID)
	// View returns the control state as it is now. It must hold a cluster once
	// Run is called.
	View func() *control.View
	// LayoutChanged returns a channel that is closed when the layout next changes. It is nil if that never happens.
	LayoutChanged func() <-chan struct{}
	// Await returns once View shows a revision, or with ctx's error: requests
	// wait for it that metadata nodes found admitted by an older one.
	Await func(ctx context.Context, rev catalog.Revision) error
	// Fresh returns once View shows every change that was complete before the
	// call: nobody hears before that something does not exist.
	Fresh     func(ctx context.Context) error
	Telemetry *telemetry.Instance
	// Hold, unless nil, makes S3 clients wait until it is closed. Meanwhile the process itself can
	// use the S3 API at PrivateAddr.
	Hold <-chan struct{}
	// Now is the wall clock; nil means time.Now.
	Now func() time.Time
	// Clock guards deletions against a wrong Now. If it is nil, Now is trusted.
	Clock *process.ClockGuard
}

// Gateway serves the S3 and K2V APIs.
type Gateway struct {
	state    *controlstate.State
	cfg      Config
	deps     Deps
	seals    *seal.Ring
	ready    chan struct{}
	addr     net.Addr // set before ready is closed
	k2vAddr  net.Addr // the same; nil without the K2V API
	webAddr  net.Addr // the same; nil without sites
	private  net.Addr // the same; nil without Deps.Hold
	store    atomic.Pointer[objects.Service]
	items    atomic.Pointer[items.Service]
	traffic  traffic
	trace    minioadmin.Trace
	watch    *watch.Hub
	requests *requestlog.Recorder // set before the first request is served
	workers  workers              // set before ready is closed
	servers  []*httpd.Server      // set before ready is closed

	forwarding s3port.Forwarding
}

// New makes a gateway. It starts nothing.
func New(cfg Config, deps Deps) (*Gateway, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if deps.Now == nil {
		deps.Now = time.Now
	}
	g := &Gateway{cfg: cfg, deps: deps, ready: make(chan struct{}), watch: watch.NewHub(deps.Bus)}
	g.state = &controlstate.State{View: deps.View, Guard: deps.Clock, WallClock: deps.Now, WhileWritable: deps.While}
	g.seals = seal.Follow(g.keys)
	g.trace.Node, _ = os.Hostname() // it is for people
	return g, nil
}

// Ready is closed once clients can connect.
func (g *Gateway) Ready() <-chan struct{} { return g.ready }

// Addr is where the S3 API is served; valid once Ready is closed.
func (g *Gateway) Addr() net.Addr { return g.addr }

// K2VAddr is where the K2V API is served, nil for nowhere; valid once Ready is
// closed.
func (g *Gateway) K2VAddr() net.Addr { return g.k2vAddr }

// WebAddr is where sites are served, nil for nowhere; valid once Ready is closed.
func (g *Gateway) WebAddr() net.Addr { return g.webAddr }

// Run serves until ctx ends, then lets requests under way finish within the
// configured grace. It may be called once.
func (g *Gateway) Run(ctx context.Context) error {
	ln, conf, err := g.listen(ctx)
	if err != nil {
		return err
	}
	log := g.deps.Telemetry.Logger
	if g.workers, err = g.openWorkers(); err != nil {
		return errors.Join(err, ln.Close())
	}
	defer g.workers.Close()
	copies := g.newReplicator()
	store := objects.New(g.deps.Rows, g.deps.Blocks, log, objects.Config{
		Buckets: g.state, Cluster: g.state, Clock: g.state, Events: eventSender(g.deps.Told), Remotes: copies, Watchers: g.watch,
		InlineBytes: int64(g.cfg.InlineBytes), BlockBytes: int64(g.cfg.BlockBytes),
		WriteMemory: int64(g.cfg.WriteMemory), ReadMemory: int64(g.cfg.ReadMemory), Spool: g.cfg.newSpool(log),
		Seals: g.seals, Jobs: g.workers.Set,
	})
	g.store.Store(store)
	seen := newMetrics(g.deps.Telemetry.Registry, "s3")
	defer seen.unregister()
	seen.add(replicator.Metrics{Replicator: copies})
	if conf != nil {
		seen.add(certificate.Expiry("HANGAR_TLS", conf))
	}
	cluster := g.deps.View().Cluster
	port := &s3port.Port{
		ConsolePort: g.cfg.ConsolePort, ConsoleURL: g.cfg.ConsoleURL, MinIOHealth: g.cfg.MinIOHealth, MinIOMetrics: g.cfg.MinIOMetrics, Hold: g.deps.Hold,
		Forwarding: &g.forwarding, Store: store, View: g.deps.View, Fresh: g.deps.Fresh, Now: g.deps.Now, Telemetry: g.deps.Telemetry,
	}
	options := s3.Options{
		Options: g.apiOptions(seen), Store: store, Buckets: g.deps.Buckets, Owner: cluster.ID, RootDomain: g.cfg.RootDomain,
		SignatureV2: g.cfg.SignatureV2, DisksEncrypted: g.cfg.Encrypted, ACLs: g.cfg.ACLs,
		IgnoreACLs: g.cfg.IgnoreACLs, Lenient: g.cfg.Lenient, MinIO: g.cfg.MinIORequests, DenyScope: policy.DenyScope(g.cfg.MinIODenyScope), Space: port.Space,
		CORSOrigins: g.cfg.CORSOrigins, Watch: g.watch, Replication: g.replicationStatus, Progress: copies.Progress, Erasures: copies, Unsealed: g.unsealed,
	}
	api := s3.New(options)
	g.deps.Telemetry.Health.Register("s3", g.check)
	g.deps.Telemetry.Health.Warn("seal", g.state.MissingKeys)
	g.deps.Telemetry.Health.Warn("uploads refused", g.state.ClockRefusals)
	for _, w := range g.state.MissingKeys() {
		log.WarnContext(ctx, w)
	}
	defer context.AfterFunc(ctx, g.endStreams)()
	return lifecycle.Run(ctx, func(group *lifecycle.Group) error {
		group.Go("clean-up after objects", store.Run)
		if err := g.startWorkers(group, copies, store); err != nil {
			return errors.Join(err, ln.Close())
		}
		group.Go("bucket watchers", g.watch.Run)
		if err := g.startRequestLogs(group, api, seen); err != nil {
			return errors.Join(err, ln.Close())
		}
		conf = g.manageCertificates(ctx, group, conf, seen)
		port.API, port.Tokens, port.Admin = api, g.tokens(seen), g.admin(seen)
		g.watchProxyCertificates(group)
		server := httpd.New(httpd.Config{
			MaxRequests: g.cfg.MaxRequests, StallTimeout: g.cfg.StallTimeout, Grace: g.cfg.Grace, TLS: g.forwarding.Start(conf),
		}, port.Handler(ctx), log)
		g.servers = append(g.servers, server)
		seen.track(server.Active)
		group.Go("S3 API", func(ctx context.Context) error { return server.Serve(ctx, ln) })
		g.addr = ln.Addr()
		if err := g.servePrivate(ctx, group, api); err != nil {
			return err
		}
		if err := g.serveK2V(ctx, group, conf); err != nil {
			return err
		}
		if err := g.serveSites(ctx, group, conf, api); err != nil {
			return err
		}
		close(g.ready)
		log.InfoContext(ctx, "serving S3", "addr", ln.Addr().String(), "region", cluster.Region)
		return nil
	})
}

// eventSender adapts Deps.Told. Without it, the sender finds new events when it next polls.
type eventSender func(object.BucketID)

func (wake eventSender) Wake(b object.BucketID) {
	if wake != nil {
		wake(b)
	}
}

// apiOptions is what each API is built of whose requests seen counts.
func (g *Gateway) apiOptions(seen *metrics) webapi.Options {
	t := g.deps.Telemetry
	return webapi.Options{
		View: func() access.Directory { return g.deps.View() }, Await: g.deps.Await, Fresh: g.deps.Fresh, Region: g.deps.View().Cluster.Region,
		Log: t.Logger, Tracer: tracequota.Limit(t.Tracers.Tracer("hangar/services/gateway"), int(g.cfg.TraceRate)), TraceNames: g.cfg.TraceNames,
		Observe: func(o webapi.Outcome) {
			seen.observe(o)
			g.traffic.observe(o)
			g.trace.Observe(o)
			g.requests.Observe(&o)
		}, Now: g.deps.Now, TrustedProxies: g.cfg.TrustedProxies,
		Used:             func(id string, generation int64) { g.requests.KeyUsed(id, generation) },
		TLSVersionHeader: g.cfg.ProxyTLS, BehindTLS: g.cfg.BehindTLS,
	}
}

// Await returns once this gateway has applied the control state of a revision,
// and has finished the writes that it let in before. Other services' barriers
// rest on it.
func (g *Gateway) Await(ctx context.Context, m *control.Mirror, rev catalog.Revision) error {
	if err := m.WaitRevision(ctx, rev); err != nil {
		return err
	}
	if s := g.store.Load(); s != nil {
		if err := s.Quiesce(ctx); err != nil {
			return err
		}
	}
	if s := g.items.Load(); s != nil {
		return s.Quiesce(ctx)
	}
	return nil
}

// check reports why requests would fail at present.
func (g *Gateway) check(context.Context) error {
	switch v := g.deps.View(); {
	case v.Cluster.ID == "":
		return errors.New("no cluster in the control state")
	case v.Layout == nil || len(v.Layout.Meta.Assign) == 0 || len(v.Layout.Blocks.Assign) == 0:
		return errors.New("no layout has been applied")
	}
	return g.state.CheckKeyring()
}

func (g *Gateway) listen(ctx context.Context) (ln net.Listener, conf *tls.Config, err error) {
	var log *slog.Logger
	if g.deps.Telemetry != nil {
		log = g.deps.Telemetry.Logger
	}
	if conf, err = g.cfg.certificate(log).Server(); err != nil {
		return nil, nil, err
	}
	ln, err = g.deps.Host.Listen(ctx, g.cfg.S3Addr)
	if err != nil {
		return nil, nil, fmt.Errorf("HANGAR_S3_ADDR: %w", err)
	}
	return ln, conf, nil
}

func (c *Config) newSpool(log *slog.Logger) *spool.Dir {
	dir := spool.New(c.SpoolDir, log)
	dir.KeepFree = c.SpoolKeepFree
	return dir
}
