package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/domain/feature"
)

// Release 0.3 opens only format 1, and reads only the indexes with a plain number as their name.
func TestVersionsDoNotLockAnEarlierReleaseOut(t *testing.T) {
	for level, want := range map[feature.Level]string{0: "backups/00000002.v2.zst in format 1", 1: "backups/00000002.zst in format 2"} {
		p, err := OpenRepository(t.TempDir(), nil)
		if err != nil {
			t.Fatal(err)
		}

		ctx, s := t.Context(), newSession(p)
		if err := cmp.Or(initialize(ctx, p), writeLines(ctx, s, backupFile(1), Backup{Number: 1, Level: level}), s.open(ctx)); err != nil {
			t.Fatal(err)
		}

		file, err := s.indexFileFor(ctx, &Backup{Number: 2, Versions: 1}, feature.Newest)
		err = cmp.Or(err, s.open(ctx))
		if got := fmt.Sprint(file, " in format ", s.format); err != nil || got != want {
			t.Errorf("after a backup of level %d: %s, want %s: %v", level, got, want, err)
		}
	}
}

func initialize(ctx context.Context, p Repository) error {
	s := newSession(p)
	return s.exclusively(ctx, true, func() error { return s.requireFormat(ctx, formatCurrent) })
}

func listNames(ctx context.Context, p Repository, folder string) (names []string, err error) {
	err = p.List(ctx, folder, func(f File) { names = append(names, f.Name) })
	slices.Sort(names)
	return names, err
}
