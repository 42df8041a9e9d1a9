package catalog

import (
	"crypto/rand"
	"encoding/hex"
)

// Buckets, keys and admin tokens are found by an id, by a name, and by people also
// by the beginning of an id. An id always wins. So that nobody receives what is
// meant for another, nothing new is named like an id or like the beginning of one.

// LeastOfID is how many characters of an id may stand for all of it.
const LeastOfID = 4

// RandomHex is so many random bytes in hexadecimal.
func RandomHex(bytes int) string {
	b := make([]byte, bytes)
	_, _ = rand.Read(b) // never fails on the platforms Go supports
	return hex.EncodeToString(b)
}

// NewKeyID makes an access key id as Garage does: GK and 24 hex digits.
func NewKeyID() string { return "GK" + RandomHex(12) }

// NewSecret makes a secret of 64 hex digits.
func NewSecret() string { return RandomHex(32) }
