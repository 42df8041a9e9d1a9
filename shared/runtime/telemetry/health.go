package telemetry

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// checkTimeout bounds each health check.
	checkTimeout = 2 * time.Second
	// checkGrace is the extra time that a report waits for the error of a check that has timed out.
	checkGrace = 250 * time.Millisecond
)

// Check returns nil when what it looks at works, else one line that says what
// does not. An error of kind StorageFull says that it serves reads still. Its ctx
// allows two seconds.
type Check func(ctx context.Context) error

// Health is a set of named checks. Safe for concurrent use.
type Health struct {
	mu     sync.Mutex
	checks map[string]Check           // guarded by mu
	strict map[string]Check           // guarded by mu
	warn   map[string]func() []string // guarded by mu
}

// NewHealth returns a set that is healthy because it checks nothing.
func NewHealth() *Health {
	return &Health{checks: make(map[string]Check), strict: make(map[string]Check), warn: make(map[string]func() []string)}
}

// Register adds a check under a name, or replaces the one it had.
func (h *Health) Register(name string, c Check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checks[name] = c
}

// RegisterStrict adds a check that only /health?strict runs. Such a check fails if the process
// works, but an orchestrator must not count it as an available replica.
func (h *Health) RegisterStrict(name string, c Check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.strict[name] = c
}

// Warn registers what is wrong although requests succeed, under a name: it makes
// nothing unhealthy. warnings must not wait.
func (h *Health) Warn(name string, warnings func() []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.warn[name] = withTopic(name, warnings)
}

// Report is what /health answers, as JSON.
type Report struct {
	// Status is "ok", "read-only" when nothing is wrong but that writes are refused,
	// or "failing".
	Status string `json:"status"`
	// Checks holds, per check, "ok" or what is wrong.
	Checks map[string]string `json:"checks"`
	// Warnings are what needs care although requests succeed.
	Warnings map[string][]string `json:"warnings,omitempty"`
}

// OK reports whether every check passed.
func (r Report) OK() bool { return r.Status == "ok" }

// Serves reports whether requests should come here: all, or at least reads.
func (r Report) Serves() bool { return r.Status != "failing" }

// Describe implements prometheus.Collector.
func (h *Health) Describe(to chan<- *prometheus.Desc) { to <- descHealth }

var descHealth = prometheus.NewDesc("hangar_health_ok", "1 while a check of /health passes, else 0.", []string{"check"}, nil)

// Collect implements prometheus.Collector: it runs all checks.
func (h *Health) Collect(to chan<- prometheus.Metric) {
	for name, state := range h.Check(context.Background()).Checks {
		ok := 0.0
		if state == "ok" {
			ok = 1
		}
		to <- prometheus.MustNewConstMetric(descHealth, prometheus.GaugeValue, ok, name)
	}
}

// Warnings returns those of every name, in the order of names.
func (h *Health) Warnings() []string {
	all, _ := h.WarningsWithSources()
	return all
}

// WarningsWithSources returns all warnings, and for each the name under which it was registered.
func (h *Health) WarningsWithSources() (all, sources []string) {
	h.mu.Lock()
	warn := maps.Clone(h.warn)
	h.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(warn)) {
		for _, w := range warn[name]() {
			all, sources = append(all, w), append(sources, name)
		}
	}
	return all, sources
}

// Check runs all checks at once.
func (h *Health) Check(ctx context.Context) Report { return h.check(ctx, false) }

func (h *Health) check(ctx context.Context, strict bool) Report {
	h.mu.Lock()
	checks, warn := maps.Clone(h.checks), maps.Clone(h.warn)
	if strict {
		maps.Copy(checks, h.strict)
	}
	h.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, checkTimeout+checkGrace)
	defer cancel()
	deadline, _ := ctx.Deadline() // an earlier one if this report is itself a check
	checkCtx, cancelChecks := context.WithDeadline(ctx, deadline.Add(-checkGrace))
	defer cancelChecks()

	type result struct {
		name string
		err  error
	}
	results := make(chan result, len(checks))
	for name, check := range checks {
		go func() { results <- result{name, check(checkCtx)} }()
	}
	report := Report{Status: "ok", Checks: make(map[string]string, len(checks))}
	for name := range checks {
		report.Checks[name] = "does not answer"
	}
	answered := 0
	// A check that ignores its ctx must not make the health of all unknown.
	for range checks {
		select {
		case r := <-results:
			answered++
			report.Checks[r.name] = "ok"
			switch {
			case r.err == nil:
				continue
			case fault.Is(r.err, fault.StorageFull) && report.Status == "ok":
				report.Status = "read-only"
			case !fault.Is(r.err, fault.StorageFull):
				report.Status = "failing"
			}
			report.Checks[r.name] = r.err.Error()
		case <-ctx.Done():
		}
	}
	if answered < len(checks) {
		report.Status = "failing"
	}
	for name, warnings := range warn {
		if w := warnings(); len(w) > 0 {
			if report.Warnings == nil {
				report.Warnings = make(map[string][]string)
			}
			report.Warnings[name] = w
		}
	}
	return report
}
