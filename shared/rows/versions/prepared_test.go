package versions_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// watchedRows counts the operations on rows, and calls beforeUpdate before each conditional write.
type watchedRows struct {
	metaapi.Rows
	beforeUpdate func(metaapi.RowKey)
	getsAndPuts  atomic.Int64
}

func (r *watchedRows) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	r.getsAndPuts.Add(1)
	return r.Rows.Get(ctx, key)
}

func (r *watchedRows) Put(ctx context.Context, key metaapi.RowKey, v *metaapi.Value) (metaapi.Written, error) {
	r.getsAndPuts.Add(1)
	return r.Rows.Put(ctx, key, v)
}

func (r *watchedRows) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	r.beforeUpdate(key)
	return r.Rows.Update(ctx, key, decide)
}

func TestUpdatePreparedReusesOnlyUnchangedPages(t *testing.T) {
	for _, samePage := range []bool{false, true} {
		w := newWorld(t)
		for range 300 {
			w.put(true, false)
		}

		removal := func(i int) func(*versions.Change) error {
			name := w.want[i].name
			w.want = slices.Delete(w.want, i, i+1)
			return func(c *versions.Change) error {
				_, err := c.Remove(name, false)
				return err
			}
		}

		rows := &watchedRows{Rows: w.rows}
		rows.beforeUpdate = func(metaapi.RowKey) {
			w.put(true, false)
			if samePage {
				w.update(removal(295))
			}
			rows.getsAndPuts.Store(0)
		}

		s := versions.Store{Rows: rows, Now: w.s.Now, Pages: versions.NewPageCache()}
		out := require.Value(s.UpdatePrepared(t.Context(), w.at, removal(290)))(t)
		if n := rows.getsAndPuts.Load(); !samePage && n > 0 {
			t.Errorf("the prepared attempt waited for %d rows, want none", n)
		}

		require.NoError(t, s.Tidy(t.Context(), out))
		for _, v := range w.want {
			require.Value(w.s.Version(t.Context(), w.at, v.name))(t)
		}
		w.checkRows()
	}
}

func TestLeftoversWriteOnlyToDelete(t *testing.T) {
	w := newWorld(t)
	for range 100 {
		w.put(true, false)
	}

	orphan := record.PageKey(w.at.Bucket, w.at.Key, record.PageID{1})
	head := record.VersionsHead(w.now)
	var written []metaapi.RowKey
	w.s.Rows = &watchedRows{Rows: w.rows, beforeUpdate: func(key metaapi.RowKey) { written = append(written, key) }}
	w.checkRows()
	if len(written) > 0 {
		t.Fatalf("the check of an intact object made %d writes, want none", len(written))
	}

	require.Value(w.rows.Put(t.Context(), orphan, &metaapi.Value{Head: head}))(t)
	l := versions.Leftovers{Store: w.s}
	deleted := require.Value(l.Clear(t.Context(), orphan, head))(t)
	if want := []metaapi.RowKey{record.ObjectKey(w.at.Bucket, w.at.Key), orphan}; !deleted || !slices.Equal(written, want) {
		t.Errorf("writes: got %v, want the fence and then the deletion: %v", written, want)
	}
}
