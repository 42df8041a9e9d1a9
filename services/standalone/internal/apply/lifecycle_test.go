package apply_test

import (
	"net/url"
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/domain/setting"
)

func TestPruneTellsTheHistoryFromOtherRules(t *testing.T) {
	t.Parallel()
	const (
		history = "buckets: {logs: {history: 30d}}"
		rules   = "buckets: {logs: {lifecycle: [{id: declared, noncurrentDays: 5}]}}"
		both    = "buckets: {logs: {history: 30d, lifecycle: [{id: declared, noncurrentDays: 5}]}}"
		neither = "buckets: {logs: {}}"
	)
	for _, c := range []struct {
		first, second string
		// byHand adds a rule between the two runs.
		byHand bool
		want   []string
	}{
		{history, neither, true, []string{"by-hand"}},
		{history, history, true, []string{"by-hand", "hangar-history"}},
		{both, rules, false, []string{"declared"}},
		{both, history, false, []string{"hangar-history"}},
		{both, neither, false, nil},
		{rules, neither, false, nil},
	} {
		s := start(t)
		s.apply(c.first, plain)
		id := url.Values{"id": {s.bucketID("logs")}}
		if c.byHand {
			all := append(s.bucket("logs").Settings.Lifecycle, setting.LifecycleRule{ID: "by-hand", Enabled: true, NoncurrentDays: 9})
			s.post("UpdateBucket", id, map[string]any{"settings": map[string]any{"lifecycle": all}})
		}

		s.apply(c.second, prune)
		var got []string
		for _, r := range s.bucket("logs").Settings.Lifecycle {
			got = append(got, r.ID)
		}
		slices.Sort(got)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s, then %s: got the rules %q, want %q", c.first, c.second, got, c.want)
		}
		s.expect(c.second, prune)
	}
}
