package record

import (
	"encoding/binary"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Attributes are the properties of a version that can change while its content stays the same. All
// attributes are zero for an object without versioning, Object Lock, tags or an ACL.
type Attributes struct {
	// Serial orders the versions of an object, and the latest version has the highest Serial (see
	// Place). Serial is 0 for an object written before versioning was enabled.
	Serial uint64
	// Named is set if the version has its own version id, and is false for the null version.
	Named bool
	// Marker is set for a delete marker, which has no content.
	Marker bool
	// Apart is set if the version's content has its own row in the Versions table. The content row
	// exists for as long as the version does.
	Apart     bool
	Hold      Hold
	Retention Retention
	Tags      Tags
	// Readers is the group to which the object's ACL grants read access.
	Readers Readers
	// Replica is set if the version was replicated from another store.
	Replica bool
	// Given is the version id that another store assigned to the version. Given is zero if the id is
	// derived from the fields Serial and Version.
	Given VersionName
	// Changed records when the tags and locks were last changed.
	Changed Stamps
	// Arrived is when this store received the version by replication, import or restore, in
	// microseconds since 1970. Another version has it only if its Serial was ahead of the clock.
	Arrived uint64
	// ByArrival is set if a rewind counts the version from its arrival, not from its original time.
	ByArrival bool
	// Rewind is the id of the rewind that added the version, or 0.
	Rewind uint32
}

// Stamps are the times at which a version's attributes were last changed, in microseconds since
// 1970, or 0 for an attribute that was never changed. If two stores change the same attribute, the
// change with the later timestamp wins.
type Stamps struct{ Tags, Retention, Hold uint64 }

// Own returns only the tags, locks and ACL. It clears the attributes that describe the version's
// identity, order, storage and replication.
func (a Attributes) Own() Attributes {
	a.Serial = 0
	a.Named = false
	a.Marker = false
	a.Apart = false
	a.Replica = false
	a.Given = VersionName{}
	a.Changed = Stamps{}
	a.Arrived = 0
	a.ByArrival = false
	a.Rewind = 0
	return a
}

// Readers is a group of users that an ACL allows to read an object.
type Readers uint8

// The values of Readers are stored and must not change.
const (
	// Entitled means that the ACL grants no access beyond the usual permissions.
	Entitled Readers = 0
	// KeyHolders are all users with an access key or temporary credentials.
	KeyHolders Readers = 1
	// Everybody means all users, including anonymous users.
	Everybody Readers = 2
)

// Hold is the state of a version's legal hold.
type Hold uint8

// A legal hold was never set (Unheld), is on (Held), or was turned off (Lifted).
const (
	Unheld Hold = iota
	Held
	Lifted
)

// LockMode is the Object Lock retention mode of a version.
type LockMode uint8

// The values of LockMode are stored and must not change.
const (
	// Unlocked means that the version has no retention.
	Unlocked LockMode = 0
	// Governance retention can be bypassed with a special permission.
	Governance LockMode = 1
	// Compliance retention cannot be bypassed by any user.
	Compliance LockMode = 2
)

// Retention protects a version from deletion until a given time, which is stored with millisecond
// precision.
type Retention struct {
	Mode  LockMode
	Until time.Time
}

// Tag is an S3 object tag.
type Tag struct{ Key, Value string }

// Tags are the tags of an object, packed into a string so that ObjectHead values can be compared
// with ==.
type Tags string

// maxTagsBytes bounds the size of packed tags, and exceeds the largest tag set that S3 allows: ten
// tags with keys of 128 characters and values of 256 characters.
const maxTagsBytes = 16 << 10

// PackTags packs tags and preserves their order. It returns an Invalid error if the tags are too
// long.
func PackTags(tags []Tag) (Tags, error) {
	var b []byte
	for _, t := range tags {
		b = appendString(appendString(b, t.Key), t.Value)
	}
	if len(b) > maxTagsBytes {
		return "", fault.New(fault.Invalid, "%d bytes of tags", len(b))
	}
	return Tags(b), nil
}

// List unpacks the tags.
func (t Tags) List() []Tag {
	d := decoder{rest: []byte(t), what: "tags"}
	return d.tags()
}

// Seal returns the id of the key with which the tags are encrypted, or zero.
func (t Tags) Seal() SealID {
	for _, tag := range t.List() {
		if tag.Key == "" && len(tag.Value) >= len(SealID{}) {
			return SealID([]byte(tag.Value))
		}
	}
	return SealID{}
}

func (d *decoder) tags() (list []Tag) {
	for len(d.rest) > 0 {
		list = append(list, Tag{Key: d.string(maxTagsBytes), Value: d.string(maxTagsBytes)})
	}
	return list
}

// These bits form the first flag byte of encoded Attributes. The bits are part of the stored format
// and must not change.
const (
	hasName = 1 << iota
	isMarker
	isApart
	isHeld
	isRetained
	isTagged
	isShared
	hasMore // a second flag byte is present
)

// These bits form the second flag byte of encoded Attributes. The bits are part of the stored
// format, so new bits may only be appended.
const (
	isLifted = 1 << iota
	isReplica
	hasGivenID
	hasUUID
	hasStamps
	hasArrival
	isByArrival
	hasRewind
)

// more returns the second flag byte of the encoded Attributes.
func (a *Attributes) more() byte {
	return bitIf(a.Hold == Lifted, isLifted) | bitIf(a.Replica, isReplica) |
		bitIf(a.Given.Serial != 0, hasGivenID) | bitIf(a.Given.IsUUID(), hasUUID) |
		bitIf(a.Changed != Stamps{}, hasStamps) | bitIf(a.Arrived != 0, hasArrival) |
		bitIf(a.ByArrival, isByArrival) | bitIf(a.Rewind != 0, hasRewind)
}

// appendVersion encodes h with its Attributes.
func (h *ObjectHead) appendVersion(b []byte) []byte { return h.append(h.appendFields(b)) }

// version decodes the output of appendVersion.
func (d *decoder) version() ObjectHead {
	h := d.objectHead()
	h.Attributes = d.attributes()
	return h
}

func (a *Attributes) append(b []byte) []byte {
	more := a.more()
	state := bitIf(a.Named, hasName) | bitIf(a.Marker, isMarker) | bitIf(a.Apart, isApart) |
		bitIf(a.Hold == Held, isHeld) | bitIf(a.Retention.Mode != Unlocked, isRetained) |
		bitIf(a.Tags != "", isTagged) | bitIf(a.Readers != Entitled, isShared) | bitIf(more != 0, hasMore)
	b = binary.AppendUvarint(append(b, state), a.Serial)
	if state&isRetained != 0 {
		b = binary.AppendUvarint(append(b, byte(a.Retention.Mode)), uint64(a.Retention.Until.UnixMilli()))
	}
	if state&isTagged != 0 {
		b = appendString(b, string(a.Tags))
	}

	if state&isShared != 0 {
		b = append(b, byte(a.Readers))
	}
	if more != 0 {
		b = append(b, more)
	}
	if more&hasGivenID != 0 {
		b = append(b, a.Given.Unique[:]...)
	}
	if more&hasUUID != 0 {
		b = append(b, a.Given.UUID[:]...)
	}

	if more&hasStamps != 0 {
		for _, stamp := range [...]uint64{a.Changed.Tags, a.Changed.Retention, a.Changed.Hold} {
			b = binary.AppendUvarint(b, stamp)
		}
	}
	if more&hasArrival != 0 {
		b = binary.AppendUvarint(b, a.Arrived)
	}
	if more&hasRewind != 0 {
		b = binary.AppendUvarint(b, uint64(a.Rewind))
	}
	return b
}

func (d *decoder) attributes() (a Attributes) {
	state := d.byte()
	a.Named, a.Marker, a.Apart = state&hasName != 0, state&isMarker != 0, state&isApart != 0
	if state&isHeld != 0 {
		a.Hold = Held
	}

	a.Serial = d.uint(1<<64 - 1)
	if state&isRetained != 0 {
		a.Retention = Retention{Mode: LockMode(d.byte()), Until: d.time()}
		if m := a.Retention.Mode; m != Governance && m != Compliance {
			d.fail("unknown mode of retention %d", m)
		}
	}

	if state&isTagged != 0 {
		a.Tags = Tags(d.string(maxTagsBytes))
		packed := decoder{rest: []byte(a.Tags), what: d.what}
		packed.tags()
		if packed.err != nil || a.Tags == "" {
			d.fail("bad tags")
		}
	}

	if state&isShared != 0 {
		a.Readers = Readers(d.byte())
		if a.Readers != KeyHolders && a.Readers != Everybody {
			d.fail("unknown readers %d", a.Readers)
		}
	}

	if state&hasMore != 0 {
		d.moreAttributes(&a)
	}
	return a
}

// moreAttributes decodes the second flag byte, and the attributes that this byte marks as present.
func (d *decoder) moreAttributes(a *Attributes) {
	more := d.byte()
	if more&isLifted != 0 && a.Hold != Held {
		a.Hold = Lifted
	}

	a.Replica = more&isReplica != 0
	if more&hasGivenID != 0 {
		a.Given.Serial = a.Serial
		copy(a.Given.Unique[:], d.take(uniqueBytes))
	} else if more&hasUUID != 0 {
		a.Given.UUID = d.id()
	}

	if more&hasStamps != 0 {
		a.Changed = Stamps{Tags: d.uint(1<<64 - 1), Retention: d.uint(1<<64 - 1), Hold: d.uint(1<<64 - 1)}
	}
	if more&hasArrival != 0 {
		a.Arrived = d.uint(1<<63 - 1)
	}
	a.ByArrival = more&isByArrival != 0
	if more&hasRewind != 0 {
		a.Rewind = uint32(d.uint(1<<32 - 1))
	}

	if more == 0 || more != a.more() || !a.Named && !a.Given.IsNull() {
		d.fail("unknown attributes %#x", more)
	}
}
