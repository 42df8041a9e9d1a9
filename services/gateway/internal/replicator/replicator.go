// Package replicator implements bucket replication to other S3 stores. The unit of work is an
// idempotent job, which brings some versions of one object up to date at the target. The outbox of
// pending changes, full comparisons of the two buckets, and retries only select the versions that
// jobs process.
//
// Gateways store no replication state locally. Pending changes and progress are stored in metadata
// rows (package replication). A gateway that finds pending work acquires a lease on the target, and
// holds the lease for one period of work, called a session. docs/adr/0043 explains the design.
package replicator

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"maps"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/remote"
)

// quorumScope is the scope of all background replication. A read from a single replica could miss a
// write, which would then never be replicated.
var quorumScope = metaapi.Scope{Admission: metaapi.Internal, Quorum: true}

// Directory is the part of the control state that the replication reads. control.View implements
// Directory.
type Directory interface {
	Bucket(object.BucketID) *catalog.Bucket
	Replicated() []*catalog.Bucket
	GlobalAliases(object.BucketID) []string
	CheckSecret(secret string) error
}

// Options are the dependencies of a Replicator. All fields except Worker and Jobs are required.
type Options struct {
	Rows metaapi.Rows
	// View returns the current control state. The returned value stays the same until the state
	// changes.
	View func() Directory
	// Cluster returns the cluster-wide settings from the control state.
	Cluster func() catalog.Cluster
	Log     *slog.Logger
	// Worker reports the replication to `hangar worker list`. The field may be nil.
	Worker *work.Worker
	// Jobs registers the periodic jobs. It may be nil.
	Jobs *work.Set
}

// Replicator replicates all buckets that have targets. It implements objects.Remotes, and is safe
// for concurrent use.
type Replicator struct {
	o Options
	// holder is the name of this process in leases.
	holder string
	timing timing

	mu          sync.Mutex
	supervisors map[object.BucketID]map[string]*supervisor // guarded by mu; by bucket and target id
	counts      map[string]Count                           // guarded by mu; by target name
	active      int                                        // guarded by mu; the number of leases that this process holds
}

// timing holds the intervals and timeouts of the replication. Tests use shorter durations.
type timing struct {
	// The polling intervals: `view` applies to the control state, `idle` to an empty outbox if no
	// write triggers a poll, and `busy` to the outbox while this gateway is replicating.
	view, idle, busy time.Duration
	// linger is how long a gateway keeps the lease on a target after running out of work.
	linger time.Duration
	// The field `renewal` is the interval between lease renewals. The field `lease` is how long other
	// gateways wait for a renewal before they take over.
	renewal, lease time.Duration
	// firstPause and longestPause bound the backoff while a target is failing.
	firstPause, longestPause time.Duration
	// firstRetry and longestRetry bound the backoff between retries of versions that could not be
	// replicated.
	firstRetry, longestRetry time.Duration
	// comparison is the interval between automatic full comparisons of a bucket with its target.
	comparison time.Duration
	// recoveryDelay is how long an automatic full comparison is postponed after a target has
	// recovered from an outage.
	recoveryDelay time.Duration
	// gap is the value of outbox.GapAfter, which tests shorten.
	gap time.Duration
}

var defaultTiming = timing{
	view: 500 * time.Millisecond, idle: 15 * time.Second, busy: 200 * time.Millisecond, linger: 3 * time.Second,
	renewal: 2 * time.Second, lease: 10 * time.Second, firstPause: time.Second, longestPause: time.Minute,
	firstRetry: 5 * time.Second, longestRetry: time.Hour, comparison: 7 * 24 * time.Hour, recoveryDelay: 6 * time.Hour, gap: outbox.GapAfter,
}

// Count holds this process's replication statistics for all targets with the same name.
type Count struct {
	// Versions counts replicated versions, Bytes the bytes sent, and Failures the failed attempts.
	Versions, Bytes, Failures int64
}

// New returns a Replicator. It does no work until Run is called.
func New(o Options) *Replicator {
	return &Replicator{o: o, holder: rand.Text(), timing: defaultTiming, supervisors: map[object.BucketID]map[string]*supervisor{}, counts: map[string]Count{}}
}

// Run replicates from the given store until ctx is cancelled. While no bucket has a target, Run
// only polls the in-memory control state.
func (r *Replicator) Run(ctx context.Context, store *objects.Service) error {
	var working sync.WaitGroup
	defer working.Wait()

	var seen Directory
	when := work.Schedule{Period: r.timing.view, Prompt: true, Pause: func(took time.Duration) time.Duration {
		const share = 50 // scanning many buckets is slow, so limit it to about 1/50 of the time
		return max(r.timing.view, share*took)
	}}

	return r.o.Jobs.Repeat(ctx, "replication-targets", when, func(ctx context.Context) error {
		if v := r.o.View(); v != seen {
			seen = v
			r.start(ctx, &working, v, store)
		}
		return nil
	})
}

// start starts a supervisor for each target that has none, and wakes all supervisors so that they
// reread the control state.
func (r *Replicator) start(ctx context.Context, working *sync.WaitGroup, v Directory, store *objects.Service) {
	buckets := v.Replicated()
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, b := range buckets {
		for _, remote := range b.Remotes {
			if r.supervisors[b.ID][remote.ID] != nil {
				continue
			}
			if r.supervisors[b.ID] == nil {
				r.supervisors[b.ID] = map[string]*supervisor{}
			}

			c := &supervisor{
				r: r, store: store, source: store.Session(objects.Caller{Scope: quorumScope}), woken: make(chan struct{}, 1),
				route: replication.Route{Rows: quorumScope.Bind(r.o.Rows), Bucket: b.ID, Target: remote.ID},
				log:   r.o.Log.With("bucket", b.ID, "target", remote.Name),
			}

			c.consumer = outbox.Consumer{Queue: c.route.Waiting(), GapAfter: r.timing.gap}
			r.supervisors[b.ID][remote.ID] = c
			working.Go(func() { c.run(ctx) })
		}
	}

	for _, ofBucket := range r.supervisors {
		for _, c := range ofBucket {
			patience.Wake(c.woken)
		}
	}
}

// removeSupervisor unregisters a supervisor. If the supervisor's target is configured again,
// removeSupervisor keeps the supervisor and returns false.
func (r *Replicator) removeSupervisor(c *supervisor) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.currentConfig() != nil {
		return false
	}
	delete(r.supervisors[c.route.Bucket], c.route.Target)
	if len(r.supervisors[c.route.Bucket]) == 0 {
		delete(r.supervisors, c.route.Bucket)
	}
	return true
}

// Of implements objects.Remotes.
func (r *Replicator) Of(b object.BucketID, key string) []string {
	return r.o.View().Bucket(b).RemotesOf(key)
}

// Wake implements objects.Remotes.
func (r *Replicator) Wake(b object.BucketID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.supervisors[b] {
		patience.Wake(c.woken)
	}
}

// addActive counts leases as they are acquired and released. The replication worker is reported as
// busy while any lease is held.
func (r *Replicator) addActive(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.active += n
	switch {
	case r.o.Worker == nil:
	case r.active > 0:
		r.o.Worker.Busy()
	default:
		r.o.Worker.Idle()
	}
}

func (r *Replicator) reportResult(err error) {
	if r.o.Worker != nil {
		r.o.Worker.Result(err)
	}
}

func (r *Replicator) count(target string, more Count) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.counts[target]
	r.counts[target] = Count{c.Versions + more.Versions, c.Bytes + more.Bytes, c.Failures + more.Failures}
}

// Counts returns the statistics since the process started, by target name.
func (r *Replicator) Counts() map[string]Count {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.counts)
}

// progressTimeout limits how long a request waits for the replication status of a version.
const progressTimeout = 2 * time.Second

// Progress returns the combined replication status of a version across all targets whose rules
// select it, or Pending if the status cannot be determined. It reads no rows if the bucket has no
// targets.
func (r *Replicator) Progress(ctx context.Context, scope metaapi.Scope, b *catalog.Bucket, v *objects.Info) (worst replication.Progress) {
	if len(b.Remotes) == 0 {
		return replication.NotCopied
	}

	scope.Quorum = true
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()

	original := &replication.Original{Key: v.Key, Version: cmp.Or(v.VersionID, record.NullVersion), Modified: v.Modified, Latest: v.Latest}
	if len(v.Tags) > 0 {
		original.Needs = remote.Tags
	}

	for _, remote := range b.Remotes {
		if o := (targetConfig{remote: remote, rules: b.RulesFor(remote.ID)}); o.ruleFor(v, false) == nil {
			continue
		}
		p, err := replication.Route{Rows: scope.Bind(r.o.Rows), Bucket: b.ID, Target: remote.ID}.Progress(ctx, original, remote.Round)
		if err != nil {
			r.o.Log.DebugContext(ctx, "cannot access the replication state", "bucket", b.ID, "target", remote.Name, "error", err)
		}
		worst = max(worst, p)
	}
	return worst
}
