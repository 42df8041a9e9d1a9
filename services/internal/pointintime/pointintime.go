// Package pointintime is the contract by which a gateway rewinds or clones a bucket, one page of
// objects per request. The caller holds the cursor, and every page is safe to repeat. The package also
// stores the records of a bucket's rewinds and erased objects.
package pointintime

import (
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/domain/object"
)

// Request selects the next page of a rewind or a clone.
type Request struct {
	Bucket object.BucketID `json:"bucket"`
	// Clone is the bucket that receives the objects, or zero to rewind Bucket itself.
	Clone object.BucketID `json:"clone,omitzero"`
	// At is the time whose state is wanted. A clone may leave it zero: it then gets the state at the
	// time Started, or the current object where that state was not kept.
	At time.Time `json:"at,omitzero"`
	// Started is when the job began. A rewind does not change objects that were written later.
	Started time.Time `json:"started"`
	Prefix  string    `json:"prefix,omitempty"`
	// After is the last key of the previous page.
	After string `json:"after,omitempty"`
	// DryRun reports the outcomes of a rewind without writing.
	DryRun bool `json:"dryRun,omitempty"`
	// Quick checks only for known losses, and does not read the versions that a rewind brings back.
	Quick bool `json:"quick,omitempty"`
	// Job is stored in the versions that a rewind adds.
	Job JobID `json:"job,omitempty"`
	// Undoes, unless 0, is the rewind to take back. At is then the time when that rewind was recorded.
	Undoes JobID `json:"undoes,omitempty"`
}

// Page is the result of a Request.
type Page struct {
	Outcomes ledger.Report `json:"outcomes"`
	// Next is the After of the next request, or empty after the last page.
	Next string `json:"next,omitempty"`
	// NoMatch is set if no object or delete marker has the request's prefix.
	NoMatch bool `json:"noMatch,omitempty"`
	// RecentWrites counts the objects that clients have changed within ActiveWindow.
	RecentWrites int64 `json:"recentWrites,omitempty"`
	// LaterInSecond counts, in a dry run for a whole second, the objects that changed later in that second.
	LaterInSecond int64 `json:"laterInSecond,omitempty"`
}

// ActiveWindow is how long after its last write a client counts as still writing.
const ActiveWindow = time.Minute

// Added returns the versions and bytes that a rewind adds to a bucket's quota usage.
func Added(r ledger.Report) (versions, bytes int64) {
	for _, o := range []ledger.Outcome{Reverted, Undeleted, Deleted, ContentOnly} {
		versions += r.Of(o).Count
		bytes += r.Of(o).Bytes
	}
	return versions, bytes
}

// Timeout bounds the work on one page. It is below the timeouts of the connections to the client.
const Timeout = 100 * time.Second

// The outcomes for an object. An object that exists neither now nor at the requested time has none.
var (
	Unchanged = ledger.Outcome{Status: ledger.Done, Reason: "unchanged"}
	Reverted  = ledger.Outcome{Status: ledger.Done, Reason: "reverted to an earlier version"}
	Undeleted = ledger.Outcome{Status: ledger.Done, Reason: "undeleted"}
	Deleted   = ledger.Outcome{Status: ledger.Done, Reason: "deleted (created after that time)"}
	Cloned    = ledger.Outcome{Status: ledger.Done, Reason: "cloned"}
	Present   = ledger.Outcome{Status: ledger.Done, Reason: "already in the clone"}
	Newer     = ledger.Outcome{Status: ledger.Skipped, Reason: "kept, because of a write after the rewind began"}
	Unknown   = ledger.Outcome{Status: ledger.Failed, Reason: "skipped, because the history is incomplete for that time"}
	Erased    = ledger.Outcome{Status: ledger.Failed, Reason: "missing, because a client has permanently deleted all versions"}
	Lost      = ledger.Outcome{Status: ledger.Failed, Reason: "skipped, because the earlier version is lost or corrupt"}
	ClientKey = ledger.Outcome{Status: ledger.Failed, Reason: "not cloned, because only the client has the encryption key (SSE-C)"}
	Failed    = ledger.Outcome{Status: ledger.Failed, Reason: "failed"}

	// Tags have no history, so a rewind can only report that they were set later.
	Retagged    = ledger.Outcome{Status: ledger.Failed, Reason: "with the same content, but tags set after that time"}
	ContentOnly = ledger.Outcome{Status: ledger.Failed, Reason: "brought back, but with tags set after that time"}
)
