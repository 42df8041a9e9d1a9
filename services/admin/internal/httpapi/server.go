// Package httpapi serves administration over HTTP: the paths and JSON shapes
// of Garage's Admin API v2, so that its user interfaces, Terraform providers
// and scripts work unchanged, extended by a node's service. It translates; what
// is done is decided in package ops.
package httpapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gofiber/fiber/v2"
	"github.com/gofiber/fiber/v2/middleware/recover"
	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/httpdeadline"
	"hangar.example/hangar.git/services/admin/internal/alerts"
	"hangar.example/hangar.git/services/admin/internal/auditor"
	"hangar.example/hangar.git/services/admin/internal/controlplane"
	"hangar.example/hangar.git/services/admin/internal/ops/reports"
	"hangar.example/hangar.git/services/admin/internal/sso"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

const (
	maxBody         = 1 << 20
	maxLargeBody    = 12 << 20
	maxHeader       = 16 << 10
	ioTimeout       = 30 * time.Second
	idleTimeout     = 2 * time.Minute
	requestTimeout  = 30 * time.Second
	shutdownTimeout = 10 * time.Second
	// maxConnections bounds the memory of bodies.
	maxConnections = 256
	// MaxIdleConnections limits connections without an authenticated request, so that strangers cannot
	// use up maxConnections.
	MaxIdleConnections = maxConnections / 4 * 3
)

// HeaderBarrier is set to "timeout" on the answer to a change that is durable
// but that not every process had applied in time.
const HeaderBarrier = "X-Hangar-Barrier"

// HeaderUsage is set to "unavailable" on the answer to a change when what a bucket
// holds could not be counted.
const HeaderUsage = "X-Hangar-Usage"

// Options are what a Server is made from.
type Options struct {
	Ops *controlplane.Plane
	// SSO is nil without an identity provider.
	SSO *sso.Service
	// Day remembers the last day; required.
	Day *reports.Recorder
	// Alerts sends test alerts; required.
	Alerts *alerts.Sender
	// Auditor records changes; nil: nobody does. Proxies are believed about who asks.
	Auditor *auditor.Auditor
	Proxies config.Networks
	// AdminToken gives access to everything; required.
	AdminToken string
	// MachineID is that of catalog.ConfiguredToken.
	MachineID string
	// TokenReplaced says that the previous start is known to have had another AdminToken.
	TokenReplaced bool
	// MetricsToken guards /metrics; empty leaves it open.
	MetricsToken string
	// S3RootDomain is the domain whose subdomains are buckets, as the gateways
	// have it; may be empty.
	S3RootDomain string
	// PublicS3 is where browsers find S3, if not at the host of the console.
	PublicS3 string
	// Registry is what /metrics shows; the server adds its own. Nil makes one.
	Registry *prometheus.Registry
	// Health holds checks of this process that /health reports too; may be nil.
	Health *telemetry.Health
	Log    *slog.Logger
}

// Server is the HTTP server of the Admin API.
type Server struct {
	app           *fiber.App
	ops           *controlplane.Plane
	sso           *sso.Service
	day           *reports.Recorder
	alerts        *alerts.Sender
	auditor       *auditor.Auditor
	proxies       config.Networks
	adminToken    [32]byte // SHA-256, so that comparing leaks no length
	sessionKey    func() string
	metricsToken  *[32]byte
	checks        *telemetry.Health
	s3Root        string
	publicS3      string
	tickets       tickets
	localSecret   string // signs local tickets
	machineID     string
	tokenReplaced bool
	prober        func() *control.Prober
	transfers     transfers
	methods       map[string]string // see Methods
	operations    map[string]access.AdminOperation
	log           *slog.Logger
	requests      *prometheus.CounterVec
	seconds       *prometheus.HistogramVec
}

// New makes a server. It panics if its metrics are in the registry already, or
// if a type of the table of operations cannot be described.
func New(o Options) *Server {
	s := &Server{
		ops:           o.Ops,
		sso:           o.SSO,
		day:           o.Day,
		alerts:        o.Alerts,
		auditor:       o.Auditor,
		proxies:       o.Proxies,
		adminToken:    sha256.Sum256([]byte(o.AdminToken)),
		sessionKey:    deriveSessionKey(o.AdminToken),
		localSecret:   rand.Text(),
		machineID:     o.MachineID,
		tokenReplaced: o.TokenReplaced,
		prober:        sync.OnceValue(func() *control.Prober { return control.NewProber(o.Ops.Store, o.Ops.Mirror) }),
		checks:        o.Health,
		s3Root:        o.S3RootDomain,
		publicS3:      strings.TrimSuffix(o.PublicS3, "/"),
		methods:       Methods(),
		operations:    adminOperations(operations(), o.MetricsToken == ""),
		log:           cmp.Or(o.Log, slog.Default()),
	}
	if o.MetricsToken != "" {
		s.metricsToken = new(sha256.Sum256([]byte(o.MetricsToken)))
	}
	if o.Registry == nil {
		o.Registry = prometheus.NewRegistry()
	}
	s.requests = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "hangar_admin_requests_total", Help: "Admin API requests by operation and status.",
	}, []string{"operation", "status"})
	s.seconds = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "hangar_admin_request_duration_seconds", Help: "Duration of Admin API requests.", Buckets: prometheus.ExponentialBuckets(0.001, 4, 8),
	}, []string{"operation"})
	o.Registry.MustRegister(s.requests, s.seconds)

	s.app = fiber.New(fiber.Config{
		AppName:                      "Hangar admin",
		ServerHeader:                 "Hangar",
		StrictRouting:                true,
		CaseSensitive:                true,
		Immutable:                    true, // strings of a request outlive it
		StreamRequestBody:            true, // no body is read before the token is looked at
		Concurrency:                  maxConnections,
		ReadBufferSize:               maxHeader,
		ReadTimeout:                  ioTimeout,
		WriteTimeout:                 ioTimeout,
		IdleTimeout:                  idleTimeout,
		DisableStartupMessage:        true,
		DisablePreParseMultipartForm: true,
		EnableTrustedProxyCheck:      true,
		ErrorHandler:                 s.fail,
	})
	s.app.Use(recover.New(recover.Config{EnableStackTrace: true, StackTraceHandler: func(c *fiber.Ctx, p any) {
		s.log.ErrorContext(c.UserContext(), "admin request panicked", "panic", p)
	}}))
	s.app.Use(fromAnywhere)
	s.app.Get("/health", s.health)
	s.app.Get("/metrics", s.guardMetrics, s.serveMetrics(o.Registry))
	s.app.Get("/check", s.checkDomain)
	s.app.Head(originProbePath, answerOriginProbe)
	s.console()
	s.routes()
	httpdeadline.Renew(s.app.Server(), ioTimeout)
	return s
}

// Serve answers requests on l until ctx ends, then lets those under way finish
// for a limited time.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	served := make(chan error, 1)
	go func() { served <- s.app.Listener(l) }()
	select {
	case err := <-served:
		return err
	case <-ctx.Done():
	}
	if err := s.app.ShutdownWithTimeout(shutdownTimeout); err != nil {
		s.log.WarnContext(ctx, "admin requests were interrupted by the shutdown", "error", err)
	}
	_ = l.Close() // Shutdown does nothing if the app does not accept yet; else it is closed already
	return <-served
}

// fromAnywhere lets pages of any origin call the API, as Garage's does: it opens to
// a token, which browsers do not send by themselves.
func fromAnywhere(c *fiber.Ctx) error {
	c.Set(fiber.HeaderAccessControlAllowOrigin, "*")
	if c.Method() != fiber.MethodOptions {
		c.Set(fiber.HeaderAccessControlExposeHeaders, HeaderBarrier+", "+HeaderUsage+", "+adminv2.HeaderRevision)
		return c.Next()
	}
	const methods = "OPTIONS,GET,POST"
	c.Set(fiber.HeaderAllow, methods)
	c.Set(fiber.HeaderAccessControlAllowMethods, methods)
	c.Set(fiber.HeaderAccessControlAllowHeaders, "authorization,content-type,"+adminv2.HeaderIfRevision)
	c.Status(http.StatusOK)
	return nil
}

// failing names the checks that failed, a line each.
func failing(r telemetry.Report) string {
	var out strings.Builder
	out.WriteString("Hangar cannot serve all requests\n")
	for _, name := range slices.Sorted(maps.Keys(r.Checks)) {
		if state := r.Checks[name]; state != "ok" {
			fmt.Fprintf(&out, "%s: %s\n", name, state)
		}
	}
	return out.String()
}

// Client returns an HTTP client that reaches this server through memory, regardless of the address
// and certificate of the server's listener. In-memory requests need an admin token, like all other
// requests.
func (s *Server) Client() *http.Client {
	s.app.Handler() // builds the routing tree, unless Serve has done so
	return &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, // ends each goroutine below with its request
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() {
				if err := s.app.Server().ServeConn(server); err != nil {
					s.log.DebugContext(ctx, "an in-process request to the Admin API failed", "error", err)
				}
			}()
			return client, nil
		},
	}}
}
