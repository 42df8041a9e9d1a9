package record

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"strings"

	"hangar.example/hangar.git/shared/domain/object"
)

// NullVersion is what clients call the version that has no id of its own.
const NullVersion = "null"

// uniqueBytes of a version's id are part of what clients know it by, and of the name
// of its row: the same that its manifests begin with.
const uniqueBytes = manifestPrefixBytes

// VersionName is what clients know a version by, taken apart: an id of Hangar's, which has
// Serial and Unique, or the UUID of a replica. The zero VersionName is the null version.
type VersionName struct {
	// Serial is never 0 in an id of Hangar's.
	Serial uint64
	Unique [uniqueBytes]byte
	UUID   [16]byte
}

// IsNull reports whether n names the null version.
func (n VersionName) IsNull() bool { return n == VersionName{} }

// IsUUID reports whether n is a UUID, which says nothing of where its version stands.
func (n VersionName) IsUUID() bool { return n.UUID != [16]byte{} }

// Name returns what clients know the version by.
func (h *ObjectHead) Name() (n VersionName) {
	if !h.Named || !h.Given.IsNull() {
		return h.Given
	}
	n.Serial = h.Serial
	copy(n.Unique[:], h.Version[:])
	return n
}

// Place says where the version stands among those of its object, in the form of an id of
// Hangar's. No two versions of an object have the same place.
func (h *ObjectHead) Place() VersionName {
	n := h.Name()
	if n.IsUUID() {
		return VersionName{Serial: h.Serial, Unique: [uniqueBytes]byte(n.UUID[:uniqueBytes])}
	}
	n.Serial = h.Serial
	return n
}

// Above reports whether place n is listed before place other: by time, then by id.
func (n VersionName) Above(other VersionName) bool {
	return n.Serial > other.Serial || n.Serial == other.Serial && bytes.Compare(n.Unique[:], other.Unique[:]) < 0
}

// String is "null", a UUID, or 32 hex digits that sort the newest version first.
func (n VersionName) String() string {
	switch {
	case n.IsUUID():
		s := hex.EncodeToString(n.UUID[:])
		return s[:8] + "-" + s[8:12] + "-" + s[12:16] + "-" + s[16:20] + "-" + s[20:]
	case n.Serial == 0:
		return NullVersion
	}
	return hex.EncodeToString(append(binary.BigEndian.AppendUint64(nil, ^n.Serial), n.Unique[:]...))
}

// maxSerial is above every Serial, which are microseconds since 1970: 52 bits last
// until 2112.
const maxSerial = 1 << 52

// ParseVersionName reads what String wrote; false for what it never writes.
func ParseVersionName(s string) (n VersionName, ok bool) {
	if s == NullVersion {
		return n, true
	}
	digits := strings.ReplaceAll(s, "-", "")
	id, err := object.ParseVersionID(digits)
	if err != nil {
		return n, false
	}
	if n, ok = (VersionName{UUID: id}), true; digits == s {
		n, ok = n.Unhyphenated()
	}
	return n, ok && n.String() == s
}

// Unhyphenated reads the digits of a UUID as an id of Hangar's: MinIO tells such an id back
// with hyphens. False if no id of Hangar's has these digits.
func (n VersionName) Unhyphenated() (VersionName, bool) {
	own := VersionName{Serial: ^binary.BigEndian.Uint64(n.UUID[:]), Unique: [uniqueBytes]byte(n.UUID[8:])}
	return own, own.Serial > 0 && own.Serial < maxSerial
}
