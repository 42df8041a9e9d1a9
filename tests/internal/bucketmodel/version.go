package bucketmodel

import (
	"errors"
	"fmt"
	"time"
)

// ErrWrong marks an answer that contradicts an acknowledged change, as opposed to a failed request.
var ErrWrong = errors.New("wrong answer")

// Null is the id of a version that was written without versioning.
const Null = "null"

// Version is an object version or a delete marker.
type Version struct {
	Key, ID string
	ETag    string // empty for a delete marker
	Content Content
	// Latest is set in listings for the current version of a key.
	Latest bool
	// Written and Superseded are no later than the store's own times.
	Written, Superseded time.Time
	// Deleted means that a permanent deletion was acknowledged. Optional means that the version may be
	// gone, for example after a deletion with an unknown outcome.
	Deleted, Optional bool
}

func (v Version) String() string { return fmt.Sprintf("version %q of %s", v.ID, v.Key) }

// CheckFound returns ErrWrong unless a read of the version may return body.
func (v Version) CheckFound(body []byte) error {
	if v.Deleted {
		return fmt.Errorf("%w: %v was deleted and is back", ErrWrong, v)
	}

	_, err := identify(v.String(), body, v.Content)
	return err
}

// CheckMissing returns ErrWrong unless the store may lack the version.
func (v Version) CheckMissing() error {
	if v.Deleted || v.Optional {
		return nil
	}
	return fmt.Errorf("%w: %v was acknowledged and is lost", ErrWrong, v)
}

// sameAs compares identities. The ETag distinguishes successive null versions.
func (v Version) sameAs(w Version) bool { return v.identity() == w.identity() }

type identity struct{ id, etag string }

func (v Version) identity() identity { return identity{v.ID, v.ETag} }
