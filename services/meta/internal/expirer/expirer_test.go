package expirer

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// world is a fake metadata node that holds all rows and buckets.
type world struct {
	t        *testing.T
	rows     *metatest.Rows
	now      time.Time
	buckets  map[object.BucketID]*catalog.Bucket
	e        *Expirer
	released int
	hints    int // number of Release calls
}

func (w *world) Bucket(id object.BucketID) *catalog.Bucket { return w.buckets[id] }

func (w *world) BucketIDs() (ids []object.BucketID) {
	for id := range w.buckets {
		ids = append(ids, id)
	}
	return ids
}

// Live lists only a few rows at a time, so that a scan needs several calls of Step.
func (w *world) Live(at table.Cursor, first, _ metaapi.Table, _ int) (found []table.LiveRow, next table.Cursor, end bool, err error) {
	for id := range w.buckets {
		page, err := w.rows.Scan(w.t.Context(), metaapi.Range{Table: first, Bucket: id, Limit: 1000})
		if err != nil {
			return nil, at, false, err
		}
		for _, e := range page.Entries {
			k := metaapi.RowKey{Table: first, Bucket: id, Key: e.Key}
			if string(table.RowCursor(k)) > string(at) && string(table.KeyCursor(first, id, "")) <= string(at) {
				found = append(found, table.LiveRow{Key: k, Head: e.Head})
			}
		}
	}

	const few = 2
	if len(found) <= few {
		return found, at, true, nil
	}
	return found[:few], table.RowCursor(found[few-1].Key), false, nil
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, rows: metatest.NewRows(), now: time.Date(2026, 1, 15, 10, 0, 0, 0, time.UTC), buckets: map[object.BucketID]*catalog.Bucket{}}
	self := object.NewNodeID()
	ring := &layout.Ring{Epoch: 1, Bits: 1, Nodes: []object.NodeID{self}, Assign: [][]uint16{{0}, {0}}}
	w.e = &Expirer{
		Self: self, Rows: w, Ring: func() *layout.Ring { return ring },
		Versions: versions.Store{Rows: w.rows, Now: func() time.Time { return w.now }},
		Buckets:  func(context.Context) (Buckets, error) { return w, nil },
		Release: func(_ context.Context, all ...blockapi.Released) {
			w.released, w.hints = w.released+len(all), w.hints+1
		},
	}
	return w
}

func (w *world) bucket(v setting.Versioning, rules ...setting.LifecycleRule) object.BucketID {
	b := &catalog.Bucket{ID: object.NewBucketID(), Settings: setting.Settings{Versioning: v, Lifecycle: rules}}
	w.buckets[b.ID] = b
	return b.ID
}

func (w *world) change(b object.BucketID, key string, f func(*versions.Change) error) {
	w.t.Helper()
	if _, err := w.e.Versions.Update(w.t.Context(), versions.Location{Bucket: b, Key: key}, f); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) put(b object.BucketID, key string, change ...func(*record.ObjectHead)) {
	w.t.Helper()
	h := record.ObjectHead{Version: object.NewVersionID(), Modified: w.now}
	h.Named = w.buckets[b].Versioning == setting.Enabled
	for _, f := range change {
		f(&h)
	}
	w.change(b, key, func(c *versions.Change) error {
		return c.Put(h, record.ObjectBody{Kind: record.Inline}.Append(nil, record.NoChecksum))
	})
}

// run advances the clock by the given number of days, and applies the lifecycle rules to all rows.
func (w *world) run(days int) {
	w.t.Helper()
	w.now = w.now.AddDate(0, 0, days)
	var at []byte
	for steps := 0; ; steps++ {
		next, end, err := w.e.Step(w.t.Context(), at)
		if err != nil {
			w.t.Fatal(err)
		}
		at = next
		if end {
			return
		}
		if steps > 100 {
			w.t.Fatal("it does not end")
		}
	}
}

// left describes an object's remaining versions, newest first. Each version is shown as its age in
// days, followed by x for a delete marker.
func (w *world) left(b object.BucketID, key string) string {
	w.t.Helper()
	all, _, err := w.e.Versions.List(w.t.Context(), versions.Location{Bucket: b, Key: key}, nil, 1000)
	if err != nil {
		w.t.Fatal(err)
	}

	var s []string
	for _, h := range all {
		age := fmt.Sprint(int(w.now.Sub(h.Modified).Hours() / 24))
		if h.Marker {
			age += "x"
		}
		s = append(s, age)
	}
	return strings.Join(s, " ")
}

func (w *world) want(what, got, want string) {
	w.t.Helper()
	if got != want {
		w.t.Errorf("%s: %q is left, want %q", what, got, want)
	}
}

func TestObjectsExpire(t *testing.T) {
	w := newWorld(t)
	logs := setting.LifecycleRule{ID: "l", Enabled: true, Filter: setting.Filter{Prefix: "l/"}, ExpireAfterDays: 2}
	plain := w.bucket(setting.Unversioned, logs)
	free := w.bucket(setting.Unversioned)
	for i := range 5 {
		w.put(plain, fmt.Sprint("l/", i), func(h *record.ObjectHead) { h.Blocks = i < 2 })
	}

	w.put(plain, "k")
	w.put(free, "l/0")
	w.run(2)
	w.want("on the last day", w.left(plain, "l/0"), "2")
	w.put(plain, "l/3")
	w.run(1)
	for key, want := range map[string]string{"l/0": "", "l/2": "", "l/3": "1", "l/4": "", "k": "3"} {
		w.want(key, w.left(plain, key), want)
	}

	w.want("without rules", w.left(free, "l/0"), "3")
	if n := w.e.Expired.Load(); n != 4 || w.released != 2 || w.hints != 1 {
		t.Errorf("%d expired, blocks of %d released with %d hints", n, w.released, w.hints)
	}

	w.buckets[plain].State = catalog.BucketDeleting
	w.run(9)
	w.want("in a bucket that is being deleted", w.left(plain, "l/3"), "10")
}

func TestVersionsExpire(t *testing.T) {
	w := newWorld(t)
	current := setting.LifecycleRule{ID: "c", Enabled: true, Filter: setting.Filter{Prefix: "c"}, ExpireAfterDays: 2}
	old := setting.LifecycleRule{ID: "o", Enabled: true, Filter: setting.Filter{Prefix: "o"}, NoncurrentDays: 3, KeepNoncurrent: 1}
	markers := setting.LifecycleRule{ID: "m", Enabled: true, ExpireMarkers: new(bool)}
	*markers.ExpireMarkers = true
	b := w.bucket(setting.Enabled, current, old, markers)
	w.put(b, "c")
	for range 4 {
		w.put(b, "o")
		w.now = w.now.AddDate(0, 0, 1)
	}

	held := func(h *record.ObjectHead) { h.Hold = record.Held }
	w.put(b, "oh", held)
	w.put(b, "oh")
	w.put(b, "oh")
	w.change(b, "m", func(c *versions.Change) error { return c.Mark(true) })
	w.run(0)
	w.want("an object", w.left(b, "c"), "0x 4")
	w.want("old versions", w.left(b, "o"), "1 2 3 4")
	w.want("a lonely marker", w.left(b, "m"), "")
	w.run(3)
	w.want("an object", w.left(b, "c"), "3x 7")
	w.want("old versions, all but one", w.left(b, "o"), "4 5")
	w.run(9)
	w.want("versions of which one is held", w.left(b, "oh"), "12 12 12")
	if w.e.Locked.Load() == 0 {
		t.Error("no lock was heeded")
	}

	w.buckets[b].Versioning = setting.Suspended
	w.put(b, "cs")
	w.run(4)
	w.want("the null version", w.left(b, "cs"), "0x")
}

// TestManyVersionsExpireAtOnce checks that one run deletes all expired versions of an object,
// however many there are, including versions that are older than a locked version.
func TestManyVersionsExpireAtOnce(t *testing.T) {
	w := newWorld(t)
	b := w.bucket(setting.Enabled, setting.LifecycleRule{ID: "o", Enabled: true, NoncurrentDays: 1})
	const locked = maxVersions + 10
	for i := range 3*maxVersions + 10 {
		w.put(b, "k", func(h *record.ObjectHead) {
			if i >= 2*maxVersions && i < 2*maxVersions+locked {
				h.Hold = record.Held
			}
		})
	}

	w.put(b, "k")
	w.run(3)
	all, _, err := w.e.Versions.List(t.Context(), versions.Location{Bucket: b, Key: "k"}, nil, 10*maxVersions)
	if err != nil || len(all) != 1+locked {
		t.Errorf("%d versions are left, want the latest and %d that are locked: %v", len(all), locked, err)
	}
}

// TestEachExpiredVersionSendsAnEvent checks that an event is queued for each version that a rule deletes, and
// for the delete marker that the same write creates.
func TestEachExpiredVersionSendsAnEvent(t *testing.T) {
	w := newWorld(t)
	b := w.bucket(setting.Enabled, setting.LifecycleRule{ID: "o", Enabled: true, ExpireAfterDays: 1, NoncurrentDays: 1})
	to := setting.Target{Kind: setting.WebhookTarget, Name: "orders"}
	w.buckets[b].Notifications = setting.Notifications{{ID: "all", ARN: "arn:hangar:sqs::orders:webhook", Events: []string{"s3:LifecycleExpiration:*"}}}
	const old = 2*maxNotifiedVersions + 5
	for range old + 1 {
		w.put(b, "k")
	}

	w.run(3)
	w.want("the object", w.left(b, "k"), "0x 3")
	waiting, err := events.Queue(w.rows, b, to).Next(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}

	told := map[string]int{}
	versions := map[string]bool{}
	for _, e := range waiting.Entries {
		var c events.Change
		if err := json.Unmarshal(e.Change, &c); err != nil {
			t.Fatal(err)
		}
		told[c.Event]++
		versions[c.VersionID] = true
	}
	if told["s3:LifecycleExpiration:Delete"] != old || told["s3:LifecycleExpiration:DeleteMarkerCreated"] != 1 || len(versions) != old+1 {
		t.Errorf("told %v of %d versions", told, len(versions))
	}
}

// TestCopiesWithOldTimes checks that NoncurrentDays counts from the time at which a version was
// replaced, even if the replacing version is a copy with an older modification time.
func TestCopiesWithOldTimes(t *testing.T) {
	w := newWorld(t)
	b := w.bucket(setting.Enabled, setting.LifecycleRule{ID: "v", Enabled: true, NoncurrentDays: 30})
	w.put(b, "k")
	w.run(1)
	w.put(b, "k", func(h *record.ObjectHead) { h.Modified = w.now.AddDate(-1, 0, 0) })
	w.run(1)
	w.want("a day after it was replaced", w.left(b, "k"), "366 2")
	w.run(30)
	w.want("a month after it was replaced", w.left(b, "k"), "396")
}
