package objects

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestAMarkerWithinACommonPrefixSkipsIt: a listing whose marker lies inside a common prefix does
// not repeat that prefix.
func TestAMarkerWithinACommonPrefixSkipsIt(t *testing.T) {
	w := newWorld(t)
	for _, key := range []string{"a", "b/1", "b/2", "b/c/1", "b/c/2", "d"} {
		w.put(t, key, nil)
		w.create(t, key)
	}

	for _, c := range []struct{ prefix, delimiter, after, want string }{
		{"", "/", "b/1", "[d]"},
		{"", "/", "b/", "[d]"},
		{"", "/", "b", "[d b/]"},
		{"", "/", "a", "[d b/]"},
		{"b/", "/", "b/c/1", "[]"},
		{"b/", "/", "b/1", "[b/2 b/c/]"},
		{"b/", "/", "a/x", "[b/1 b/2 b/c/]"},
		{"", "", "b/1", "[b/2 b/c/1 b/c/2 d]"},
		{"", "/c/", "b/c/1", "[d]"},
	} {
		l, err := w.List(t.Context(), ListInput{Bucket: w.bucket, Prefix: c.prefix, Delimiter: c.delimiter, After: c.after, Limit: 10})
		got := []string{}
		for _, o := range require.Value(l.Objects())(t) {
			got = append(got, o.Key)
		}

		if got = append(got, l.Prefixes...); err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("objects, %+v: %s, %v", c, got, err)
		}
		u, err := w.ListUploads(t.Context(), ListUploadsInput{Bucket: w.bucket, Prefix: c.prefix, Delimiter: c.delimiter, AfterKey: c.after, Limit: 10})
		got = []string{}
		for _, o := range u.Uploads {
			got = append(got, o.Key)
		}

		if got = append(got, u.Prefixes...); err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("uploads, %+v: %s, %v", c, got, err)
		}
	}
}

// TestUploadsOfAKeyAreListedByStartTime checks the order for every page size, also if the listed
// uploads are aborted between pages.
func TestUploadsOfAKeyAreListedByStartTime(t *testing.T) {
	for _, abort := range []bool{false, true} {
		for limit := 1; limit < 15; limit++ {
			w := newWorld(t)
			var want []object.VersionID
			for _, key := range []string{"a", "k", "k/1", "m"} {
				for range 3 {
					w.pass(time.Millisecond)
					id, err := w.CreateUpload(t.Context(), CreateUploadInput{Location: Location{Bucket: w.bucket, Key: key}})
					if err != nil {
						t.Fatal(err)
					}
					want = append(want, id)
				}
			}

			var got []object.VersionID
			in := ListUploadsInput{Bucket: w.bucket, Limit: limit}
			for more := true; more; {
				l, err := w.ListUploads(t.Context(), in)
				if err != nil {
					t.Fatal(err)
				}

				for _, u := range l.Uploads {
					got = append(got, u.ID)
					if !abort {
						continue
					}
					if err := w.AbortUpload(t.Context(), Location{Bucket: w.bucket, Key: u.Key}, u.ID); err != nil {
						t.Fatal(err)
					}
				}
				in.AfterKey, in.AfterUpload, more = l.NextKey, l.NextUpload, l.More
			}

			if !slices.Equal(got, want) {
				t.Errorf("%d at once: %s, want %s", limit, got, want)
			}
			in.AfterKey = "another key"
			for _, marker := range []string{want[0].String(), "none"} {
				in.AfterUpload = marker
				if _, err := w.ListUploads(t.Context(), in); !errors.Is(err, ErrUploadMarker) {
					t.Errorf("upload %s of another key: %v", marker, err)
				}
			}
		}
	}
}
