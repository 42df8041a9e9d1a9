package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// versioned returns a test fixture that reads its versioning state from the given pointer.
func versioned(t *testing.T, mode *Versioning) *world {
	return newWorld(t, func(c *testConfig) { c.Versioning = func(object.BucketID) Versioning { return *mode } })
}

// contentOf returns the content of an object or version, or the text of the error.
func (w *world) contentOf(t *testing.T, at Location) string {
	t.Helper()
	info, r, err := w.Get(t.Context(), GetInput{Location: at})
	if err != nil {
		for _, known := range []error{ErrNoSuchKey, ErrNoSuchVersion, ErrDeleteMarker, ErrInvalidVersion} {
			if errors.Is(err, known) {
				return known.Error()
			}
		}
		t.Fatal(err)
	}
	defer r.Close()

	b, err := io.ReadAll(r)
	if err != nil || int64(len(b)) != info.Size {
		t.Fatalf("%d of %d bytes, %v", len(b), info.Size, err)
	}
	return string(b)
}

func (w *world) store(t *testing.T, key, content string) string {
	t.Helper()
	info, err := w.Put(t.Context(), PutInput{Location: w.at(key), Body: newHashed(strings.NewReader(content), int64(len(content)), "")})
	if err != nil {
		t.Fatal(err)
	}
	return info.VersionID
}

// listing returns all versions in the bucket, read page by page.
func (w *world) listing(t *testing.T, in ListVersionsInput) (all []string) {
	t.Helper()
	in.Bucket = w.bucket
	for {
		page, err := w.ListVersions(t.Context(), in)
		if err != nil || len(page.Versions)+len(page.Prefixes) > in.Limit {
			t.Fatalf("got %+v: %v; want a page within the limit", page, err)
		}

		for _, v := range page.Versions {
			name := v.Key + " " + v.VersionID
			if v.Latest {
				name += " latest"
			}
			if v.DeleteMarker {
				name += " deleted"
			}
			all = append(all, name)
		}

		all = append(all, page.Prefixes...)
		if !page.More {
			return all
		}
		in.AfterKey, in.AfterVersion = page.NextKey, page.NextVersion
	}
}

const large = "content that is longer than what a row holds, in several blocks"

// TestVersions writes and deletes versions of an object while versioning is enabled, then
// suspended, and then enabled again.
func TestVersions(t *testing.T) {
	mode := Unversioned
	w := versioned(t, &mode)
	at := func(id string) Location { return Location{Bucket: w.bucket, Key: "k", VersionID: id} }
	want := func(content, id string) {
		t.Helper()
		if got := w.contentOf(t, at(id)); got != content {
			t.Fatalf("version %q is %q, not %q", id, got, content)
		}
	}

	if id := w.store(t, "k", "before"); id != "" {
		t.Errorf("a bucket without versions tells of %q", id)
	}
	mode = Guarded
	w.store(t, "k", large)
	want(large, "")
	mode = Enabled
	first := w.store(t, "k", "first")
	second := w.store(t, "k", large+"2")
	want(large, "null")
	want("first", first)
	want(large+"2", second)
	want(large+"2", "")
	d, err := w.Delete(t.Context(), at(""), WriteConditions{})
	if err != nil || !d.Marker || d.VersionID == "" {
		t.Fatalf("got %+v, %v; want a delete marker with a version id", d, err)
	}

	want("no such key", "")
	want("a delete marker", d.VersionID)
	want(large+"2", second)
	if l, err := w.List(t.Context(), ListInput{Bucket: w.bucket, Limit: 10}); err != nil || l.Count > 0 {
		t.Errorf("a deleted object is listed: %+v, %v", l, err)
	}

	mode = Suspended
	if id := w.store(t, "k", "null"); id != "" {
		t.Errorf("a null version is told as %q", id)
	}

	want("null", "null")
	want("null", "")
	if d, err := w.Delete(t.Context(), at(""), WriteConditions{}); err != nil || d != (Deleted{VersionID: "null", Marker: true}) {
		t.Errorf("got %+v, %v; want a null delete marker", d, err)
	}

	want("a delete marker", "null")
	got := w.listing(t, ListVersionsInput{Limit: 1})
	if list := []string{"k null latest deleted", "k " + d.VersionID + " deleted", "k " + second, "k " + first}; !slices.Equal(got, list) {
		t.Errorf("%q, not %q", got, list)
	}

	mode = Enabled
	for _, id := range []string{"null", d.VersionID, "null"} { // the null version is already gone at the second delete
		if _, err := w.Delete(t.Context(), at(id), WriteConditions{}); err != nil {
			t.Fatal(err)
		}
	}

	want(large+"2", "")
	for _, done := range w.DeleteMany(t.Context(), []Deletion{{Admission: metaapi.Internal, Targets: []Location{at(second), at(first), at("x")}}})[0] {
		if bad := done.VersionID == "x"; (done.Err != nil) != bad {
			t.Errorf("got %+v, want an error only for version x", done)
		}
	}

	want("no such key", "")
	want("no such version", first)
	if got := w.listing(t, ListVersionsInput{Limit: 10}); len(got) > 0 {
		t.Errorf("%q are left", got)
	}
	if rest, err := w.rows.Scan(t.Context(), metaapi.Range{Table: metaapi.Versions, Bucket: w.bucket, Limit: 10}); err != nil || len(rest.Entries) > 0 {
		t.Errorf("rows are left: %+v, %v", rest, err)
	}
}

// TestConditionsOnVersions: preconditions apply to the latest version, and a delete marker counts
// as a missing object.
func TestConditionsOnVersions(t *testing.T) {
	mode := Enabled
	w := versioned(t, &mode)
	w.store(t, "k", "a")
	put := func(c WriteConditions) error {
		_, err := w.Put(t.Context(), PutInput{Location: w.at("k"), Body: newHashed(strings.NewReader("b"), 1, ""), If: c})
		return err
	}
	if err := put(WriteConditions{IfNoneMatchAny: true}); !fault.Is(err, fault.Precondition) {
		t.Errorf("over an object: %v", err)
	}

	if _, err := w.Delete(t.Context(), w.at("k"), WriteConditions{IfMatch: "x"}); !fault.Is(err, fault.Precondition) {
		t.Errorf("a deletion of another state: %v", err)
	}
	if _, err := w.Delete(t.Context(), w.at("k"), WriteConditions{}); err != nil {
		t.Fatal(err)
	}
	if err := put(WriteConditions{IfMatch: "x"}); !errors.Is(err, ErrNoSuchKey) {
		t.Errorf("over a delete marker: %v", err)
	}
	if err := put(WriteConditions{IfNoneMatchAny: true}); err != nil {
		t.Error(err)
	}

	if rest, err := w.rows.Scan(t.Context(), metaapi.Range{Table: metaapi.Versions, Bucket: w.bucket, Limit: 10}); err != nil || len(rest.Entries) != 2 {
		t.Errorf("two versions have %d rows for their content, %v", len(rest.Entries), err)
	}
}

// TestVersionsAreListed lists versions with every possible pagination marker, and with prefixes.
func TestVersionsAreListed(t *testing.T) {
	mode := Unversioned
	w := versioned(t, &mode)
	w.store(t, "a/old", "")
	mode = Enabled
	var want []string

	for _, key := range []string{"a/new", "b", "c/1", "c/2", "d"} {
		var ids []string
		for range 3 {
			ids = append([]string{key + " " + w.store(t, key, key)}, ids...)
		}
		ids[0] += " latest"
		want = append(want, ids...)
	}

	want = slices.Insert(want, 3, "a/old null latest")
	for limit := 1; limit < 20; limit++ {
		if got := w.listing(t, ListVersionsInput{Limit: limit}); !slices.Equal(got, want) {
			t.Fatalf("by %d: %q, not %q", limit, got, want)
		}
		folded := append(append(slices.Clone(want[4:7]), want[13:]...), "a/", "c/")
		got := w.listing(t, ListVersionsInput{Limit: limit, Delimiter: "/"})
		slices.Sort(got)
		if !slices.Equal(got, slices.Sorted(slices.Values(folded))) {
			t.Fatalf("by %d: %q, not %q", limit, got, folded)
		}
	}

	_, after, _ := strings.Cut(want[1], " ")
	got := w.listing(t, ListVersionsInput{Limit: 10, Prefix: "a/n", AfterKey: "a/new", AfterVersion: after})
	if !slices.Equal(got, want[2:3]) {
		t.Errorf("behind a version there is %q", got)
	}
}

// TestQuotaCountsVersions: noncurrent versions count against the quota.
func TestQuotaCountsVersions(t *testing.T) {
	mode := Enabled
	w := versioned(t, &mode)
	for range 5 {
		w.store(t, "k", "12345")
	}
	if used, err := w.Used(t.Context(), w.bucket); err != nil || used.Objects != 5 || used.Bytes != 25 {
		t.Errorf("got %+v, %v; want 5 objects and 25 bytes", used, err)
	}
}

// TestDefaultRetention: each new version gets the bucket's default retention.
func TestDefaultRetention(t *testing.T) {
	mode := Enabled
	w := newWorld(t, func(c *testConfig) {
		c.Versioning = func(object.BucketID) Versioning { return mode }
		c.Retention = func(_ object.BucketID, made time.Time) (record.Retention, error) {
			return record.Retention{Mode: record.Compliance, Until: made.Add(time.Hour)}, nil
		}
	})

	at := w.at("k")
	at.VersionID = w.store(t, "k", large)
	if _, err := w.Delete(t.Context(), at, WriteConditions{}); !fault.Is(err, fault.Denied) {
		t.Errorf("a retained version was deleted: %v", err)
	}

	w.pass(time.Hour)
	if _, err := w.Delete(t.Context(), at, WriteConditions{}); err != nil {
		t.Error(err)
	}
}

// slowAdmission is an authorization check that runs a callback and then allows the write.
type slowAdmission struct{ change func() }

func (a slowAdmission) Current(context.Context, uint64) (uint64, error) {
	a.change()
	return 1, nil
}

// admitting is a metadata store that checks the request's authorization right before each write, as
// the metadata client does.
type admitting struct{ metaapi.Rows }

func (r admitting) Put(ctx context.Context, key metaapi.RowKey, v *metaapi.Value) (metaapi.Written, error) {
	if a := metaapi.AdmissionOf(ctx); a != nil {
		if _, err := a.Current(ctx, 0); err != nil {
			return metaapi.Written{}, err
		}
	}
	return r.Rows.Put(ctx, key, v)
}

// TestVersioningEnabledDuringAWrite checks that an unconditional write that began before versioning was enabled,
// and commits much later, replaces no version.
func TestVersioningEnabledDuringAWrite(t *testing.T) {
	for _, deletes := range []bool{false, true} {
		mode := Unversioned
		w := versioned(t, &mode)
		w.rows.Rows = admitting{w.rows.Rows}
		store := w.For(Caller{Scope: metaapi.Scope{Admission: slowAdmission{func() {
			if mode == Unversioned {
				mode = Enabled
				w.store(t, "k", "kept")
			}
		}}}})

		var err error
		if deletes {
			_, err = store.Delete(t.Context(), w.at("k"), WriteConditions{})
		} else {
			_, err = store.Put(t.Context(), PutInput{Location: w.at("k"), Body: newHashed(strings.NewReader("late"), 4, "")})
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := w.listing(t, ListVersionsInput{Limit: 10}); len(got) != 2 || !strings.Contains(fmt.Sprint(got), "latest") {
			t.Errorf("deletion %v: versions are lost: %q", deletes, got)
		}
	}
}
