package gateway

import (
	"context"
	"crypto/tls"
	"fmt"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/gateway/internal/changes"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/services/gateway/internal/k2v"
)

// serveK2V adds the K2V API to a gateway that is starting, if it is to have one.
// It shares keys, certificate and limits of time with S3.
func (g *Gateway) serveK2V(ctx context.Context, group *lifecycle.Group, conf *tls.Config) error {
	if g.cfg.K2VAddr == "" {
		return nil
	}
	ln, err := g.deps.Host.Listen(ctx, g.cfg.K2VAddr)
	if err != nil {
		return fmt.Errorf("HANGAR_K2V_ADDR: %w", err)
	}
	t := g.deps.Telemetry
	hub := changes.NewHub(g.deps.Bus)
	service := items.New(g.deps.Rows, hub, items.Config{MayWrite: g.state.CheckActive, Seals: g.seals, Now: g.deps.Now})
	g.items.Store(service)
	seen := newMetrics(t.Registry, "k2v")
	api := k2v.New(k2v.Options{Options: g.apiOptions(seen), Items: service})
	server := httpd.New(httpd.Config{
		MaxRequests: g.cfg.K2VRequests, MaxParked: g.cfg.K2VPolls, Methods: []string{k2v.MethodSearch},
		StallTimeout: g.cfg.StallTimeout, Grace: g.cfg.Grace, TLS: conf,
	}, api, t.Logger)
	g.servers = append(g.servers, server)
	seen.track(server.Active)
	seen.trackPolls(server.Parked)
	group.Defer("K2V metrics", func(context.Context) error { seen.unregister(); return nil })
	group.Go("changes of items", hub.Run)
	group.Go("K2V API", func(ctx context.Context) error { return server.Serve(ctx, ln) })
	g.k2vAddr = ln.Addr()
	t.Logger.InfoContext(ctx, "serving K2V", "addr", ln.Addr().String(), "region", api.Region)
	return nil
}
