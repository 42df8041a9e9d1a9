package access

import (
	"cmp"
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
	// Link is the id of the catalog.ShareLink that the credentials sign, if any.
	Link string `json:"link,omitempty"`
}

// RefTo returns the reference to the record of a person.
func RefTo(person *catalog.Key) PersonRef {
	return PersonRef{KeyID: person.ID, Generation: person.Generation()}
}

// Check fails if the record was disabled, deleted or given a new secret, or if the share link was
// revoked. Errors: those of Key.
func (p PersonRef) Check(v Directory, now time.Time) error {
	if p.KeyID == "" || p.Generation == 0 && v.Key(p.KeyID) == nil {
		return nil
	}

	k, err := Key(v, p.KeyID, now)
	if err != nil {
		return err
	}

	if cmp.Or(p.Generation, k.FirstGeneration()) != k.Generation() {
		return WithReason(fault.Wrap(fault.NotFound, ErrNoSuchKey, "the session has ended"), "the sessions of "+k.Name+" were revoked")
	}
	if p.Link != "" && k.Person().Link(p.Link, now) == nil {
		return WithReason(fault.Wrap(fault.NotFound, ErrNoSuchKey, "the share link has ended"), "a share link of "+k.Name+" was revoked, or has expired")
	}
	return nil
}
