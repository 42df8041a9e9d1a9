package sealkey

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"strings"

	daead "github.com/tink-crypto/tink-go/v2/daead/subtle"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// The errors below are wrapped in a *fault.Error of kind Invalid, because a retry does not help.
// The message of the wrapping error may be shown to clients.
var (
	// ErrMissing means that this process lacks an encryption key.
	ErrMissing = errors.New("a key is missing")
	// ErrUnknown means that no encryption key has the requested name.
	ErrUnknown = errors.New("no such key")
	// ErrRetired means that the key no longer encrypts new data.
	ErrRetired = errors.New("the key is retired")
)

// Ring holds the keys available to a process: its configured root keys, and all keys in the Keyring
// that the root keys unwrap. A Ring is immutable, and safe for concurrent use.
type Ring struct {
	given   []Line
	stored  *Keyring
	entries map[ID]*Entry
	names   map[string]*Entry // the newest version of each named key
	keys    map[ID]*opened
}

// opened is an unwrapped key with its derived keys.
type opened struct {
	Key
	siv *daead.AESSIV
	mac []byte // the HMAC key of the method opened.tag
}

func newOpened(k Key) *opened {
	siv, err := daead.NewAESSIV(k.derive("hangar siv", daead.AESSIVKeySize))
	if err != nil {
		panic(err) // fails only for an invalid key size
	}
	return &opened{k, siv, k.derive("hangar mac", sha256.Size)}
}

// seal encrypts with AES-SIV, which is deterministic. The parameter `of` is the associated data.
func (o *opened) seal(plain []byte, of string) []byte {
	sealed, err := o.siv.EncryptDeterministically(plain, []byte(of))
	if err != nil {
		panic(err) // fails only for input larger than memory
	}
	return sealed
}

// Open unwraps all keys of a stored keyring that are reachable from the given root keys. The
// keyring may be nil. A Line without a Key is a root key that a key service has yet to unwrap.
func Open(given []Line, stored *Keyring) *Ring {
	if stored == nil {
		stored = new(Keyring)
	}

	r := &Ring{given: given, stored: stored, entries: map[ID]*Entry{}, names: map[string]*Entry{}, keys: map[ID]*opened{}}
	wrappedBy := map[ID][]*Entry{}
	for i := range stored.Keys {
		e := &stored.Keys[i]
		r.entries[e.ID] = e
		if e.Use == Named {
			r.names[e.Name] = e
		}
		for by := range e.Wrapped {
			wrappedBy[by] = append(wrappedBy[by], e)
		}
	}

	var reached []ID
	for _, l := range given {
		if l.Key != nil {
			r.keys[l.ID] = newOpened(*l.Key)
			reached = append(reached, l.ID)
		}
	}

	for ; len(reached) > 0; reached = reached[1:] {
		by := reached[0]
		for _, e := range wrappedBy[by] {
			if r.keys[e.ID] != nil {
				continue
			}
			if k, ok := e.unwrap(r.keys[by], by); ok {
				r.keys[e.ID] = newOpened(k)
				reached = append(reached, e.ID)
			}
		}
	}
	return r
}

// Stored returns the underlying Keyring, which is never nil. The caller must not modify it.
func (r *Ring) Stored() *Keyring { return r.stored }

// Given returns the ids of the process's configured root keys.
func (r *Ring) Given() (ids []ID) {
	for _, l := range r.given {
		ids = append(ids, l.ID)
	}
	return ids
}

// Begun reports whether the cluster encrypts secrets and object tags. Once Begun is true, no
// process stores plaintext, even if the process lacks the keys.
func (r *Ring) Begun() bool { return !r.stored.Secrets.IsZero() || r.stored.Authenticated }

// Seals reports whether new objects must be encrypted at rest.
func (r *Ring) Seals() bool { return len(r.given) > 0 || r.Begun() }

// Has reports whether a key is available.
func (r *Ring) Has(id ID) bool { return r.keys[id] != nil }

// Key returns a key for encrypting and decrypting data. If the control state requires signatures
// that the process cannot verify, Key returns no key, not even a root key, because the process
// cannot authorize reads. Errors: ErrMissing.
func (r *Ring) Key(id ID) (Key, error) {
	if r.Has(id) && r.stored.Authenticated && !r.Verifies() {
		id = r.stored.Secrets
	}
	o, err := r.opened(id)
	if err != nil {
		return Key{}, err
	}
	return o.Key, nil
}

func (r *Ring) opened(id ID) (*opened, error) {
	if o := r.keys[id]; o != nil {
		return o, nil
	}
	return nil, fault.Wrap(fault.Invalid, ErrMissing, "On this server %s.", r.Missing(id))
}

// Missing returns a message that names the root key needed to unwrap the key with the given id, and
// says how to fix the problem.
func (r *Ring) Missing(id ID) string {
	if id.IsZero() && r.stored.Authenticated {
		return "the keyring is missing from the control state: see \"Refused records\" in docs/reference/encryption.md"
	}

	roots := r.openers(id)
	for _, l := range r.given {
		if l.Wrapped != nil && l.Key == nil && slices.Contains(roots, l.ID) {
			return "key " + l.ID.String() + " is missing, as long as the key service (" + l.Wrapped.Service + ") does not unwrap the key"
		}
	}

	names := make([]string, len(roots))
	for i, root := range roots {
		names[i] = root.String()
	}
	return "key " + strings.Join(names, " or ") + " is missing: add the key to HANGAR_SEAL_KEY"
}

// openers returns the root keys that can each unwrap the key with the given id, directly or through
// other keys.
func (r *Ring) openers(id ID) (roots []ID) {
	for seen, i := []ID{id}, 0; i < len(seen); i++ {
		e := r.entries[seen[i]]
		if e == nil || e.Use == Root {
			roots = append(roots, seen[i])
		}
		for _, by := range e.wrappers() {
			if !slices.Contains(seen, by) {
				seen = append(seen, by)
			}
		}
	}
	return roots
}

// Roots returns the root keys that unwrap the whole keyring, oldest first.
func (r *Ring) Roots() (ids []ID) {
	if secrets := r.entries[r.stored.Secrets]; secrets != nil {
		for _, e := range r.stored.Keys {
			if secrets.Wrapped[e.ID] != nil {
				ids = append(ids, e.ID)
			}
		}
	}
	return ids
}

// Root returns the key for objects that specify no named key: the process's first root key. If a
// keyring exists, only root keys in the keyring qualify, because all other processes can unwrap
// these keys. Errors: ErrMissing.
func (r *Ring) Root() (ID, error) {

	if !r.Begun() && len(r.given) == 0 {
		return ID{}, fault.Wrap(fault.Invalid, ErrMissing, "This server has no key: set HANGAR_SEAL_KEY.")
	}
	if !r.Begun() {
		_, err := r.opened(r.given[0].ID)
		return r.given[0].ID, err
	}
	if _, err := r.opened(r.stored.Secrets); err != nil {
		return ID{}, err
	}

	slots := r.entries[r.stored.Secrets].slots()
	for _, l := range r.given {
		if slots[l.ID] != nil && r.Has(l.ID) {
			return l.ID, nil
		}
	}
	return ID{}, fault.New(fault.Corrupt, "none of the root keys decrypts the keyring")
}

// ByName returns the newest version of a named key, for encrypting new data. Errors: ErrUnknown,
// ErrRetired, ErrMissing.
func (r *Ring) ByName(name string) (ID, error) {
	switch e := r.names[name]; {
	case e == nil:
		return ID{}, fault.Wrap(fault.Invalid, ErrUnknown, "Key '%.128s' does not exist: hangar seal key list shows the named keys.", name)
	case e.Retired:
		return ID{}, fault.Wrap(fault.Invalid, ErrRetired, "Key '%s' is retired, and encrypts nothing new.", name)
	default:
		_, err := r.opened(e.ID)
		return e.ID, err
	}
}

// NameOf returns the name of a key, or "" if it has none.
func (r *Ring) NameOf(id ID) string {
	if e := r.entries[id]; e != nil {
		return e.Name
	}
	return ""
}

// Seal encrypts a short text with the key that has the given id, and prefixes the result with the
// id. The parameter `of` is the associated data, which Unseal must be given too. Equal inputs yield
// equal ciphertexts. Errors: ErrMissing.
func (r *Ring) Seal(id ID, plain []byte, of string) ([]byte, error) {
	o, err := r.opened(id)
	if err != nil {
		return nil, err
	}
	return append(id[:], o.seal(plain, of)...), nil
}

// Unseal decrypts the result of Seal. Errors: ErrMissing; Corrupt.
func (r *Ring) Unseal(sealed []byte, of string) ([]byte, error) {
	if len(sealed) < len(ID{}) {
		return nil, fault.New(fault.Corrupt, "invalid ciphertext of %d bytes", len(sealed))
	}
	o, err := r.opened(ID(sealed))
	if err != nil {
		return nil, err
	}
	plain, err := o.siv.DecryptDeterministically(sealed[len(ID{}):], []byte(of))
	return plain, fault.Wrap(fault.Corrupt, err, "a ciphertext was modified or moved")
}

func (e *Entry) slots() map[ID][]byte {
	if e == nil {
		return nil
	}
	return e.Wrapped
}

// wrappers returns the sorted ids of the keys that wrap the entry.
func (e *Entry) wrappers() []ID {
	return slices.SortedFunc(maps.Keys(e.slots()), func(a, b ID) int { return slices.Compare(a[:], b[:]) })
}

func tagOf(b object.BucketID) string { return "tag " + b.String() }

// SealTag encrypts an object tag with the key that has the given id. Within a bucket, equal tags
// have equal ciphertexts, so that metadata nodes can apply lifecycle rules. Errors: ErrMissing.
func (r *Ring) SealTag(id ID, b object.BucketID, key, value string) ([]byte, error) {
	plain := append(append(binary.AppendUvarint(nil, uint64(len(key))), key...), value...)
	return r.Seal(id, plain, tagOf(b))
}

// UnsealTag decrypts the result of SealTag. Errors: ErrMissing; Corrupt.
func (r *Ring) UnsealTag(b object.BucketID, sealed []byte) (key, value string, err error) {
	plain, err := r.Unseal(sealed, tagOf(b))
	if err != nil {
		return "", "", err
	}
	length, n := binary.Uvarint(plain)
	if n <= 0 || length > uint64(len(plain)-n) {
		return "", "", fault.New(fault.Corrupt, "an encrypted tag has no key")
	}
	plain = plain[n:]
	return string(plain[:length]), string(plain[length:]), nil
}
