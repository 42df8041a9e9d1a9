package migrate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/wire/remote"
)

// versionsFrom parses a history such as "a1 b2 -3". Each word is a version: its content (- for a
// delete marker) and its time.
func versionsFrom(t *testing.T, text string) (h history) {
	t.Helper()
	for _, word := range strings.Fields(text) {
		var at int64
		if _, err := fmt.Sscan(word[1:], &at); err != nil {
			t.Fatal(err)
		}
		v := version{Version: remote.Version{Modified: time.Unix(at, 0), Marker: word[0] == '-'}}
		if !v.Marker {
			v.ETag = strings.Repeat(word[:1], 32)
		}
		h.versions = append(h.versions, v)
	}
	return h
}

// TestHistoryDiff checks history.diff for the changes that may have happened in either store since the
// last run.
func TestHistoryDiff(t *testing.T) {
	for _, c := range []struct {
		name, source, target string
		skew                 time.Duration
		expiresNoncurrent    bool
		missing, extra       string
		changed              bool
	}{
		{name: "nothing there", source: "a1 b2", missing: "a1 b2"},
		{name: "all there", source: "a1 b2", target: "a1 b2"},
		{name: "a part", source: "a1 b2 a3", target: "a1", missing: "b2 a3"},
		{name: "deleted since", source: "a1 -2", target: "a1", missing: "-2"},
		{name: "one in between deleted for good", source: "a1 c3 d4", target: "a1 b2 c3", missing: "d4", extra: "b2"},
		{name: "the oldest deleted for good", source: "b2 c3 d4", target: "a1 b2 c3", missing: "d4", extra: "a1"},
		{name: "the newest deleted for good, then others written", source: "a1 c3 d4", target: "a1 b2", missing: "c3 d4", extra: "b2"},
		{name: "the newest deleted for good", source: "a1", target: "a1 b2", extra: "b2", changed: true},
		{name: "a deletion taken back", source: "a1", target: "a1 -2", extra: "-2", changed: true},
		{name: "the same content twice, once deleted for good", source: "a1 c3", target: "a1 b2 a2 c3", extra: "b2 a2"},
		{name: "only the newest had come", source: "a1 b2 c3", target: "c3", missing: "a1 b2 c3", extra: "c3"},
		{name: "after the others have come too", source: "a1 b2 c3", target: "c3 a1 b2 c3", extra: "c3"},
		{name: "interrupted before that", source: "a1 b2 c3", target: "c3 a1", missing: "b2 c3", extra: "c3"},
		{name: "the target drops old ones", source: "a1 b2 c3 d4", target: "b2 c3", expiresNoncurrent: true, missing: "d4"},
		{name: "the target drops old ones, one is gone", source: "a1 b2 d4 e5", target: "b2 c3 d4", expiresNoncurrent: true, missing: "e5", extra: "c3"},
		{name: "replaced in the source", source: "b3", target: "a1", missing: "b3", extra: "a1"},
		{name: "replaced in the target", source: "a1", target: "b3", missing: "a1", extra: "b3", changed: true},
		{name: "written in both, last in the target", source: "a1 b2", target: "a1 c3", missing: "b2", extra: "c3", changed: true},
		{name: "replaced in the target, whose clock is behind", source: "a10", target: "b3", skew: -time.Minute, missing: "a10", extra: "b3", changed: true},
		{name: "replaced in the source, when the target's clock was ahead", source: "b30", target: "a40", skew: time.Minute, missing: "b30", extra: "a40", changed: true},
	} {
		got := versionsFrom(t, c.source).diff(versionsFrom(t, c.target), c.expiresNoncurrent, c.skew)
		missing, extra := versionsFrom(t, c.missing).versions, versionsFrom(t, c.extra).versions
		if fmt.Sprint(got.missing, got.extra) != fmt.Sprint(missing, extra) || got.changed != c.changed {
			t.Errorf("%s: got %+v", c.name, got)
		}
	}
}

// TestHistoryDiffWithinOneSecond covers a source version and a target version from the same second. The source's
// version wins if the target keeps the replaced version as a noncurrent version. Otherwise the
// target's version stays.
func TestHistoryDiffWithinOneSecond(t *testing.T) {
	for id, changed := range map[string]bool{"": true, "null": false, "v1": false} {
		target := versionsFrom(t, "b5")
		target.versions[0].ID = id
		if d := versionsFrom(t, "a5").diff(target, false, 0); d.changed != changed {
			t.Errorf("with the id %q: %+v", id, d)
		}
	}
}

// TestHistoriesConverge writes and deletes source versions at random, and copies the missing versions.
// After the extra versions are deleted, the target must have exactly the source's versions.
func TestHistoriesConverge(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var source, target history
		at := int64(0)
		for range 6 {
			for range r.IntN(4) {
				at++
				one := versionsFrom(t, fmt.Sprintf("%c%d", "abc-"[r.IntN(4)], at)).versions
				source.versions = append(source.versions, one...)
			}

			if n := len(source.versions); n > 0 && r.IntN(2) == 0 {
				i := r.IntN(n)
				source.versions = slices.Delete(slices.Clone(source.versions), i, i+1)
			}

			target.versions = append(slices.Clone(target.versions), source.diff(target, false, 0).missing...)
			if r.IntN(3) > 0 {
				continue
			}

			for _, v := range source.diff(target, false, 0).extra {
				target.versions = slices.Delete(target.versions, slices.Index(target.versions, v), slices.Index(target.versions, v)+1)
			}
			if !slices.EqualFunc(source.versions, target.versions, version.copiedAs) {
				t.Fatalf("%v is %v", source.versions, target.versions)
			}
		}
	}
}

// TestOverwriteWithOpaqueETagIsDetectedByTime checks that if ETags are not MD5 hashes, an overwrite in the target is
// detected by its time, even if the size is the same.
func TestOverwriteWithOpaqueETagIsDetectedByTime(t *testing.T) {
	for target, want := range map[string]bool{"b10": true, "b9": false, "b40": false} {
		source := versionsFrom(t, "a10").versions[0]
		source.opaqueETag = true
		if got := source.copiedAs(versionsFrom(t, target).versions[0]); got != want {
			t.Errorf("a10 is taken for the original of %s: %t", target, got)
		}
	}
}
