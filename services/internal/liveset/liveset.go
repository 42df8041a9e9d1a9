// Package liveset spares the daily sweeps a random read for each object. It lists the versions that
// exist in key order, from the heads of their rows, and keeps them in a Bloom filter. A sweep then
// looks up only the block lists of other versions.
//
// The set can delay a deletion, but never cause one. Each set has its own hash seed, so a later sweep
// finds the garbage behind a false positive.
package liveset

import (
	"bytes"
	"context"
	"hash/maphash"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

const (
	// minLookups is the number of lookups from which a bucket is worth listing.
	minLookups = 16
	// rowsPerLookup bounds a listing by the lookups that it can save. The bound matters in a bucket of
	// mostly inline objects, and ends a listing that writers keep extending.
	rowsPerLookup = 100
	// maxFailures is the number of consecutive errors after which the rest of a bucket is not listed.
	maxFailures = 3

	// The filter has a byte for each row that may be listed, up to generousBytes. For more than 8 million
	// lookups it has two bytes for each, up to maxBytes.
	generousBytes, maxBytes = 16 << 20, 256 << 20
	// With minBits per version the filter is full, at 16 % false positives.
	hashes, minBits = 4, 4

	// recheckDays is the period in which each ambiguous version is left out once: see add.
	recheckDays = 31
)

// Set holds versions that existed when they were listed. It is not safe for concurrent use.
type Set struct {
	rows metaapi.Rows
	day  int64

	seed maphash.Seed
	bits []byte
	room int64 // versions that still fit

	pending  []listing
	failures int
}

// listing is the rest of a bucket's scan.
type listing struct {
	next     metaapi.Range
	rowsLeft int64
}

// New returns an empty set for a sweep that would otherwise make so many lookups in each bucket.
func New(rows metaapi.Rows, lookups map[object.BucketID]int64, now time.Time) *Set {
	s := &Set{rows: rows, day: now.Unix() / (24 * 60 * 60), seed: maphash.MakeSeed()}
	var total int64
	for bucket, n := range lookups {
		if n >= minLookups {
			total += n
			s.pending = append(s.pending, listing{firstPage(metaapi.Objects, bucket), n * rowsPerLookup})
		}
	}
	slices.SortFunc(s.pending, func(a, b listing) int { return bytes.Compare(a.next.Bucket[:], b.next.Bucket[:]) })

	size := max(min(total*rowsPerLookup, generousBytes), min(2*total, maxBytes), 1)
	s.bits = make([]byte, size)
	s.room = size * 8 / minBits
	return s
}

func firstPage(t metaapi.Table, bucket object.BucketID) metaapi.Range {
	return metaapi.Range{Table: t, Bucket: bucket, Limit: metaapi.MaxScanLimit}
}

// Filled reports whether Fill has nothing left to do.
func (s *Set) Filled() bool { return len(s.pending) == 0 || s.room <= 0 }

// Fill lists one page of rows into a set that is not Filled. It may be called again after an error.
func (s *Set) Fill(ctx context.Context) error {
	l := &s.pending[0]
	page, err := s.rows.Scan(ctx, l.next)
	if err != nil {
		s.failures++
		if s.failures%maxFailures == 0 {
			s.pending = s.pending[1:]
		}
		return err
	}

	s.failures = 0
	for i := range page.Entries {
		e := &page.Entries[i]
		s.add(l.next.Table, l.next.Bucket, e)
		l.next.FromKey, l.next.FromSub, l.next.FromExcluded = e.Key, e.Sub, true
	}

	l.rowsLeft -= int64(max(len(page.Entries), 1))
	switch {
	case l.rowsLeft <= 0, !page.More && l.next.Table == metaapi.Versions:
		s.pending = s.pending[1:]
	case !page.More:
		l.next = firstPage(metaapi.Versions, l.next.Bucket)
	}
	return nil
}

// add adds the version in a row, if it has block lists.
func (s *Set) add(t metaapi.Table, bucket object.BucketID, e *metaapi.Entry) {
	h, ok := versionIn(t, e)
	if !ok || !h.Blocks && !h.Manifests {
		return
	}

	// A head does not name its block lists, and some versions outlive one: an unused part of a
	// multipart upload, or the plaintext of a version that was encrypted later. These ambiguous
	// versions take turns in being looked up.
	ambiguous := h.Manifests || h.Seal != (record.SealID{}) && (h.Named || t == metaapi.Versions)
	if ambiguous && (int64(h.Version[7])+s.day)%recheckDays == 0 {
		return
	}

	s.room--
	for _, bit := range s.positions(version{bucket, e.Key, h.Version}) {
		s.bits[bit/8] |= 1 << (bit % 8)
	}
}

// versionIn decodes the head of an object row or content row. A corrupt row is left to the lookup.
func versionIn(t metaapi.Table, e *metaapi.Entry) (record.ObjectHead, bool) {
	encoded := e.Head
	if t == metaapi.Versions {
		_, rest, err := record.ParseVersionsHead(e.Head)
		if err != nil || !record.IsContentSub(e.Sub) {
			return record.ObjectHead{}, false
		}
		encoded = rest
	}

	h, err := record.DecodeObjectHead(encoded)
	return h, err == nil
}

// Has reports whether the version of a block list was probably listed. A nil set is empty.
func (s *Set) Has(o blockapi.Owner) bool {
	if s == nil {
		return false
	}

	for _, bit := range s.positions(version{o.Bucket, o.Key, o.Version}) {
		if s.bits[bit/8]&(1<<(bit%8)) == 0 {
			return false
		}
	}
	return true
}

// version is an element of the filter.
type version struct {
	bucket  object.BucketID
	key     string
	content object.VersionID
}

// positions returns the filter's bits for a version, by double hashing.
func (s *Set) positions(v version) (bits [hashes]uint64) {
	sum := maphash.Comparable(s.seed, v)
	stride := maphash.Comparable(s.seed, sum)
	for i := range bits {
		bits[i] = (sum + uint64(i)*stride) % (8 * uint64(len(s.bits)))
	}
	return bits
}
