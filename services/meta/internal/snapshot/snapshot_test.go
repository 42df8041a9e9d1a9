package snapshot

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

// A snapshot made while the clock was ahead must not count as the newest. Snapshots made after the
// clock is corrected are kept, and are made on schedule.
func TestSnapshotsFromTheFutureGoFirst(t *testing.T) {
	now := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	m := &Maker{Dir: t.TempDir(), Now: func() time.Time { return now }}
	make := func(at time.Time) string {
		t.Helper()
		name := at.Format(nameForm)
		if err := os.Mkdir(filepath.Join(m.Dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
		return name
	}

	make(now.AddDate(1, 0, 0))
	future := make(now.AddDate(2, 0, 0))
	if when, err := m.Newest(); err != nil || !when.IsZero() {
		t.Errorf("the newest is of %v, %v", when, err)
	}

	first := make(now)
	if err := m.prune(); err != nil {
		t.Fatal(err)
	}
	if names, err := m.list(); err != nil || !slices.Equal(names, []string{future, first}) {
		t.Errorf("left are %v, %v", names, err)
	}

	now = now.Add(time.Hour)
	second := make(now)
	if err := m.prune(); err != nil {
		t.Fatal(err)
	}
	if names, err := m.list(); err != nil || !slices.Equal(names, []string{first, second}) {
		t.Errorf("left are %v, %v", names, err)
	}
	if when, err := m.Newest(); err != nil || !when.Equal(now) {
		t.Errorf("the newest is of %v, %v", when, err)
	}
}

func TestSnapshotsFromBeforeAnOpenLossAreKept(t *testing.T) {
	now := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	loss := now.Add(-210 * time.Minute)
	m := &Maker{Dir: t.TempDir(), Now: func() time.Time { return now }, LatestLoss: func() time.Time { return loss }}
	var names []string
	for hours := 5; hours > 0; hours-- {
		name := now.Add(-time.Duration(hours) * time.Hour).Format(nameForm)
		require.NoError(t, os.Mkdir(filepath.Join(m.Dir, name), 0o700))
		names = append(names, name)
	}

	require.NoError(t, m.prune())
	if got, want := require.Value(m.list())(t), slices.Concat(names[:2], names[3:]); !slices.Equal(got, want) {
		t.Errorf("during the loss: got %v, want %v", got, want)
	}

	loss = time.Time{}
	require.NoError(t, m.prune())
	if got, want := require.Value(m.list())(t), names[3:]; !slices.Equal(got, want) {
		t.Errorf("after the recovery: got %v, want %v", got, want)
	}
}
