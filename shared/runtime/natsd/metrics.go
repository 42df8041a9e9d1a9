package natsd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/shared/wire/certificate"
)

// Healthy returns nil while the server serves and its streams are in step with
// those of the other servers.
func (s *Server) Healthy(ctx context.Context) error {
	if err := s.Gone(); err != nil {
		return err
	}
	for {
		h := s.nats.Healthz(&server.HealthzOptions{})
		if h.Status == "ok" {
			return nil
		}
		if !inconclusive.MatchString(h.Error) || ctx.Err() != nil {
			return errors.New(h.Error)
		}
	}
}

// inconclusive matches the errors of a health check that was descheduled for the
// millisecond that NATS allows it. They name no listener, and Start has awaited the startup.
var inconclusive = regexp.MustCompile(`^failed to be ready for connections after 1ms: (startup did not complete)?$`)

// Gone returns an error once the data directory is not there any more, or another one in
// its place: the server goes on with files that nobody finds again.
func (s *Server) Gone() error {
	open, err := s.lock.Stat()
	if err != nil {
		return fmt.Errorf("nats: %w", err)
	}
	if there, err := os.Stat(s.lock.Name()); err != nil || !os.SameFile(open, there) {
		return fmt.Errorf("the data directory of NATS, %s, is gone: it holds the control state, which is restored from a copy when the process starts again", filepath.Dir(s.lock.Name()))
	}
	return nil
}

// Register adds the server's metrics to r. It panics if they are there already.
func (s *Server) Register(r prometheus.Registerer) {
	gauge := func(name, help string, value func() float64) {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "hangar_broker_" + name, Help: help}, value))
	}
	gauge("clients", "Connections of processes to this NATS server.", func() float64 { return float64(s.nats.NumClients()) })
	gauge("subscriptions", "Subscriptions of processes that this NATS server knows of.", func() float64 { return float64(s.nats.NumSubscriptions()) })
	gauge("peers", "Other NATS servers that this one is connected to.", func() float64 { return float64(s.nats.NumRemotes()) })
	gauge("disk_free_bytes", "Free space of the file system that holds the control state; -1 if unknown.", func() float64 {
		free, err := freespace.Ask(s.lock.Name())
		if err != nil {
			return -1
		}
		return float64(free)
	})
	r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "hangar_broker_slow_clients_total", Help: "Connections that this NATS server closed because the process did not read its messages fast enough.",
	}, func() float64 { return float64(s.nats.NumSlowConsumers()) }))
	if s.tls != nil {
		r.MustRegister(certificate.Expiry(setting, s.tls))
	}
}
