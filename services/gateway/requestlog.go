package gateway

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/gateway/internal/requestlog"
	"hangar.example/hangar.git/services/gateway/internal/s3"
)

// startRequestLogs starts recording usage, the request record, the audit log and bucket access logs.
// Call it before starting the APIs, so that the recording stops only after the last
// request.
func (g *Gateway) startRequestLogs(group *lifecycle.Group, api *s3.API, seen *metrics) error {
	g.requests = requestlog.New(requestlog.Options{
		Rows: g.deps.Rows, View: g.deps.View, Audited: g.cfg.AuditRequests, Targets: g.cfg.AuditTargets, DeliverAfter: g.cfg.BucketLogAfter,
		Slow: g.cfg.SlowRequest, Host: g.trace.Node, Now: g.state.Now, Log: g.deps.Telemetry.Logger,
	})
	g.deps.Telemetry.Health.Warn("logs", g.requests.Warnings)
	seen.add(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "hangar_audit_requests_lost_total", Help: "Requests that are missing from the audit log, because too many entries waited to be stored.",
	}, func() float64 { entries, _ := g.requests.Lost(); return float64(entries) }))
	seen.add(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "hangar_bucket_log_lines_lost_total", Help: "Lines that are missing from the logs of buckets, because too many waited or the target bucket refused them.",
	}, func() float64 { _, lines := g.requests.Lost(); return float64(lines) }))
	seen.add(&g.requests.Traffic)
	for section := range g.requests.Requests.Dropped() {
		seen.add(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "hangar_request_record_dropped_total", Help: "Requests that are missing from a section of the request record, because of its rate or memory limit.",
			ConstLabels: prometheus.Labels{"section": section},
		}, func() float64 { return float64(g.requests.Requests.Dropped()[section]) }))
	}
	group.Go("usage and logs", func(ctx context.Context) error { return g.requests.Run(ctx, api.PutLog) })
	if g.deps.Conn == nil {
		return nil
	}

	stop, err := g.requests.Serve(g.deps.Conn, g.deps.Conn.Node())
	if err == nil {
		group.Defer("activity queries", func(context.Context) error { stop(); return nil })
	}
	return err
}
