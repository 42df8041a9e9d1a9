package metaapi

import (
	"encoding/binary"
	"math"

	"hangar.example/hangar.git/shared/domain/fault"
)

// pastFormat is the format version of an object row's head that begins with a summary of noncurrent
// versions (Past). Heads of other format versions have no such summary.
const pastFormat = 2

// Past summarizes an object's noncurrent versions and delete markers, and is stored at the start of
// the object row's head. The storage layer of metadata nodes knows nothing else about versions.
// Metadata nodes add the summary to the counters of the Versions table, and use it to omit deleted
// objects from listings of current objects.
type Past struct {
	// Hidden is set if the object's latest version is a delete marker.
	Hidden bool
	// Counters cover all versions and delete markers except the current object.
	Counters
}

// AppendPast appends the encoding of the version summary p, which must come first in the head of an
// object row.
func AppendPast(head []byte, p Past) []byte {
	hidden := byte(0)
	if p.Hidden {
		hidden = 1
	}
	head = append(head, pastFormat, hidden)
	head = binary.AppendUvarint(head, uint64(p.Count))
	return binary.AppendUvarint(head, uint64(p.Bytes))
}

// ParsePast decodes the version summary at the start of a row's head, and returns the remaining
// bytes without copying them. If the head has no summary, the remaining bytes are the whole head.
// Errors: Corrupt.
func ParsePast(head []byte) (p Past, rest []byte, err error) {
	if len(head) == 0 || head[0] != pastFormat {
		return p, head, nil
	}
	if len(head) < 2 || head[1] > 1 {
		return p, nil, fault.New(fault.Corrupt, "an object's head has a malformed version summary")
	}

	p.Hidden, rest = head[1] == 1, head[2:]
	for _, into := range [...]*int64{&p.Count, &p.Bytes} {
		v, n := binary.Uvarint(rest)
		if n <= 0 || n > 1 && rest[n-1] == 0 || v > math.MaxInt64 {
			return Past{}, nil, fault.New(fault.Corrupt, "an object's version summary has a malformed number")
		}
		*into, rest = int64(v), rest[n:]
	}
	return p, rest, nil
}

// HasPast reports whether the head of a row begins with a version summary (Past).
func HasPast(head []byte) bool { return len(head) > 0 && head[0] == pastFormat }

// Hides reports whether a row is an object with a delete marker as its latest version. Listings of
// current objects omit such rows.
func Hides(t Table, head []byte) bool {
	return t == Objects && len(head) > 1 && head[0] == pastFormat && head[1] == 1
}
