package catalog

import (
	"time"
)

// FormerSecret is the previous secret of an access key, which stays valid for a while after a
// rotation.
type FormerSecret struct {
	Secret string `json:"secret"`
	// Until is when the secret expires.
	Until time.Time `json:"until"`
}

// FormerAt returns the key's previous secret if that secret is still valid at the given time, and
// otherwise nil.
func (k *Key) FormerAt(now time.Time) *FormerSecret {
	if k.Former == nil || !now.Before(k.Former.Until) {
		return nil
	}
	return k.Former
}

// Generation returns a number that identifies the access key's current secret without revealing it.
// The number changes with each new secret, when the key is disabled or enabled, and when it is
// re-created, even if an earlier secret is reused. Credentials derived from the key carry this number,
// so that revoked credentials never become valid again.
func (k *Key) Generation() int64 { return k.Created.UnixNano() + k.Rotations }

// FirstGeneration returns the generation that the key had at its creation.
func (k *Key) FirstGeneration() int64 { return k.Created.UnixNano() }

// Secret is one secret of an access key, with its period of validity.
type Secret struct {
	Text       string
	Generation int64
	// Until is when the secret or its key expires; zero for never.
	Until time.Time
}

// ValidSecrets returns the current secret and, during a rotation, the previous secret.
func (k *Key) ValidSecrets(now time.Time) []Secret {
	current := Secret{Text: k.Secret, Generation: k.Generation()}
	if k.Expiration != nil {
		current.Until = *k.Expiration
	}
	former := k.FormerAt(now)
	if former == nil {
		return []Secret{current}
	}
	// Earlier versions of Hangar did not count secret rotations, so Rotations may be 0.
	return []Secret{current, {former.Secret, current.Generation - min(k.Rotations, 1), Earlier(current.Until, former.Until)}}
}

// Earlier returns the earlier of two deadlines, where the zero time means never.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
