// Package sealkey manages the keys that encrypt objects and secrets at rest. Operators hold the
// root keys: in files, in environment variables, on paper, or wrapped by a key service. All other
// keys are in the Keyring, which is part of the control state and is unwrapped with a root key.
// docs/format/encryption.md describes the stored format.
package sealkey

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Key is a 256-bit encryption key. Printing a Key shows only its id.
type Key struct{ secret [secretBytes]byte }

const secretBytes = 32

// ID identifies a key without revealing it.
type ID [4]byte

func (id ID) String() string { return hex.EncodeToString(id[:]) }

// IsZero reports whether the id names no key.
func (id ID) IsZero() bool { return id == ID{} }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	b, err := hex.DecodeString(string(text))
	if err != nil || len(b) != len(id) {
		return fmt.Errorf("the id of a key has %d hex digits", 2*len(id))
	}
	*id = ID(b)
	return nil
}

// New generates a random key.
func New() (k Key) {
	rand.Read(k.secret[:]) // never fails
	return k
}

// FromSecret is the inverse of Key.Secret.
func FromSecret(secret []byte) (Key, error) {
	if len(secret) != secretBytes {
		return Key{}, fmt.Errorf("a key has %d bytes, not %d", secretBytes, len(secret))
	}
	return Key{[secretBytes]byte(secret)}, nil
}

// Secret returns the raw key material.
func (k Key) Secret() []byte { return k.secret[:] }

// ID derives the key's id.
func (k Key) ID() ID { return ID(k.derive("hangar seal id", len(ID{}))) }

// derive returns n bytes of key material for the given purpose, by HKDF-SHA256.
func (k Key) derive(purpose string, n int) []byte {
	b, err := hkdf.Key(sha256.New, k.secret[:], nil, purpose, n)
	if err != nil {
		panic(err) // fails only for an invalid length
	}
	return b
}

// Format implements fmt.Formatter. Every format verb prints the key's id, never the key material.
func (k Key) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, k.ID().String()) }

// The text form of a key is Base32 in groups, which avoids characters that are easily confused. The
// text form ends with a checksum that detects typing errors.
const (
	checkBytes = 3
	textLen    = (secretBytes + checkBytes) * 8 / 5
	groupLen   = 8
)

// Text returns the key's text form.
func (k Key) Text() string {
	id := k.ID()
	s := base32.StdEncoding.EncodeToString(append(k.secret[:], id[:checkBytes]...))
	groups := make([]string, 0, textLen/groupLen)
	for ; len(s) > 0; s = s[groupLen:] {
		groups = append(groups, s[:groupLen])
	}
	return strings.Join(groups, "-")
}

// normalizeKeyText removes separators, and replaces digits that Base32 lacks with the letters that
// they resemble.
var normalizeKeyText = strings.NewReplacer("-", "", " ", "", "\t", "", "\r", "", "0", "O", "1", "I", "8", "B")

// Line is one root key in a key file: either the key itself, or the key wrapped by a key service.
type Line struct {
	ID ID
	// Key is nil for a wrapped key, until the key service has unwrapped it.
	Key     *Key
	Wrapped *Wrapped
}

// Wrapped is a root key that a key service has encrypted.
type Wrapped struct {
	// Service is Vault or KES. Name is the name of the wrapping key in that service.
	Service, Name string
	Ciphertext    string
}

// The key services.
const (
	Vault = "vault"
	KES   = "kes"
)

// Text returns the line in the form that Parse reads.
func (l Line) Text() string {
	if w := l.Wrapped; w != nil {
		return strings.Join([]string{w.Service, w.Name, l.ID.String(), w.Ciphertext}, ":")
	}
	return l.Key.Text()
}

// Parse reads root keys separated by newlines or commas. Lines that begin with # are comments.
// Errors never contain key material.
func Parse(text string) (lines []Line, err error) {
	for i, row := range strings.Split(text, "\n") {
		if strings.HasPrefix(strings.TrimSpace(row), "#") {
			continue
		}
		for one := range strings.SplitSeq(row, ",") {
			if normalizeKeyText.Replace(one) == "" {
				continue
			}
			l, err := parseLine(strings.TrimSpace(one))
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", i+1, err)
			}
			if slices.ContainsFunc(lines, func(other Line) bool { return other.ID == l.ID }) {
				return nil, fmt.Errorf("line %d: key %s appears twice", i+1, l.ID)
			}
			lines = append(lines, l)
		}
	}
	return lines, nil
}

func parseLine(text string) (l Line, err error) {
	if k, ok := parseRaw(text); ok {
		return Line{ID: k.ID(), Key: &k}, nil
	}

	fields := strings.SplitN(text, ":", 4)
	if fields[0] != Vault && fields[0] != KES {
		k, err := parse(strings.ToUpper(normalizeKeyText.Replace(text)))
		return Line{ID: k.ID(), Key: &k}, err
	}
	if len(fields) < 4 || fields[1] == "" || fields[3] == "" {
		return l, fmt.Errorf("a key of a key service is written %s:NAME:ID:CIPHERTEXT", fields[0])
	}

	l.Wrapped = &Wrapped{Service: fields[0], Name: fields[1], Ciphertext: fields[3]}
	err = l.ID.UnmarshalText([]byte(fields[2]))
	return l, err
}

// parseRaw reads 32 bytes in hex or base64, as secret managers generate them. A valid Key.Text has
// 56 letters and digits, so it cannot be mistaken for a key in hex or base64.
func parseRaw(text string) (k Key, ok bool) {
	secret, err := hex.DecodeString(text)
	// A truncated Key.Text may be valid base64, but has neither padding nor mixed case.
	if err != nil && (strings.HasSuffix(text, "=") || text != strings.ToUpper(text) && text != strings.ToLower(text)) {
		standard := strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimSuffix(text, "="))
		secret, err = base64.RawStdEncoding.Strict().DecodeString(standard)
	}
	if err != nil {
		return k, false
	}
	k, err = FromSecret(secret)
	return k, err == nil
}

func parse(one string) (k Key, err error) {
	if len(one) != textLen {
		return k, fmt.Errorf("a key has %d letters and digits, not %d, or is %d random bytes in hex or base64", textLen, len(one), secretBytes)
	}
	b, err := base32.StdEncoding.DecodeString(one)
	if err != nil {
		return k, errors.New("a key has only the letters A to Z and the digits 2 to 7")
	}
	copy(k.secret[:], b)
	if id := k.ID(); string(id[:checkBytes]) != string(b[secretBytes:]) {
		return k, errors.New("the key is mistyped: its checksum does not match")
	}
	return k, nil
}
