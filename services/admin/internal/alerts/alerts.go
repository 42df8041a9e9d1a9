// Package alerts notifies the operator when a problem begins and ends, and sends heartbeats. Sending
// needs neither a quorum nor a writable disk: all state is in memory, and is saved so that a restart
// neither repeats a message nor omits the end of a problem.
package alerts

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/admin/internal/notify/target"
	"hangar.example/hangar.git/services/admin/internal/ops/problems"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	maxCheckInterval = 5 * time.Second
	// heartbeatInterval and deliveryTimeout add up to less than a minute, after which Uptime Kuma
	// raises an alarm by default.
	heartbeatInterval = 30 * time.Second
	// deliveryTimeout is shorter than the timeout of an Admin API request.
	deliveryTimeout = 25 * time.Second
)

// Config holds the operator's settings.
type Config struct {
	URL       string        `env:"HANGAR_ALERT_URL" file:"true" desc:"Where to send a message when a problem begins and ends: smtp://USER:PASSWORD@HOST?to=ADDRESS, ntfy://HOST/TOPIC or the URL of a webhook. Separate several with semicolons or lines"`
	Delay     time.Duration `env:"HANGAR_ALERT_DELAY" envDefault:"1m" desc:"How long a problem must last before it is reported, and be absent before it counts as resolved"`
	Heartbeat string        `env:"HANGAR_HEARTBEAT_URL" file:"true" desc:"URL that is requested twice a minute, so that an outside service can detect that this machine is down"`
}

// destination is a recipient of alerts or heartbeats.
type destination struct {
	target target.Target
	// name and id identify the destination without revealing the secrets in its URL.
	name, id string
	// stateID names the state file. The recipients of one URL share an id, but not their state.
	stateID string
	// failure is the error of the last delivery; nil if it succeeded.
	failure atomic.Pointer[error]
}

// newDestinations returns a destination for each target that was parsed from text.
func newDestinations(text string, targets ...target.Target) (all []*destination) {
	address, _, _ := strings.Cut(text, " ")
	u, _ := url.Parse(address) // the parser of the targets has accepted it
	u.User = nil
	sum := sha256.Sum256([]byte(u.String()))
	id := hex.EncodeToString(sum[:3])

	for i, t := range targets {
		d := &destination{target: t, name: u.Scheme + "://" + u.Host, id: id, stateID: id}
		if i > 0 {
			d.name += fmt.Sprintf(" (recipient %d)", i+1)
			d.stateID += fmt.Sprintf("-%d", i+1)
		}
		all = append(all, d)
	}
	return all
}

func (d *destination) deliver(ctx context.Context, m target.Message) error {
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	return d.target.Send(ctx, m)
}

// recordResult sets or clears the destination's warning.
func (d *destination) recordResult(err error) { d.failure.Store(&err) }

func (d *destination) lastError() error {
	if err := d.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Sender sends alerts and heartbeats. It is safe for concurrent use.
type Sender struct {
	delay        time.Duration
	destinations []*destination
	heartbeat    *destination // may be nil
}

// New validates the settings. It opens no connection.
func New(c Config) (*Sender, error) {
	s := &Sender{delay: c.Delay}
	for text := range strings.FieldsFuncSeq(c.URL, func(r rune) bool { return r == ';' || r == '\n' }) {
		text = target.TrimRecipients(strings.TrimSpace(text))
		if text == "" {
			continue
		}
		targets, err := target.ParseAlert(text)
		if err != nil {
			return nil, fmt.Errorf("HANGAR_ALERT_URL: %w", err)
		}
		s.destinations = append(s.destinations, newDestinations(text, targets...)...)
	}
	if len(s.destinations) > 0 && (c.Delay < time.Second || c.Delay > time.Hour) {
		return nil, errors.New("HANGAR_ALERT_DELAY must be between 1s and 1h")
	}

	if text := strings.TrimSpace(c.Heartbeat); text != "" {
		t, err := target.ParseHeartbeat(text)
		if err != nil {
			return nil, fmt.Errorf("HANGAR_HEARTBEAT_URL: %w", err)
		}
		s.heartbeat = newDestinations(text, t)[0]
	}
	return s, nil
}

// IDs identifies the alert destinations, for the selection of one sending process for each.
func (s *Sender) IDs() (ids []string) {
	for _, d := range s.destinations {
		ids = append(ids, d.id)
	}
	return slices.Compact(ids)
}

// all returns the destinations of alerts and of the heartbeat.
func (s *Sender) all() []*destination {
	if s.heartbeat == nil {
		return s.destinations
	}
	return append(slices.Clip(s.destinations), s.heartbeat)
}

// Warnings names the destinations to which the last delivery failed.
func (s *Sender) Warnings() (all []string) {
	for _, d := range s.all() {
		if err := d.lastError(); err != nil {
			all = append(all, fmt.Sprintf("cannot deliver to %s: %v", d.name, err))
		}
	}
	return all
}

// Test sends a test message to each destination, and a heartbeat. Errors: NotFound if none is set.
func (s *Sender) Test(ctx context.Context) ([]adminv2.AlertDelivery, error) {
	results := make([]adminv2.AlertDelivery, len(s.all()))
	if len(results) == 0 {
		return nil, fault.New(fault.NotFound, "no alert destination is configured: set HANGAR_ALERT_URL for the server, and restart it")
	}

	m, err := payload{Title: "Test message", Text: "This is a test. Alerts reach this destination.\n\n"}.message()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()

	var wg sync.WaitGroup
	for i, d := range s.all() {
		wg.Go(func() {
			confirmed, err := target.SendTest(ctx, d.target, m)
			results[i] = adminv2.AlertDelivery{Destination: d.name, Confirmed: confirmed}
			if err != nil {
				results[i].Error = err.Error()
			}
		})
	}
	wg.Wait()
	return results, nil
}

// Source is the Sender's view of the cluster.
type Source struct {
	// Problems returns the current problems without waiting.
	Problems func() []adminv2.Problem
	// Sends refreshes the list of processes, and reports whether this one sends to a destination.
	Sends func(ctx context.Context, id string) bool
	// Standby, if set, reports whether the store is a standby, whose heartbeats would hide an outage of
	// the original.
	Standby func() bool
	// Dir is the data directory; if it is empty, nothing is saved.
	Dir string
	Log *slog.Logger
	// Jobs registers the periodic jobs. It may be nil.
	Jobs *work.Set
}

// Run sends until ctx ends. Destinations are independent, so a failing one delays no other.
func (s *Sender) Run(ctx context.Context, from Source) error {
	var wg sync.WaitGroup
	var jobs errgroup.Group
	for _, d := range s.destinations {
		state := newStateFile(from, d.stateID)
		wg.Go(func() { state.run(ctx) })
		jobs.Go(func() error { return s.report(ctx, d, from, state) })
	}
	if d := s.heartbeat; d != nil {
		jobs.Go(func() error {
			return from.Jobs.Repeat(ctx, "heartbeat", work.Schedule{Period: heartbeatInterval, Prompt: true}, func(ctx context.Context) error {
				if from.Standby != nil && from.Standby() {
					d.recordResult(nil)
					return nil
				}
				err := d.deliver(ctx, target.Message{})
				d.recordResult(err)
				return err
			})
		})
	}

	<-ctx.Done()
	err := jobs.Wait()
	wg.Wait()
	for _, d := range s.all() {
		d.target.Close()
	}
	return err
}

// report sends the changes of the problem list to one destination. Processes without the lease track
// the same changes silently, so that they can take over without repeating messages.
func (s *Sender) report(ctx context.Context, d *destination, from Source, state *stateFile) error {
	defer close(state.updates)
	t := newTracker(s.delay, state.load(), time.Now())
	state.save(t.saved()) // reserves the file's space
	interval := min(s.delay/4, maxCheckInterval)
	due := func() (changes, bool) {
		t.observe(slices.DeleteFunc(from.Problems(), func(p adminv2.Problem) bool {
			return problems.AlertDelivery.Matches(p) && d.lastError() != nil // it would be outdated on arrival
		}), time.Now())
		return t.due(time.Now())
	}

	backoff := patience.NewBackoff(interval, 2*s.delay)
	retryAt := time.Time{}
	return from.Jobs.Repeat(ctx, "alerts", work.Schedule{Period: interval}, func(ctx context.Context) error {
		if _, ok := due(); !ok {
			return nil
		}
		if time.Now().Before(retryAt) {
			return work.ErrNotDue
		}

		sends := from.Sends(ctx, d.id)
		c, ok := due() // again, with the refreshed list of processes
		if !ok {
			return nil
		}

		var err error
		if sends = sends || slices.ContainsFunc(c.ended, func(i *incident) bool { return i.sentHere }); sends {
			t.attempt(c)
			state.save(t.saved())
			err = d.send(ctx, describe(c))
		}

		d.recordResult(err)
		if err != nil {
			retryAt = time.Now().Add(backoff.Next())
			return err
		}

		backoff.Reset()
		t.commit(c, sends, time.Now())
		state.save(t.saved())
		return nil
	})
}
