package bookkeeping

import (
	"encoding/binary"
	"errors"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
)

// MaxPageBytes bounds a page of a listing.
const MaxPageBytes = 256 << 10

// errPageFull ends a scan that has visited enough records.
var errPageFull = errors.New("enough was scanned for now")

// A page of a listing in disk order ends after so much content or time.
const diskPageBytes, diskPageTime = 32 << 20, 2 * time.Second

// Scanner visits blocks in disk order, so that scrubs and refills read sequentially. The caller
// keeps the position in a Cursor.
type Scanner struct {
	storage *storage.State
}

// NewScanner returns the Scanner of a store.
func NewScanner(st *storage.State) *Scanner {
	return &Scanner{storage: st}
}

// Cursor is a position in disk order. The zero value is the beginning.
type Cursor struct {
	Segment segment.ID
	Offset  int64
	// Total is the size of all segments, and Passed the size of the earlier ones.
	Passed, Total int64
}

// DecodeCursor is the inverse of Encode. A shorter input means the beginning.
func DecodeCursor(b []byte) (c Cursor) {
	_, _ = binary.Decode(b, binary.BigEndian, &c) // leaves c unchanged if it fails
	return c
}

// Encode appends the cursor to b.
func (c Cursor) Encode(b []byte) []byte {
	b, _ = binary.Append(b, binary.BigEndian, c) // cannot fail for a type of fixed size
	return b
}

// nextSegment moves c to the beginning of the next file, and returns false if there is none.
func (s *Scanner) nextSegment(c *Cursor) bool {
	var next Cursor
	for _, seg := range s.storage.Volumes.Segments() {
		if seg.ID > c.Segment && next.Segment == 0 {
			next.Segment, next.Passed = seg.ID, next.Total
		}
		next.Total += seg.End
	}
	*c = next
	return next.Segment != 0
}

// scanLive visits the live records of a segment from c on, and advances c. It returns errPageFull once
// enough returns true, and nil at the end of the file or at a header that cannot be read.
func (s *Scanner) scanLive(c *Cursor, enough func() bool, visit func(segment.Entry) error) (err error) {
	_ = s.storage.Volumes.ScanFrom(c.Segment, c.Offset, func(e segment.Entry) error { // c tells how far it came
		var known index.Block
		if known, _, err = s.storage.Find(e.Hash); err == nil && known.Segment == e.Segment && known.Offset == e.Offset {
			err = visit(e)
		}
		c.Offset = e.End()
		if err == nil && enough() {
			err = errPageFull
		}
		return err
	})
	return err
}

// Walk visits blocks in disk order for about the given time, and advances c. Blocks that are written
// or moved meanwhile may be skipped or repeated. The index supplies the blocks that a scan cannot
// find: at the beginning if they have no file, and after their file if it is corrupt or truncated.
func (s *Scanner) Walk(c *Cursor, limit time.Duration, visit func(segment.Entry) error) (more bool, err error) {
	var usage index.Usage
	err = s.storage.Index.View(func(r kv.Reader) (err error) {
		usage, err = index.SegmentUsage(r, c.Segment)
		return err
	})
	if began := time.Now(); err == nil {
		err = s.scanLive(c, func() bool { return time.Since(began) >= limit }, visit)
	}
	if errors.Is(err, errPageFull) {
		return true, nil
	}
	if err == nil && c.Segment == index.Nowhere {
		err = s.storage.VisitMatching(func(b index.Block) bool { return !s.storage.Volumes.Has(b.Segment) }, visit)
	} else if err == nil && usage.LiveBlocks > 0 && usage.End > c.Offset {
		err = s.storage.VisitMatching(func(b index.Block) bool { return b.Segment == c.Segment && b.Offset >= c.Offset }, visit)
	}
	return err == nil && s.nextSegment(c), err
}

// ListInDiskOrder reads the blocks that it lists, so that they are cached when the caller fetches them.
func (s *Scanner) ListInDiskOrder(l blockapi.Listing) (p blockapi.Page, err error) {
	bits, ok := l.DiskOrder.Bits()
	if !ok {
		return p, fault.New(fault.Invalid, "no ring has %d partitions", 8*len(l.DiskOrder))
	}

	c := DecodeCursor(l.After)
	began := time.Now()
	room := min(l.Bytes, MaxPageBytes)
	content := int64(0)
	enough := func() bool { return room <= 0 || content >= diskPageBytes || time.Since(began) >= diskPageTime }

	err = s.scanLive(&c, enough, func(e segment.Entry) error {
		if !l.DiskOrder.Has(layout.OfHash(e.Hash, bits)) || !s.storage.Readable(e.Location) {
			return nil
		}
		return s.storage.Index.View(func(r kv.Reader) error {
			one, err := index.List(r, blockapi.One(e.Hash), nil, 0) // with the first owner only
			for _, entry := range one.Entries {
				p.Entries = append(p.Entries, entry)
				room, content = room-128-int64(len(entry.Owners[0].Key)), content+e.StoredBytes
			}
			return err
		})
	})
	if errors.Is(err, errPageFull) || err == nil && s.nextSegment(&c) {
		p.Next = c.Encode(nil)
		err = nil
	}
	return p, err
}
