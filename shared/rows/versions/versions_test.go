package versions_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// history is the expected list of an object's versions, newest first.
type history []known

type known struct {
	name    record.VersionName
	marker  bool
	content []byte
	tags    record.Tags
}

// world is a store with one object, and that object's expected history.
type world struct {
	t    testing.TB
	rows *metatest.Rows
	s    versions.Store
	at   versions.Location
	now  time.Time
	want history
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, rows: metatest.NewRows(), at: versions.Location{Bucket: object.NewBucketID(), Key: "k"}, now: time.UnixMilli(1767323045678)}
	w.s = versions.Store{Rows: w.rows, Now: func() time.Time { return w.now }}
	return w
}

func newVersion(named bool, content string) (record.ObjectHead, []byte) {
	body := record.ObjectBody{Kind: record.Inline, Data: []byte(content)}
	return record.ObjectHead{
		Version: object.NewVersionID(), Size: int64(len(content)), Modified: time.UnixMilli(5).UTC(), Attributes: record.Attributes{Named: named},
	}, body.Append(nil, record.NoChecksum)
}

// update changes the object, and deletes the rows that became obsolete.
func (w *world) update(decide func(*versions.Change) error) versions.Outcome {
	w.t.Helper()
	out, err := w.s.Update(w.t.Context(), w.at, decide)
	if err == nil {
		err = w.s.Tidy(w.t.Context(), out)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return out
}

func (w *world) put(named, marker bool) {
	w.t.Helper()
	var content []byte
	out := w.update(func(c *versions.Change) error {
		if marker {
			return c.Mark(named)
		}
		var head record.ObjectHead
		head, content = newVersion(named, fmt.Sprint("content ", len(w.want)))
		head.Apart = named
		if named {
			if err := w.s.ContentRow(w.t.Context(), w.at, &head, content); err != nil {
				return err
			}
		}
		return c.Put(head, content)
	})

	if !named {
		w.want = slices.DeleteFunc(w.want, func(k known) bool { return k.name.IsNull() })
	}
	w.want = append(history{{name: out.Latest.Name(), marker: marker, content: content}}, w.want...)
}

func (w *world) remove(i int) {
	w.t.Helper()
	w.update(func(c *versions.Change) error {
		_, err := c.Remove(w.want[i].name, false)
		return err
	})
	w.want = slices.Delete(w.want, i, i+1)
}

func (w *world) tag(i int) {
	w.t.Helper()
	tags, err := record.PackTags([]record.Tag{{Key: "k", Value: fmt.Sprint(i, len(w.want))}})
	if err != nil {
		w.t.Fatal(err)
	}
	w.update(func(c *versions.Change) error {
		return c.Alter(w.want[i].name, func(a *record.Attributes) error {
			a.Tags = tags
			return nil
		})
	})
	w.want[i].tags = tags
}

// check compares listings, counters and sample reads with the expected history.
func (w *world) check(r *rand.Rand) {
	w.t.Helper()
	var got []record.ObjectHead
	var after *record.VersionName
	for more := true; more; {
		limit := 1 + r.IntN(200)
		page, rest, err := w.s.List(w.t.Context(), w.at, after, limit)
		if err != nil || len(page) > limit || rest && len(page) < limit {
			w.t.Fatalf("a page of %d of at most %d, more %v: %v", len(page), limit, rest, err)
		}
		got, more = append(got, page...), rest
		if more {
			last := page[len(page)-1].Name()
			after = &last
		}
	}

	if len(got) != len(w.want) {
		w.t.Fatalf("%d versions, not %d", len(got), len(w.want))
	}
	var past metaapi.Counters
	for i, want := range w.want {
		h := &got[i]
		if h.Name() != want.name || h.Marker != want.marker || h.Tags != want.tags {
			w.t.Fatalf("version %d of %d is %+v, not %+v", i, len(got), h, want)
		}
		if i > 0 || h.Marker {
			past.Count, past.Bytes = past.Count+1, past.Bytes+h.Size
		}
	}

	if have, err := w.rows.Counters(w.t.Context(), metaapi.Versions, w.at.Bucket); err != nil || have != past {
		w.t.Fatalf("counted %+v, not %+v: %v", have, past, err)
	}
	if len(w.want) == 0 {
		return
	}

	for _, i := range []int{0, r.IntN(len(w.want)), len(w.want) - 1} {
		f, err := w.s.Version(w.t.Context(), w.at, w.want[i].name)
		if err != nil || f.Latest != (i == 0) || !bytes.Equal(f.Content, w.want[i].content) {
			w.t.Fatalf("version %d is %+v: %v", i, f, err)
		}
	}
}

// checkRows fails the test if the Versions table has a row that the object does not reference.
func (w *world) checkRows() {
	w.t.Helper()
	w.now = w.now.Add(100 * time.Hour)
	l := versions.Leftovers{Store: w.s}
	r := metaapi.Range{Table: metaapi.Versions, Bucket: w.at.Bucket, Limit: metaapi.MaxScanLimit}
	for {
		page, err := w.rows.Scan(w.t.Context(), r)
		if err != nil {
			w.t.Fatal(err)
		}

		for _, e := range page.Entries {
			left, err := l.Clear(w.t.Context(), metaapi.RowKey{Table: metaapi.Versions, Bucket: w.at.Bucket, Key: e.Key, Sub: e.Sub}, e.Head)
			if err != nil || left {
				w.t.Fatalf("row %q is left over: %v, %v", e.Sub, left, err)
			}
			r.FromKey, r.FromSub, r.FromExcluded = e.Key, e.Sub, true
		}

		if !page.More {
			return
		}
	}
}

// TestRandomChangesMatchTheModel changes objects at random, and compares them with a plain list as
// the model.
func TestRandomChangesMatchTheModel(t *testing.T) {
	for seed := range uint64(8) {
		r, w := rand.New(rand.NewPCG(1, seed)), newWorld(t)
		grows := 2 + r.IntN(20)
		for range 400 {
			w.now = w.now.Add(time.Duration(r.IntN(3)-1) * time.Second) // gateways have different clocks
			switch n := len(w.want); {
			case n == 0 || r.IntN(grows) > 0:
				w.put(r.IntN(10) > 0, r.IntN(5) == 0)
			case r.IntN(2) == 0:
				w.remove(min(r.IntN(n), r.IntN(n)))
			default:
				w.tag(r.IntN(n))
			}
			if r.IntN(20) == 0 {
				w.check(r)
			}
		}

		w.check(r)
		w.checkRows()
		for len(w.want) > 0 {
			w.remove(r.IntN(len(w.want)))
		}
		w.check(r)
		w.checkRows()
	}
}

// TestManyVersions checks that an object's row stays small however many versions the object has.
func TestManyVersions(t *testing.T) {
	r, w := rand.New(rand.NewPCG(1, 2)), newWorld(t)
	const most = 16 << 10
	for i := range 4000 {
		w.put(true, false)
		if i%500 == 0 {
			row, err := w.rows.Get(t.Context(), record.ObjectKey(w.at.Bucket, w.at.Key))
			if err != nil || len(row.Value.Body) > most {
				t.Fatalf("a row of %d bytes with %d versions, %v", len(row.Value.Body), i+1, err)
			}
		}
	}

	w.check(r)
	for range 100 {
		w.remove(r.IntN(len(w.want)))
		w.tag(r.IntN(len(w.want)))
	}

	w.check(r)
	w.update(func(c *versions.Change) error { // remove the newest 2000 versions in one change
		for _, k := range w.want[:2000] {
			if _, err := c.Remove(k.name, false); err != nil {
				return err
			}
		}
		return nil
	})

	w.want = w.want[2000:]
	w.check(r)
	w.checkRows()
}

// TestLockedVersionsAreNeverDeleted checks that no operation deletes a locked version.
func TestLockedVersionsAreNeverDeleted(t *testing.T) {
	w := newWorld(t)
	w.put(false, false)
	w.put(true, false)
	lock := func(i int, f func(*record.Attributes)) {
		w.update(func(c *versions.Change) error {
			return c.Alter(w.want[i].name, func(a *record.Attributes) error { f(a); return nil })
		})
	}

	refused := func(what string, i int, bypass bool) {
		t.Helper()
		_, err := w.s.Update(t.Context(), w.at, func(c *versions.Change) error {
			_, err := c.Remove(w.want[i].name, bypass)
			return err
		})
		if !errors.Is(err, versions.ErrLocked) || !fault.Is(err, fault.Denied) {
			t.Errorf("%s: %v", what, err)
		}
	}

	until := w.now.Add(time.Hour)
	lock(0, func(a *record.Attributes) { a.Retention = record.Retention{Mode: record.Compliance, Until: until} })
	refused("compliance", 0, true)
	lock(0, func(a *record.Attributes) { a.Retention.Mode = record.Governance })
	refused("governance", 0, false)
	lock(1, func(a *record.Attributes) { a.Hold = record.Held })
	refused("legal hold", 1, true)
	if _, err := w.s.Update(t.Context(), w.at, func(c *versions.Change) error { return c.Mark(false) }); !errors.Is(err, versions.ErrLocked) {
		t.Errorf("a null version with a legal hold was replaced: %v", err)
	}

	w.now = until
	w.remove(0)
	w.check(rand.New(rand.NewPCG(1, 1)))
}

// TestAloneKeepsTagsLocksAndACL sets every attribute, and checks that Alone keeps the tags, locks and ACL for a
// backup, but drops the attributes that describe the version's identity and order.
func TestAloneKeepsTagsLocksAndACL(t *testing.T) {
	place := []string{"Serial", "Named", "Marker", "Apart", "Replica", "Given", "Changed", "Arrived", "ByArrival", "Rewind"}
	tags, err := record.PackTags([]record.Tag{{Key: "a", Value: "b"}})
	if err != nil {
		t.Fatal(err)
	}

	values := map[string]any{
		"Hold": record.Held, "Retention": record.Retention{Mode: record.Compliance, Until: time.UnixMilli(9).UTC()},
		"Tags": tags, "Readers": record.Everybody,
	}
	head, content := newVersion(true, "x")
	head.Serial, head.Apart = 7, true
	attributes := reflect.ValueOf(&head.Attributes).Elem()

	for i := range attributes.NumField() {
		name := attributes.Type().Field(i).Name
		if v, ok := values[name]; ok {
			attributes.Field(i).Set(reflect.ValueOf(v))
		} else if !slices.Contains(place, name) {
			t.Errorf("give the attribute %s a value above: a backup has to hold it", name)
		}
	}

	o := record.Object{ObjectHead: head, Content: content}
	o.Recent = []record.ObjectHead{{Version: object.NewVersionID(), Modified: head.Modified, Attributes: record.Attributes{Serial: 3, Apart: true}}}
	stored := require.Value(record.DecodeObject(o.Value()))(t)
	got, err := record.DecodeObject(stored.Alone(stored.Content))
	if err != nil {
		t.Fatal(err)
	}

	want := head
	want.Serial, want.Named, want.Apart = 0, false, false
	if got.ObjectHead != want || len(got.Recent) > 0 {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}
