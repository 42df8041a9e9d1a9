package gateway

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/neterr"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/minioadmin"
	"hangar.example/hangar.git/services/gateway/internal/site"
	"hangar.example/hangar.git/services/gateway/internal/sts"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/openid"
)

// UsualWebPort is the default port of HANGAR_WEB_ADDR.
const UsualWebPort = "3902"

// serveSites serves buckets as static websites. If the default port is in use, the gateway
// continues without websites: installations that predate this feature may run several gateways on
// one machine.
func (g *Gateway) serveSites(ctx context.Context, group *lifecycle.Group, conf *tls.Config, objects site.Objects) error {
	if g.cfg.WebAddr == "" {
		return nil
	}

	t := g.deps.Telemetry
	ln, err := g.deps.Host.Listen(ctx, g.cfg.WebAddr)
	if _, port, _ := net.SplitHostPort(g.cfg.WebAddr); neterr.IsAddrInUse(err) && port == UsualWebPort {
		t.Logger.WarnContext(ctx, "websites are not served: another process uses the port. Set HANGAR_WEB_ADDR to another address, or to an empty value", "addr", g.cfg.WebAddr)
		return nil
	}
	if err != nil {
		return fmt.Errorf("HANGAR_WEB_ADDR: %w", err)
	}

	seen := newMetrics(t.Registry, "web")
	sites := site.New(site.Options{Options: g.apiOptions(seen), Objects: objects, RootDomain: g.cfg.WebRootDomain})
	server := httpd.New(httpd.Config{MaxRequests: g.cfg.MaxRequests, StallTimeout: g.cfg.StallTimeout, Grace: g.cfg.Grace, TLS: conf}, sites, t.Logger)
	g.servers = append(g.servers, server)
	seen.track(server.Active)
	group.Defer("metrics of sites", func(context.Context) error { seen.unregister(); return nil })
	group.Go("sites", func(ctx context.Context) error { return server.Serve(ctx, ln) })
	g.webAddr = ln.Addr()
	t.Logger.InfoContext(ctx, "serving sites", "addr", ln.Addr().String())
	return nil
}

// admin returns nil unless MinIO's admin API is enabled.
func (g *Gateway) admin(seen *metrics) *minioadmin.API {
	if !g.cfg.MinIOAdmin {
		return nil
	}
	var nodeID string
	if g.deps.Conn != nil {
		nodeID = g.deps.Conn.Node().String()
	}
	return minioadmin.New(minioadmin.Options{
		NodeID:  nodeID,
		Options: g.apiOptions(seen), Management: g.deps.Management, Trace: &g.trace, Refused: func(o *webapi.Outcome) { g.requests.Refused(o) },
		Failed: func(o *webapi.Outcome) { g.requests.Record(o) },
	})
}

func (g *Gateway) tokens(seen *metrics) *sts.Service {
	o := sts.Options{Options: g.apiOptions(seen), Management: g.deps.Management}
	o.Fill()
	if config := g.cfg.openID(); config.Enabled() {
		provider := &openid.Provider{Config: *config, Now: o.Now}
		g.deps.Telemetry.Health.Warn("openid", provider.Warnings)
		o.Provider = provider
	}
	return sts.New(o)
}
