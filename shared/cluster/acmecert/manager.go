package acmecert

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// The challenge types.
const (
	HTTP01    = "http-01"
	TLSALPN01 = "tls-alpn-01"
)

// A domain's metadata row is read every duePoll while the certificate is missing or due for
// renewal, and otherwise every idlePoll.
const duePoll, idlePoll = 2 * time.Second, time.Hour

// Options configure a Manager.
type Options struct {
	Config
	Rows metaapi.Rows
	// Keys returns the current encryption keys of the process.
	Keys func() *sealkey.Ring
	// Methods are the ACME challenge types that this process uses, in order of preference. If Methods
	// is empty, the process only serves the certificates that other processes have ordered.
	Methods []string
	// ExportDir, if set, gets each certificate with its key as DOMAIN.pem, for a load balancer.
	ExportDir string
	// Standby, if set, reports whether the store is a standby. Its orders would use up the original's
	// rate limits at the CA.
	Standby func() bool
	Log     *slog.Logger
	// Now is the wall clock; nil means time.Now.
	Now func() time.Time
}

// Manager keeps the certificates of the configured domains current. Safe for concurrent use.
type Manager struct {
	o       Options
	domains []*domain
}

// domain is the state of one domain in this process.
type domain struct {
	name string
	// loaded is closed after the first attempt to read the domain's metadata row.
	loaded     chan struct{}
	markLoaded func()
	// certificate is the most recently read certificate; nil until one was read.
	certificate atomic.Pointer[tls.Certificate]
	// problem is the error text of the last metadata read or certificate order, and is empty after a
	// success.
	problem atomic.Pointer[string]
	// exportFailed says that the load balancer may lack the certificate.
	exportFailed atomic.Bool

	mu            sync.Mutex
	challenge     *challenge // guarded by mu
	challengeRead time.Time  // guarded by mu: when the read of challenge began
}

// New returns a manager for a valid configuration. New starts no background work.
func New(o Options) *Manager {
	if o.Now == nil {
		o.Now = time.Now
	}
	m := &Manager{o: o}
	for _, name := range o.Names() {
		d := &domain{name: name, loaded: make(chan struct{})}
		d.markLoaded = sync.OnceFunc(func() { close(d.loaded) })
		d.problem.Store(new(""))
		m.domains = append(m.domains, d)
	}
	return m
}

// Run repeats the Jobs until ctx ends, for a caller that has no scheduler.
func (m *Manager) Run(ctx context.Context) error {
	var running sync.WaitGroup
	for _, job := range m.Jobs() {
		running.Go(func() {
			for ctx.Err() == nil {
				pause, _ := job.Refresh(ctx) // Warnings reports the error
				patience.Doze(ctx, pause, nil)
			}
		})
	}
	running.Wait()
	return nil
}

// Job keeps the certificate of one domain current.
type Job struct {
	// Period is the longest pause that Refresh returns.
	Period time.Duration
	// Refresh loads the certificate, and orders a new one if that is due and allowed. It returns the
	// pause before the next call, also after a failure.
	Refresh func(context.Context) (time.Duration, error)
}

// Jobs returns one job for each domain.
func (m *Manager) Jobs() (jobs []Job) {
	for _, d := range m.domains {
		refresh := func(ctx context.Context) (time.Duration, error) { return m.refresh(ctx, d) }
		jobs = append(jobs, Job{Period: idlePoll, Refresh: refresh})
	}
	return jobs
}

// refresh implements Job.Refresh.
func (m *Manager) refresh(ctx context.Context, d *domain) (time.Duration, error) {
	// Allow a stale read, so that a partitioned site still gets its certificate. A certificate order
	// rereads the row from a quorum.
	stale := metaapi.Scope{Admission: metaapi.Internal, Stale: new(metaapi.Stale)}
	r, err := m.read(ctx, stale, d.name)
	if err == nil {
		m.install(d, r)
	}

	d.markLoaded()
	if err == nil && len(m.o.Methods) > 0 && r.mayOrder(d.name, m.o.Now()) {
		if m.o.Standby != nil && m.o.Standby() {
			d.problem.Store(new("the store is in standby, and orders no certificates until you run hangar promote"))
			return duePoll, nil
		}
		if r, err = m.attempt(ctx, d.name); err == nil {
			m.install(d, r)
		}
	}
	if errors.Is(err, errClaimed) {
		return duePoll, nil
	}
	if err == nil {
		err = m.export(d)
		d.exportFailed.Store(err != nil)
	}
	if err != nil {
		d.problem.Store(new(err.Error()))
		return duePoll, err
	}

	pause := min(max(r.renewalTime(d.name).Sub(m.o.Now()), duePoll), idlePoll)
	if r.Error != "" {
		return pause, fmt.Errorf("the last order for %s has failed: %s", d.name, r.Error)
	}
	return pause, nil
}

// install starts serving the certificate in the given record. If the record has no usable
// certificate, the previous certificate stays in use.
func (m *Manager) install(d *domain, r record) {
	d.problem.Store(&r.Error)
	cert := r.certificate(d.name)
	if cert == nil {
		return
	}
	if old := d.certificate.Swap(cert); old == nil || !old.Leaf.Equal(cert.Leaf) {
		m.o.Log.Info("a new certificate is in use", "domain", d.name, "until", cert.Leaf.NotAfter)
	}
}

// certificate returns nil if the record has no usable certificate, which makes an order due.
func (r *record) certificate(domain string) *tls.Certificate {
	if r.Certificate == nil {
		return nil
	}
	cert, err := r.Certificate.parse(domain)
	if err != nil {
		return nil
	}
	return cert
}

func lifetime(leaf *x509.Certificate) time.Duration { return leaf.NotAfter.Sub(leaf.NotBefore) }

// renewalTime returns the time at which a third of the certificate's lifetime is left, as Let's
// Encrypt recommends. It returns the zero time if the record has no certificate.
func (r *record) renewalTime(domain string) time.Time {
	cert := r.certificate(domain)
	if cert == nil {
		return time.Time{}
	}
	return cert.Leaf.NotAfter.Add(-lifetime(cert.Leaf) / 3)
}

// Warnings names the domains whose certificate is missing or cannot be renewed.
func (m *Manager) Warnings() (warnings []string) {
	for _, d := range m.domains {
		cert := d.certificate.Load()
		problem := *d.problem.Load()
		state := "there is no certificate for " + d.name + " yet"
		if d.exportFailed.Load() {
			state = "the certificate for " + d.name + " was not exported"
		} else if cert != nil {
			left := cert.Leaf.NotAfter.Sub(m.o.Now())
			whole := lifetime(cert.Leaf)
			if left > whole/3 || problem == "" && left > whole/4 {
				continue
			}
			state = fmt.Sprintf("the certificate for %s is valid only until %s and has not been renewed", d.name, cert.Leaf.NotAfter.UTC().Format(time.DateOnly))
		}
		problem = cmp.Or(problem, "a gateway with this name in HANGAR_TLS_DOMAIN orders it")
		warnings = append(warnings, state+": "+problem)
	}
	return warnings
}

// Collectors returns one expiry metric for each domain.
func (m *Manager) Collectors() (all []prometheus.Collector) {
	for _, d := range m.domains {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "hangar_acme_certificate_expiry_timestamp_seconds", ConstLabels: prometheus.Labels{"domain": d.name},
			Help: "When the ACME certificate of a domain expires, in Unix seconds; 0 while there is none.",
		}, func() float64 {
			if cert := d.certificate.Load(); cert != nil {
				return float64(cert.Leaf.NotAfter.Unix())
			}
			return 0
		}))
	}
	return all
}
