package objects

import (
	"context"
	"sync"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/record"
)

// EarlyIDs lets a slow copy announce its version ids before it commits, because they belong in the header
// of the response. Announced ids are binding: a copy that cannot keep them fails with Unavailable, and
// changes nothing. The zero value is ready for use, and nil never announces. Safe for concurrent use.
type EarlyIDs struct {
	mu sync.Mutex // guards all fields
	// source is the id of the version that is being copied.
	source string
	// reserve chooses the id of the new version. It is nil if the copy gets none.
	reserve  func(context.Context) (record.VersionName, error)
	reserved record.VersionName

	announced, committing bool
}

var errIDsOutdated = fault.New(fault.Unavailable, "the source or the target changed during the copy; repeat the request")

// Announce fixes the ids of the new version and of the source, each empty if there is none. It returns
// false if the copy has begun its commit or the metadata is unavailable.
func (e *EarlyIDs) Announce(ctx context.Context) (versionID, sourceVersionID string, ok bool) {
	e.mu.Lock()
	reserve := e.reserve
	e.mu.Unlock()

	var name record.VersionName
	if reserve != nil {
		var err error
		name, err = reserve(ctx)
		if err != nil { // the copy will meet and report the same fault
			return "", "", false
		}
		versionID = name.String()
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	if e.committing {
		return "", "", false
	}
	e.announced, e.reserved = true, name
	return versionID, e.source, true
}

// beginTransfer records the source of an attempt to copy.
func (e *EarlyIDs) beginTransfer(source string, reserve func(context.Context) (record.VersionName, error)) error {
	if e == nil {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.announced && source != e.source {
		return errIDsOutdated
	}
	e.source, e.reserve, e.committing = source, reserve, false
	return nil
}

// beginCommit returns the id that the new version must get, or the null version if the commit chooses it.
// named says whether the version gets an id.
func (e *EarlyIDs) beginCommit(named bool) (none record.VersionName, _ error) {
	if e == nil {
		return none, nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.announced && named == e.reserved.IsNull() {
		return none, errIDsOutdated
	}
	e.committing = true
	return e.reserved, nil
}
