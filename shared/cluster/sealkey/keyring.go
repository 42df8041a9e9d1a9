package sealkey

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Keyring holds a cluster's encryption keys, each wrapped by other keys. Root keys wrap the key
// that encrypts the control state's secrets (the secrets key). The secrets key wraps all other keys
// including the root keys, so any one root key unwraps everything. Keys are never removed from the
// keyring, and each change is a single write.
type Keyring struct {
	// Secrets is the key for the secrets in the control state, and Tags is the key for object tags.
	// Both ids are zero in a keyring that has only the keys of a backup.
	Secrets ID `json:"secrets,omitzero"`
	Tags    ID `json:"tags,omitzero"`
	// Keys are in order of creation.
	Keys []Entry `json:"keys"`
	// Stained is true if old revisions of the control state may contain secrets that are in plaintext
	// or readable with a retired key. Washes counts how often old revisions were purged.
	Stained bool `json:"stained,omitempty"`
	Washes  int  `json:"washes,omitempty"`
	// Authenticated is true if all access key, bucket, alias, token, policy and group records in the
	// control state are signed. Processes with a root key then ignore unsigned records of these
	// kinds.
	Authenticated bool `json:"authenticated,omitempty"`
}

// Use is the purpose of a key.
type Use string

// The values of Use.
const (
	Root    Use = "root"
	Secrets Use = "secrets"
	Tags    Use = "tags"
	Named   Use = "named"
)

// DefaultName is the named key for SSE-KMS requests that specify no key.
const DefaultName = "default"

// MaxKeys bounds the number of keys in a keyring. Each version of a named key counts.
const MaxKeys = 2000

// Entry is a key in a Keyring.
type Entry struct {
	ID  ID  `json:"id"`
	Use Use `json:"use"`
	// Name is shared by all versions of a named key.
	Name    string    `json:"name,omitempty"`
	Created time.Time `json:"created"`
	// Retired is true if the key still decrypts existing data, but encrypts no new data.
	Retired bool `json:"retired,omitempty"`
	// Retirement proves that a holder of this root key retired the key: see Ring.Succeeds.
	Retirement []byte `json:"retirement,omitempty"`
	// Wrapped holds the encrypted key, by the id of each wrapping key.
	Wrapped map[ID][]byte `json:"wrapped"`
}

func (e *Entry) associatedData() string {
	return "key " + e.ID.String() + " " + string(e.Use) + " " + e.Name
}

func (e *Entry) unwrap(with *opened, by ID) (Key, bool) {
	secret, err := with.siv.DecryptDeterministically(e.Wrapped[by], []byte(e.associatedData()))
	if err != nil {
		return Key{}, false
	}
	k, err := FromSecret(secret)
	return k, err == nil && k.ID() == e.ID
}

// ErrUnchanged is returned by a change that would leave the keyring as it is.
var ErrUnchanged = errors.New("the keyring is unchanged")

// Draft is a keyring that is being changed. It is not safe for concurrent use.
type Draft struct {
	ring *Ring // the state before the change
	next Keyring
	keys map[ID]*opened
	now  time.Time
}

// Change applies the callback to a copy of the keyring and returns the copy. It checks that every
// key that is available before the change can still be unwrapped afterwards. Errors: any error of
// the callback; ErrUnchanged.
func (r *Ring) Change(now time.Time, change func(*Draft) error) (*Keyring, error) {
	d := &Draft{ring: r, next: *r.stored, keys: maps.Clone(r.keys), now: now.UTC().Truncate(time.Second)}
	d.next.Keys = slices.Clone(d.next.Keys)
	for i := range d.next.Keys {
		d.next.Keys[i].Wrapped = maps.Clone(d.next.Keys[i].Wrapped)
	}

	if err := change(d); err != nil {
		return nil, err
	}
	after := Open(r.given, &d.next)
	for id := range d.keys {
		if !after.Has(id) {
			return nil, fault.New(fault.Internal, "the change of the keyring would lose key %s, and was not made", id)
		}
	}
	return &d.next, nil
}

func (d *Draft) find(id ID) *Entry {
	if i := slices.IndexFunc(d.next.Keys, func(e Entry) bool { return e.ID == id }); i >= 0 {
		return &d.next.Keys[i]
	}
	return nil
}

func (d *Draft) wrap(e *Entry, by ID) {
	e.Wrapped[by] = d.keys[by].seal(d.keys[e.ID].Secret(), e.associatedData())
}

// add generates a key, and wraps it with each of the given keys.
func (d *Draft) add(use Use, name string, by ...ID) ID {
	k := New()
	for k.ID().IsZero() || d.find(k.ID()) != nil || d.keys[k.ID()] != nil {
		k = New()
	}
	e := Entry{ID: k.ID(), Use: use, Name: name, Created: d.now, Wrapped: map[ID][]byte{}}
	d.keys[e.ID] = newOpened(k)
	for _, id := range by {
		d.wrap(&e, id)
	}
	d.next.Keys = append(d.next.Keys, e)
	return e.ID
}

// usable returns the process's root keys that are available and not retired.
func (d *Draft) usable() (ids []ID) {
	for _, l := range d.ring.given {
		if e := d.find(l.ID); l.Key != nil && (e == nil || !e.Retired) {
			ids = append(ids, l.ID)
		}
	}
	return ids
}

// Begin generates a cluster's initial keys, and sets Keyring.Stained to the argument. Errors:
// ErrUnchanged if the keys exist; ErrMissing.
func (d *Draft) Begin(stained bool) error {
	if d.ring.Begun() {
		return ErrUnchanged
	}
	if _, err := d.ring.Root(); err != nil {
		return err
	}
	return d.begin(stained)
}

// Reset generates new keys after all root keys were lost. The old keys are kept, in case a root key
// is found again. Errors: Invalid.
func (d *Draft) Reset() error {
	if !d.ring.Begun() || d.ring.Has(d.next.Secrets) {
		return fault.New(fault.Invalid, "no key is missing, so there is nothing to reset")
	}
	return d.begin(false)
}

func (d *Draft) begin(stained bool) error {
	roots := d.usable()
	if len(roots) == 0 {
		return fault.New(fault.Invalid, "the admin process has no root key that is in use: make a key with hangar seal key new, and add the key to HANGAR_SEAL_KEY")
	}
	d.next.Stained = d.next.Stained || stained
	d.next.Secrets = d.add(Secrets, "", roots...)
	d.next.Tags = d.add(Tags, "", d.next.Secrets)
	if _, err := d.ring.ByName(DefaultName); err != nil {
		d.add(Named, DefaultName, d.next.Secrets)
	}
	d.rewrap()
	return nil
}

// Tend adds the process's root keys to the keyring if they are missing, and wraps all available
// keys with the key Keyring.Secrets. Errors: ErrUnchanged.
func (d *Draft) Tend() error {
	if !d.ring.Begun() || !d.ring.Has(d.next.Secrets) || !d.rewrap() {
		return ErrUnchanged
	}
	return nil
}

func (d *Draft) rewrap() (changed bool) {
	for _, id := range d.usable() {
		if d.find(id) == nil {
			d.next.Keys = append(d.next.Keys, Entry{ID: id, Use: Root, Created: d.now})
		}
		if secrets := d.find(d.next.Secrets); secrets.Wrapped[id] == nil {
			d.wrap(secrets, id)
			changed = true
		}
	}

	for i := range d.next.Keys {
		e := &d.next.Keys[i]
		if e.ID != d.next.Secrets && d.keys[e.ID] != nil && (len(e.Wrapped) != 1 || e.Wrapped[d.next.Secrets] == nil) {
			e.Wrapped = map[ID][]byte{}
			d.wrap(e, d.next.Secrets)
			changed = true
		}
	}
	return changed
}

// open returns an error if the keyring does not exist or this process cannot unwrap it.
func (d *Draft) open() error {
	if !d.ring.Begun() {
		return fault.New(fault.Invalid, "the cluster has no keyring yet: hangar seal status says why")
	}
	_, err := d.ring.opened(d.next.Secrets)
	return err
}

var (
	validName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,63}$`)
	likeID    = regexp.MustCompile(`^[0-9a-f]{8}$`)
)

// Create generates a named key. Errors: Invalid, AlreadyExists, ErrMissing.
func (d *Draft) Create(name string) error {
	switch {
	case !validName.MatchString(name):
		return fault.New(fault.Invalid, "the name of a key has 1 to 64 letters, digits and the signs _ . -, and begins with a letter or digit")
	case likeID.MatchString(name):
		return fault.New(fault.Invalid, "%s looks like the id of a root key: choose another name", name)
	case d.ring.names[name] != nil:
		return fault.New(fault.AlreadyExists, "there is a key %s already: hangar seal key rotate %s gives the key a new version", name, name)
	}
	return d.addVersion(name)
}

// Rotate adds a version to a named key, and the new version encrypts all new data. Rotating a
// retired key reactivates it. Errors: NotFound, Invalid, ErrMissing.
func (d *Draft) Rotate(name string) error {
	if d.ring.names[name] == nil {
		return noSuchKey(name)
	}
	return d.addVersion(name)
}

func noSuchKey(name string) error {
	return fault.Wrap(fault.NotFound, ErrUnknown, "there is no key %.128q: hangar seal key list shows the keys", name)
}

func (d *Draft) addVersion(name string) error {
	if err := d.open(); err != nil {
		return err
	}
	if len(d.next.Keys) >= MaxKeys {
		return fault.New(fault.Invalid, "the keyring is full: a cluster has at most %d keys, each version counted", MaxKeys)
	}
	d.add(Named, name, d.next.Secrets)
	return nil
}

// Retire stops a named key from encrypting new data. Errors: NotFound, ErrUnchanged.
func (d *Draft) Retire(name string) error {
	switch e := d.ring.names[name]; {
	case e == nil:
		return noSuchKey(name)
	case e.Retired:
		return ErrUnchanged
	default:
		d.find(e.ID).Retired = true
		return nil
	}
}

// RetireRoot revokes a root key's access to the keyring: it generates a new Keyring.Secrets key,
// which only the other root keys wrap. The retired root key stays in the keyring, to decrypt the
// objects that it encrypted. Errors: NotFound, Invalid, ErrMissing, ErrUnchanged.
func (d *Draft) RetireRoot(id ID) error {
	if err := d.open(); err != nil {
		return err
	}

	e := d.find(id)
	if e == nil || e.Use != Root {
		return noSuchKey(id.String())
	}
	if e.Retired {
		return ErrUnchanged
	}

	others := slices.DeleteFunc(d.ring.Roots(), func(other ID) bool { return other == id || d.keys[other] == nil })
	if !slices.ContainsFunc(d.usable(), func(given ID) bool { return slices.Contains(others, given) }) {
		return fault.New(fault.Invalid, "key %s is the only root key of this admin process: make another with hangar seal key new, and start the process with both", id)
	}

	e.Retired, d.next.Stained = true, true
	if d.keys[id] != nil {
		e.Retirement = d.keys[id].tag(retirement)
	}

	d.next.Secrets = d.add(Secrets, "", others...)
	d.rewrap()
	return nil
}

// Merge adds the keys of a backup that the keyring lacks, and orders the added keys before the
// existing keys. Errors: ErrUnchanged.
func (d *Draft) Merge(backup *Keyring) error {
	lacking := slices.DeleteFunc(slices.Clone(backup.Keys), func(e Entry) bool { return d.find(e.ID) != nil })
	changed := len(lacking) > 0
	for _, saved := range backup.Keys {
		// A key merged from an earlier backup may become available through a root key of this backup.
		for by, wrapped := range saved.Wrapped {
			if e := d.find(saved.ID); e != nil && d.keys[e.ID] == nil && e.ID != d.next.Secrets && e.Wrapped != nil && e.Wrapped[by] == nil {
				e.Wrapped[by], changed = wrapped, true
			}
		}
	}
	if !changed {
		return ErrUnchanged
	}
	d.next.Keys = append(lacking, d.next.Keys...)
	return nil
}

// Join returns a keyring with the keys of both arguments. If the second keyring is a later state of
// the first, Join returns the second keyring, so retired keys stay retired. In all other cases, the
// current keys of the first keyring stay current.
func Join(k, other Keyring) Keyring {
	known := Open(nil, &other).entries
	if len(other.Keys) > len(k.Keys) && !slices.ContainsFunc(k.Keys, func(e Entry) bool { return known[e.ID] == nil }) {
		return other
	}
	own := Open(nil, &k).entries
	if lacking := slices.DeleteFunc(slices.Clone(other.Keys), func(e Entry) bool { return own[e.ID] != nil }); len(lacking) > 0 {
		k.Keys = append(lacking, k.Keys...)
	}
	return k
}

// Stain records that old revisions of the control state expose secrets. Errors: ErrUnchanged.
func (d *Draft) Stain() error {
	if d.next.Stained {
		return ErrUnchanged
	}
	d.next.Stained = true
	return nil
}

// Washed records the purge of all control state revisions that were written before the given key
// became Keyring.Secrets. Errors: ErrUnchanged.
func (d *Draft) Washed(secrets ID) error {
	if !d.next.Stained || d.next.Secrets != secrets {
		return ErrUnchanged
	}
	d.next.Stained = false
	d.next.Washes++
	return nil
}
