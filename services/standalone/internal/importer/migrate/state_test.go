package migrate

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// memoryLog is a Log with one segment on each page.
type memoryLog struct{ segments []adminv2.ImportSegment }

func (l *memoryLog) Read(_ context.Context, after uint64) (page adminv2.ImportLogPage, _ error) {
	if i := slices.IndexFunc(l.segments, func(s adminv2.ImportSegment) bool { return s.Number > after }); i >= 0 {
		page = adminv2.ImportLogPage{Segments: l.segments[i : i+1], More: i+1 < len(l.segments)}
	}
	return page, nil
}

func (l *memoryLog) Append(_ context.Context, s adminv2.ImportSegment) error {
	l.segments = append(l.segments, s)
	return nil
}

func (l *memoryLog) Truncate(_ context.Context, last uint64) error {
	l.segments = slices.DeleteFunc(l.segments, func(s adminv2.ImportSegment) bool { return s.Number <= last })
	return nil
}

func TestStateSurvivesRunsAndCompactions(t *testing.T) {
	ctx, log := t.Context(), new(memoryLog)
	pairOf := func(run int) []pair {
		return []pair{{Source: uint64(run), Target: 2, Headers: 3, Guards: guards{4, 5, 6}}}
	}
	const runs = 200
	for run := range runs {
		s := require.Value(OpenState(ctx, log, "", false))(t)
		var keys []string
		for key, err := range s.keys() {
			require.NoError(t, err)
			keys = append(keys, key)
		}
		if run > 0 {
			want := []string{fmt.Sprint(run - 1), "always"}
			got := require.Value(s.load("always"))(t)
			if !slices.Equal(keys, want) || !slices.Equal(got, pairOf(run-1)) || !s.isComplete() {
				t.Fatalf("run %d: got keys %q, pairs %v, complete %v; want keys %q and the last run's pairs", run, keys, got, s.isComplete(), want)
			}
		}

		require.NoError(t, s.save(ctx, "always", pairOf(run)))
		require.NoError(t, s.save(ctx, fmt.Sprint(run), pairOf(run)))
		require.NoError(t, s.save(ctx, fmt.Sprint(run-1), nil))
		require.NoError(t, s.markComplete(ctx))
		require.NoError(t, s.close(ctx))
	}
	if len(log.segments) > runs/4 {
		t.Errorf("got %d segments after %d runs, want a compacted log", len(log.segments), runs)
	}

	log.segments[0].Data = log.segments[0].Data[:5]
	if _, err := OpenState(ctx, log, "", false); err == nil {
		t.Error("a truncated segment was accepted")
	}
}

func TestLargeStateIndexMovesToDisk(t *testing.T) {
	x := newStateIndex(filepath.Join(t.TempDir(), "index"))
	x.limit = 2 * indexEntryBytes
	for _, entry := range [][2]string{{"b", "old"}, {"gone", "1"}, {"a", "1"}, {"gone", ""}, {"b", "new"}} {
		require.NoError(t, x.set(entry[0], []byte(entry[1])))
	}
	require.NoError(t, x.finish())

	var got []string
	for key, err := range x.keys() {
		require.NoError(t, err)
		got = append(got, key+"="+string(require.Value(x.get(key))(t)))
	}
	if want := []string{"a=1", "b=new"}; !slices.Equal(got, want) || x.database == nil {
		t.Errorf("got %q, on disk: %v; want %q on disk", got, x.database != nil, want)
	}
	require.NoError(t, x.close())
}
