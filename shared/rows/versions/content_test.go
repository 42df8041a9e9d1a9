package versions_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// restoreAsReleased restores a version as release aa9e205f did: it adds a version with the same
// content id, a new serial and no content row.
func (w *world) restoreAsReleased(i int) {
	w.t.Helper()
	f, err := w.s.Version(w.t.Context(), w.at, w.want[i].name)
	if err != nil {
		w.t.Fatal(err)
	}
	w.now = w.now.Add(time.Hour)
	f.Attributes = record.Attributes{Named: true}
	out := w.update(func(c *versions.Change) error { return c.Put(f.ObjectHead, f.Content) })
	w.want = append(history{{name: out.Latest.Name(), content: f.Content}}, w.want...)
}

// readAll reads every version and checks its content.
func (w *world) readAll() {
	w.t.Helper()
	for i, want := range w.want {
		f, err := w.s.Version(w.t.Context(), w.at, want.name)
		if err != nil || f.Latest != (i == 0) || !bytes.Equal(f.Content, want.content) {
			w.t.Fatalf("version %d of %d is %+v: %v", i, len(w.want), f, err)
		}
	}
}

func TestSharedContentOutlivesEachVersion(t *testing.T) {
	seeds := uint64(12)
	if testing.Short() {
		seeds = 6 // each size with and without the page cache
	}

	for seed := range seeds {
		r, w := rand.New(rand.NewPCG(seed, 42)), newWorld(t)
		if seed%2 == 0 {
			w.s.Pages = versions.NewPageCache()
		}

		for range []int{4, 20, 150}[seed%3] { // 150 versions do not fit in the object's row
			if i := r.IntN(2*len(w.want) + 1); i < len(w.want) && !w.want[i].marker {
				w.restoreAsReleased(i)
			} else {
				w.put(true, r.IntN(5) == 0)
			}
		}

		for len(w.want) > 0 {
			w.remove(r.IntN(len(w.want)))
			w.readAll()
			if len(w.want)%10 == 0 {
				w.checkRows()
			}
		}
	}
}

// Release aa9e205f could delete the content row of the latest version. The content is also in the
// object's row, so the content row can be written again.
func TestLostContentRowIsWrittenAgain(t *testing.T) {
	w := newWorld(t)
	w.put(true, false)
	w.restoreAsReleased(0)
	w.put(true, true)
	w.remove(0)
	latest, err := w.s.Latest(t.Context(), w.at)
	if err == nil {
		err = w.s.DropContentRow(t.Context(), w.at, &latest.ObjectHead)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.put(true, false)
	w.readAll()
}

type countedReads struct {
	metaapi.Rows
	reads atomic.Int64
}

func (c *countedReads) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	c.reads.Add(1)
	return c.Rows.Get(ctx, key)
}

func TestDeletionsReadOtherPagesOnce(t *testing.T) {
	w := newWorld(t)
	for range 1000 {
		w.put(true, false)
	}
	rows := &countedReads{Rows: w.rows}
	w.s.Rows, w.s.Pages = rows, versions.NewPageCache()
	w.remove(500)
	rows.reads.Store(0)
	w.remove(500)
	if n := rows.reads.Load(); n != 1 {
		t.Errorf("a deletion read %d rows, want only the page of its version", n)
	}
}

// After a loss of replicas, the content row of the latest version can be missing or out of date.
func TestTheContentRowOfTheLatestVersionIsRepaired(t *testing.T) {
	repairs := map[string]func(*world){
		"by the next write": func(w *world) { w.put(true, false) },
		"on its own": func(w *world) {
			require.NoError(w.t, w.s.RepairContentRow(w.t.Context(), w.at, require.Value(w.s.Latest(w.t.Context(), w.at))(w.t)))
		},
	}
	plain, encrypted := record.SealID{}, record.SealID{1}
	for _, c := range []struct {
		name        string
		version     record.SealID
		row         *record.SealID
		age         time.Duration
		wantContent string
	}{
		{"missing", plain, nil, 0, "current"},
		{"from before the encryption", encrypted, &plain, time.Hour, "current"},
		{"from a restore in progress", encrypted, &plain, time.Second, "other"},
		{"encrypted ahead of the version", plain, &encrypted, time.Hour, "other"},
	} {
		for how, repair := range repairs {
			t.Run(c.name+"/"+how, func(t *testing.T) {
				w := newWorld(t)
				head, content := newVersion(true, "current")
				head.Apart, head.Seal, head.Modified = true, c.version, w.now.UTC()
				if c.row != nil {
					other, otherContent := newVersion(true, "other")
					other.Version, other.Seal = head.Version, *c.row
					require.NoError(t, w.s.ContentRow(t.Context(), w.at, &other, otherContent))
				}
				w.update(func(c *versions.Change) error { return c.Put(head, content) })

				w.now = w.now.Add(c.age)
				repair(w)
				row := require.Value(w.rows.Get(t.Context(), record.ContentOf(w.at.Bucket, w.at.Key, head.Version)))(t)
				if _, want := newVersion(true, c.wantContent); row.Value == nil || !bytes.Equal(row.Value.Body, want) {
					t.Errorf("content row: got %+v, want the content %q", row.Value, c.wantContent)
				}
			})
		}
	}
}

// corruptRow fails reads of one row until it is written. In a corrupt table, the write fails too.
type corruptRow struct {
	metaapi.Rows
	key            metaapi.RowKey
	inCorruptTable bool
}

func (c *corruptRow) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	if key == c.key {
		return metaapi.Row{}, fault.New(fault.Corrupt, "no replica can read the row")
	}
	return c.Rows.Get(ctx, key)
}

func (c *corruptRow) Put(ctx context.Context, key metaapi.RowKey, value *metaapi.Value) (metaapi.Written, error) {
	if key == c.key {
		if c.inCorruptTable {
			return metaapi.Written{}, fault.New(fault.Corrupt, "the row is in a corrupt table")
		}
		c.key = metaapi.RowKey{}
	}
	return c.Rows.Put(ctx, key, value)
}

func TestACorruptContentRowOfTheLatestVersionIsReplaced(t *testing.T) {
	w := newWorld(t)
	w.put(true, false)
	latest := require.Value(w.s.Latest(t.Context(), w.at))(t)
	key := record.ContentOf(w.at.Bucket, w.at.Key, latest.Version)
	w.s.Rows = &corruptRow{Rows: w.rows, key: key}

	require.NoError(t, w.s.RepairContentRow(t.Context(), w.at, latest))
	if row := require.Value(w.s.Rows.Get(t.Context(), key))(t); !bytes.Equal(row.Value.Body, latest.Content) {
		t.Errorf("content row: got %q, want %q", row.Value.Body, latest.Content)
	}
}

// The check for lost objects would take Corrupt for lost content, and offer to delete the version.
func TestAFailedRepairDoesNotReportTheLatestVersionAsCorrupt(t *testing.T) {
	w := newWorld(t)
	w.put(true, false)
	latest := require.Value(w.s.Latest(t.Context(), w.at))(t)
	w.s.Rows = &corruptRow{Rows: w.rows, key: record.ContentOf(w.at.Bucket, w.at.Key, latest.Version), inCorruptTable: true}

	if err := w.s.RepairContentRow(t.Context(), w.at, latest); !fault.Is(err, fault.Unavailable) {
		t.Errorf("got %v (%s), want Unavailable", err, fault.KindOf(err))
	}
}
