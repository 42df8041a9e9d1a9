package listindex_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"hangar.example/hangar.git/services/meta/internal/listindex"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/memkv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// counting is an in-memory store that keeps a tombstone for each deleted key, as an LSM store does.
// It counts the keys and tombstones that iterators pass.
type counting struct {
	memkv.Store
	removed map[string]bool
	watched bool
	passed  int
}

func (c *counting) Commit(b *kv.Batch) error {
	for _, op := range b.Ops() {
		if op.Delete {
			c.removed[string(op.Key)] = true
		} else {
			delete(c.removed, string(op.Key))
		}
	}
	return c.Store.Commit(b)
}

func (c *counting) View(read func(kv.Reader) error) error {
	return c.Store.View(func(r kv.Reader) error { return read(&reader{r, c}) })
}

type reader struct {
	kv.Reader
	c *counting
}

func (r *reader) Iterate(prefix []byte) kv.Iterator {
	return &walker{Iterator: r.Reader.Iterate(prefix), c: r.c, prefix: prefix, at: prefix}
}

type walker struct {
	kv.Iterator
	c      *counting
	prefix []byte
	at     []byte
}

func (w *walker) Next() bool { return w.moved(w.Iterator.Next()) }

func (w *walker) Seek(key []byte) bool {
	w.at = bytes.Clone(key)
	return w.moved(w.Iterator.Seek(key))
}

func (w *walker) moved(some bool) bool {
	to := append(bytes.Clone(w.prefix), 0xff, 0xff)
	if some {
		to = bytes.Clone(w.Key())
	}
	if !w.c.watched {
		return some
	}

	w.c.passed++
	for key := range w.c.removed {
		if key > string(w.at) && key < string(to) {
			w.c.passed++
		}
	}
	w.at = to
	return some
}

// small has low thresholds, so that a few rows produce many ranges.
var small = listindex.Sizes{SplitAbove: 64, DeadSlack: 8, MaxMerged: 16}

// fixture is an index with its store, and the set of rows that it should list.
type fixture struct {
	t     *testing.T
	store *counting
	index *listindex.Index
	tx    func(func(*kv.Tx) error) error
	rows  map[string]bool
	tag   int64
}

func newFixture(t *testing.T, begin bool) *fixture {
	k := &fixture{t: t, store: &counting{removed: map[string]bool{}}, rows: map[string]bool{}}
	k.index = listindex.New(k.store.MaxBatchBytes(), small)
	if begin {
		var b kv.Batch
		listindex.Init(&b)
		if err := k.store.Commit(&b); err != nil {
			t.Fatal(err)
		}
	}

	w := kv.NewCommitter(k.store)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); _ = w.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
	k.tx = func(f func(*kv.Tx) error) error { return w.Update(t.Context(), f) }
	return k
}

func rowKey(name string) []byte {
	return record.RowKey(metaapi.RowKey{Table: metaapi.Objects, Bucket: object.BucketID{7}, Key: name})
}

// set writes or deletes rows, and updates the index as package table does.
func (k *fixture) set(live bool, names ...string) {
	k.t.Helper()
	for group := range slices.Chunk(names, 1000) {
		err := k.tx(func(tx *kv.Tx) error {
			for _, name := range group {
				k.tag++
				row := &record.Row{}
				row.Tag = register.Tag{Time: k.tag}
				row.Op = row.Tag
				was, is := record.Unlisted, record.Unlisted
				if k.rows[name] {
					was = record.Shown
				}

				var entry []byte
				if live {
					row.Value = &register.Value{Head: []byte(name)}
					is, entry = record.ListOf(metaapi.Objects, row), record.EncodeEntry(row)
				}

				tx.Set(rowKey(name), record.Encode(row))
				if err := k.index.Put(tx, rowKey(name), was, is, entry); err != nil {
					return err
				}
				k.rows[name] = live
			}
			return nil
		})
		if err != nil {
			k.t.Fatal(err)
		}
	}
}

// maintain runs Step until no work is left.
func (k *fixture) maintain() {
	k.t.Helper()
	for done := true; done; {
		if err := k.tx(func(tx *kv.Tx) (err error) { done, err = k.index.Step(tx); return err }); err != nil {
			k.t.Fatal(err)
		}
	}
}

// list returns at most `limit` names, starting at the given name. It also returns the number of
// keys and tombstones that the iterator stepped over.
func (k *fixture) list(from string, limit int) (names []string, passed int) {
	k.t.Helper()
	k.store.watched, k.store.passed = true, 0
	defer func() { k.store.watched = false }()

	err := k.store.View(func(r kv.Reader) error {
		it, complete, err := listindex.Iterate(r, record.TablePrefix(metaapi.Objects), record.Shown)
		if err != nil || !complete {
			return fmt.Errorf("complete: %v, %w", complete, err)
		}
		defer it.Close()

		for more := it.Seek(rowKey(from)); more && len(names) < limit; more = it.Next() {
			key, err := record.ParseRowKey(it.Key())
			if err != nil {
				return err
			}
			b, err := it.Value()
			if err != nil {
				return err
			}
			if p, err := record.DecodePeek(b); err != nil || !p.Live || string(p.Head) != key.Key {
				return fmt.Errorf("%q has %+v, %w", key.Key, p, err)
			}
			names = append(names, key.Key)
		}
		return it.Err()
	})
	if err != nil {
		k.t.Fatal(err)
	}
	return names, k.store.passed
}

// check verifies that the index lists exactly the live rows.
func (k *fixture) check() {
	k.t.Helper()
	var want []string
	for name, live := range k.rows {
		if live {
			want = append(want, name)
		}
	}
	slices.Sort(want)
	if got, _ := k.list("", 1<<30); !slices.Equal(got, want) {
		k.t.Fatalf("%d names on the roll, want %d", len(got), len(want))
	}
}

func numbered(from, to int) (names []string) {
	for i := from; i < to; i++ {
		names = append(names, fmt.Sprintf("%06d", i))
	}
	return names
}

// TestListingReadsFewExtraKeys checks that a listing reads only a few more keys than it returns,
// however many rows were deleted and in whatever order.
func TestListingReadsFewExtraKeys(t *testing.T) {
	const rows = 3000
	for name, order := range map[string]func([]string){
		"in order":  func([]string) {},
		"backwards": slices.Reverse[[]string],
		"at random": func(s []string) { rand.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] }) },
	} {
		t.Run(name, func(t *testing.T) {
			k := newFixture(t, true)
			all := numbered(0, rows)
			k.set(true, all...)
			gone := slices.DeleteFunc(slices.Clone(all), func(s string) bool { return s >= "002990" || s[3:] == "500" })
			order(gone)
			for some := range slices.Chunk(gone, 300) {
				k.set(false, some...)
				k.maintain()
			}

			k.check()
			for _, from := range []string{"", "001"} {
				if got, passed := k.list(from, 10); len(got) != 10 || passed > 150 {
					t.Errorf("a page of %d names from %q on passed %d records", len(got), from, passed)
				}
			}
		})
	}
}

// TestIndexFollowsRandomChanges checks the index under random writes, overwrites and deletes,
// including rows at range boundaries, and under failed updates.
func TestIndexFollowsRandomChanges(t *testing.T) {
	k := newFixture(t, true)
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 200 {
		base := rng.IntN(600)
		names := numbered(base, base+rng.IntN(150))
		k.set(rng.IntN(2) == 0, names...)
		if round%7 == 0 {
			failed := fault.New(fault.Unavailable, "not now")
			err := k.tx(func(tx *kv.Tx) error {
				for done := true; done; {
					var err error
					if done, err = k.index.Step(tx); err != nil {
						return err
					}
				}
				return failed
			})
			if !errors.Is(err, failed) {
				t.Fatal(err)
			}
		}

		if round%3 == 0 {
			k.maintain()
		}
		if round%10 == 0 {
			k.check()
		}
	}
	k.maintain()
	k.check()
}

// TestMissingIndexIsBuiltDuringWrites checks that a missing listing index is built while the rows
// keep changing.
func TestMissingIndexIsBuiltDuringWrites(t *testing.T) {
	k := newFixture(t, false)
	k.set(true, numbered(0, 1500)...)
	k.set(false, numbered(100, 700)...)
	step := func() (done bool) {
		if err := k.tx(func(tx *kv.Tx) (err error) { done, err = k.index.Step(tx); return err }); err != nil {
			t.Fatal(err)
		}
		return done
	}
	for i := 0; i < 15 && step(); i++ {
		k.set(i%2 == 0, numbered(i*50, i*50+400)...)
	}
	k.maintain()
	k.check()

	// Simulate a run of a release that has no listing index.
	claim := func(last, next uint64) {
		err := k.tx(func(tx *kv.Tx) error {
			return k.index.Claim(tx, func(k uint64) bool { return k == last }, next)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	claim(0, 5)
	if done := step(); done {
		t.Error("it is filled anew for its last keeper")
	}
	if err := k.tx(func(tx *kv.Tx) error { tx.Set(rowKey("new"), record.Encode(newRow("new"))); return nil }); err != nil {
		t.Fatal(err)
	}
	k.rows["new"] = true
	claim(6, 7)
	k.maintain()
	k.check()
}

func newRow(name string) *record.Row {
	row := &record.Row{}
	row.Tag = register.Tag{Time: 1 << 40}
	row.Op, row.Value = row.Tag, &register.Value{Head: []byte(name)}
	return row
}
