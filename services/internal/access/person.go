package access

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// PersonRef ties temporary credentials to the record of an OpenID Connect user, so that one person
// can be locked out even if several act as the same access key. The zero value ties nothing.
type PersonRef struct {
	KeyID string `json:"key"`
	// Generation is that of the record, or 0 if there was none when the credentials were issued.
	Generation int64 `json:"generation,omitempty"`
}

// RefTo returns the reference to the record of a person.
func RefTo(person *catalog.Key) PersonRef { return PersonRef{person.ID, person.Generation()} }

// Check fails if the record was disabled, deleted or given a new secret. Errors: those of Key.
func (p PersonRef) Check(v Directory, now time.Time) error {
	if p.KeyID == "" || p.Generation == 0 && v.Key(p.KeyID) == nil {
		return nil
	}

	k, err := Key(v, p.KeyID, now)
	if err != nil {
		return err
	}
	if p.Generation != 0 && p.Generation != k.Generation() {
		return WithReason(fault.Wrap(fault.NotFound, ErrNoSuchKey, "the session has ended"), "the sessions of "+k.Name+" were revoked")
	}
	return nil
}
