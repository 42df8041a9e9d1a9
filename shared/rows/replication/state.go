package replication

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// State holds the lease and the progress of the replication to one target. Only the lease holder
// writes the State. State is a stored format: fields may only be added.
type State struct {
	// Holder is the process that holds the lease, or empty if the lease is free. Beat is a heartbeat
	// counter that every write of the State increments.
	Holder string `json:"holder,omitempty"`
	Beat   uint64 `json:"beat"`
	// Rest is how long other processes must observe an unchanged heartbeat counter (Beat) before they
	// may take the lease.
	Rest time.Duration `json:"rest,omitempty"`

	// Problem is the error that currently blocks the replication. The field Since is the time at
	// which the latest problem began or ended.
	Problem string    `json:"problem,omitempty"`
	Since   time.Time `json:"since,omitzero"`
	// Round is the number of requested bucket comparisons (catalog.Remote.Round) at the time when the
	// lease was last released.
	Round uint64 `json:"round"`
	// Mode is how the target stores replicated objects, according to the last probe of the target.
	Mode Mode `json:"mode,omitempty"`
	// Mutual means that the target also replicates to this bucket.
	Mutual bool `json:"mutual,omitempty"`
	// Target is the bucket identity that the target last reported. The field is empty before the
	// first contact.
	Target Identity `json:"target,omitempty"`
	// Traits records the features that the target was found to support or lack (see remote.Traits).
	// The map is replaced, never modified in place.
	Traits map[string]bool `json:"traits,omitempty"`
	// Reconciled identifies, by its RestoredRound, the latest restore from a backup after which a
	// comparison of the buckets found no newer data at the target.
	Reconciled uint64 `json:"reconciled,omitempty"`
	// CaughtUp is the start time of the last complete pass through the outbox.
	CaughtUp time.Time `json:"caughtUp,omitzero"`
	// Delivered is the time before which every version that arrived here has also reached the target,
	// under the rules with the digest DeliveredRules. It is zero if that is unknown.
	Delivered      time.Time `json:"delivered,omitzero"`
	DeliveredRules string    `json:"deliveredRules,omitempty"`
	// TargetCreated is the creation time of the bucket at a MinIO, which reports no Identity.
	TargetCreated time.Time `json:"targetCreated,omitzero"`
	// Versions and Bytes count the versions and bytes that have been replicated in total.
	Versions int64 `json:"versions"`
	Bytes    int64 `json:"bytes"`

	// Comparing is the running comparison of the source and target buckets, and Compared is the last
	// completed comparison.
	Comparing *Comparison `json:"comparing,omitempty"`
	Compared  *Comparison `json:"compared,omitempty"`
	// Retry is the time of the next retry of failed changes, which starts at the key RetryFrom. Retry
	// is zero if there are no failed changes.
	Retry     time.Time     `json:"retry,omitzero"`
	RetryFrom string        `json:"retryFrom,omitempty"`
	Backoff   time.Duration `json:"backoff,omitempty"`
	// Uploads lists the unfinished multipart uploads at the target, so that the next lease holder can
	// resume them.
	Uploads []Upload `json:"uploads,omitempty"`
}

// Mode describes how a target stores replicated objects.
type Mode string

// These are the ways in which a target can store replicated objects.
const (
	// Replicas means that the target stores every version with its original id and time.
	Replicas Mode = "replicas"
	// History means that the target stores every version, but assigns its own ids and times.
	History Mode = "history"
	// Latest means that the target stores only the current version of each object.
	Latest Mode = "latest"
)

// ModeOf returns the replication Mode, given whether the source bucket is versioned, whether the
// target is versioned, and whether the target can preserve version ids.
func ModeOf(versions, targetVersions, targetReplicas bool) Mode {
	switch {
	case versions && targetReplicas:
		return Replicas
	case targetVersions:
		return History
	}
	return Latest
}

// ErrUnsafe is the error for bidirectional replication with a target that does not preserve version
// ids, that is, in any Mode other than Replicas.
var ErrUnsafe = errors.New("the target replicates back to this bucket: that loses writes unless both buckets have versioning enabled, and the target is a Hangar or a MinIO")

// Comparison is a scan of the source and target buckets that replicates all missing versions.
type Comparison struct {
	// Round and Mode are the number of requested comparisons and the target's Mode at the start of
	// this comparison.
	Round uint64 `json:"round"`
	Mode  Mode   `json:"mode"`
	// Thorough means that the comparison also checks tags and Object Lock settings, which listings do
	// not include.
	Thorough bool      `json:"thorough,omitempty"`
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended,omitzero"`
	// After is the last object key that has been compared completely.
	After string `json:"after,omitempty"`
	// Versions and Bytes count the examined data. Mended counts the writes to the target, and Refused
	// counts the failures.
	Versions int64 `json:"versions"`
	Bytes    int64 `json:"bytes"`
	Mended   int64 `json:"mended"`
	Refused  int64 `json:"refused"`
	// Extra counts the objects that exist only at the target.
	Extra int64 `json:"extra"`
	// Ahead counts the versions that were not replicated because the target has newer data. Fetched
	// counts the versions that were copied back from the target.
	Ahead   int64 `json:"ahead,omitempty"`
	Fetched int64 `json:"fetched,omitempty"`
	// Erased counts the versions that were not sent because they were deleted at the target.
	Erased int64 `json:"erased,omitempty"`
}

// Upload is an unfinished multipart upload at the target.
type Upload struct {
	Key string `json:"key"`
	// Version identifies the source version and the layout of its parts. ID is the upload id at the
	// target.
	Version string `json:"version"`
	ID      string `json:"id"`
}

// stateKey returns the key of the row that holds the State. The row is in the same table as the
// failed changes, under a sub-key that no failed change uses, and is excluded from the table's
// counters.
func (r Route) stateKey() metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.OutboxOf(refusedReader(r.Target)), Bucket: r.Bucket, Key: "\x00", Sub: "state:" + r.Target}
}

// State reads the stored state. It returns the zero State if the replication has never run.
func (r Route) State(ctx context.Context) (State, error) {
	row, err := r.Rows.Get(ctx, r.stateKey())
	if err != nil {
		return State{}, err
	}
	return stateOf(row)
}

func stateOf(row metaapi.Row) (s State, err error) {
	if row.Value == nil {
		return s, nil
	}
	err = fault.Wrap(fault.Corrupt, json.Unmarshal(row.Value.Body, &s), "the state of a replication")
	return s, err
}

// ErrTaken means that another process has written the state, and so holds the lease.
var ErrTaken = fault.New(fault.Conflict, "another process copies to the target")

// Save stores s with an incremented heartbeat counter (Beat), provided that the callback returns
// true for the currently stored state. Errors: ErrTaken.
func (r Route) Save(ctx context.Context, s State, may func(stored *State) bool) error {
	_, err := r.Rows.Update(ctx, r.stateKey(), func(row metaapi.Row) (*metaapi.Value, error) {
		stored, err := stateOf(row)
		if err != nil {
			return nil, err
		}
		if !may(&stored) {
			return nil, ErrTaken
		}
		s.Beat = stored.Beat + 1
		body, err := json.Marshal(&s)
		return &metaapi.Value{Head: []byte("{}"), Body: body}, fault.Wrap(fault.Internal, err, "encode the state of a replication")
	})
	return err
}
