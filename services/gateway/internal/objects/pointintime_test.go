package objects

import (
	"bytes"
	"fmt"
	"maps"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

type outcomeCounts = map[ledger.Outcome]int64

// timeline is a fixture that records gaps, and whose history is complete from the time start.
type timeline struct {
	*world
	t     *testing.T
	start time.Time
}

func newTimeline(t *testing.T, w *world) *timeline {
	return &timeline{world: w, t: t}
}

// moment returns a time between the earlier and the later writes.
func (w *timeline) moment() time.Time {
	w.pass(2 * time.Minute)
	return w.clock().Add(-time.Minute)
}

func (w *timeline) run(r pointintime.Request, want outcomeCounts) {
	w.t.Helper()
	r.Bucket = w.bucket
	if r.Started.IsZero() {
		r.Started = w.moment()
	}

	var total ledger.Ledger
	for more := true; more; more = r.After != "" {
		page, err := w.PointInTime(w.t.Context(), r, func(string, time.Time) time.Time { return w.start })
		if err != nil {
			w.t.Fatal(err)
		}
		total.Add(page.Outcomes...)
		r.After = page.Next
	}

	got := outcomeCounts{}
	for _, g := range total.Report() {
		got[g.Outcome] = g.Count
	}
	if !maps.Equal(got, want) {
		w.t.Fatalf("outcomes %v, want %v", total.Report(), want)
	}
}

// objects describes the current objects of a bucket.
func (w *timeline) objects(b object.BucketID) map[string]string {
	w.t.Helper()
	list, err := w.List(w.t.Context(), ListInput{Bucket: b, Limit: MaxListed})
	if err != nil {
		w.t.Fatal(err)
	}
	all := map[string]string{}
	for _, o := range require.Value(list.Objects())(w.t) {
		content, info := w.read(w.t, GetInput{Location: o.Location})
		all[o.Key] = fmt.Sprint(string(content), info.ETag, info.Checksum, info.Metadata.User, info.Tags)
	}
	return all
}

func (w *timeline) wantObjects(b object.BucketID, want map[string]string) {
	w.t.Helper()
	if got := w.objects(b); !maps.Equal(got, want) {
		w.t.Fatalf("objects\n%v, want\n%v", got, want)
	}
}

// purge permanently deletes the noncurrent versions, or all versions, and collects the garbage.
func (w *timeline) purge(all bool) {
	w.t.Helper()
	list, err := w.ListVersions(w.t.Context(), ListVersionsInput{Bucket: w.bucket, Limit: MaxListed})
	if err != nil {
		w.t.Fatal(err)
	}
	for _, v := range list.Versions {
		if all || !v.Latest {
			w.deleteByID(w.t, v.Key, v.VersionID)
		}
	}
	w.pass(3 * blockstream.ClaimLife)
	w.sweepAll(w.t)
	w.collect(w.t)
}

func TestRewindIsExactRepeatableAndReversible(t *testing.T) {
	for _, encryptFirst := range []bool{false, true} {
		w := newTimeline(t, oldWorld(t, new(Enabled), 0))
		if encryptFirst {
			w.allSealed(t, w.clientView(t))
		}

		before, good := w.objects(w.bucket), w.moment()
		for _, key := range []string{"inline", "parts", "listed, then paged", "note"} {
			w.store(t, key, "ransom")
		}

		for range 150 { // moves the wanted version into a history page
			w.store(t, "history", "ransom")
		}
		w.remove(t, "copy", WriteConditions{})
		damaged, bad := w.objects(w.bucket), w.moment()
		changes := outcomeCounts{pointintime.Reverted: 4, pointintime.Undeleted: 1, pointintime.Deleted: 1, pointintime.Unchanged: 1}
		w.run(pointintime.Request{At: good, DryRun: true}, changes)
		w.wantObjects(w.bucket, damaged)
		w.run(pointintime.Request{At: good}, changes)
		w.wantObjects(w.bucket, before)
		w.run(pointintime.Request{At: bad}, changes)
		w.wantObjects(w.bucket, damaged)
		w.run(pointintime.Request{At: good}, changes)
		if _, err := w.sealAll(t); err != nil {
			t.Fatal(err)
		}

		w.run(pointintime.Request{At: good}, outcomeCounts{pointintime.Unchanged: 6})
		w.purge(false)
		w.wantObjects(w.bucket, before)
		if bytes.Contains(w.stored(t), []byte(oldMark)) {
			t.Error("a rewound version has stayed in plaintext")
		}
	}
}

func TestRewindKeepsObjectsWithIncompleteHistory(t *testing.T) {
	mode := Unversioned
	w := newTimeline(t, versioned(t, &mode))
	w.store(t, "overwritten without versioning", "old")
	early := w.moment()
	w.store(t, "overwritten without versioning", "new")
	mode = Enabled
	w.run(pointintime.Request{At: early}, outcomeCounts{pointintime.Unknown: 1})

	w.store(t, "middle", "older")
	oldest, middle := w.store(t, "oldest", "old"), w.store(t, "middle", "old")
	w.store(t, "withdrawn", "old")
	w.deleteByID(t, "withdrawn", w.store(t, "withdrawn", "a mistake"))
	good := w.moment()
	for _, key := range []string{"oldest", "middle", "withdrawn", "created"} {
		w.store(t, key, "new")
	}
	w.deleteByID(t, "oldest", oldest)
	w.deleteByID(t, "middle", middle)
	for range 10 { // more gaps than a row holds
		w.deleteByID(t, "oldest", w.store(t, "oldest", "newer"))
	}
	w.start = good.Add(time.Second)
	w.run(pointintime.Request{At: good, Prefix: "created"}, outcomeCounts{pointintime.Unknown: 1})
	w.start = good
	w.run(pointintime.Request{At: good}, outcomeCounts{pointintime.Unknown: 2, pointintime.Reverted: 1, pointintime.Deleted: 1, pointintime.Unchanged: 1})
	w.wants(t, "oldest", []byte("new"))
	w.wants(t, "middle", []byte("new"))
	w.wants(t, "withdrawn", []byte("old"))
}

func TestRewindKeepsConcurrentWritesAndResumes(t *testing.T) {
	w := newTimeline(t, versioned(t, new(Enabled)))
	r := pointintime.Request{At: w.moment()}
	for i := range MaxListed + 3 {
		w.store(t, strconv.Itoa(i), "ransom")
	}

	r.Started = w.moment()
	w.store(t, "0", "before the read")
	var raced atomic.Bool
	w.rows.spoil(func(op string, key metaapi.RowKey) error {
		switch {
		case op != "update":
		case key.Key == "1" && !raced.Swap(true):
			_, err := w.Put(t.Context(), PutInput{Location: w.at("1"), Body: bodyOf([]byte("after the read"))})
			return err
		case key.Key == "2":
			return errBroken
		}
		return nil
	})

	w.run(r, outcomeCounts{pointintime.Newer: 2, pointintime.Failed: 1, pointintime.Deleted: MaxListed})
	w.rows.spoil(nil)
	w.run(r, outcomeCounts{pointintime.Newer: 2, pointintime.Deleted: 1})
	w.wants(t, "0", []byte("before the read"))
	w.wants(t, "1", []byte("after the read"))
}

func TestRewindNeedsNoClientKeyAndIgnoresBackdating(t *testing.T) {
	w := newTimeline(t, newEncryptedWorld(t, func(c *testConfig) { c.Versioning = func(object.BucketID) Versioning { return Enabled } }))
	good := w.hide(t, "k", []byte(large), secret(t, 1)).Modified
	w.moment()
	if _, err := w.Put(t.Context(), PutInput{Location: w.at("k"), Body: bodyOf([]byte("ransom")), Modified: good}); err != nil {
		t.Fatal(err)
	}
	w.run(pointintime.Request{At: good}, outcomeCounts{pointintime.Reverted: 1})
	w.reveals(t, "k", secret(t, 1), []byte(large))
	w.run(pointintime.Request{Clone: object.NewBucketID()}, outcomeCounts{pointintime.ClientKey: 1})
}

func TestCloneSharesBlocksAndOutlivesItsSource(t *testing.T) {
	w := newTimeline(t, oldWorld(t, new(Enabled), 0))
	w.allSealed(t, w.clientView(t))
	source, err := w.Alter(t.Context(), w.at("parts"), Alteration{Readers: new(Everybody), Retention: &Retention{Mode: Compliance, Until: w.clock().Add(time.Second)}})
	if err != nil {
		t.Fatal(err)
	}

	before := w.objects(w.bucket)
	r := pointintime.Request{At: w.moment(), Clone: object.NewBucketID()}
	w.store(t, "parts", "later")
	w.store(t, "new", "later")
	blocks := len(w.blocks.Contents())
	w.run(r, outcomeCounts{pointintime.Cloned: 6})
	w.run(r, outcomeCounts{pointintime.Present: 6})
	if added := len(w.blocks.Contents()) - blocks; added != 0 {
		t.Errorf("the clone has added %d blocks", added)
	}

	w.purge(true)
	w.wantObjects(r.Clone, before)
	_, got := w.read(t, GetInput{Location: Location{Bucket: r.Clone, Key: "parts"}})
	if got.Readers != Entitled || got.Retention.Mode != Unlocked || !got.Sealed || !got.Modified.Equal(source.Modified) {
		t.Errorf("the clone is %+v", got)
	}
}
