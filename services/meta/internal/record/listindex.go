package record

import (
	"encoding/binary"

	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// List identifies one of the lists in the listing index (see package listindex). The values are
// stored on disk and must not change.
type List byte

// A row is in at most one of these lists.
const (
	// Unlisted is for rows that have no index entry.
	Unlisted List = 0
	// Shown is the list of the rows that appear in all listings.
	Shown List = 1
	// Hidden is the list of the objects with a delete marker as their latest version. Such objects
	// appear only in listings of all versions.
	Hidden List = 2
	// LiveItems is the list of the K2V items that are not deleted. Scans use it to skip tombstones,
	// and read the values from the rows.
	LiveItems List = 3
)

// ListOf returns the index list that a row belongs in. Listings never have to skip Unlisted rows,
// and only listings of all versions read Hidden rows.
func ListOf(t metaapi.Table, r *Row) List {
	switch {
	case r.Value == nil, t == metaapi.Items && !metaapi.IsLiveItem(r.Value.Head):
		return Unlisted
	case t == metaapi.Items:
		return LiveItems
	case metaapi.Hides(t, r.Value.Head):
		return Hidden
	default:
		return Shown
	}
}

// Entry returns the index entry of a row in this list, or nil for Unlisted.
func (l List) Entry(r *Row) []byte {
	switch l {
	case Unlisted:
		return nil
	case LiveItems:
		return []byte{1} // an empty entry would be a fence
	default:
		return EncodeEntry(r)
	}
}

// EncodeEntry encodes the index entry of a row, which is the row's stored form reduced to the
// register.Tag and the head of the value. DecodePeek decodes the entry.
func EncodeEntry(r *Row) []byte {
	return Encode(&Row{State: register.State{Row: register.Row{Tag: r.Tag, Op: r.Tag, Value: &register.Value{Head: r.Value.Head}}}})
}

// IndexPosition returns the position of a RowKey in the listing index. Positions sort by list, and
// then in row order.
func IndexPosition(l List, row []byte) []byte {
	return append(append(make([]byte, 0, len(row)), byte(l)), row[1:]...)
}

// LastPosition returns a position above every IndexPosition.
func LastPosition() []byte { return []byte{0xff} }

// RowAt converts an IndexPosition back to its RowKey, reusing the given buffer.
func RowAt(into, position []byte) []byte {
	return append(append(into[:0], tagRow), position[1:]...)
}

// EntryKey returns the store key of an index entry, given the entry's sheet number and position. A
// sheet is a numbered key prefix that holds index entries.
func EntryKey(sheet uint64, position []byte) []byte {
	key := append(make([]byte, 0, 9+len(position)), tagEntry)
	return append(binary.BigEndian.AppendUint64(key, sheet), position...)
}

// EntrySheet returns the number of the key prefix (sheet) in an EntryKey.
func EntrySheet(key []byte) uint64 { return binary.BigEndian.Uint64(key[1:]) }

// EntryPosition returns the position in an EntryKey.
func EntryPosition(key []byte) []byte { return key[9:] }

// EntryPrefix returns the prefix of every EntryKey.
func EntryPrefix() []byte { return []byte{tagEntry} }

// SheetKey returns the store key that maps a range of index positions to the key prefix (sheet)
// that holds the range's entries. The range starts at the end of the previous range, and excludes
// the given end position.
func SheetKey(index uint64, end []byte) []byte {
	key := append(make([]byte, 0, 9+len(end)), tagSheet)
	return append(binary.BigEndian.AppendUint64(key, index), end...)
}

// SheetEnd returns the end of the range in a SheetKey.
func SheetEnd(key []byte) []byte { return key[9:] }

// SheetPrefix returns the prefix of every SheetKey.
func SheetPrefix() []byte { return []byte{tagSheet} }

// Sheet is the value stored under a SheetKey. It holds the number of the key prefix under which a
// range of the index is stored, and the range's entry counts.
type Sheet struct {
	Number uint64
	// Live is the approximate number of entries in the range. Dead is the approximate number of
	// entries that were overwritten or deleted since the range was last compacted.
	Live, Dead int
}

// EncodeSheet encodes the value stored under a SheetKey.
func EncodeSheet(s Sheet) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 8+2*binary.MaxVarintLen32), s.Number)
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(s.Live)), uint64(s.Dead))
}

// DecodeSheet decodes the value stored under a SheetKey.
func DecodeSheet(b []byte) (s Sheet, err error) {
	if len(b) < 8 {
		return s, corrupt("listing index range of %d bytes", len(b))
	}
	live, n := binary.Uvarint(b[8:])
	if n <= 0 {
		return s, corrupt("listing index range without an entry count")
	}
	dead, m := binary.Uvarint(b[8+n:])
	if m <= 0 || len(b) != 8+n+m || live > maxSheetEntries || dead > maxSheetEntries {
		return s, corrupt("listing index range of %d entries", live)
	}
	return Sheet{Number: binary.BigEndian.Uint64(b), Live: int(live), Dead: int(dead)}, nil
}

// maxSheetEntries is the largest plausible entry count of an index range. DecodeSheet treats a
// larger count as corruption.
const maxSheetEntries = 1 << 30

// IndexStateKey returns the store key of the listing index's IndexState.
func IndexStateKey() []byte { return []byte{tagIndex} }

// Phase is the build phase of the listing index. The values are stored on disk and must not change.
type Phase byte

// The index goes through these phases in order.
const (
	// Filling means that only the rows before IndexState.Cursor are indexed.
	Filling Phase = 1
	// Clearing means that all rows are indexed, and the entries of previous indexes are being
	// deleted.
	Clearing Phase = 2
	// Complete means that the index only needs routine compaction.
	Complete Phase = 3
)

// IndexState is the value stored under IndexStateKey.
type IndexState struct {
	Phase Phase
	// LacksItems is set for an index of format version 1, which has no list LiveItems.
	LacksItems bool
	// Number identifies this build of the index. The key prefixes (sheets) of this build have numbers
	// above Number, and the prefixes of earlier builds have numbers below it.
	Number uint64
	// Sheet is the highest key prefix number allocated so far.
	Sheet uint64
	// Changes is incremented whenever the IndexState or the boundaries of the index's ranges change.
	Changes uint64
	// Maintainer identifies the last process that maintained the index. Releases without a listing
	// index do not update Maintainer, so a stale value reveals that such a release has run.
	Maintainer uint64
	// Cursor is the progress within the build phase. In the phase Filling, the cursor is a RowKey
	// without its first byte. In the phase Clearing, the cursor is a store key.
	Cursor []byte
}

// indexStateVersion is the format version of an encoded IndexState. indexStateBytes is the size of
// the fixed-length part of an encoded IndexState.
const (
	indexStateVersion = 2
	indexStateBytes   = 2 + 4*8
)

// EncodeIndexState encodes the value stored under IndexStateKey.
func EncodeIndexState(r *IndexState) []byte {
	b := append(make([]byte, 0, indexStateBytes+len(r.Cursor)), indexStateVersion, byte(r.Phase))
	if r.LacksItems {
		b[0] = 1
	}
	b = appendWords(b, r.Number, r.Sheet, r.Changes, r.Maintainer)
	return append(b, r.Cursor...)
}

// DecodeIndexState decodes the value stored under IndexStateKey.
func DecodeIndexState(b []byte) (r IndexState, err error) {
	if len(b) < indexStateBytes || b[0] < 1 || b[0] > indexStateVersion || b[1] < byte(Filling) || b[1] > byte(Complete) {
		return r, corrupt("listing index state of %d bytes", len(b))
	}
	r.LacksItems = b[0] == 1
	r.Phase = Phase(b[1])
	for i, into := range [...]*uint64{&r.Number, &r.Sheet, &r.Changes, &r.Maintainer} {
		*into = binary.BigEndian.Uint64(b[2+8*i:])
	}
	r.Cursor = append([]byte(nil), b[indexStateBytes:]...)
	return r, nil
}
