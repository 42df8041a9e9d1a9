package replicator

import (
	"cmp"
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

func (s *session) newComparison(thorough bool) *replication.Comparison {
	return &replication.Comparison{Round: s.remote.Round, Mode: s.mode, Thorough: thorough, Began: time.Now().UTC()}
}

// comparison returns the running full comparison of the bucket with its target, or starts a new
// comparison. The weekly comparison checks only listings, while a comparison that an operator
// requested also checks tags and locks.
func (s *session) comparison() (c *replication.Comparison) {
	s.withState(func(state *replication.State) {
		current := func(c *replication.Comparison) bool { return c != nil && c.Round == s.remote.Round && c.Mode == s.mode }
		if !current(state.Comparing) {
			if restored := s.remote.RestoredRound; restored != 0 && restored != state.Reconciled {
				state.Delivered = time.Time{} // a restore queues no changes
			}
			state.Comparing = s.newComparison(state.Comparing != nil || !current(state.Compared) || state.Compared.Ahead > 0)
		}
		c = state.Comparing
	})
	return c
}

// compare lists the source and target buckets side by side, and replicates the versions that the
// target lacks. A comparison removes no version from a versioned target, except duplicate copies.
// The fields of the Comparison are guarded by s.mu.
func (s *session) compare(ctx context.Context) error {
	s.checkTargetCreation(ctx)
	c := s.comparison()
	var done replication.Comparison // the progress after the last complete page
	s.withState(func(*replication.State) { done = *c })
	in := objects.ListVersionsInput{Bucket: s.route.Bucket, Prefix: s.rules.Prefix(), AfterKey: done.After, Limit: objects.MaxListed}
	theirs := s.target.Objects(remote.Query{Prefix: in.Prefix, After: done.After, Versions: s.mode != replication.Latest})

	for more := true; more; {
		page, err := s.comparePage(ctx, c, in, theirs)
		superseded := false
		s.withState(func(state *replication.State) {
			superseded = state.Comparing != c
			if err != nil {
				*c = done
			}
			done = *c
		})
		if err != nil || superseded {
			return err
		}
		in.AfterKey, in.AfterVersion, more = page.NextKey, page.NextVersion, page.More
	}

	s.withState(func(state *replication.State) {
		state.RetryFrom = ""
		if c.Ahead == 0 && c.Thorough {
			state.Reconciled = s.remote.RestoredRound
		}
	})

	if err := s.retry(ctx); err != nil { // clears the recorded failures that the comparison has resolved
		return err
	}
	if err := s.pruneErasures(ctx); err != nil {
		return err
	}
	s.withState(func(state *replication.State) {
		if state.Comparing == c {
			c.After = ""
			c.Ended = time.Now().UTC()
			state.Comparing, state.Compared = nil, c
			if c.Refused == 0 || !state.Delivered.IsZero() { // otherwise a failure may be missing from the full list
				s.markDelivered(state, c.Began)
			}
		}
	})
	s.recovered()
	return s.save(ctx)
}

func (s *session) comparePage(ctx context.Context, c *replication.Comparison, in objects.ListVersionsInput, theirs *remote.Listing) (page objects.VersionListing, err error) {
	if err := s.probeTarget(ctx, probeValidity); err != nil {
		return page, err
	}
	if page, err = s.source.ListVersions(ctx, in); err != nil {
		return page, err
	}

	var jobs []*job
	for rest := page.Versions; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Key == rest[0].Key {
			n++
		}

		if err := s.compareExtra(ctx, c, theirs, rest[0].Key); err != nil {
			return page, err
		}
		atTarget, err := theirs.Seek(ctx, rest[0].Key)
		if err != nil {
			return page, err
		}
		jobs = append(jobs, s.jobFor(rest[:n], atTarget, c.Thorough))
		rest = rest[n:]
	}

	if err = s.runCompared(ctx, c, jobs); err == nil && !page.More {
		err = s.compareExtra(ctx, c, theirs, "")
	}
	s.withState(func(*replication.State) {
		c.Versions += int64(len(page.Versions))
		if len(jobs) > 1 { // the last object may have more versions on the next page
			c.After = jobs[len(jobs)-2].key
		}
	})
	return page, err
}

// compareExtra processes the objects that exist only at the target, up to the given object key, or
// to the end of the listing if that key is empty.
func (s *session) compareExtra(ctx context.Context, c *replication.Comparison, theirs *remote.Listing, until string) error {
	var jobs []*job
	for {
		key, err := theirs.Peek(ctx)
		if err != nil {
			return err
		}
		if key == "" || until != "" && key >= until {
			return s.runCompared(ctx, c, jobs)
		}

		atTarget, err := theirs.Seek(ctx, key)
		if err != nil {
			return err
		}

		s.withState(func(*replication.State) { c.Extra++ })
		if changes := s.newerCandidates(atTarget); len(changes) > 0 {
			jobs = append(jobs, &job{session: s, key: key, compared: true, extra: true, changes: changes})
		}
		if len(jobs) == objects.MaxListed {
			if err := s.runCompared(ctx, c, jobs); err != nil {
				return err
			}
			jobs = nil
		}
	}
}

// runCompared runs the jobs that a comparison of the buckets has produced, and adds up their
// results.
func (s *session) runCompared(ctx context.Context, c *replication.Comparison, jobs []*job) error {
	_, err := s.runJobs(ctx, jobs, func(_ context.Context, j *job) error {
		s.withState(func(*replication.State) {
			c.Bytes, c.Mended, c.Refused = c.Bytes+j.bytes, c.Mended+j.writes, c.Refused+int64(len(j.refused))
			c.Ahead, c.Fetched = c.Ahead+j.ahead, c.Fetched+j.fetched
			c.Erased += j.erased
			if j.extra && j.fetched > 0 {
				c.Extra--
			}
		})
		return nil
	})
	return err
}

// jobFor returns a job for the versions of one object that are missing from the target's listing.
// The local versions must be sorted newest first. If the parameter `thorough` is true, the job also
// checks the tags and locks of the versions that the target has.
func (s *session) jobFor(ours []objects.Info, theirs []remote.Version, thorough bool) *job {
	j := &job{session: s, key: ours[0].Key, compared: true, changes: s.newerCandidates(theirs)}
	shown := s.index(theirs)
	for _, v := range slices.Backward(ours) {
		j.bytes += v.Size
		switch {
		case s.ruleFor(&v, false) == nil, s.mode == replication.Latest && !v.Latest:
		case !shown(&v):
			j.changes = append(j.changes, changeOf(&v, replication.Made))
		case thorough && !v.DeleteMarker:
			j.changes = append(j.changes, changeOf(&v, replication.Altered))
		}
	}
	return j
}

// index returns a function that reports whether the target's listing of an object contains the copy
// of a version. If the target does not preserve version ids, versions are matched by size and ETag,
// and each copy matches only once.
func (s *session) index(theirs []remote.Version) (shown func(*objects.Info) bool) {
	if s.mode == replication.Replicas {
		byID := make(map[string]*remote.Version, len(theirs))
		for i := range theirs {
			byID[withoutHyphens(theirs[i].ID)] = &theirs[i] // MinIO adds hyphens
		}
		return func(v *objects.Info) bool {
			atTarget := byID[withoutHyphens(v.VersionID)]
			return atTarget != nil && isReplicaOf(atTarget, v)
		}
	}

	type content struct {
		size int64
		etag string
	}
	copies := map[content]int{}
	for _, v := range theirs {
		copies[content{v.Size, v.ETag}]++
	}

	deleted, missed := len(theirs) == 0 || theirs[0].Marker, false
	return func(v *objects.Info) bool {
		if v.DeleteMarker { // a delete marker is resent if an earlier version is missing
			return !missed && (deleted || !v.Latest)
		}
		ours := content{v.Size, v.ETag}
		copies[ours]--
		found := copies[ours] >= 0 && (!v.Latest || !deleted && ours == content{theirs[0].Size, theirs[0].ETag})
		missed = missed || !found
		return found
	}
}

// changeOf returns a change that makes a job process the version v.
func changeOf(v *objects.Info, kind replication.Kind) replication.Change {
	return replication.Change{Kind: kind, Time: v.Modified, Version: cmp.Or(v.VersionID, record.NullVersion), Marker: v.DeleteMarker, Size: v.Size}
}
