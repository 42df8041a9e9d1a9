package control

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Once a cluster has a keyring, the Store encrypts the secrets in a record when it writes the
// record. Store and View decrypt the secrets on reading, so callers see only plaintext secrets. A
// secret that a process cannot decrypt is replaced by an unguessable string, because neither the
// empty string nor the ciphertext may ever be accepted as the secret of a request.

// secretHolder is a record that contains secrets.
type secretHolder interface{ Secrets() []*string }

// The prefixes of secrets that are not plaintext. catalog.ValidSecret refuses secrets that start
// with sealedPrefix.
var (
	// sealedPrefix marks an encrypted secret in a stored record. The ciphertext follows in Base64.
	sealedPrefix = catalog.SealedPrefix
	// unopenedPrefix marks a secret that could not be decrypted. The prefix is random and exists only
	// in memory, so a client cannot imitate it. A random word and the stored form of the secret
	// follow the prefix.
	unopenedPrefix = "unopened-" + catalog.NewKeyID() + " "
)

func secretOf(key string) string { return "secret " + key }

func ciphertextOf(secret string) (b []byte, sealed bool) {
	text, sealed := strings.CutPrefix(secret, sealedPrefix)
	if sealed {
		b, _ = base64.RawURLEncoding.DecodeString(text) // a corrupt ciphertext fails to decrypt later
	}
	return b, sealed
}

// storedOf returns the stored text of a secret that could not be decrypted.
func storedOf(secret string) (stored string, unopened bool) {
	rest, unopened := strings.CutPrefix(secret, unopenedPrefix)
	_, stored, _ = strings.Cut(rest, " ")
	return stored, unopened
}

// Unopened reports whether secret is the placeholder for a secret that this process cannot decrypt.
func Unopened(secret string) bool { return strings.HasPrefix(secret, unopenedPrefix) }

// CheckSecret returns the reason why this process could not decrypt a secret, or nil if the secret
// is plaintext. Errors: sealkey.ErrMissing; Corrupt.
func (v *View) CheckSecret(secret string) error {
	stored, unopened := storedOf(secret)
	if !unopened {
		return nil
	}
	if ring := v.Seals(); ring.Stored().Authenticated && !ring.Verifies() {
		_, err := ring.Key(ring.Stored().Secrets)
		return err
	}
	if b, _ := ciphertextOf(stored); len(b) >= len(sealkey.ID{}) {
		if _, err := v.Seals().Key(sealkey.ID(b)); err != nil {
			return err
		}
	}
	return fault.New(fault.Corrupt, "an encrypted secret was modified or moved to another record")
}

// SessionSecret returns the secret that signs the sessions of an admin token, or "" if the process
// lacks the root key. In a cluster with a keyring, the session secret is the encrypted hash of the
// token, because anyone with a copy of the control state can read the plain hash.
func (v *View) SessionSecret(t *catalog.Token) string {
	return catalog.BindSecret(catalog.BindSecret(v.tokenSecret(t), t.Generation), v.Cluster.Incarnation)
}

func (v *View) tokenSecret(t *catalog.Token) string {
	ring := v.Seals()
	if !ring.Begun() {
		return hex.EncodeToString(t.Hash[:])
	}
	sealed, err := ring.Seal(ring.Stored().Secrets, t.Hash[:], "session "+t.ID)
	if err != nil {
		return ""
	}
	return hex.EncodeToString(sealed)
}

// openSecrets decrypts the secrets of a freshly decoded record in place.
func openSecrets(ring *sealkey.Ring, key string, record any) {
	r, ok := record.(secretHolder)
	if !ok {
		return
	}

	for _, secret := range r.Secrets() {
		b, sealed := ciphertextOf(*secret)
		// A process that cannot verify the record must not accept a plaintext secret, which may be
		// forged.
		if !sealed && (*secret == "" || !ring.Stored().Authenticated || ring.Verifies()) {
			continue
		}
		if plain, err := ring.Unseal(b, secretOf(key)); err == nil {
			*secret = string(plain)
		} else {
			*secret = unopenedPrefix + catalog.NewSecret() + " " + *secret
		}
	}
}

// sealSecrets replaces the secrets of a record with their stored form. The returned function puts
// the plaintext secrets back.
func (s *Store) sealSecrets(ctx context.Context, key string, record any) (undo func(), err error) {
	r, ok := record.(secretHolder)
	if !ok {
		return func() {}, nil
	}

	secrets := r.Secrets()
	if len(secrets) > 0 {
		if err := s.createInitialKeyring(ctx); err != nil {
			return nil, err
		}
	}

	ring := s.seals()
	if b, ok := record.(*catalog.Bucket); ok {
		b.SealRuleTags(ring)
	}

	other := make([]string, len(secrets))
	for i, secret := range secrets {
		if other[i], err = sealSecret(ring, key, *secret); err != nil {
			return nil, err
		}
	}

	swap := func() {
		for i, secret := range secrets {
			*secret, other[i] = other[i], *secret
		}
	}
	swap()
	return swap, nil
}

func sealSecret(ring *sealkey.Ring, key, secret string) (string, error) {
	if stored, unopened := storedOf(secret); unopened {
		return stored, nil
	}
	if !ring.Begun() || secret == "" {
		return secret, nil
	}
	b, err := ring.Seal(ring.Stored().Secrets, []byte(secret), secretOf(key))
	return sealedPrefix + base64.RawURLEncoding.EncodeToString(b), err
}

// createInitialKeyring creates the keyring before the cluster's first access key is written, if the
// process has a root key. A cluster that starts with a keyring never stores a secret in plaintext.
func (s *Store) createInitialKeyring(ctx context.Context) error {
	if s.mirror == nil {
		return nil
	}
	if v := s.mirror.View(); v.HadKeys || !v.Seals().Seals() || v.Seals().Begun() {
		return nil
	}
	_, err := s.ChangeKeyring(ctx, func(d *sealkey.Draft) error { return d.Begin(false) })
	return err
}

// exposed reports whether a stored record has a secret that is plaintext, or encrypted with an old
// key that this process still has.
func exposed(ring *sealkey.Ring, r secretHolder) bool {
	return slices.ContainsFunc(r.Secrets(), func(secret *string) bool {
		b, sealed := ciphertextOf(*secret)
		if !sealed || len(b) < len(sealkey.ID{}) {
			return !sealed && *secret != ""
		}
		return sealkey.ID(b) != ring.Stored().Secrets && ring.Has(sealkey.ID(b))
	})
}

// Unsealed returns the keys of the records that must be rewritten under the current keyring. The
// records in the first result have a secret in plaintext or encrypted with an old key. The second
// result lists the buckets that lack the encrypted tags of their lifecycle rules.
func (v *View) Unsealed() (exposedKeys, outdated []string) {
	ring := v.Seals()
	for s := range under(v.records, prefixKey) {
		if !s.exists() {
			continue
		}
		if k, err := decodeRecord[catalog.Key](s.value()); err == nil && exposed(ring, k) {
			exposedKeys = append(exposedKeys, s.key())
		}
	}

	for s := range under(v.records, prefixBkt) {
		value := s.value()
		if !s.exists() || !bytes.Contains(value, []byte(`"secret"`)) && !bytes.Contains(value, []byte(`"lifecycle"`)) {
			continue
		}
		switch b, err := decodeRecord[catalog.Bucket](value); {
		case err != nil:
		case exposed(ring, b):
			exposedKeys = append(exposedKeys, s.key())
		case b.SealRuleTags(ring):
			outdated = append(outdated, s.key())
		}
	}
	return exposedKeys, outdated
}

// SealRecords rewrites the records that v.Unsealed returns, with their secrets encrypted. It is
// safe to interrupt and repeat. Before overwriting an exposed secret, SealRecords records in the
// keyring that old revisions contain secrets, which Store.Wash must purge.
func (s *Store) SealRecords(ctx context.Context, v *View) (written int, err error) {
	exposedKeys, outdated := v.Unsealed()
	if len(exposedKeys) > 0 {
		if _, err := s.ChangeKeyring(ctx, (*sealkey.Draft).Stain); err != nil {
			return 0, err
		}
	}

	for _, key := range append(exposedKeys, outdated...) {
		if IsBucket(key) {
			err = rewriteUnchanged[catalog.Bucket](ctx, s, key)
		} else {
			err = rewriteUnchanged[catalog.Key](ctx, s, key)
		}
		if err != nil {
			return written, err
		}
		written++
	}
	return written, nil
}

// rewriteUnchanged reads and writes a record without modifying it. A missing record is not an
// error.
func rewriteUnchanged[T any](ctx context.Context, s *Store, key string) error {
	_, _, err := modify(ctx, s, key, fault.New(fault.NotFound, "%q no longer exists", key), func(*T) error { return nil })
	if fault.Is(err, fault.NotFound) {
		return nil
	}
	return err
}

// resealed returns a record of a backup with its secrets encrypted under this cluster's keyring.
func (s *Store) resealed(ctx context.Context, r Record) ([]byte, error) {
	switch kind, _ := kindAndName(r.Key); kind {
	case "key":
		return reseal[catalog.Key](ctx, s, r)
	case "bucket":
		return reseal[catalog.Bucket](ctx, s, r)
	}
	return r.Value, nil
}

func reseal[T any](ctx context.Context, s *Store, r Record) ([]byte, error) {
	v, err := decodeRecord[T](r.Value)
	if err != nil {
		return nil, err
	}

	// If this cluster has no keyring, decrypted secrets would be stored in plaintext.
	if err := s.createInitialKeyring(ctx); err != nil || !s.seals().Begun() {
		return r.Value, err
	}
	openSecrets(s.seals(), r.Key, v)
	undo, err := s.sealSecrets(ctx, r.Key, v)
	if err != nil {
		return nil, err
	}
	defer undo()
	return rewriteRecord(r.Value, v)
}
