package record

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"strings"

	"hangar.example/hangar.git/shared/domain/object"
)

// NullVersion is the S3 version id of a version that has no id of its own.
const NullVersion = "null"

// uniqueBytes is the length of the prefix of a content id that is used in the S3 version id and in
// the key of the version's content row. The ids of the version's manifests begin with the same
// prefix.
const uniqueBytes = manifestPrefixBytes

// VersionName is a parsed S3 version id. The id is either a Hangar id, which consists of the fields
// Serial and Unique, or the UUID of a version replicated from another store. The zero VersionName
// is the null version.
type VersionName struct {
	// Serial is never 0 in a version id that Hangar has generated.
	Serial uint64
	Unique [uniqueBytes]byte
	UUID   [16]byte
}

// IsNull reports whether n names the null version.
func (n VersionName) IsNull() bool { return n == VersionName{} }

// IsUUID reports whether n is a UUID. Unlike a Hangar id, a UUID does not reveal the version's
// position in the history.
func (n VersionName) IsUUID() bool { return n.UUID != [16]byte{} }

// Name returns the version id that clients see.
func (h *ObjectHead) Name() (n VersionName) {
	if !h.Named || !h.Given.IsNull() {
		return h.Given
	}
	n.Serial = h.Serial
	copy(n.Unique[:], h.Version[:])
	return n
}

// Place returns the version's sort key within its object, in the form of a Hangar version id. No
// two versions of an object have the same sort key.
func (h *ObjectHead) Place() VersionName {
	n := h.Name()
	if n.IsUUID() {
		return VersionName{Serial: h.Serial, Unique: [uniqueBytes]byte(n.UUID[:uniqueBytes])}
	}
	n.Serial = h.Serial
	return n
}

// Above reports whether the sort key n (see ObjectHead.Place) is listed before the given sort key.
// Versions are listed newest first, and then by id.
func (n VersionName) Above(other VersionName) bool {
	return n.Serial > other.Serial || n.Serial == other.Serial && bytes.Compare(n.Unique[:], other.Unique[:]) < 0
}

// String returns "null", a UUID, or 32 hex digits that sort the newest version first.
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

// maxSerial is an upper bound for Serial, which counts microseconds since 1970. A 52-bit count of
// microseconds lasts until the year 2112.
const maxSerial = 1 << 52

// ParseVersionName parses the output of String. It reports false for any string that String would
// not produce.
func ParseVersionName(s string) (n VersionName, ok bool) {
	if s == NullVersion {
		return n, true
	}
	digits := strings.ReplaceAll(s, "-", "")
	id, err := object.ParseVersionID(digits)
	if err != nil {
		return n, false
	}
	n, ok = (VersionName{UUID: id}), true
	if digits == s {
		n, ok = n.Unhyphenated()
	}
	return n, ok && n.String() == s
}

// Unhyphenated interprets the digits of a UUID as a Hangar id, because MinIO sends Hangar ids back
// formatted as UUIDs. It reports false if the digits are not a valid Hangar id.
func (n VersionName) Unhyphenated() (VersionName, bool) {
	own := VersionName{Serial: ^binary.BigEndian.Uint64(n.UUID[:]), Unique: [uniqueBytes]byte(n.UUID[8:])}
	return own, own.Serial > 0 && own.Serial < maxSerial
}
