// Package outbox implements a transactional outbox for changes of objects. A writer stores outbox
// records, called notes, together with its write (see metaapi.Scope.Notes). A reader is a consumer of
// the outbox, such as a notification or replication target. The writer stores either one record in
// each reader's private outbox, or a single record in an outbox that all readers share (see
// Common). A reader deletes an outbox record after processing it. Outbox records survive process
// crashes, node failures and layout changes, so a reader receives each acknowledged change at least
// once, and receives the changes of one object in order.
//
// docs/adr/0038 gives the reasons for this design, and docs/internals/protocol.md explains the guarantees.
package outbox

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"hash/fnv"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Note is the stored form of a change in a reader's private outbox.
type Note struct {
	// For names the reader, because several readers may share an outbox table.
	For string `json:"for"`
	// Change describes the change, in a format that the writer and the reader agree on.
	Change json.RawMessage `json:"change"`
	// Terms holds the reader-specific data of a change that was moved here from the shared outbox.
	// See Entry.Terms.
	Terms string `json:"terms,omitempty"`
}

// Leave returns an outbox record for one reader. If a write consists of several changes, n is the
// index of the given change.
func Leave(reader string, n int, change any) (register.Note, error) {
	c, err := json.Marshal(change)
	if err != nil {
		return register.Note{}, fault.Wrap(fault.Internal, err, "encode a change")
	}
	text, err := encode(Note{For: reader, Change: c})
	return register.Note{List: uint8(metaapi.OutboxOf(reader)), Name: noteName(reader, n), Text: text}, err
}

func encode(n Note) ([]byte, error) {
	text, err := json.Marshal(n)
	return text, fault.Wrap(fault.Internal, err, "encode a note")
}

// nameBytes is the length of the result of noteName.
const nameBytes = 6

// noteName returns the suffix of an outbox row's sub-key: a hash of the reader's name, followed by
// n. The suffix distinguishes readers that share an outbox table, and orders the changes of a
// single write. The suffix is part of the stored format.
func noteName(reader string, n int) string {
	h := fnv.New32a()
	_, _ = h.Write([]byte(reader)) // never fails
	var b [nameBytes]byte
	binary.BigEndian.PutUint32(b[:], h.Sum32())
	binary.BigEndian.PutUint16(b[4:], uint16(n))
	return string(b[:])
}

// Entry is a pending change of an object.
type Entry struct {
	// Key is the object key. Sub is the row's sub-key, which orders the changes of one object.
	Key, Sub string
	Change   json.RawMessage
	// Terms is the reader-specific part of a change in the shared outbox, in UTF-8. Terms is empty
	// for a change that was written for a single reader.
	Terms string
}

// Queue is one reader's outbox for one bucket. It is safe for concurrent use.
type Queue struct {
	Rows   metaapi.Rows
	Bucket object.BucketID
	Reader string
	// Common means that the reader may also have changes in the outbox that all readers share.
	Common bool
}

func (q *Queue) table() metaapi.Table { return metaapi.OutboxOf(q.Reader) }

func (q *Queue) row(key, sub string) metaapi.RowKey {
	return metaapi.RowKey{Table: q.table(), Bucket: q.Bucket, Key: key, Sub: sub}
}

func (q *Queue) from(key string) metaapi.Range {
	return metaapi.Range{Table: q.table(), Bucket: q.Bucket, FromKey: key, Limit: pageRows}
}

// pageRows is the number of rows per scan.
const pageRows = metaapi.MaxScanLimit

// Batch is one page of pending changes.
type Batch struct {
	Entries []Entry
	// Next is the key at which the next page starts. It is empty after the last page.
	Next string
	// Gap means that changes were dropped. See Queue.Gap.
	Gap bool
}

// Next returns a page of pending changes, starting at the given key. Each returned change is
// preceded by all pending changes of the same object that were acknowledged before that change
// began.
//
// An earlier change may still be in the shared outbox, and may move to the reader's private outbox
// at any time. Next therefore scans the shared outbox between its two scans of the private outbox,
// so that at least one scan finds the earlier change.
func (q *Queue) Next(ctx context.Context, from string) (b Batch, err error) {
	var unsorted map[string]string
	rows, next, err := listTwice(ctx, q.Rows, q.from(from), func(first []metaapi.Entry) (err error) {
		if q.Common {
			unsorted, err = q.firstUnsorted(ctx, first)
		}
		return err
	})
	if err != nil {
		return b, err
	}

	for _, e := range rows {
		if e.Sub == gapSub {
			b.Gap = true
			continue
		}
		if sub, ok := unsorted[e.Key]; ok && sub <= e.Sub {
			continue
		}

		var n Note
		if err := json.Unmarshal(e.Head, &n); err != nil {
			return b, fault.Wrap(fault.Corrupt, err, "decode an outbox entry of %q", e.Key)
		}
		if n.For == q.Reader {
			b.Entries = append(b.Entries, Entry{Key: e.Key, Sub: e.Sub, Change: n.Change, Terms: n.Terms})
		}
	}
	b.Next = next
	return b, nil
}

// listTwice returns a page of outbox rows in which each change is preceded by all earlier changes
// of the same object. It also returns the key of the next page. The optional callback is called
// with the result of the first scan before the second scan starts.
//
// A single scan is not a snapshot: the scan can miss a change that is written concurrently, and
// still see a later change of the same object. The second scan includes every predecessor of the
// changes in the first scan. listTwice therefore returns the second scan, cut off for each object
// at the last change that the first scan saw.
func listTwice(ctx context.Context, rows metaapi.Rows, r metaapi.Range, between func([]metaapi.Entry) error) (inOrder []metaapi.Entry, next string, err error) {
	first, err := rows.Scan(ctx, r)
	if err != nil || len(first.Entries) == 0 {
		return nil, "", err
	}
	if between != nil {
		if err := between(first.Entries); err != nil {
			return nil, "", err
		}
	}

	second, err := rows.Scan(ctx, r)
	if err != nil {
		return nil, "", err
	}
	if first.More || second.More {
		next = nextKey(r.FromKey, second.Entries)
	}
	return ordered(first.Entries, second.Entries), next, nil
}

// ordered returns the entries of the second scan that do not sort after the first scan's last entry
// with the same key. Both slices must be sorted by key and sub-key.
func ordered(first, second []metaapi.Entry) (inOrder []metaapi.Entry) {
	last := make(map[string]string, len(first)) // by key
	for i := range first {
		last[first[i].Key] = first[i].Sub
	}
	for i := range second {
		if until, ok := last[second[i].Key]; ok && second[i].Sub <= until {
			inOrder = append(inOrder, second[i])
		}
	}
	return inOrder
}

// nextKey returns the key at which the next page starts. The next page starts at the key of the
// last row, because that row's object may have more changes. If one object fills the whole page,
// the next page starts after that object.
func nextKey(from string, page []metaapi.Entry) string {
	if len(page) == 0 {
		return ""
	}
	if last := page[len(page)-1].Key; last != from {
		return last
	}
	return from + "\x00"
}

// Take deletes delivered entries. A row key always refers to the same change, so the rows are
// deleted without being read first.
func (q *Queue) Take(ctx context.Context, done []Entry) error {
	deletions := make([]metaapi.Change, len(done))
	for i, e := range done {
		deletions[i] = metaapi.Change{Key: q.row(e.Key, e.Sub), Blind: true}
	}
	return updateAll(ctx, q.Rows, deletions)
}

// Waiting returns the number and total size of the pending changes in the reader's private outbox.
// Readers that share an outbox table are counted together.
func (q *Queue) Waiting(ctx context.Context) (metaapi.Counters, error) {
	return q.Rows.Counters(ctx, q.table(), q.Bucket)
}
