package versions

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/record"
)

// In this file, a replica is a version copied from another store by bucket replication. A
// replicated version keeps the id and the time that it has in the source store: see docs/adr/0042.

// ErrOtherVersion means that another version already has the id or the sort key of a replicated
// version.
var ErrOtherVersion = errors.New("the object has another version with this id")

// Replicated reports whether the change was replicated from another store.
func (c *Change) Replicated() bool { return c.replicated }

// Original returns the existing version that the given replicated version would duplicate, or nil
// if there is none. Null versions have no id, so they are matched by time and size. If one of the times
// has only whole seconds, sameETag decides. It may be nil for a delete marker.
func (c *Change) Original(replica *record.ObjectHead, sameETag func(*record.ObjectHead) bool) (*record.ObjectHead, error) {
	name := replica.Name()
	if name.IsNull() {
		name = derivedID(replica)
	}

	found, err := c.Find(name)
	if errors.Is(err, ErrNoSuchVersion) && name == derivedID(replica) { // in this store the original may still be the null version
		if found, err = c.Find(record.VersionName{}); err == nil && !sameNull(found, replica, sameETag) {
			return nil, nil
		}
	}
	if errors.Is(err, ErrNoSuchVersion) {
		return nil, nil
	}
	return found, err
}

// sameNull reports whether two null versions are the same write. It accepts a time truncated to
// seconds, because a copy may have taken its time from a listing.
func sameNull(found, replica *record.ObjectHead, sameETag func(*record.ObjectHead) bool) bool {
	a, b := found.Modified, replica.Modified
	switch {
	case found.Size != replica.Size || found.Marker != replica.Marker:
		return false
	case a.Equal(b):
		return true
	}
	truncated := a.Truncate(time.Second).Equal(b) || b.Truncate(time.Second).Equal(a)
	return truncated && (found.Marker || sameETag(found))
}

// derivedID returns the id that a null version gets when the object has a newer null version. Every
// store computes the same id for the same version.
func derivedID(h *record.ObjectHead) record.VersionName {
	n := record.VersionName{Serial: h.Serial}
	facts := binary.BigEndian.AppendUint64(nil, uint64(h.Modified.UnixMilli()))
	facts = binary.BigEndian.AppendUint64(facts, uint64(h.Size))
	if h.Marker {
		facts = append(facts, 1)
	}
	sum := sha256.Sum256(facts)
	copy(n.Unique[:], sum[:])
	return n
}

// Insert adds a replicated version at the position that its Serial and id determine, and removes no
// version. The object must not already have the same version (see Original). Unless the version is
// a delete marker, head.Apart must be set and the caller must already have stored the content with
// Store.ContentRow. Errors: Conflict (ErrOtherVersion).
func (c *Change) Insert(head record.ObjectHead, content []byte) error {
	c.made, c.content, c.replicated = &head, content, head.Replica
	return c.insert(&head, content)
}

// insert adds a version at its sorted position. It sets the version's arrival time, and gives a
// null version an id if the object has a newer null version.
func (c *Change) insert(head *record.ObjectHead, content []byte) error {
	head.Arrived = uint64(c.s.Now().UnixMicro())

	null, nullContent, err := c.takeNull(head.Named)
	if err != nil {
		return err
	}
	if null != nil {
		if !head.Named {
			older := head
			if derivedID(head).Above(derivedID(null)) {
				older = null
			}
			older.Named, older.Given = true, derivedID(older)
		}
		if err := c.place(*null, nullContent); err != nil {
			return err
		}
	}
	return c.place(*head, content)
}

// takeNull detaches and returns the null version if inserting a replicated version may change the
// null version's position, and otherwise returns nil. The null version's content is returned too if
// it was stored in the object's row.
//
// A null version from before versioning was enabled has no Serial. Such a version gets a Serial
// from its modification time, by which other stores order it, but stays below the versions that
// replaced it in this store.
func (c *Change) takeNull(namedReplica bool) (_ *record.ObjectHead, content []byte, err error) {
	if namedReplica && c.oldest() > 0 {
		return nil, nil, nil
	}

	c.setApart()
	found, err := c.findAny(record.VersionName{})
	if err != nil || found == nil {
		return nil, nil, err
	}

	null := *found
	if found == c.Latest() {
		content = c.object.Content
	}

	err = c.detach(null.Name())
	if null.Serial == 0 {
		null.Serial = max(min(uint64(null.Modified.UnixMicro()), c.oldest()-1), 1)
	}
	return &null, content, err
}

// oldest returns the lowest Serial among the object's versions, or the maximum uint64 if there are
// none.
func (c *Change) oldest() uint64 {
	low := ^uint64(0)
	if c.exists {
		low = c.object.Serial
	}
	low = lowest(low, c.object.Recent, nil)
	for _, list := range c.older {
		low = lowest(low, nil, list)
	}
	return low
}

func lowest(low uint64, all []record.ObjectHead, pages []*page) uint64 {
	for i := range all {
		low = min(low, all[i].Serial)
	}
	for _, p := range pages {
		if p.changed {
			low = lowest(low, p.versions, p.pages)
		} else {
			low = min(low, p.Oldest)
		}
	}
	return low
}

// place inserts a version at its sorted position in the history.
func (c *Change) place(h record.ObjectHead, content []byte) error {
	at := h.Place()
	if !c.exists || at.Above(c.object.Place()) {
		c.demoteLatest()
		c.exists, c.object.ObjectHead, c.object.Content = true, h, content
		return nil
	}
	if at == c.object.Place() {
		return otherVersion(&h)
	}

	into := &c.object.Recent
	for pages := slices.Concat(c.older...); len(pages) > 0 && !reaches(*into, at); {
		p, err := c.pageFor(pages, at)
		if err != nil {
			return err
		}
		c.rewrite(p)
		into, pages = &p.versions, p.pages
	}

	i := slices.IndexFunc(*into, func(v record.ObjectHead) bool { return !v.Place().Above(at) })
	if i < 0 {
		i = len(*into)
	} else if (*into)[i].Place() == at {
		return otherVersion(&h)
	}
	*into = slices.Insert(*into, i, h)
	return nil
}

// reaches reports whether a sorted list of versions has a version at or below the given sort key.
func reaches(all []record.ObjectHead, at record.VersionName) bool {
	return len(all) > 0 && !all[len(all)-1].Place().Above(at)
}

// pageFor loads and returns the first page that has a version at or below the given sort key, or
// else the last page.
func (c *Change) pageFor(pages []*page, at record.VersionName) (*page, error) {
	for _, p := range pages[:len(pages)-1] {
		if down, err := c.pageReaches(p, at); err != nil {
			return nil, err
		} else if down {
			return p, c.s.load(c.ctx, c.at, p)
		}
	}
	last := pages[len(pages)-1]
	return last, c.s.load(c.ctx, c.at, last)
}

// pageReaches reports whether any version on page p or its descendants is at or below the given
// sort key.
func (c *Change) pageReaches(p *page, at record.VersionName) (bool, error) {
	if !p.changed && p.Oldest != at.Serial {
		return p.Oldest < at.Serial, nil
	}
	if err := c.s.load(c.ctx, c.at, p); err != nil {
		return false, err
	}
	for _, below := range p.pages {
		if down, err := c.pageReaches(below, at); down || err != nil {
			return down, err
		}
	}
	return reaches(p.versions, at), nil
}

func otherVersion(h *record.ObjectHead) error {
	return fault.Wrap(fault.Conflict, ErrOtherVersion, "version %s", h.Name())
}

// Warrant specifies which Object Lock protections the sender of replicated versions is permitted to
// weaken.
type Warrant struct {
	// Bypass permits weakening retention in governance mode, and Lift permits removing legal holds.
	Bypass, Lift bool
}

// Merge updates a version with the tags and locks that another store has changed more recently, and
// reports whether anything changed. A lock is weakened only if w permits it. Errors:
// ErrNoSuchVersion.
func (c *Change) Merge(n record.VersionName, theirs record.Attributes, w Warrant) (bool, error) {
	found, err := c.Find(n)
	if err != nil {
		return false, err
	}
	both := MergeAttributes(found.Attributes, theirs, w, c.RetentionTime(found.Retention))
	if both == found.Attributes {
		return false, nil
	}
	c.replicated = true
	return true, c.Alter(n, func(a *record.Attributes) error {
		*a = both
		return nil
	})
}

// MergeAttributes returns a with the tags and locks that have a later timestamp in theirs. It weakens a
// lock only if w permits it.
func MergeAttributes(a, theirs record.Attributes, w Warrant, now time.Time) record.Attributes {
	// An attribute with neither a value nor a timestamp is ignored. If the timestamps are equal, the
	// original version wins over the replicated version.
	wins := func(stamp, over uint64, some bool) bool {
		return stamp > over || stamp == over && a.Replica && (some || stamp > 0)
	}
	if wins(theirs.Changed.Tags, a.Changed.Tags, theirs.Tags != "") {
		a.Tags, a.Changed.Tags = theirs.Tags, theirs.Changed.Tags
	}
	if wins(theirs.Changed.Hold, a.Changed.Hold, theirs.Hold != record.Unheld) && (w.Lift || a.Hold != record.Held || theirs.Hold == record.Held) {
		a.Hold, a.Changed.Hold = theirs.Hold, theirs.Changed.Hold
	}

	have, want := a.Retention, theirs.Retention
	ended := have.Mode == record.Unlocked || !now.Before(have.Until)
	stricter := want.Mode >= have.Mode && !want.Until.Before(have.Until)
	if wins(theirs.Changed.Retention, a.Changed.Retention, want.Mode != record.Unlocked) && (ended || stricter || w.Bypass && have.Mode == record.Governance) {
		a.Retention, a.Changed.Retention = want, theirs.Changed.Retention
	}
	return a
}

// Withdraw deletes a version that another store has deleted. It returns the same errors as Remove.
func (c *Change) Withdraw(n record.VersionName, w Warrant) (record.ObjectHead, error) {
	c.replicated = true
	return c.Remove(n, w.Bypass)
}
