package replicator

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// session replicates to one target for as long as this gateway holds the lease. It is safe for
// concurrent use.
type session struct {
	*supervisor
	*targetConfig
	timing  timing
	target  *remote.Bucket
	limiter *bandwidthLimiter
	// large is a semaphore that limits the transfers of large objects, which hold blocks in memory.
	large chan struct{}
	keys  remote.KeyLocks
	// mode is set before any job begins.
	mode replication.Mode

	// saving is the lock that keeps an older replication state from being written over a newer state.
	saving iolock.Mutex

	savingTraits iolock.Mutex
	savedTraits  remote.Traits // guarded by savingTraits

	probing  iolock.Mutex
	probedAt time.Time // guarded by probing

	mu    sync.Mutex
	state replication.State // guarded by mu
	// refusals counts the changes that this session could not replicate. refusalsFull means that the
	// stored list of failed changes is full. Both fields are guarded by mu.
	refusals     int64
	refusalsFull bool
	// marks caches the metadata by which copies at the target identify their originals, by object key
	// and the target's version id. The map is guarded by mu.
	marks map[[2]string]mark
	// targetARNs are the destinations of the target's own replication rules. Guarded by mu.
	targetARNs []string
}

const (
	// maxJobs is the number of objects that the outbox consumer replicates concurrently, and the same
	// limit applies separately to a full comparison. In total, at most maxLargeJobs transfers may be
	// larger than smallBytes.
	maxJobs, maxLargeJobs = 16, 4
	smallBytes            = 256 << 10
	// probeValidity is how long a session caches the result of probeTarget.
	probeValidity = time.Minute
)

// The following errors end a replication session without indicating a failure of the target.
var (
	errIdle    = errors.New("no changes are pending")
	errChanged = errors.New("the replication configuration has changed")
	errLease   = errors.New("the lease could not be renewed")
)

func newSession(c *supervisor, o *targetConfig, state replication.State) *session {
	return &session{
		supervisor: c, targetConfig: o, timing: c.r.timing, state: state, limiter: &bandwidthLimiter{limit: o.remote.Limit},
		large: make(chan struct{}, maxLargeJobs), marks: map[[2]string]mark{},
	}
}

// withState calls the given function with the replication state locked. The function may read or
// modify the state.
func (s *session) withState(change func(*replication.State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.state)
}

// save stores the replication state, provided that this process holds the lease or the stored state
// is unchanged since the supervisor read it.
func (s *session) save(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.timing.lease/2)
	defer cancel()
	s.saving.Lock()
	defer s.saving.Unlock()
	var state replication.State
	s.withState(func(now *replication.State) {
		state = *now
		state.Uploads = slices.Clone(now.Uploads)
		if now.Comparing != nil {
			state.Comparing = new(*now.Comparing)
		}
	})
	return s.route.Save(ctx, state, func(stored *replication.State) bool { return stored.Holder == s.r.holder || stored.Beat == s.beat })
}

// run acquires the lease, replicates until no work is left or the target fails, and releases the
// lease.
func (s *session) run(ctx context.Context) error {
	if s.state.Holder != "" && s.state.Retry.IsZero() { // the previous lease holder may have crashed before scheduling a retry of its failed changes
		s.state.Retry = time.Now()
	}

	pause := s.state.Rest
	s.state.Holder, s.state.Rest = s.r.holder, s.timing.lease
	if err := s.save(ctx); err != nil {
		return err
	}

	s.r.addActive(1)
	defer s.r.addActive(-1)

	working, stop := context.WithCancelCause(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() { stop(s.renew(working)) })
	stop(s.work(working))
	renewing.Wait()
	s.recordOutcome(ctx, context.Cause(working), pause)
	return s.save(context.WithoutCancel(ctx))
}

// renew renews the lease until ctx is cancelled or the target's configuration changes. A renewal
// times out before another gateway may take the lease, so two gateways do not replicate at the same
// time.
func (s *session) renew(ctx context.Context) error {
	renewed := time.Now()
	for {
		if patience.Sleep(ctx, s.timing.busy) != nil {
			return nil //nolint:nilerr // cancellation is the normal end of a session
		}
		if !reflect.DeepEqual(s.currentConfig(), s.targetConfig) {
			return errChanged
		}

		if time.Since(renewed) >= s.timing.renewal {
			renewed = time.Now()
			if err := s.save(context.WithoutCancel(ctx)); err != nil {
				s.log.WarnContext(ctx, "cannot renew the replication lease; the current uploads are cancelled and will be repeated", "error", err)
				return errLease
			}
		}
	}
}

// recordOutcome releases the lease in the in-memory state, and records why the session ended. The
// parameter `pause` is the backoff that preceded the session.
func (s *session) recordOutcome(ctx context.Context, why error, pause time.Duration) {
	s.state.Holder, s.state.Rest, s.state.Round = "", 0, s.remote.Round
	switch {
	case errors.Is(why, errIdle):
		s.recovered()
		s.r.reportResult(nil)
	case ctx.Err() != nil, errors.Is(why, errChanged), errors.Is(why, errLease), errors.Is(why, errZeroLimit):
	default:
		if remote.Wiped(why) {
			s.state.Comparing, s.state.Delivered = s.newComparison(true), time.Time{}
		}
		if s.state.Problem == "" {
			s.state.Since = time.Now().UTC()
			pause = 0
			s.log.WarnContext(ctx, "replication to a target is failing", "error", why)
			s.r.reportResult(why) // only once for each outage, because the worker status also logs the error
		}
		s.state.Problem = why.Error()
		s.state.Rest = min(max(2*pause, s.timing.firstPause), s.timing.longestPause)
		s.r.count(s.remote.Name, Count{Failures: 1})
	}
}

// recovered clears the recorded error after a request to the target has succeeded again.
func (s *session) recovered() {
	s.withState(func(state *replication.State) {
		if state.Problem != "" {
			s.log.Info("replication to a target has resumed", "after", time.Since(state.Since).Round(time.Second))
			state.Problem = ""
			state.Since = time.Now().UTC()
		}
	})
}

// work connects to the target and drains the outbox, while full comparisons and retries run
// concurrently. The returned error is the reason for stopping, and is never nil.
func (s *session) work(ctx context.Context) (err error) {
	r := &s.remote
	if err := s.r.o.View().CheckSecret(r.Secret); err != nil {
		return err
	}

	at := remote.Address{Endpoint: r.Endpoint, Name: r.Bucket, Region: r.Region, KeyID: r.KeyID, Secret: r.Secret, Authority: r.Authority}
	at.Origin = string(s.identity())
	if s.target, err = remote.Open(at); err != nil {
		return err
	}
	defer s.target.Close()

	s.loadTraits()
	if err := s.probeTarget(ctx, 0); err != nil {
		return err
	}

	ctx, stop := context.WithCancelCause(ctx)
	var background sync.WaitGroup
	background.Go(func() { stop(s.compareAndRetry(ctx)) })
	stop(s.drainOutbox(ctx))
	background.Wait()
	return context.Cause(ctx)
}

// probeTarget queries the target's capabilities and identity, unless the last successful query is
// younger than the given maximum age. With a maximum age of 0, the query must have started after
// probeTarget was called.
func (s *session) probeTarget(ctx context.Context, age time.Duration) error {
	oldest := time.Now().Add(-age)
	s.probing.Lock()
	defer s.probing.Unlock()

	first := s.probedAt.IsZero()
	asked := time.Now()
	if s.probedAt.After(oldest) {
		return nil
	}

	last := s.snapshot().Mode
	can, err := s.target.Examine(ctx, s.rules[0].Prefix, last == replication.Replicas || last == replication.History)
	if err != nil {
		return err
	}

	mode := replication.ModeOf(s.versions, can.Versions, can.Replicas)
	mutual := s.replicatesBack(&can)
	target := replication.ParseIdentity(can.Identity)
	if first {
		s.mode = mode
	}

	var replaced, otherMode bool
	s.withState(func(state *replication.State) {
		otherMode = mode != state.Mode
		if replaced = target.Replaces(state.Target); replaced {
			state.Comparing = s.newComparison(true)
		}
		if replaced || otherMode {
			state.Delivered = time.Time{}
		}
		s.targetARNs = can.ARNs
		state.Mode, state.Mutual, state.Target, state.Traits = mode, mutual, target, s.target.Traits()
	})
	if replaced {
		s.log.WarnContext(ctx, "the target bucket has been replaced; comparing the buckets")
	}
	if replaced || otherMode { // a comparison is pending, so save before the status can show an empty outbox
		if err := s.save(ctx); err != nil {
			return err
		}
	}

	switch {
	case mutual && mode != replication.Replicas:
		return replication.ErrUnsafe
	case mode != s.mode:
		return errChanged
	}
	s.probedAt = asked
	return nil
}

// loadTraits passes the stored list of the target's supported features to the S3 client. If the
// operator has requested a new full comparison, features that were recorded as unsupported are
// probed again.
func (s *session) loadTraits() {
	s.withState(func(state *replication.State) {
		current := func(c *replication.Comparison) bool { return c != nil && c.Round == s.remote.Round }
		traits := maps.Clone(state.Traits)
		if !current(state.Comparing) && !current(state.Compared) {
			maps.DeleteFunc(traits, func(_ string, has bool) bool { return !has })
		}
		s.savedTraits = state.Traits
		s.target.SetTraits(traits)
	})
}

// saveTraits stores the list of the target's supported features if the S3 client has updated it.
// The list must be stored before a job completes, because the replication status of a tagged
// version depends on the list.
func (s *session) saveTraits(ctx context.Context) error {
	s.savingTraits.Lock()
	defer s.savingTraits.Unlock()
	traits := s.target.Traits()
	if maps.Equal(traits, s.savedTraits) {
		return nil
	}
	s.withState(func(state *replication.State) { state.Traits = traits })
	err := s.save(ctx)
	if err == nil {
		s.savedTraits = traits
	}
	return err
}

func (s *session) identity() replication.Identity {
	return replication.IdentityOf(s.r.o.Cluster().ID, s.route.Bucket)
}

// replicatesBack reports whether the target replicates to the local bucket. After a restore into a
// new cluster, the target still knows the bucket under the id of the old cluster.
func (s *session) replicatesBack(can *remote.Abilities) bool {
	own := s.identity()
	return can.ReplicatesToBucket(string(own), s.r.o.View().GlobalAliases(s.route.Bucket)) ||
		s.restored() && slices.ContainsFunc(can.Onward, func(to string) bool { return own.SameBucket(replication.Identity(to)) })
}

// cameFromTarget reports whether a change is known to have been replicated from the target itself, and so
// must not be sent back. A change from an unknown sender is compared with the target like any other.
func (s *session) cameFromTarget(c replication.Change) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch c.Origin {
	case "": // an older process has queued the change
		return c.Replica && s.state.Mutual
	case replication.Foreign:
		return c.ARN != "" && slices.Contains(s.targetARNs, c.ARN)
	}
	return c.Origin == s.state.Target
}

// snapshot returns a shallow copy of the replication state. Use withState to follow its pointers.
func (s *session) snapshot() replication.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

func (s *session) mutual() bool { return s.snapshot().Mutual }

// due reports whether a full comparison is due, and whether a retry of failed changes is due.
func (s *session) due() (comparison, retry bool) {
	s.withState(func(state *replication.State) {
		comparison = s.timing.comparisonDue(state, s.targetConfig)
		retry = retryDue(state)
	})
	return comparison, retry
}

// compareAndRetry runs full comparisons and retries of failed changes when they are due, until ctx
// is cancelled or one of them fails.
func (s *session) compareAndRetry(ctx context.Context) (err error) {
	for err == nil && ctx.Err() == nil {
		switch comparison, retry := s.due(); {
		case comparison:
			err = s.compare(ctx)
		case retry:
			err = s.retry(ctx)
		default:
			patience.Doze(ctx, s.timing.busy, nil)
		}
	}
	return err
}
