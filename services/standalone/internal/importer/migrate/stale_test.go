package migrate

import (
	"fmt"
	"maps"
	"net/http"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/wire/remote"
)

func TestOverwriteIsDetectedByTimeIfTheETagIsNoMD5(t *testing.T) {
	for _, c := range []struct {
		name        string
		later, skew time.Duration
		want        int
	}{
		{name: "unchanged"},
		{name: "the source lists milliseconds", later: 900 * time.Millisecond},
		{name: "the target dates its copy itself", later: -time.Hour},
		{name: "it does so with a clock that is behind", later: 50 * time.Second, skew: -time.Minute},
		{name: "overwritten with the same size", later: time.Second, want: 1},
	} {
		source, target := versionsFrom(t, "a5000"), versionsFrom(t, "a5000")
		v := &source.versions[0]
		v.Modified = v.Modified.Add(c.later)
		v.ETag = "0x8DC"

		m := migration{skew: c.skew}
		require.NoError(t, m.excludeStaleCopies(t.Context(), source, target))
		if d := source.diff(target, false, c.skew); len(d.missing) != c.want || d.changed {
			t.Errorf("%s: got %+v, want %d missing versions and no conflict", c.name, d, c.want)
		}
	}
}

func TestVersionsWithTheSameContentAreMatchedByTime(t *testing.T) {
	for _, c := range []struct{ source, target, extra string }{
		{"a2 a3", "a1 a2 a3", "a1"},
		{"a1 a3", "a1 a2 a3", "a2"},
		{"a1 b2 c3", "c3 a1 b2 c3", "c3"},
		{"a1 a2", "a8 a9", ""},
	} {
		source, target := versionsFrom(t, c.source), versionsFrom(t, c.target)
		require.NoError(t, new(migration).excludeStaleCopies(t.Context(), source, target))
		d := source.diff(target, false, 0)
		if len(d.missing) > 0 || d.changed || fmt.Sprint(d.extra) != fmt.Sprint(versionsFrom(t, c.extra).versions) {
			t.Errorf("%s in %s: got %+v, want only the extra version %q", c.source, c.target, d, c.extra)
		}
	}
}

// These are the headers that Hangar and MinIO return after the same upload.
func TestHeadersOfDifferentStoresAreComparable(t *testing.T) {
	want := map[string]string{"X-Amz-Meta-N": "Grüße"}
	for _, header := range []http.Header{
		{"X-Amz-Meta-N": {"=?UTF-8?Q?Gr=C3=BC=C3=9Fe?="}, "Expires": {"0"}, "X-Amz-Website-Redirect-Location": {"/x"}},
		{"X-Amz-Meta-N": {"Grüße"}},
	} {
		if got := comparableHeaders(&remote.Head{Header: header}); !maps.Equal(got, want) {
			t.Errorf("%v: got %v, want %v", header, got, want)
		}
	}
}
