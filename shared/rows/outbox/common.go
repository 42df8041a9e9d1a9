package outbox

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// A change for several readers is stored as a single record (note) in the common outbox, which all
// readers of a bucket share. Common.Sort offers the change to each reader, copies the change to the
// private outbox of every reader that did not accept it, and then deletes the change from the
// common outbox. Changes thus move only from the common outbox to the private outboxes, and an
// undelivered change is always in the common outbox, in the reader's private outbox, or in both.

// Reader is one recipient of a change in the shared outbox.
type Reader struct {
	Name string
	// Terms holds data that applies only to this reader. See Entry.Terms.
	Terms string
}

// LeaveCommon returns a single outbox record for several readers. The change is encoded as JSON,
// and n is the index of the change within its write.
func LeaveCommon(readers []Reader, n int, change []byte) register.Note {
	return register.Note{List: uint8(metaapi.CommonOutbox), Name: noteName(allReaders, n), Text: encodeCommon(readers, change)}
}

// encodeCommon encodes the row content of a record in the shared outbox. The encoding is a stored
// format.
func encodeCommon(readers []Reader, change []byte) []byte {
	size := 1 + len(change)
	for _, r := range readers {
		size += 2 + len(r.Name) + len(r.Terms)
	}
	b := binary.AppendUvarint(make([]byte, 0, size), uint64(len(readers)))
	for _, r := range readers {
		b = append(binary.AppendUvarint(b, uint64(len(r.Name))), r.Name...)
		b = append(binary.AppendUvarint(b, uint64(len(r.Terms))), r.Terms...)
	}
	return append(b, change...)
}

// decodeCommon is the inverse of encodeCommon. The object key is used only in error messages.
// Errors: Corrupt.
func decodeCommon(key string, head []byte) (readers []Reader, change []byte, err error) {
	count, at := binary.Uvarint(head)
	whole, text := at > 0 && count <= uint64(len(head)), string(head)
	next := func() string {
		length, n := binary.Uvarint(head[at:])
		if whole = whole && n > 0 && length <= uint64(len(head)-at-n); !whole {
			return ""
		}
		at += n + int(length)
		return text[at-int(length) : at]
	}

	for ; whole && count > 0; count-- {
		readers = append(slices.Grow(readers, int(count)), Reader{Name: next(), Terms: next()})
	}
	if !whole {
		return nil, nil, fault.New(fault.Corrupt, "a common outbox entry of %q is truncated", key)
	}
	return readers, head[at:], nil
}

// subFor converts the sub-key of an outbox row to the sub-key that the same change has in the given
// reader's private outbox.
func subFor(reader, sub string) string {
	at := len(sub) - nameBytes
	return sub[:at] + noteName(reader, int(sub[at+4])<<8|int(sub[at+5]))
}

// byReader decodes rows of the shared outbox and groups the resulting entries by reader.
func byReader(rows []metaapi.Entry) (map[string][]Entry, error) {
	all := map[string][]Entry{}
	for i, row := range rows {
		readers, change, err := decodeCommon(row.Key, row.Head)
		if err == nil && len(row.Sub) < nameBytes {
			err = fault.New(fault.Corrupt, "a common outbox entry of %q has no name", row.Key)
		}
		if err != nil {
			return nil, err
		}

		for _, r := range readers {
			entries := all[r.Name]
			if entries == nil {
				entries = make([]Entry, 0, len(rows)-i)
			}
			all[r.Name] = append(entries, Entry{Key: row.Key, Sub: subFor(r.Name, row.Sub), Change: change, Terms: r.Terms})
		}
	}
	return all, nil
}

// Common is the outbox that all readers of a bucket share. It is safe for concurrent use, but
// concurrent calls of Sort deliver duplicates.
type Common struct {
	Rows   metaapi.Rows
	Bucket object.BucketID
}

// Offer delivers changes to a reader and returns the changes that were not delivered. The function
// may deliver only changes that Queue.Free returns, and must keep the order of each object's
// changes.
type Offer func(ctx context.Context, reader string, changes []Entry) (left []Entry)

// writeTimeout bounds the outbox updates that follow the delivery of changes from the shared
// outbox. These updates continue during shutdown, to avoid duplicate deliveries.
const writeTimeout = 10 * time.Second

// Sort distributes and deletes one page of the shared outbox, starting at the given key. It calls
// the Offer function concurrently for the different readers. It returns the number of distributed
// outbox records and the key of the next page, which is empty after the last page.
func (c Common) Sort(ctx context.Context, from string, offer Offer) (sorted int, next string, err error) {
	rows, next, err := listTwice(ctx, c.Rows, c.from(from), nil)
	if err != nil {
		return 0, "", err
	}

	all, err := byReader(rows)
	if err != nil {
		return 0, "", err
	}

	var offering sync.WaitGroup
	failures := make(chan error, len(all))
	for reader, changes := range all {
		offering.Go(func() {
			q := Queue{Rows: c.Rows, Bucket: c.Bucket, Reader: reader}
			failures <- q.putEntries(ctx, offer(ctx, reader, changes))
		})
	}
	offering.Wait()
	for range all {
		if err := <-failures; err != nil {
			return 0, "", err
		}
	}

	deletions := make([]metaapi.Change, len(rows))
	for i, row := range rows {
		deletions[i] = metaapi.Change{Key: c.row(row.Key, row.Sub), Blind: true}
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	return len(rows), next, updateAll(ctx, c.Rows, deletions)
}

func (c Common) from(key string) metaapi.Range {
	return metaapi.Range{Table: metaapi.CommonOutbox, Bucket: c.Bucket, FromKey: key, Limit: pageRows}
}

func (c Common) row(key, sub string) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.CommonOutbox, Bucket: c.Bucket, Key: key, Sub: sub}
}

func (q *Queue) common() Common { return Common{Rows: q.Rows, Bucket: q.Bucket} }

// putEntries copies entries from the shared outbox to the reader's private outbox.
func (q *Queue) putEntries(ctx context.Context, left []Entry) error {
	changes := make([]metaapi.Change, len(left))
	for i, e := range left {
		text, err := encode(Note{For: q.Reader, Change: e.Change, Terms: e.Terms})
		if err != nil {
			return err
		}
		changes[i] = metaapi.Change{Key: q.row(e.Key, e.Sub), Blind: true, Value: metaapi.NoteValue(text)}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	return updateAll(ctx, q.Rows, changes)
}

// Free returns the offered changes that can be delivered immediately, because their objects have no
// pending entries in the reader's private outbox. Free lists only one page of the private outbox,
// and omits the changes of all objects that sort after that page.
func (q *Queue) Free(ctx context.Context, offered []Entry) ([]Entry, error) {
	if len(offered) == 0 {
		return nil, nil
	}

	own, err := q.Rows.Scan(ctx, q.from(offered[0].Key))
	if err != nil {
		return nil, err
	}
	if len(own.Entries) == 0 {
		return offered, nil
	}

	waits := make(map[string]bool, len(own.Entries))
	for i := range own.Entries {
		waits[own.Entries[i].Key] = true
	}
	last := own.Entries[len(own.Entries)-1].Key
	return slices.DeleteFunc(slices.Clone(offered), func(e Entry) bool { return waits[e.Key] || own.More && e.Key > last }), nil
}

// firstUnsorted finds, for each object key in the given rows, the reader's earliest change of that
// object in the shared outbox. It returns the sub-keys of these changes by object key. The rows
// must be sorted by key.
func (q *Queue) firstUnsorted(ctx context.Context, rows []metaapi.Entry) (map[string]string, error) {
	first := map[string]string{}
	r := q.common().from(rows[0].Key)
	for {
		page, err := q.Rows.Scan(ctx, r)
		if err != nil {
			return nil, err
		}

		all, err := byReader(page.Entries)
		if err != nil {
			return nil, err
		}

		for _, e := range all[q.Reader] {
			if _, seen := first[e.Key]; !seen {
				first[e.Key] = e.Sub
			}
		}

		if !page.More {
			return first, nil
		}
		last := page.Entries[len(page.Entries)-1]
		i := slices.IndexFunc(rows, func(e metaapi.Entry) bool { return e.Key >= last.Key })
		if i < 0 {
			return first, nil
		}
		if r = q.common().from(rows[i].Key); r.FromKey == last.Key {
			r.FromSub, r.FromExcluded = last.Sub, true
		}
	}
}

// Unsorted returns the reader's changes in one page of the shared outbox, starting at the given
// key. The result is only for counting, display or Withdraw. The returned changes must not be
// delivered, because earlier changes of the same object may be missing.
func (q *Queue) Unsorted(ctx context.Context, from string) (b Batch, err error) {
	if !q.Common {
		return b, nil
	}
	page, err := q.Rows.Scan(ctx, q.common().from(from))
	if err != nil {
		return b, err
	}
	all, err := byReader(page.Entries)
	b.Entries = all[q.Reader]
	if page.More {
		b.Next = nextKey(from, page.Entries)
	}
	return b, err
}

// Backlog counts the reader's pending changes in its private outbox and in the shared outbox.
// Beyond the first page of the shared outbox, Backlog counts the changes for all readers.
func (q *Queue) Backlog(ctx context.Context) (int64, error) {
	own, err := q.Waiting(ctx)
	if err != nil {
		return 0, err
	}
	unsorted, err := q.Unsorted(ctx, "")
	if err != nil || unsorted.Next == "" {
		return own.Count + int64(len(unsorted.Entries)), err
	}
	common, err := q.Rows.Counters(ctx, metaapi.CommonOutbox, q.Bucket)
	return own.Count + int64(len(unsorted.Entries)) + max(0, common.Count-pageRows), err
}

// Withdraw removes the reader from the recipients of the given changes in the shared outbox. The
// changes must come from Unsorted.
func (q *Queue) Withdraw(ctx context.Context, unsorted []Entry) error {
	changes := make([]metaapi.Change, len(unsorted))
	for i, e := range unsorted {
		changes[i] = metaapi.Change{Key: q.common().row(e.Key, subFor(allReaders, e.Sub)), Decide: func(now metaapi.Row) (*metaapi.Value, error) {
			if now.Value == nil {
				return nil, errGone
			}
			readers, change, err := decodeCommon(e.Key, now.Value.Head)
			if readers = slices.DeleteFunc(readers, func(r Reader) bool { return r.Name == q.Reader }); len(readers) == 0 {
				return nil, err
			}
			return metaapi.NoteValue(encodeCommon(readers, change)), nil
		}}
	}
	return updateAll(ctx, q.Rows, changes)
}

// errGone aborts the update of a row that no longer exists.
var errGone = errors.New("the row is gone")

// updateAll applies the given row updates and returns the last error other than errGone.
func updateAll(ctx context.Context, rows metaapi.Rows, changes []metaapi.Change) (failed error) {
	for _, c := range rows.UpdateMany(ctx, changes) {
		if c.Err != nil && !errors.Is(c.Err, errGone) {
			failed = c.Err
		}
	}
	return failed
}
