package process

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/certificate"
)

const (
	// warningCheckInterval is how often certificates and warnings are checked.
	warningCheckInterval = time.Minute
	// firstWarningCheck is the delay of the first check, by which most listeners have started.
	firstWarningCheck = 2 * time.Second
	// repeatInterval is how often a persistent warning is logged again.
	repeatInterval = 24 * time.Hour
	// expiryWarningPeriod is how long before a certificate expires the warning starts, at most.
	expiryWarningPeriod = 30 * 24 * time.Hour
)

// warningLogger returns a job that logs the process's health warnings. The job also warns about
// certificates that expire soon, according to the process's metrics.
func warningLogger(t *telemetry.Instance) func(ctx context.Context) error {
	var expiring, expired atomic.Pointer[[]string]
	for name, warnings := range map[string]*atomic.Pointer[[]string]{"certificates": &expiring, "certificate-expired": &expired} {
		warnings.Store(new([]string))
		t.Health.Warn(name, func() []string { return *warnings.Load() })
	}

	return func(ctx context.Context) error {
		logged := loggedWarnings{}
		wait := firstWarningCheck
		when := work.Schedule{Period: warningCheckInterval, Pause: func(time.Duration) time.Duration { return wait }}
		return t.Jobs.Repeat(ctx, "warnings", when, func(ctx context.Context) error {
			soon, past := certificates(t.Registry, time.Now())
			expiring.Store(&soon)
			expired.Store(&past)
			if wait < warningCheckInterval {
				wait = min(3*wait, warningCheckInterval)
				return nil // many warnings during startup are transient
			}
			for _, w := range logged.due(t.Health.Warnings(), time.Now()) {
				t.Logger.LogAttrs(ctx, slog.LevelWarn, w)
			}
			return nil
		})
	}
}

// certificates returns warnings for the certificates in the metrics. Renewal tools act when a third
// of the lifetime is left, so a certificate counts as expiring only in its last quarter.
func certificates(from prometheus.Gatherer, now time.Time) (expiring, expired []string) {
	families, _ := from.Gather() // a partial result is enough
	values := func(metric string) map[string]int64 {
		byLabel := map[string]int64{}
		for _, f := range families {
			if f.GetName() == metric {
				for _, m := range f.GetMetric() {
					byLabel[m.GetLabel()[0].GetValue()] = int64(m.GetGauge().GetValue())
				}
			}
		}
		return byLabel
	}

	date := func(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.DateOnly) }
	const message = "the certificate of %s %s on %s: replace its files, or run hangar init secrets again if that made them"
	lifetimes := values(certificate.LifetimeMetric)
	for setting, end := range values(certificate.Metric) {
		if left := end - now.Unix(); left <= 0 {
			expired = append(expired, fmt.Sprintf(message, setting, "expired", date(end)))
		} else if left <= min(int64(expiryWarningPeriod.Seconds()), lifetimes[setting]/4) {
			expiring = append(expiring, fmt.Sprintf(message, setting, "expires", date(end)))
		}
	}

	for domain, end := range values("hangar_acme_certificate_expiry_timestamp_seconds") {
		if end != 0 && end <= now.Unix() { // package acmecert reports missing certificates and late renewals
			expired = append(expired, fmt.Sprintf("the certificate for %s expired on %s", domain, date(end)))
		}
	}

	slices.Sort(expiring)
	slices.Sort(expired)
	return expiring, expired
}

// loggedWarnings maps each warning to the time when it was last logged.
type loggedWarnings map[string]time.Time

// due returns the warnings that were not logged within repeatInterval, and marks them as logged.
func (s loggedWarnings) due(warnings []string, now time.Time) (say []string) {
	for _, w := range warnings {
		if at, ok := s[w]; !ok || now.Sub(at) >= repeatInterval {
			s[w] = now
			say = append(say, w)
		}
	}
	maps.DeleteFunc(s, func(_ string, at time.Time) bool { return now.Sub(at) >= repeatInterval })
	return say
}
