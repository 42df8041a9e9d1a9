package record

import (
	"bytes"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// ObjectHead.Name identifies a version, ObjectHead.Place orders the versions of an object, and the
// content id ObjectHead.Version locates a version's content. See "Identity, content and order" in
// docs/format/objects.md.

// NextContentID returns the content id for a re-encrypted form of the content with id v. The new id
// maps to different rows than v, but keeps the last 8 bytes of v so that SameWrite still matches
// the two forms.
func NextContentID(v object.VersionID) object.VersionID {
	next := object.NewVersionID()
	copy(next[uniqueBytes:], v[uniqueBytes:])
	return next
}

// SameOrigin reports whether two content ids are equal, or NextContentID has derived one from the other.
func SameOrigin(a, b object.VersionID) bool { return bytes.Equal(a[uniqueBytes:], b[uniqueBytes:]) }

// SameWrite reports whether two versions of one object stem from the same write, regardless of
// their ids and stored forms. SameWrite is used to match null versions, and versions from backups
// without version ids.
func (h *ObjectHead) SameWrite(other *ObjectHead) bool {
	if !h.Modified.Equal(other.Modified) || h.Size != other.Size || h.Parts != other.Parts || h.Marker != other.Marker {
		return false
	}
	// The MD5 of an encrypted version is hidden, so it cannot be compared.
	switch plain, otherPlain := h.Seal == (SealID{}), other.Seal == (SealID{}); {
	case plain && otherPlain:
		return h.MD5 == other.MD5
	case plain || otherPlain:
		return true
	}
	return SameOrigin(h.Version, other.Version)
}

// Alone returns the row that the object would have if h were its only version, stored as the null
// version. The row is for backups, so it omits the block prefixes, which older releases cannot read.
func (h *ObjectHead) Alone(content []byte) *metaapi.Value {
	o := Object{ObjectHead: *h, Content: content}
	o.Attributes = h.Own()
	o.Marker = h.Marker
	o.Prefixes = ""
	return o.Value()
}

// Portable encodes h with its version id and Serial, but without the attributes that are valid only
// in this cluster. DecodeObjectHead decodes the result.
func (h *ObjectHead) Portable() []byte {
	o := Object{ObjectHead: *h}
	o.Apart, o.Arrived = !h.Marker, 0 // unless Apart is set, the encoding of a null version omits the Serial
	o.ByArrival = false
	o.Rewind = 0
	o.Prefixes = ""
	return o.Value().Head
}

// WithoutPrefixes removes the block prefixes from the encoded head of an object row. A corrupt head
// is returned unchanged, for its reader to report.
func WithoutPrefixes(head []byte) []byte {
	h, err := DecodeObjectHead(head)
	if err != nil || h.Prefixes == "" {
		return head
	}

	encode := h.appendFields
	if metaapi.HasPast(head) {
		encode = h.appendVersion
	}
	start := len(head) - len(encode(nil))
	h.Prefixes = ""
	return encode(bytes.Clone(head[:start]))
}
