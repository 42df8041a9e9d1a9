package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/klauspost/compress/snappy"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// Log is one of the two audit logs, or a part of the request record, which has the same format.
type Log string

// The names of the logs are part of the stored format.
const (
	Changes  Log = "audit-changes"
	Requests Log = "audit-requests"
)

// Logs lists both audit logs.
var Logs = []Log{Changes, Requests}

// Bucket returns the pseudo bucket id under which the log's rows are stored.
func (l Log) Bucket() object.BucketID { return metaapi.LogBucket(string(l)) }

// LogAt returns the audit log that is stored under a pseudo bucket id, and whether the id belongs
// to an audit log.
func LogAt(id object.BucketID) (Log, bool) {
	i := slices.IndexFunc(Logs, func(l Log) bool { return l.Bucket() == id })
	return Logs[max(i, 0)], i >= 0
}

func (l Log) row(key string) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Logs, Bucket: l.Bucket(), Key: key}
}

// Queue returns the outbox that lists the log pages that have yet to be delivered to a target. Each
// outbox entry has the same key as the page that it refers to.
func (l Log) Queue(rows metaapi.Rows, target string) *outbox.Queue {
	return &outbox.Queue{Rows: rows, Bucket: l.Bucket(), Reader: "audit:" + target}
}

const (
	// pageBytes is the size at which a page of audit entries is closed and a new page begins.
	pageBytes = 256 << 10
	// pageSpan is the maximum time between the oldest and the newest entry of a page.
	pageSpan = time.Minute
	// maxPageBytes bounds the decompressed size of a page of audit entries. The bound allows for
	// pageBytes plus the largest entry.
	maxPageBytes = 4 << 20
	// timeDigits is the number of hex digits that encode the time at the start of a page's key.
	timeDigits = 16
)

// Page is a batch of entries from one process, stored in one row.
type Page struct {
	// Key is the key of the page's row, and begins with the time of the page's newest entry.
	Key string `json:"key"`
	// Lines holds the entries, one line of JSON each.
	Lines []byte `json:"lines"`
}

// head is the part of a page's row that listings return. It is a stored format.
type head struct {
	Bytes int64 `json:"bytes"`
	// For lists the targets to which the page was queued for delivery.
	For []string `json:"for,omitempty"`
}

func keyAt(t time.Time) string {
	switch {
	case t.Year() < 1970:
		return ""
	case t.Year() > 2200: // UnixNano overflows in 2262
		return "g"
	}
	return fmt.Sprintf("%0*x", timeDigits, t.UnixNano())
}

func timeOf(key string) time.Time {
	nanos, _ := strconv.ParseInt(key[:min(len(key), timeDigits)], 16, 64)
	return time.Unix(0, nanos).UTC()
}

// store writes a page of audit entries, and then queues the page in the outbox of each target.
// store is idempotent.
func (l Log) store(ctx context.Context, rows metaapi.Rows, p Page, targets []string) error {
	body := snappy.Encode(nil, p.Lines)
	entries := int64(bytes.Count(p.Lines, []byte("\n")))
	h, err := json.Marshal(head{Bytes: int64(len(body)), For: targets})
	if err != nil {
		return err
	}
	if _, err := rows.Put(ctx, l.row(p.Key), &metaapi.Value{Head: h, Body: body, Count: entries, Bytes: int64(len(body))}); err != nil {
		return err
	}

	for _, name := range targets {
		q := l.Queue(rows, name)
		note, err := outbox.Leave(q.Reader, 0, map[string]time.Time{"time": timeOf(p.Key)})
		if err != nil {
			return err
		}
		at := metaapi.RowKey{Table: metaapi.OutboxOf(q.Reader), Bucket: q.Bucket, Key: p.Key, Sub: name}
		if _, err := rows.Put(ctx, at, &metaapi.Value{Head: note.Text, Count: entries, Bytes: int64(len(note.Text))}); err != nil {
			return err
		}
	}
	return nil
}

// Page reads the entries of a page. It returns no entries if the page has been pruned.
func (l Log) Page(ctx context.Context, rows metaapi.Rows, key string) ([]Entry, error) {
	row, err := rows.Get(ctx, l.row(key))
	if err != nil {
		return nil, err
	}
	return entriesOf(row.Value)
}

func entriesOf(v *metaapi.Value) ([]Entry, error) {
	lines, err := linesOf(v)
	if err != nil {
		return nil, err
	}
	return decode(lines, "")
}

// linesOf decompresses the JSON lines of a page's row, which is nil if the page has been pruned.
func linesOf(v *metaapi.Value) ([]byte, error) {
	if v == nil {
		return nil, nil
	}
	if n, err := snappy.DecodedLen(v.Body); err != nil || n > maxPageBytes {
		return nil, fault.New(fault.Corrupt, "a page of the audit log is damaged")
	}

	lines, err := snappy.Decode(nil, v.Body)
	return lines, fault.Wrap(fault.Corrupt, err, "a page of the audit log")
}

// decode parses JSON lines. Given a request id, it skips the lines that cannot match it.
func decode(lines []byte, id string) (all []Entry, err error) {
	for line := range bytes.Lines(lines) {
		if !bytes.Contains(line, []byte(id)) && !bytes.Contains(line, []byte(OperationLost)) {
			continue
		}
		var e Entry
		d := json.NewDecoder(bytes.NewReader(line))
		d.UseNumber() // a float64 would round large settings
		err = errors.Join(err, d.Decode(&e))
		all = append(all, e)
	}
	return all, fault.Wrap(fault.Corrupt, err, "a page of the audit log")
}

const (
	// Read fetches pagesAtOnce pages per batch, and at most pagesPerRead pages per call.
	pagesAtOnce, pagesPerRead = 16, 256
	// entriesPerRead is the number of matching entries after which Read stops at the end of the
	// current page.
	entriesPerRead = 1000
)

// Read returns the entries that match f, oldest first, from a bounded number of pages that follow
// the given page key. The result `next` is the page key to pass to the following call, and is empty
// at the end of the log. A call may return no entries although more entries follow.
func (l Log) Read(ctx context.Context, rows metaapi.Rows, f Filter, after string) (found []Entry, next string, err error) {
	listed, err := rows.Scan(ctx, metaapi.Range{
		Table: metaapi.Logs, Bucket: l.Bucket(), FromKey: max(after, keyAt(f.Since)), FromExcluded: after != "", Limit: pagesPerRead,
	})
	if err != nil {
		return nil, "", err
	}

	var keys []metaapi.RowKey
	for _, p := range listed.Entries {
		if !f.Until.IsZero() && timeOf(p.Key).After(f.Until.Add(pageSpan)) {
			listed.More = false
			break
		}
		keys = append(keys, l.row(p.Key))
	}

	for read := 0; read < len(keys) && len(found) < entriesPerRead; {
		for _, got := range rows.GetMany(ctx, keys[read:min(read+pagesAtOnce, len(keys))]) {
			if len(found) >= entriesPerRead {
				break
			}

			entries, err := entriesOf(got.Value)
			if err = errors.Join(got.Err, err); err != nil {
				return nil, "", err
			}

			for i := range entries {
				if f.Selects(&entries[i]) {
					found = append(found, entries[i])
				}
			}

			next, read = keys[read].Key, read+1
			if read == len(keys) && !listed.More {
				next = ""
			}
		}
	}
	slices.SortStableFunc(found, func(a, b Entry) int { return a.Time.Compare(b.Time) })
	return found, next, nil
}

// Prune deletes the pages that are older than the given time. It then deletes the oldest pages
// until each replica of the log is within the given size in bytes. It returns the targets that had
// not yet received some of the deleted pages.
func (l Log) Prune(ctx context.Context, rows metaapi.Rows, before time.Time, most int64) (missed []string, err error) {
	size, err := rows.Counters(ctx, metaapi.Logs, l.Bucket())
	for from := ""; err == nil && size.Count > 0; {
		var listed metaapi.Page
		listed, err = rows.Scan(ctx, metaapi.Range{Table: metaapi.Logs, Bucket: l.Bucket(), FromKey: from, FromExcluded: from != "", Limit: pagesPerRead})
		var pages []metaapi.RowKey
		notes := map[string][]metaapi.RowKey{}
		for _, p := range listed.Entries {
			if p.Key >= keyAt(before) && size.Bytes <= most {
				break
			}
			var h head
			_ = json.Unmarshal(p.Head, &h) // a page with a corrupt head is deleted too
			size.Bytes, from, pages = size.Bytes-h.Bytes, p.Key, append(pages, l.row(p.Key))
			for _, name := range h.For {
				notes[name] = append(notes[name], metaapi.RowKey{Table: metaapi.OutboxOf(l.Queue(rows, name).Reader), Bucket: l.Bucket(), Key: p.Key, Sub: name})
			}
		}

		for name, keys := range notes { // delete the outbox entries first, because only the pages record their targets
			n, failed := metaapi.Remove(ctx, rows, keys)
			err = errors.Join(err, failed)
			if n > 0 && !slices.Contains(missed, name) {
				missed = append(missed, name)
			}
		}

		if err == nil {
			_, err = metaapi.Remove(ctx, rows, pages)
		}
		if !listed.More || len(pages) < len(listed.Entries) {
			break
		}
	}
	return missed, err
}
