package replication

import (
	"context"
	"encoding/json"
	"time"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// Progress is the replication status of an object version at one target. With several targets, the
// overall status of a version is the highest Progress value.
type Progress uint8

// The values of Progress.
const (
	// NotCopied means that no replication rule matches the version, or that the target stores no
	// noncurrent versions.
	NotCopied Progress = iota
	Completed
	Pending
	Failed
)

// String returns the value of the x-amz-replication-status header, which is empty for NotCopied.
func (p Progress) String() string { return [...]string{"", "COMPLETED", "PENDING", "FAILED"}[p] }

// Original is an object version that a replication rule selects for the target.
type Original struct {
	// Version has the same format as Change.Version.
	Key, Version string
	Modified     time.Time
	// Latest means that this is the object's current version.
	Latest bool
	// Needs names the feature in State.Traits that the target needs to store a complete copy of the
	// version. Needs is empty if no special feature is required.
	Needs string
}

// maxClockSkew is the assumed maximum difference between the clocks of two gateways.
const maxClockSkew = time.Minute

// Progress derives the replication status of a version, because the status is not stored anywhere.
// A version is Completed if it has no pending or failed change, and is not waiting for a comparison
// of the source and target buckets. The parameter `round` has the same meaning as in Route.Status.
func (r Route) Progress(ctx context.Context, o *Original, round uint64) (Progress, error) {
	// Read the replication rows in the order in which a change moves through them, so that a change
	// that moves concurrently is not missed.
	waits, err := containsVersion(ctx, r.Waiting(), o)
	if err != nil || waits {
		return Pending, err
	}

	gap, err := r.Waiting().Gap(ctx)
	if err != nil || !gap.Since.IsZero() {
		return Pending, err
	}

	state, err := r.State(ctx)
	if err != nil {
		return Pending, err
	}
	if state.Mode == Latest && !o.Latest {
		return NotCopied, nil
	}

	switch refused, err := containsVersion(ctx, r.Refused(), o); {
	case refused:
		return Failed, err
	case err != nil || !state.comparisonCovers(o, round):
		return Pending, err
	case state.lacks(o.Needs):
		return Failed, nil
	case state.Retry.IsZero():
		return Completed, nil
	}

	if listed, err := r.Refused().Waiting(ctx); err != nil || listed.Count >= outbox.Most { // a full list of failed changes may lack this version's failure
		return Pending, err
	}
	return Completed, nil
}

func (s *State) lacks(feature string) bool {
	has, known := s.Traits[feature]
	return known && !has
}

// comparisonCovers reports whether the version's replication no longer waits for a comparison of
// the source and target buckets. The weekly comparison is only a consistency check, so
// comparisonCovers ignores it.
func (s *State) comparisonCovers(o *Original, round uint64) bool {
	if c := s.Comparing; c != nil && c.Thorough {
		return c.Round == round && c.Mode == s.Mode && (o.Key <= c.After || o.Modified.Sub(c.Began) > maxClockSkew)
	}
	return s.Compared != nil && s.Compared.Round == round && s.Compared.Mode == s.Mode
}

// containsVersion reports whether an outbox has a change of the version. It also returns true if
// the object has more than one page of changes.
func containsVersion(ctx context.Context, q *outbox.Queue, o *Original) (bool, error) {
	page, err := q.Rows.Scan(ctx, metaapi.Range{Table: metaapi.OutboxOf(q.Reader), Bucket: q.Bucket, Key: o.Key, Limit: metaapi.MaxScanLimit})
	if err != nil {
		return false, err
	}

	for _, e := range page.Entries {
		var n outbox.Note
		if json.Unmarshal(e.Head, &n) != nil || n.For != q.Reader { // the function walk skips such entries too
			continue
		}
		c, err := Read(&outbox.Entry{Key: e.Key, Change: n.Change})
		if err != nil {
			return false, err
		}
		if c.Version == o.Version && c.Kind != Removed || c.Version == "" && o.Latest {
			return true, nil
		}
	}
	return page.More, nil
}
