package audit

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// TestLatestPagesThroughAllMatches compares a paged search of two logs, whose pages overlap in time,
// with a sorted list.
func TestLatestPagesThroughAllMatches(t *testing.T) {
	rows, random, now := metatest.NewRows(), rand.New(rand.NewPCG(1, 2)), time.Now().Round(0)
	writers := []*Writer{NewWriter(Options{Rows: rows, Log: Changes}), NewWriter(Options{Rows: rows, Log: Requests})}
	var all []Entry
	for i := range pagesPerSearch + 500 {
		spread := []time.Duration{2 * time.Minute, 3 * time.Hour, 400 * time.Hour}[random.IntN(3)]
		e := Entry{ID: strconv.Itoa(i), Time: now.Add(-time.Duration(random.Int64N(int64(spread)))), Status: 200}
		if i%20 == 0 {
			e.Status = 503
		}
		for n := range i % 200 / 180 * (maxObjects + 1) {
			e.Objects = append(e.Objects, Object{Key: strconv.Itoa(n)})
		}
		all = append(all, e)
		writers[i%2].Add(e)
		if i%10 > 0 {
			flush(t, writers[i%2])
		}
	}
	flush(t, writers[0])
	slices.SortFunc(all, func(a, b Entry) int { return b.Time.Compare(a.Time) })

	for name, tc := range map[string]struct {
		filter Filter
		limit  int
	}{
		"all":           {Filter{}, 500},
		"small pages":   {Filter{Status: "5xx", Until: now.Add(-2 * time.Minute)}, 7},
		"period":        {Filter{Since: now.Add(-time.Hour), Until: now.Add(-time.Minute)}, 100},
		"oldest only":   {Filter{ID: all[len(all)-1].ID}, 50},
		"nothing found": {Filter{Status: "404"}, 50},
	} {
		want := slices.DeleteFunc(slices.Clone(all), func(e Entry) bool { return !tc.filter.Selects(&e) })
		var got []Entry
		f := tc.filter
		for {
			found := require.Value(Latest(t.Context(), rows, Logs, f, tc.limit))(t)
			if len(found.Entries) > tc.limit {
				t.Errorf("%s: got a page of %d requests, want at most %d", name, len(found.Entries), tc.limit)
			}
			got = append(got, found.Entries...)
			if found.Next.IsZero() {
				break
			}
			f.Until = found.Next
		}
		if !slices.EqualFunc(got, want, func(a, b Entry) bool { return a.ID == b.ID && slices.Equal(a.Objects, b.Objects) }) {
			t.Errorf("%s: got %d requests, want %d, with the same order and objects", name, len(got), len(want))
		}
	}
}
