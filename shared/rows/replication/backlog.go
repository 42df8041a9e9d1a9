package replication

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// Read decodes the Change in an outbox entry. Errors: Corrupt.
func Read(e *outbox.Entry) (c Change, err error) {
	err = fault.Wrap(fault.Corrupt, json.Unmarshal(e.Change, &c), "a change of %q", e.Key)
	return c, err
}

// maxReasonBytes limits the stored length of an error message from another store.
const maxReasonBytes = 400

// Refuse records that a change could not be replicated. The new record replaces the record of an
// earlier failure of the same change.
func (r Route) Refuse(ctx context.Context, key string, c Change, reason string) error {
	c.Reason = strings.ToValidUTF8(reason[:min(len(reason), maxReasonBytes)], "")
	note, err := outbox.Leave(refusedReader(r.Target), 0, &c)
	if err != nil {
		return err
	}
	at := metaapi.RowKey{Table: metaapi.Table(note.List), Bucket: r.Bucket, Key: key, Sub: r.RefusalSub(&c)}
	_, err = r.Rows.Put(ctx, at, &metaapi.Value{Head: note.Text, Count: 1, Bytes: int64(len(note.Text))})
	return err
}

// RefusalSub returns the sub-key of the row that records that c could not be replicated.
func (r Route) RefusalSub(c *Change) string {
	sub := r.Target + ":" + c.Version + ":" + string(c.Kind)
	if c.Ahead {
		return sub + ":ahead"
	}
	return sub
}

// Backlog summarizes the changes in an outbox.
type Backlog struct {
	Changes, Bytes int64
	// Ahead counts the changes that were not replicated because the target has newer data.
	Ahead int64
	// Oldest is the time of the oldest change.
	Oldest time.Time
	// Estimated means that the outbox was too large to read completely, so Bytes and Oldest are based
	// on only a part of the outbox.
	Estimated bool
	// First holds the first few changes, in key order.
	First []Listed
}

// Listed is a change together with its object key.
type Listed struct {
	Key string
	Change
}

const (
	// countedPages is the maximum number of outbox pages that Count reads. The constant `listed` is
	// the maximum length of Backlog.First.
	countedPages = 20
	listed       = 100
)

// Count reads an outbox and returns its summary.
func Count(ctx context.Context, q *outbox.Queue) (b Backlog, err error) {
	pages := 0
	whole, err := walk(ctx, q, "", func(page []outbox.Entry) (bool, error) {
		for i := range page {
			c, err := Read(&page[i])
			if err != nil {
				return false, err
			}

			b.Changes, b.Bytes = b.Changes+1, b.Bytes+c.Bytes()
			if c.Ahead {
				b.Ahead++
			}
			if b.Oldest.IsZero() || c.Time.Before(b.Oldest) {
				b.Oldest = c.Time
			}
			if len(b.First) < listed {
				b.First = append(b.First, Listed{page[i].Key, c})
			}
		}
		pages++
		return pages < countedPages, nil
	})
	if err != nil || whole {
		return b, err
	}

	all, err := q.Waiting(ctx)
	b.Estimated = true
	if b.Changes > 0 && all.Count > b.Changes {
		b.Changes, b.Bytes = all.Count, int64(float64(b.Bytes)/float64(b.Changes)*float64(all.Count))
	}
	return b, err
}

// walk calls visit for each page of an outbox, or of one object's changes unless the key is empty,
// until visit returns false. It reports whether it reached the end.
func walk(ctx context.Context, q *outbox.Queue, key string, visit func([]outbox.Entry) (more bool, err error)) (whole bool, err error) {
	from := metaapi.Range{Table: metaapi.OutboxOf(q.Reader), Bucket: q.Bucket, Key: key, Limit: metaapi.MaxScanLimit}
	for {
		page, err := q.Rows.Scan(ctx, from)
		if err != nil {
			return false, err
		}

		var own []outbox.Entry
		for _, e := range page.Entries {
			var n outbox.Note
			if json.Unmarshal(e.Head, &n) == nil && n.For == q.Reader {
				own = append(own, outbox.Entry{Key: e.Key, Sub: e.Sub, Change: n.Change})
			}
			from.FromKey, from.FromSub, from.FromExcluded = e.Key, e.Sub, true
		}

		if more, err := visit(own); err != nil || !more || !page.More {
			return !page.More, err
		}
	}
}

// Forget deletes all rows of a target that has been removed.
func (r Route) Forget(ctx context.Context) error {
	for _, q := range []*outbox.Queue{r.Waiting(), r.Refused()} {
		if _, err := walk(ctx, q, "", func(page []outbox.Entry) (bool, error) { return true, q.Take(ctx, page) }); err != nil {
			return err
		}
	}
	if err := r.PruneErasures(ctx, func(all []Listed) ([]Listed, error) { return all, nil }); err != nil {
		return err
	}
	_, err := r.Rows.Put(ctx, r.stateKey(), nil)
	return err
}

// Status is the replication status of one target.
type Status struct {
	State
	Waiting, Refused Backlog
	// Gap is the time since which changes were dropped because the outbox was full. Gap is zero if no
	// changes were dropped.
	Gap time.Time
	// Uncompared is the number of bytes in the bucket that the pending comparison with the target
	// bucket has not examined yet.
	Uncompared int64
	// Pending means that a comparison of the source and target buckets is running or due.
	Pending bool
}

// Behind returns the replication lag: the age of the oldest pending or dropped change.
func (s *Status) Behind(now time.Time) (age time.Duration) {
	for _, since := range []time.Time{s.Waiting.Oldest, s.Gap} {
		if !since.IsZero() {
			age = max(age, now.Sub(since))
		}
	}
	return age
}

// Status reads the target's replication status. The parameter `round` is the number of bucket
// comparisons that have been requested (catalog.Remote.Round).
func (r Route) Status(ctx context.Context, round uint64) (s Status, err error) {
	// Read the replication rows in the order in which a change moves through them, so that a change
	// that moves concurrently is not missed.
	gap, err := r.Waiting().Gap(ctx)
	s.Gap = gap.Since
	if err != nil {
		return s, err
	}
	if s.Waiting, err = Count(ctx, r.Waiting()); err != nil {
		return s, err
	}
	if s.State, err = r.State(ctx); err != nil {
		return s, err
	}

	if s.Refused, err = Count(ctx, r.Refused()); err != nil {
		return s, err
	}
	if s.Waiting.Estimated && !s.CaughtUp.IsZero() && s.CaughtUp.Before(s.Waiting.Oldest) {
		s.Waiting.Oldest = s.CaughtUp
	}

	s.Pending = s.Comparing != nil || s.Compared == nil || s.Compared.Round != round || s.Compared.Mode != s.Mode
	if !s.Pending {
		return s, nil
	}

	for _, table := range []metaapi.Table{metaapi.Objects, metaapi.Versions} {
		held, err := r.Rows.Counters(ctx, table, r.Bucket)
		if err != nil {
			return s, err
		}
		s.Uncompared += held.Bytes
	}

	if c := s.Comparing; c != nil && c.Round == round {
		s.Uncompared = max(0, s.Uncompared-c.Bytes)
	}
	return s, nil
}
