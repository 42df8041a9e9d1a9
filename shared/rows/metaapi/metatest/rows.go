// Package metatest holds what tests of and around the metadata service share:
// an in-memory Rows, an in-memory Replica, and the conformance suites that
// every implementation of the two passes.
package metatest

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Rows is an in-memory metaapi.Rows: one map under one lock.
type Rows struct {
	mu   sync.Mutex
	rows map[metaapi.RowKey]metaapi.Row // guarded by mu; live rows only
	time int64                          // guarded by mu; of the last tag
}

// NewRows returns an empty table.
func NewRows() *Rows { return &Rows{rows: map[metaapi.RowKey]metaapi.Row{}} }

// Get implements metaapi.Rows.
func (r *Rows) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	if err := ctx.Err(); err != nil {
		return metaapi.Row{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rows[key], nil
}

// ReplicateFully implements metaapi.Rows, for its single replica.
func (r *Rows) ReplicateFully(ctx context.Context, _ metaapi.RowKey) error { return ctx.Err() }

// Put implements metaapi.Rows.
func (r *Rows) Put(ctx context.Context, key metaapi.RowKey, value *metaapi.Value) (metaapi.Written, error) {
	if err := ctx.Err(); err != nil {
		return metaapi.Written{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.writeNoted(ctx, key, value), nil
}

// writeNoted is write with the notes that ctx wants. Called with mu held.
func (r *Rows) writeNoted(ctx context.Context, key metaapi.RowKey, value *metaapi.Value) metaapi.Written {
	w := r.write(key, value)
	if notes := metaapi.NotesOf(ctx); notes != nil && key.Table == metaapi.Objects {
		for _, n := range notes(value) {
			r.write(metaapi.NoteRow(key, w.Tag, n))
		}
	}
	return w
}

// Update implements metaapi.Rows.
func (r *Rows) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	for {
		old, err := r.Get(ctx, key)
		if err != nil {
			return metaapi.Written{}, err
		}
		value, err := decide(old)
		if err != nil {
			return metaapi.Written{}, err
		}
		if w, ok := r.swap(ctx, key, old, value); ok {
			return w, nil
		}
	}
}

// swap writes a row that still is as it was.
func (r *Rows) swap(ctx context.Context, key metaapi.RowKey, old metaapi.Row, value *metaapi.Value) (w metaapi.Written, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rows[key].Tag != old.Tag {
		return w, false
	}
	return r.writeNoted(ctx, key, value), true
}

// write runs under the lock.
func (r *Rows) write(key metaapi.RowKey, value *metaapi.Value) metaapi.Written {
	old := r.rows[key]
	r.time++
	w := metaapi.Written{Tag: register.Tag{Time: r.time, Node: 1}}
	if old.Value != nil {
		w.Replaced = [][]byte{old.Value.Head}
		w.Settled = w.Replaced
	}
	if value == nil {
		delete(r.rows, key)
		return w
	}
	v := *value
	v.Head = append([]byte(nil), v.Head...)
	v.Body = append([]byte(nil), v.Body...)
	r.rows[key] = metaapi.Row{Tag: w.Tag, Op: w.Tag, Value: &v}
	return w
}

// GetMany implements metaapi.Rows.
func (r *Rows) GetMany(ctx context.Context, keys []metaapi.RowKey) []metaapi.Got {
	return GetMany(ctx, r, keys)
}

// UpdateMany implements metaapi.Rows.
func (r *Rows) UpdateMany(ctx context.Context, changes []metaapi.Change) []metaapi.Changed {
	return UpdateMany(ctx, r, changes)
}

// GetMany is that of tables which read one row after the other.
func GetMany(ctx context.Context, t metaapi.Rows, keys []metaapi.RowKey) []metaapi.Got {
	all := make([]metaapi.Got, len(keys))
	for i, k := range keys {
		all[i].Row, all[i].Err = t.Get(ctx, k)
	}
	return all
}

// UpdateMany is that of tables which change one row after the other.
func UpdateMany(ctx context.Context, t metaapi.Rows, changes []metaapi.Change) []metaapi.Changed {
	all := make([]metaapi.Changed, len(changes))
	seen := map[metaapi.RowKey]bool{}
	for i, c := range changes {
		if seen[c.Key] {
			all[i].Err = fault.New(fault.Invalid, "a row is changed twice at once")
			continue
		}
		seen[c.Key] = true
		all[i].Written, all[i].Err = c.Apply(ctx, t)
	}
	return all
}

// Scan implements metaapi.Rows.
func (r *Rows) Scan(ctx context.Context, q metaapi.Range) (metaapi.Page, error) {
	if err := ctx.Err(); err != nil {
		return metaapi.Page{}, err
	}
	if q.Limit < 1 || q.Limit > 1000 {
		return metaapi.Page{}, fault.New(fault.Invalid, "scan limit %d", q.Limit)
	}
	fromKey, fromSub, ok := q.Start()
	if !ok {
		return metaapi.Page{}, nil
	}
	var page metaapi.Page
	last := ""
	for _, k := range r.keys(q) {
		if k.Key < fromKey || k.Key == fromKey && k.Sub < fromSub {
			continue
		}
		prefix, folds := metaapi.CommonPrefix(k.Key, q.Prefix, q.Delimiter)
		if folds && prefix == last {
			continue
		}
		if len(page.Entries) == q.Limit {
			page.More = true
			break
		}
		if folds {
			last = prefix
			page.Entries = append(page.Entries, metaapi.Entry{Key: prefix, Prefix: true})
			continue
		}
		row, err := r.Get(ctx, k)
		if err != nil {
			return metaapi.Page{}, err
		}
		if row.Value != nil {
			page.Entries = append(page.Entries, metaapi.Entry{Key: k.Key, Sub: k.Sub, Head: row.Value.Head})
		}
	}
	return page, nil
}

// keys returns the keys of live rows in q's table, bucket and prefix, in order.
func (r *Rows) keys(q metaapi.Range) []metaapi.RowKey {
	r.mu.Lock()
	defer r.mu.Unlock()
	var keys []metaapi.RowKey
	for k, row := range r.rows {
		if k.Table == q.Table && k.Bucket == q.Bucket && strings.HasPrefix(k.Key, q.Prefix) &&
			(q.Key == "" || k.Key == q.Key) && !(q.Current && metaapi.Hides(k.Table, row.Value.Head)) {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b metaapi.RowKey) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Sub, b.Sub)) })
	return keys
}

// Counters implements metaapi.Rows.
func (r *Rows) Counters(ctx context.Context, t metaapi.Table, b object.BucketID) (metaapi.Counters, error) {
	if err := ctx.Err(); err != nil {
		return metaapi.Counters{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var sum metaapi.Counters
	for k, row := range r.rows {
		if k.Bucket == b || b.IsZero() {
			sum = sum.Plus(counted(k, row.Value, t))
		}
	}
	return sum, nil
}

// counted is what a row adds to the counters of a table.
func counted(k metaapi.RowKey, v *metaapi.Value, t metaapi.Table) (c metaapi.Counters) {
	if k.Table == t {
		c = metaapi.Counters{Count: v.Count, Bytes: v.Bytes}
	}
	if k.Table == metaapi.Objects && t == metaapi.Versions {
		if past, _, err := metaapi.ParsePast(v.Head); err == nil {
			c = c.Plus(past.Counters)
		}
	}
	return c
}
