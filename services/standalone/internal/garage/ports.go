package garage

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/connlimit"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	maxConnections = 192
	readTimeout    = 30 * time.Second
	idleTimeout    = 2 * time.Minute
)

// Server is the running server behind Garage's addresses.
type Server struct {
	// API is its own Admin API, with a token that allows everything.
	API *adminclient.Client
	// Meta and Blocks are its storage nodes.
	Meta, Blocks object.NodeID
	// Alone reports whether no other machine has been invited.
	Alone func() bool
	// LayoutVersion returns Hangar's number of the current layout.
	LayoutVersion func() uint64
	Log           *slog.Logger
}

// Ports are rpc_bind_addr and the address of [admin]. Both forward to the Admin API of a Server.
type Ports struct {
	start      *Start
	server     Server
	node       node
	rpc, admin net.Listener // admin is nil without an address
}

// Listen opens the ports, which g closes, and records the node id. Clients wait until Serve is called.
func (s *Start) Listen(g *lifecycle.Group, server Server) (*Ports, error) {
	p := &Ports{start: s, server: server, node: node{id: server.Blocks.Long(), metaID: server.Meta.Long(), addr: s.file.rpcAddr()}}
	config, err := rpcTLS(s.rpcSecret, p.node.id)
	if err != nil {
		return nil, err
	}
	rpc, err := listen(g, "rpc_bind_addr", s.file.RPCAddr)
	if err != nil {
		return nil, err
	}
	p.rpc = tls.NewListener(rpc, config)

	if addr := s.file.Admin.Addr; addr != "" {
		if p.admin, err = listen(g, "admin.api_bind_addr", addr); err != nil {
			return nil, err
		}
	}
	return p, s.file.writeNodeID(p.node.id)
}

func listen(g *lifecycle.Group, setting, addr string) (net.Listener, error) {
	l, err := new(net.ListenConfig).Listen(g.Context(), "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	g.Defer(setting, func(context.Context) error {
		_ = l.Close() // the HTTP server has closed it, if it ran
		return nil
	})
	return connlimit.Listener(l, maxConnections), nil
}

// Serve applies --single-node, and starts to answer on the ports.
func (p *Ports) Serve(g *lifecycle.Group) error {
	if p.start.singleNode && p.server.Alone() && p.server.LayoutVersion() == hiddenVersions {
		apply := adminclient.ApplyClusterLayout(adminv2.AtVersion{Version: new(uint64(hiddenVersions + 1))})
		if err := apply.Send(g.Context(), p.server.API); err != nil {
			return fmt.Errorf("--single-node: %w", err)
		}
	}

	p.serve(g, p.rpc, func(*http.Request) bool { return true }) // TLS has authenticated the client
	if p.admin != nil {
		p.serve(g, p.admin, p.hasAdminToken)
	}
	return nil
}

// Announce prints the lines of Garage's log for which test fixtures wait.
func (p *Ports) Announce(log io.Writer) {
	c := p.start.file
	for _, api := range [][2]string{{"S3 API", c.S3.Addr}, {"K2V API", c.K2V.Addr}, {"Web", c.Web.Addr}, {"Admin API", c.Admin.Addr}} {
		if api[1] != "" {
			fmt.Fprintf(log, "%s server listening on http://%s\n", api[0], api[1])
		}
	}
}

// hasAdminToken reports whether a request presents the configured admin_token. That token is not
// stored, so removing it from the configuration revokes it.
func (p *Ports) hasAdminToken(r *http.Request) bool {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	got := sha256.Sum256([]byte(strings.TrimSpace(token)))
	want := sha256.Sum256([]byte(p.start.adminToken))
	return p.start.adminToken != "" && strings.EqualFold(scheme, "Bearer") && subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

// garagePaths are those of Garage's admin port. The console stays at HANGAR_ADMIN_ADDR.
var garagePaths = regexp.MustCompile(`^/(health|metrics|check|v[012]/[\w/.]*)$`)

// serve forwards the requests of a listener. An administrator's request gets the server's own token.
// The Admin API authorizes all others by the token that they have.
func (p *Ports) serve(g *lifecycle.Group, l net.Listener, isAdministrator func(*http.Request) bool) {
	errorLog := slog.NewLogLogger(p.server.Log.Handler(), slog.LevelDebug) // health checks that only connect would fill the log
	proxy := &httputil.ReverseProxy{
		Transport: &translator{node: p.node, server: p.server},
		ErrorLog:  errorLog,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: "localhost"})
			r.Out.Header["X-Forwarded-For"] = r.In.Header["X-Forwarded-For"]
			r.SetXForwarded()
			r.Out.Header.Del("Cookie")
			if r.In.URL.Path != "/v2/ListKeys" { // `key delete-expired` must see which keys are only disabled
				r.Out.Header.Set("User-Agent", "garage") // asks for Garage's fields only
			}
			if isAdministrator(r.In) {
				r.Out.Header.Set("Authorization", "Bearer "+p.server.API.Token)
			}
		},
	}
	server := &http.Server{
		ReadTimeout: readTimeout, IdleTimeout: idleTimeout, ErrorLog: errorLog,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !garagePaths.MatchString(r.URL.Path) {
				http.Error(w, "This port has Garage's Admin API, under /v2/. Hangar's console is at HANGAR_ADMIN_ADDR.", http.StatusBadRequest)
				return
			}
			proxy.ServeHTTP(w, r)
		}),
	}

	g.Go("Garage's port "+l.Addr().String(), func(context.Context) error {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	g.Defer("requests at "+l.Addr().String(), server.Shutdown)
}
