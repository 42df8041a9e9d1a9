package versions

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// Saved is a version or a delete marker in a backup.
type Saved struct {
	record.ObjectHead
	// Content is encoded as in record.Object. The blocks that the content references must be in the
	// store, unless UpdateOnly is set.
	Content []byte
	// UpdateOnly is set if the store already had the version when the restore looked it up. If the
	// version was deleted after that lookup, the version stays deleted.
	UpdateOnly bool
	// Anonymous is set if the backup has neither the id nor the serial of the version.
	Anonymous bool
	// Current is set if this was the object's current version when the backup was made.
	Current bool
	// Repair is set if the store's copy of the version is unreadable, and is to be replaced with
	// Content.
	Repair bool
	// Undecryptable is set if the store lacks the encryption key for Content. Undecryptable content
	// never replaces existing content.
	Undecryptable bool
}

// Restored is the result of restoring one version.
type Restored uint8

// These are the possible results of restoring a version.
const (
	// Present means that the store already had the version, in the same state as the backup.
	Present Restored = iota
	// Written means that the version was added, repaired or made current.
	Written
	// Superseded means that the object has changed since the backup, and the change was kept.
	Superseded
	// Unversioned means that a noncurrent version was skipped, because the bucket has no versioning.
	Unversioned
)

// RestoreRules control how versions are restored into a bucket.
type RestoreRules struct {
	// Versioned is set if versioning is enabled or suspended. Enabled is set only if versioning is
	// enabled.
	Versioned, Enabled bool
	// Overwrite makes the backup's current version current again, with its tags, even if the object
	// has changed since.
	Overwrite bool
	// KeepReplicated protects the delete markers that another store has replicated to this one. A bucket
	// that is restored into a new store can only have received them since the restore began, so they are
	// newer state, and not the loss that the restore undoes.
	KeepReplicated bool
	// RefuseSharing, unless nil, is returned instead of adding a version that shares stored content.
	RefuseSharing error
	// SameTags compares two sets of tags, either of which may be encrypted.
	SameTags func(a, b record.Tags) bool
}

// Match describes the store's counterpart of a version in a backup.
type Match struct {
	// Found is the store's copy of the version, or nil if there is none.
	Found *Found
	// Lost is set if the version exists, but the row with its content is missing.
	Lost bool
	// Occupied is set if the bucket is not versioned, and has a different object under the key.
	Occupied bool
	// Written is set if the version is absent, but its object exists or has left a tombstone.
	Written bool
}

// Match looks up the store's counterpart of a version in a backup.
func (s Store) Match(ctx context.Context, at Location, saved *Saved, versioned bool) (Match, error) {
	return s.match(ctx, at, versioned, func(c *Change) (*record.ObjectHead, error) { return c.counterpart(saved, versioned) })
}

// AwaitsTidy reports whether a content row exists that no version uses. The deletion of its version may
// then still remove it, also after a restore has written it again: see Tidy.
func (s Store) AwaitsTidy(ctx context.Context, at Location, content object.VersionID) (bool, error) {
	row, err := s.Rows.Get(ctx, record.ContentOf(at.Bucket, at.Key, content))
	if fault.Is(err, fault.Corrupt) { // a restore replaces it
		return false, nil
	}
	if err != nil || row.Value == nil {
		return false, err
	}

	return retryIfMissing(func() (bool, error) {
		c, err := s.read(ctx, at)
		if err != nil {
			return false, err
		}
		used := false
		err = c.eachContentID(func(id object.VersionID) { used = used || id == content })
		return !used, err
	})
}

// Export looks up a version by its id. Unlike Store.Version, Export reports a missing content row
// in Match.Lost instead of returning an error.
func (s Store) Export(ctx context.Context, at Location, name record.VersionName) (Match, error) {
	return s.match(ctx, at, true, func(c *Change) (*record.ObjectHead, error) { return c.findAny(name) })
}

func (s Store) match(ctx context.Context, at Location, versioned bool, find func(*Change) (*record.ObjectHead, error)) (Match, error) {
	m, err := retryIfMissing(func() (m Match, err error) {
		c, err := s.read(ctx, at)
		if err != nil {
			return m, err
		}
		head, err := find(c)
		if err != nil || head == nil {
			return Match{Occupied: !versioned && c.exists, Written: !c.Row.Tag.IsZero()}, err
		}
		m.Found = &Found{Row: c.Row, ObjectHead: *head, Latest: head == c.Latest()}
		m.Found.Content, err = c.contentOf(head)
		return m, err
	})

	m.Lost = m.Found != nil && errors.Is(err, errRowMissing)
	if m.Lost {
		err = nil
	}
	return m, err
}

// findAny is like Find, but returns nil if there is no such version.
func (c *Change) findAny(name record.VersionName) (*record.ObjectHead, error) {
	found, err := c.Find(name)
	if errors.Is(err, ErrNoSuchVersion) {
		return nil, nil
	}
	return found, err
}

// counterpart returns the store's copy of a version in a backup, or nil if there is none.
func (c *Change) counterpart(saved *Saved, versioned bool) (*record.ObjectHead, error) {
	switch {
	case saved.Anonymous || !versioned:
		return c.newest(saved.SameWrite)
	case WasNull(&saved.ObjectHead):
		return c.newest(func(h *record.ObjectHead) bool { return saved.SameWrite(h) && WasNull(h) })
	}
	return c.findAny(saved.Name())
}

// WasNull reports whether h is the null version, or was the null version until a newer null version
// arrived.
func WasNull(h *record.ObjectHead) bool { return !h.Named || h.Given == derivedID(h) }

// Restore merges versions from a backup into the object, and returns the result for each version.
// The restored versions keep their id, time and order. Change.Made and Change.Altered do not report
// restored versions, because a restore is not a client's write. In a versioned bucket, Restore
// removes only the delete markers that hide the backup's current version.
func (c *Change) Restore(all []Saved, rules RestoreRules) (results []Restored, changed bool, err error) {
	if h := c.Latest(); h != nil && (h.Named || len(c.object.Recent)+len(c.older) > 0) {
		rules.Versioned = true // the caller's copy of the bucket's settings is out of date
	}

	r := restorer{Change: c, RestoreRules: rules}
	results = make([]Restored, len(all))
	for i := range all {
		before := r.steps
		if results[i], err = r.restore(&all[i]); err != nil {
			return nil, false, err
		}
		if results[i] == Present && r.steps > before {
			results[i] = Written
		}
	}
	c.altered = nil
	return results, r.steps > 0, nil
}

// restorer holds the state of one call of Restore.
type restorer struct {
	*Change
	RestoreRules
	// steps counts the changes to the object.
	steps int
	// contents is the set of the object's content ids. The set is loaded on first use.
	contents map[object.VersionID]bool
}

func (r *restorer) restore(saved *Saved) (Restored, error) {
	if !r.Versioned && !saved.Current {
		return Unversioned, nil
	}

	found, err := r.counterpart(saved, r.Versioned)
	if err != nil {
		return 0, err
	}

	var have record.ObjectHead
	same := true
	switch {
	case found != nil:
		have = *found
		same, err = r.update(have, saved)
	case saved.UpdateOnly:
		return Superseded, nil
	case !r.Versioned:
		return r.replaceObject(saved)
	default:
		have, err = r.add(saved)
	}

	if err != nil || !saved.Current {
		return Present, err
	}
	current, err := r.makeCurrent(have.Name(), saved)
	if !current || !same {
		return Superseded, err
	}
	return Present, err
}

// replaceObject restores an object into a bucket without versioning.
func (r *restorer) replaceObject(saved *Saved) (Restored, error) {
	if h := r.Latest(); h != nil {
		if !r.Overwrite || saved.Undecryptable || Locked(h, r.RetentionTime(h.Retention)) {
			return Superseded, nil
		}
		if _, err := r.Remove(h.Name(), false); err != nil {
			return 0, err
		}
	}
	head := saved.ObjectHead
	head.Attributes = head.Own()
	r.steps++
	return Written, r.place(head, saved.Content)
}

// add inserts a version that the store lacks, and returns the version's metadata.
func (r *restorer) add(saved *Saved) (head record.ObjectHead, err error) {
	head = saved.ObjectHead
	head.Apart, head.Named = !head.Marker, head.Named || saved.Anonymous && r.Enabled
	head.Serial = head.WrittenMicros()
	if saved.Current { // before the insert, because a delete marker may be the null version
		if err := r.undelete(head.Place()); err != nil {
			return head, err
		}
	}
	if !head.Marker {
		if err := r.addContent(saved); err != nil {
			return head, err
		}
	}

	r.steps++
	err = r.insert(&head, saved.Content)
	return head, err
}

// addContent writes the content row of a version that is about to be added.
func (r *restorer) addContent(saved *Saved) error {
	if r.contents == nil {
		r.contents = map[object.VersionID]bool{}
		if err := r.eachContentID(func(id object.VersionID) { r.contents[id] = true }); err != nil {
			return err
		}
	}

	shared := r.contents[saved.Version]
	if shared && saved.Undecryptable {
		return nil
	}

	r.contents[saved.Version] = true
	r.writeContent(&saved.ObjectHead, saved.Content)
	if !shared {
		return nil
	}
	return r.replaceContent(saved.Version, saved) // the store's copy may be unreadable, but the backup's copy is readable
}

// replaceContent replaces the stored content of all versions that have the given content id with
// the content from the backup.
func (r *restorer) replaceContent(id object.VersionID, saved *Saved) error {
	var users []record.VersionName
	apart := false
	err := r.eachVersion(func(h *record.ObjectHead) bool {
		if h.Version == id && !h.Marker {
			users = append(users, h.Name())
			apart = apart || h.Apart
		}
		return true
	})

	for _, name := range users {
		err = errors.Join(err, r.Recast(name, saved.ObjectHead, saved.Content))
	}
	if apart {
		r.writeContent(&saved.ObjectHead, saved.Content)
	}
	r.steps++
	return err
}

// update repairs a version that the store already has, and merges the version's tags and locks with
// those in the backup. It reports whether the version now matches the backup. With
// RestoreRules.Overwrite, a version with stricter locks than the backup still counts as a match.
func (r *restorer) update(have record.ObjectHead, saved *Saved) (same bool, err error) {
	if have.Marker || saved.Marker || have.Size != saved.Size {
		return have.Marker == saved.Marker && have.Size == saved.Size, nil
	}
	if saved.Undecryptable {
		return true, nil
	}
	if saved.Repair {
		if err := r.replaceContent(have.Version, saved); err != nil {
			return false, err
		}
	}

	want := saved.Attributes
	if r.SameTags(have.Tags, want.Tags) {
		want.Tags = have.Tags
	}

	next := r.merged(have.Attributes, want)
	if next != have.Attributes {
		r.steps++
		err = r.Alter(have.Name(), func(a *record.Attributes) error { *a = next; return nil })
	}
	return r.Overwrite || next.Own() == want.Own(), err
}

// merged returns the attributes that a version has after the restore. A restore never weakens a
// lock.
func (r *restorer) merged(have, saved record.Attributes) record.Attributes {
	now := r.s.Now()
	next := have
	next.Replica = false // so that the backup wins only with a later timestamp
	next = MergeAttributes(next, saved, Warrant{}, r.RetentionTime(have.Retention))
	next.Replica = have.Replica
	if !r.Overwrite {
		return next
	}

	// An overwrite is a new change by the operator. The change gets a new timestamp, so that other
	// stores accept it through replication.
	stamp := func(s *uint64) {
		if r.Versioned {
			*s = max(uint64(now.UnixMicro()), *s+1)
		}
	}

	next.Readers = saved.Readers
	if next.Tags != saved.Tags {
		next.Tags = saved.Tags
		stamp(&next.Changed.Tags)
	}
	if saved.Hold == record.Held && next.Hold != record.Held {
		next.Hold = record.Held
		stamp(&next.Changed.Hold)
	}
	if tightens(saved.Retention, next.Retention, r.RetentionTime(next.Retention)) {
		next.Retention = saved.Retention
		stamp(&next.Changed.Retention)
	}
	return next
}

// tightens reports whether the first retention is still in force, and protects a version more than
// the second retention does.
func tightens(want, have record.Retention, now time.Time) bool {
	if want == have || !want.Until.After(now) {
		return false
	}
	return !have.Until.After(now) || want.Mode >= have.Mode && !want.Until.Before(have.Until)
}

// undelete removes the latest version for as long as that version is a delete marker that is newer
// than the given sort key.
func (r *restorer) undelete(place record.VersionName) error {
	for h := r.Latest(); h != nil && h.Marker && h.Place().Above(place); h = r.Latest() {
		if h.Replica && r.KeepReplicated && !r.Overwrite {
			return nil
		}
		r.steps++
		if _, err := r.Remove(h.Name(), false); err != nil {
			return err
		}
	}
	return nil
}

// makeCurrent tries to make a version's content the current object, and reports whether that
// content is now current. To overwrite newer content, makeCurrent adds a new version that shares
// the restored content, so that no version is lost.
func (r *restorer) makeCurrent(name record.VersionName, saved *Saved) (bool, error) {
	found, err := r.Find(name)
	if err != nil {
		return false, err
	}

	head := *found
	if err := r.undelete(head.Place()); err != nil {
		return false, err
	}
	if now := r.Current(); now != nil && now.Version == head.Version {
		return true, nil
	}
	if !r.Overwrite || saved.Undecryptable {
		return false, nil
	}

	if r.RefuseSharing != nil {
		return false, r.RefuseSharing
	}
	content, err := r.contentOf(&head)
	if err != nil {
		return false, err
	}

	head.Attributes = saved.Own()
	head.Named, head.Apart = true, true
	r.steps++
	return true, r.Put(head, content)
}
