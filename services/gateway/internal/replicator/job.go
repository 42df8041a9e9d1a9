package replicator

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// job brings some versions of one object up to date at the replication target. A recorded change
// only selects the version that the job examines. The current state of both buckets determines
// which requests are sent, so a job can safely be repeated or run late. Deletion is the exception
// to that rule: only a change of kind Removed removes the last copy of a version from a versioned
// target. A job is not safe for concurrent use.
type job struct {
	*session
	key string
	// The field `changes` is in chronological order. The field `entries` holds the corresponding
	// outbox entries, if there are any.
	changes []replication.Change
	entries []outbox.Entry
	// fromOutbox means that the job's entries come from the outbox of pending writes, not from the
	// list of failed changes.
	fromOutbox bool
	// compared means that a full comparison of the buckets selected the job's versions. The field
	// `bytes` is the total size of the compared versions.
	compared bool
	bytes    int64
	// extra means that the comparison found the object only at the target.
	extra bool

	// The field `writes` counts the writes to the target. The field `refused` holds the row sub-keys
	// of the failed changes that the job has recorded. The field `rejected` is set if the target
	// caused at least one of the failures.
	writes   int64
	refused  []string
	rejected bool
	// The field `ahead` counts the changes that were not replicated because the target has newer
	// data. The field `fetched` counts the versions copied back from the target.
	ahead, fetched int64
	// erased counts the versions that were not sent because they were deleted at the target.
	erased int64
}

// runJobs runs jobs concurrently, and calls the given callback for each job that succeeds. The
// first error cancels the other jobs, and is returned together with the failed job.
func (s *session) runJobs(ctx context.Context, jobs []*job, done func(context.Context, *job) error) (failed *job, err error) {
	working, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	var first sync.Once
	var running sync.WaitGroup
	slots := make(chan struct{}, maxJobs)
	for _, j := range jobs {
		slots <- struct{}{}
		if working.Err() != nil {
			break
		}

		running.Go(func() {
			defer func() { <-slots }()
			defer s.keys.Lock(j.key)()
			err := j.run(working)
			if err == nil {
				err = s.saveTraits(working)
			}
			if err == nil {
				err = done(ctx, j)
			}
			if err != nil && working.Err() == nil {
				first.Do(func() { failed = j; stop(err) })
			}
		})
	}
	running.Wait()
	return failed, context.Cause(working)
}

// run executes the job, and returns an error only if the failure would affect other objects too.
func (j *job) run(ctx context.Context) error {
	j.changes = slices.DeleteFunc(j.changes, func(c replication.Change) bool {
		return j.cameFromTarget(c) || c.Kind == replication.Expired && !j.sharesErasures()
	})
	if len(j.changes) == 0 {
		return nil
	}
	if j.fromOutbox {
		if err := j.route.Settle(ctx, &j.entries[len(j.entries)-1]); err != nil {
			return err
		}
	}

	release, err := j.target.Reserve(ctx, j.key)
	if err != nil {
		return j.refuseKey(ctx, err)
	}
	defer release()

	if err := j.reconcile(ctx); err != nil || len(j.changes) == 0 {
		return err
	}
	if err := j.apply(ctx); err != nil {
		return err
	}

	renamed, err := j.renamed(ctx)
	j.changes = renamed
	if err != nil || len(renamed) == 0 {
		return err
	}
	return j.apply(ctx)
}

// refuseKey records the versions of an object as failed, because the target cannot store the
// object's key unchanged. Deletions are dropped, because they would delete a different object at
// the target.
func (j *job) refuseKey(ctx context.Context, why error) error {
	if remote.General(why) {
		return why
	}

	for _, c := range j.changes {
		o, err := j.original(ctx, c.Version)
		if err != nil {
			return err
		}
		if o == nil || o.DeleteMarker || j.ruleFor(&o.Info, j.isNew(c.Version)) == nil || j.mode == replication.Latest && !o.Latest {
			continue
		}
		c.Kind = replication.Made
		if err := j.handleResult(ctx, c, why); err != nil {
			return err
		}
	}
	return nil
}

// renamed returns changes for the job's null versions that have since been given a substitute id,
// which happens when a newer null version is replicated into the local bucket. No outbox entry is
// written for the substitute id.
func (j *job) renamed(ctx context.Context) (changes []replication.Change, err error) {
	for _, c := range j.changes {
		overwritten := func(r replication.Change) bool { return r.Kind == replication.Removed && r.Modified.Equal(c.Modified) }
		if !j.versions || j.mode == replication.Latest || c.Modified.IsZero() || slices.ContainsFunc(j.changes, overwritten) {
			continue
		}

		v, err := j.findVersion(ctx, func(v objects.Info) bool {
			return v.Modified.Equal(c.Modified) && v.Size == c.Size && v.DeleteMarker == c.Marker
		})
		if err != nil {
			return nil, err
		}
		if v != nil && v.VersionID != c.Version {
			c.Version, c.Modified, c.Reason = v.VersionID, time.Time{}, ""
			changes = append(changes, c)
		}
	}
	return changes, nil
}

// findVersion returns the object's newest version that satisfies the given predicate, or nil.
func (j *job) findVersion(ctx context.Context, matches func(objects.Info) bool) (*objects.Info, error) {
	const pageSize = 16 // most objects have few versions, and the rest of a page lists other objects
	for in := (objects.ListVersionsInput{Bucket: j.route.Bucket, Prefix: j.key, Limit: pageSize}); ; in.Limit = objects.MaxListed {
		page, err := j.source.ListVersions(ctx, in)
		if i := slices.IndexFunc(page.Versions, func(v objects.Info) bool { return v.Key == j.key && matches(v) }); i >= 0 && err == nil {
			return &page.Versions[i], nil
		}
		if err != nil || !page.More || page.NextKey != j.key {
			return nil, err
		}
		in.AfterKey, in.AfterVersion = page.NextKey, page.NextVersion
	}
}

// apply makes the job's changes at the target.
func (j *job) apply(ctx context.Context) error {
	if j.mode != replication.Replicas {
		return (&plainJob{job: j}).run(ctx)
	}
	for _, c := range j.changes {
		if err := j.handleResult(ctx, c, j.replica(ctx, c)); err != nil {
			return err
		}
	}
	return nil
}

// original reads a local version of the object, or the latest version if the version id is empty.
// The result is nil if the version does not exist.
func (j *job) original(ctx context.Context, version string) (*objects.Original, error) {
	return j.source.Original(ctx, objects.Location{Bucket: j.route.Bucket, Key: j.key, VersionID: version})
}

// ruleFor returns the replication rule that selects a version, or nil. isNew means that the version
// is known to have been created after the target was added.
func (o *targetConfig) ruleFor(v *objects.Info, isNew bool) *setting.ReplicationRule {
	tags := make([]setting.Tag, len(v.Tags))
	for i, t := range v.Tags {
		tags[i] = setting.Tag(t)
	}
	rule := o.rules.For(v.Key, tags)
	if v.DeleteMarker {
		rule = o.rules.ForKey(v.Key)
	}
	if rule == nil || rule.SkipKMS && v.Metadata.KeyName != "" || v.DeleteMarker && !rule.Markers || rule.OnlyNew && !isNew && v.Modified.Before(o.remote.Created) {
		return nil
	}
	return rule
}

// isNew reports whether one of the job's changes records the creation of the version. Changes that
// a full comparison generated do not count.
func (j *job) isNew(version string) bool {
	return !j.compared && slices.ContainsFunc(j.changes, func(c replication.Change) bool { return c.Kind == replication.Made && c.Version == version })
}

// countWrite counts a write to the target if err is nil, and returns err.
func (j *job) countWrite(err error) error {
	if err == nil {
		j.writes++
		j.recovered()
	}
	return err
}

// handleResult classifies the outcome of replicating a change. An error that affects only the
// change's version is recorded for a later retry, so that the replication continues. Any other
// error is returned.
func (j *job) handleResult(ctx context.Context, c replication.Change, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil, errors.Is(err, errReplaced):
		return nil
	case errors.Is(err, errZeroLimit):
		return err
	}

	_, c.Ahead = errors.AsType[aheadError](err)
	if c.Ahead {
		j.ahead++
		j.rejected = true
	}
	if incomplete(err) { // the content has arrived, so the retry must set the tags and the lock
		c.Kind, j.rejected = replication.Altered, true
	}

	if e, ok := errors.AsType[*remote.Error](err); ok {
		// A proxy may drop the connection for one oversized object while it serves all others.
		cutOff := e.Status == 0 || e.Status == http.StatusBadGateway || e.Status == http.StatusGatewayTimeout
		if e.General() && !cutOff {
			return err
		}
		if cutOff || e.Status == http.StatusForbidden { // a 403 response to HEAD does not reveal whether the access key was revoked
			if err := j.probeTarget(ctx, 0); err != nil {
				return err
			}
		}
		j.rejected = true
	}
	return j.refuse(ctx, c, err)
}

// countEvery is the number of failed changes after which the size of the stored list of failures is
// checked again.
const countEvery = 1000

// refuse records that a change could not be replicated. If the list of failed changes is full, no
// row is written, and a later full comparison finds the version again.
func (j *job) refuse(ctx context.Context, c replication.Change, why error) error {
	var count, refusalsFull bool
	j.withState(func(state *replication.State) {
		count, refusalsFull = j.refusals%countEvery == 0, j.refusalsFull
		j.refusals++
		if state.Retry.IsZero() || state.Backoff > j.timing.firstRetry && c.Reason == "" && j.rejected {
			state.Retry = time.Now().Add(j.timing.firstRetry).UTC()
			state.Backoff = j.timing.firstRetry
		}
	})

	j.refused = append(j.refused, j.route.RefusalSub(&c))
	j.r.count(j.remote.Name, Count{Failures: 1})
	if count {
		listed, err := j.route.Refused().Waiting(ctx)
		if err != nil {
			return err
		}
		refusalsFull = listed.Count >= outbox.Most
		j.withState(func(*replication.State) { j.refusalsFull = refusalsFull })
	}
	if refusalsFull { // no retry sends this version, so a comparison must not take it for a deleted one
		j.withState(func(state *replication.State) { state.Delivered = time.Time{} })
	}

	if refusalsFull || c.Reason == why.Error() {
		return nil
	}
	return j.route.Refuse(ctx, j.key, c, why.Error())
}

// resolvedEntries returns the retried entries that did not fail again.
func (j *job) resolvedEntries() []outbox.Entry {
	return slices.DeleteFunc(j.entries, func(e outbox.Entry) bool { return slices.Contains(j.refused, e.Sub) })
}
