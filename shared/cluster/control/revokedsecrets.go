package control

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// An apply file or a default key's variables can still hold a secret that was revoked by hand. The
// record Defaults therefore keeps the fingerprints of such secrets.

// maxRevokedSecrets bounds the fingerprints of one key, so that regular rotations do not fill the record.
const maxRevokedSecrets = 16

// Fingerprint identifies a secret of an access key. It is slow to compute, because people choose and
// reuse secrets.
func Fingerprint(id, secret string) string {
	const iterations, bytes = 200_000, 8
	sum, err := pbkdf2.Key(sha256.New, secret, []byte("hangar revoked secret of "+id), iterations, bytes)
	if err != nil {
		panic(err) // the parameters are constant
	}
	return hex.EncodeToString(sum)
}

// WasRevoked reports whether a secret of a configured key was revoked by hand.
func (d Defaults) WasRevoked(id, secret string) bool {
	return len(d.RevokedSecrets[id]) > 0 && slices.Contains(d.RevokedSecrets[id], Fingerprint(id, secret))
}

// isConfigured reports whether k is a default key or a key of an apply file, or has the id of a former
// one. The root user does not count, because each start sets its secret.
func (d Defaults) isConfigured(k *catalog.Key) bool {
	return !k.IsOwner() && (len(k.Applied) > 0 || d.hasID(k.ID))
}

func (d Defaults) hasID(id string) bool {
	return slices.Contains(d.Keys, id) || len(d.RevokedSecrets[id]) > 0
}

// NoteRevocation records the current secret of a configured key, and ignores other keys and nil. Call
// it before the secret is replaced or the key is deleted.
func (s *Store) NoteRevocation(ctx context.Context, v *View, k *catalog.Key) error {
	if k == nil || !v.Defaults.isConfigured(k) {
		return nil
	}
	return s.AddRevokedSecrets(ctx, k.ID, Fingerprint(k.ID, k.Secret))
}

// NoteReplacement is NoteRevocation for a secret that the configuration replaces.
func (s *Store) NoteReplacement(ctx context.Context, v *View, k *catalog.Key) error {
	if k == nil || !v.Defaults.isConfigured(k) {
		return nil
	}
	fingerprint := Fingerprint(k.ID, k.Secret)
	_, err := upsert(ctx, s, keyDefaults, func(d *Defaults) error { return addFingerprints(&d.ReplacedSecrets, k.ID, fingerprint) })
	return err
}

// AddRevokedSecrets adds to Defaults.RevokedSecrets.
func (s *Store) AddRevokedSecrets(ctx context.Context, id string, fingerprints ...string) error {
	_, err := upsert(ctx, s, keyDefaults, func(d *Defaults) error { return addFingerprints(&d.RevokedSecrets, id, fingerprints...) })
	return err
}

// addFingerprints extends the list of a key. Beyond maxRevokedSecrets it drops the oldest entries, except
// the first, which a forgotten copy of the configuration most likely has.
func addFingerprints(lists *map[string][]string, id string, fingerprints ...string) error {
	all := slices.Clone((*lists)[id])
	for _, f := range fingerprints {
		if !slices.Contains(all, f) {
			all = append(all, f)
		}
	}
	if excess := len(all) - maxRevokedSecrets; excess > 0 {
		all = slices.Delete(all, 1, 1+excess)
	}

	if slices.Equal(all, (*lists)[id]) {
		return catalog.ErrUnchanged
	}
	if *lists == nil {
		*lists = map[string][]string{}
	}
	(*lists)[id] = all
	return nil
}

// SetRevokedAsOf advances an entry of Defaults.RevokedAsOf.
func (s *Store) SetRevokedAsOf(ctx context.Context, cluster string, at time.Time) error {
	_, err := upsert(ctx, s, keyDefaults, func(d *Defaults) error {
		if !at.After(d.RevokedAsOf[cluster]) {
			return catalog.ErrUnchanged
		}
		if d.RevokedAsOf == nil {
			d.RevokedAsOf = map[string]time.Time{}
		}
		d.RevokedAsOf[cluster] = at
		return nil
	})
	return err
}
