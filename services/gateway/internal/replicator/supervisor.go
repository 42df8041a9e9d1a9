package replicator

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/replication"
)

// supervisor monitors one replication target of a bucket, and runs a replication session when there
// is work and no other gateway holds the lease. Each supervisor runs on one goroutine.
type supervisor struct {
	r      *Replicator
	store  *objects.Service
	source *objects.Session // of store, in quorumScope
	route  replication.Route
	// consumer outlives replication sessions and remembers where to resume in the outbox, so that an
	// object that makes every session fail cannot block other objects.
	consumer outbox.Consumer
	log      *slog.Logger
	// woken signals new changes or a new configuration. The channel's capacity is 1.
	woken chan struct{}

	// beat is the last observed value of the lease's heartbeat counter (State.Beat), and `seen` is
	// the local time at which that value was first observed. Lease expiry thus never compares the
	// clocks of two machines.
	beat uint64
	seen time.Time
	// lastConfig is the configuration with which the last session ran.
	lastConfig *targetConfig
}

// targetConfig is the configuration of a target in the control state.
type targetConfig struct {
	remote catalog.Remote
	rules  setting.Replication
	// The field `versions` means that versioning is enabled or suspended on the bucket. The field
	// `enabled` means that versioning is enabled.
	versions, enabled bool
	// standby means that the bucket is a restored copy, which must not write to the target yet.
	standby bool
}

// currentConfig returns the target's current configuration, or nil if the target or the bucket was
// deleted.
func (c *supervisor) currentConfig() *targetConfig {
	b := c.r.o.View().Bucket(c.route.Bucket)
	if b == nil {
		return nil
	}
	remote := b.Remote(c.route.Target)
	if remote == nil {
		return nil
	}
	o := &targetConfig{remote: *remote, rules: b.RulesFor(remote.ID), versions: b.Versioning != setting.Unversioned, enabled: b.Versioning == setting.Enabled}
	o.standby = c.r.o.Cluster().BucketInStandby(b.ID) // read after the bucket, whose restore follows the start of the standby
	o.remote.Identity = ""                            // Identity only mirrors State.Target, so a change of Identity must not end a session
	return o
}

func (c *supervisor) run(ctx context.Context) {
	for ctx.Err() == nil {
		o := c.currentConfig()
		var delay time.Duration
		var err error
		if o != nil {
			delay, err = c.poll(ctx, o)
		} else if err = c.route.Forget(ctx); err == nil && c.r.removeSupervisor(c) {
			return
		}
		if err != nil && ctx.Err() == nil {
			c.log.DebugContext(ctx, "cannot access the replication state", "error", err)
			delay = c.r.timing.renewal
		}

		// Always sleep a minimum time, so that frequent wake-ups by writes cause only a few row reads
		// per second.
		least := min(delay, c.r.timing.busy)
		patience.Doze(ctx, least, nil)
		patience.Doze(ctx, delay-least, c.woken)
	}
}

// poll runs a replication session if one is due, and returns the delay until the next poll.
func (c *supervisor) poll(ctx context.Context, o *targetConfig) (time.Duration, error) {
	t := c.r.timing
	if len(o.rules) == 0 || o.standby || isZeroLimit(o.remote.Limit.Sends(time.Now())) {
		return t.idle, nil
	}

	state, err := c.route.State(ctx)
	if err != nil {
		return 0, err
	}
	if state.Beat != c.beat || c.seen.IsZero() {
		c.beat = state.Beat
		c.seen = time.Now()
	}

	// Skip the backoff if the operator has requested a comparison or changed the configuration, for
	// example to correct the access key.
	asked := state.Holder == "" && (state.Round != o.remote.Round || c.lastConfig != nil && !reflect.DeepEqual(c.lastConfig, o))
	if left := state.Rest - time.Since(c.seen); left > 0 && state.Holder != c.r.holder && !asked {
		if state.Holder != "" {
			left = min(left, t.renewal)
		}
		return left, nil
	}

	if state.Holder == "" && state.Problem == "" && !t.comparisonDue(&state, o) && !retryDue(&state) {
		waiting, err := c.route.Waiting().Next(ctx, "")
		if err != nil || len(waiting.Entries) == 0 && !waiting.Gap && waiting.Next == "" {
			return t.idleDelay(state.Retry), err
		}
	}

	c.lastConfig = o
	if err := newSession(c, o, state).run(ctx); !errors.Is(err, replication.ErrTaken) {
		return 0, err
	}
	return t.renewal, nil
}

// idleDelay returns the delay until an idle supervisor's next poll. The argument is the time of the
// next retry of failed changes, or zero if none is scheduled.
func (t timing) idleDelay(retry time.Time) time.Duration {
	if retry.IsZero() {
		return t.idle
	}
	return min(t.idle, max(time.Until(retry), t.busy))
}

func (t timing) comparisonDue(s *replication.State, o *targetConfig) bool {
	last := s.Compared
	if s.Comparing != nil || last == nil || last.Round != o.remote.Round || last.Mode != s.Mode {
		return true
	}
	// After an outage, let both stores catch up before comparing them. If a version was deleted at
	// the target and the deletion has not been replicated back yet, an early comparison would restore
	// that version at the target.
	return time.Since(last.Ended).Abs() >= t.comparison && s.Problem == "" && time.Since(s.Since).Abs() >= t.recoveryDelay
}

// retryDue also accepts a retry that is days away, which only a clock that was ahead can have scheduled.
func retryDue(s *replication.State) bool {
	wait := time.Until(s.Retry)
	return !s.Retry.IsZero() && (wait <= 0 || wait > 24*time.Hour)
}
