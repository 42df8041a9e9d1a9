// Package clientkey encrypts content with customer-provided keys (SSE-C). Hangar holds such a key
// only during a request, and stores nothing from which it could be recovered. Package seal uses the
// same encryption with keys that Hangar generates. The ciphertext format is Tink's streaming AEAD;
// see docs/format/encryption.md.
package clientkey

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"io"
)

// Bytes is the length of a key.
const Bytes = 32

// Key is a content encryption key. It is safe for concurrent use, and formatting it does not reveal
// it. The nil Key stands for unencrypted content: its methods return their input unchanged.
type Key struct {
	secret [Bytes]byte
}

// New returns the Key for secret, which must have the length Bytes.
func New(secret []byte) (*Key, error) {
	if len(secret) != Bytes {
		return nil, fmt.Errorf("a key of %d bytes, want %d", len(secret), Bytes)
	}
	return &Key{[Bytes]byte(secret)}, nil
}

// Generate returns a random data key for one object.
func Generate() *Key {
	k := new(Key)
	rand.Read(k.secret[:]) // never fails
	return k
}

// Secret returns the raw key, so that a generated key can be wrapped and stored.
func (k *Key) Secret() []byte { return k.secret[:] }

// Format implements fmt.Formatter: no verb shows the key.
func (k *Key) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, "(key of a client)") }

// Sizes of the two parts of the result of Lock.
const (
	saltBytes  = 16
	checkBytes = sha256.Size
)

// Lock returns a verifier by which Matches recognizes the key later: a random salt, and a value
// derived from the key and the salt.
func (k *Key) Lock() string {
	if k == nil {
		return ""
	}
	salt := make([]byte, saltBytes)
	rand.Read(salt) // never fails
	return string(append(salt, k.derive(salt, "hangar lock", checkBytes)...))
}

// Matches reports whether lock is a result of Lock for this key.
func (k *Key) Matches(lock string) bool {
	if k == nil || len(lock) != saltBytes+checkBytes {
		return k == nil && lock == ""
	}
	return subtle.ConstantTimeCompare([]byte(lock[saltBytes:]), k.derive([]byte(lock[:saltBytes]), "hangar lock", checkBytes)) == 1
}

func (k *Key) derive(salt []byte, purpose string, n int) []byte {
	b, err := hkdf.Key(sha256.New, k.secret[:], salt, purpose, n)
	if err != nil {
		panic(err) // only for lengths that no caller uses
	}
	return b
}

// Mask XORs a checksum with a pad derived from the key and the object's ETag, which must be unique.
// Applying it twice restores the checksum.
func (k *Key) Mask(sum []byte, etag [16]byte) []byte {
	if k == nil || len(sum) == 0 {
		return sum
	}
	masked := k.derive(etag[:], "hangar checksum", len(sum))
	subtle.XORBytes(masked, masked, sum)
	return masked
}

// Place is the position of a piece of content, and is authenticated with it. Decryption fails for
// any other Place, so pieces cannot be dropped, reordered or taken from another object.
type Place struct {
	// Of is the id of the version or manifest that contains the piece.
	Of [16]byte
	// Index is the number of the piece, and Last is set for the final one.
	Index int64
	Last  bool
}

func (p Place) encode() []byte {
	b := binary.BigEndian.AppendUint64(append(make([]byte, 0, 25), p.Of[:]...), uint64(p.Index))
	if p.Last {
		return append(b, 1)
	}
	return append(b, 0)
}
