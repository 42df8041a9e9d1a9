package backup_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestAnotherStoreCannotDisplaceBackups(t *testing.T) {
	t.Parallel()
	ctx, m := t.Context(), model{"photos/a": large("a"), "notes/b": "b"}
	p := startWith(t, m).firstBackup(t)
	other := startWith(t, model{"logs/first": "written before the restore"})
	require.NoError(t, restore(ctx, other.Store, p, backup.RestoreOptions{Bucket: "notes"}))
	wantFailure(t, take(ctx, other.Store, p, backup.Options{Init: true}), "backups of another store")
	for range 5 {
		require.NoError(t, take(ctx, other.Store, p, backup.Options{New: true, Keep: nightly.Keep}))
	}
	wantFailure(t, restore(ctx, other.Store, p, backup.RestoreOptions{}), "--backup NUMBER")
	require.NoError(t, restore(ctx, other.Store, p, backup.RestoreOptions{Number: 1}))
	other.expect(t, m)
}

func TestUnfinishedRestoreMarksBackupsUntilAbandoned(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := startWith(t, model{"photos/a": large("a"), "photos/b": "b"})
	p := s.firstBackup(t)
	require.NoError(t, flip(ctx, p, files(t, p, "blocks")[0]))
	s = start(t)
	wantFailure(t, restore(ctx, s.Store, p, backup.RestoreOptions{}), "photos/a")
	s.admin(t, "POST", "PromoteStore", nil, nil)
	wantFailure(t, take(ctx, s.Store, p, nightly), "--backup 1")
	var status adminv2.BackupStatus
	s.admin(t, "GET", "GetBackupStatus", nil, &status)
	if status.Last.Result != adminv2.BackupPartial || status.LastComplete != nil {
		t.Errorf("the recorded status is %+v", status.Last)
	}

	wantFailure(t, restore(ctx, start(t).Store, p, backup.RestoreOptions{}), "for the remaining data")
	_, err := backup.Abandon(ctx, s.Store)
	require.NoError(t, cmp.Or(err, take(ctx, s.Store, p, nightly)))
}

func TestStoreIsNotBackedUpIntoItself(t *testing.T) {
	t.Parallel()
	s := start(t)
	wantFailure(t, take(t.Context(), s.Store, newProvider(t, s).location(t), backup.Options{New: true}), "this store itself")
	if left := s.s3(t, "GET", "offsite", ""); strings.Contains(left, "<Key>") {
		t.Errorf("the refused backup has left files: %s", left)
	}
}

func TestRequestsDoNotGrowWithStoredBlocks(t *testing.T) {
	t.Parallel()
	s := startWith(t, model{"photos/first": large("first")})
	offsite := newProvider(t, start(t))
	p := offsite.location(t)
	cost := func() int64 {
		for range 5 { // until each run prunes one backup
			s.s3(t, "PUT", "photos/small", "x")
			offsite.requests.Store(0)
			require.NoError(t, take(t.Context(), s.Store, p, backup.Options{New: true, Keep: nightly.Keep}))
		}
		return offsite.requests.Load()
	}

	few := cost()
	for i := range 30 {
		s.s3(t, "PUT", fmt.Sprint("photos/", i), large(fmt.Sprint(i)))
	}

	if many := cost(); many != few {
		t.Errorf("a small change costs %d requests beside 1 block, and %d beside 31", few, many)
	}
	delete(offsite.env, "AWS_CA_BUNDLE")
	wantFailure(t, verify(t.Context(), offsite.location(t)), "AWS_CA_BUNDLE")
}

// smallDisk has room for two blocks.
type smallDisk struct {
	backup.Repository
	t *testing.T
}

func (d smallDisk) Write(ctx context.Context, name string, data []byte) error {
	if strings.HasPrefix(name, "blocks/") && len(files(d.t, d, "blocks")) == 2 {
		return errFull
	}
	return d.Repository.Write(ctx, name, data)
}

func TestFullTargetIsPrunedFirst(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), startWith(t, model{"photos/a": large("first")})
	p := smallDisk{s.firstBackup(t), t}
	s.s3(t, "PUT", "photos/a", large("second"))
	for range 3 {
		require.NoError(t, take(ctx, s.Store, p, backup.Options{}))
	}
	s.s3(t, "PUT", "photos/a", large("third"))
	wantFailure(t, take(ctx, s.Store, p, backup.Options{Keep: time.Hour}), "a shorter --keep")
	require.NoError(t, take(ctx, s.Store, p, nightly))
	require.NoError(t, verify(ctx, p))
}

func TestDamagedIndexCostsOnlyItsBackup(t *testing.T) {
	t.Parallel()
	ctx, m := t.Context(), model{"photos/a": "a"}
	s := startWith(t, m)
	p := s.firstBackup(t)
	require.NoError(t, take(ctx, s.Store, p, nightly))
	require.NoError(t, flip(ctx, p, "backups/00000002.zst"))
	require.NoError(t, restore(ctx, s.Store, p, backup.RestoreOptions{Number: 2})) // from the spare copy
	require.NoError(t, flip(ctx, p, "checkpoint.zst"))
	if all, r, err := backup.All(ctx, p); err != nil || r.Err() == nil || len(all) != 2 || all[0].Objects != 1 || all[1].Damage == "" {
		t.Fatalf("listed %v, %v, %v", all, r, err)
	}

	s.s3(t, "DELETE", "photos/a", "")
	wantFailure(t, restore(ctx, s.Store, p, backup.RestoreOptions{}), "an older one was used")
	s.expect(t, m)
	require.NoError(t, restore(ctx, s.Store, p, backup.RestoreOptions{Number: 1}))
	require.NoError(t, take(ctx, s.Store, p, nightly))
	wantFailure(t, take(ctx, s.Store, p, backup.Options{Verify: backup.Everything}), "has been deleted")
	require.NoError(t, verify(ctx, p))
}

func TestSharesCoverAllFilesAndDamageIsRemembered(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := startWith(t, model{"photos/a": large("a"), "photos/b": large("b"), "photos/c": large("c")})
	p := s.firstBackup(t)
	for _, name := range files(t, p, "blocks") {
		require.NoError(t, flip(ctx, p, name))
	}

	for i := range 4 {
		_, err := backup.Verify(ctx, p, backup.Share{Index: i, Of: 4}, nil)
		require.NoError(t, err)
	}

	if taken, err := backup.Take(ctx, s.Store, p, nightly); err != nil || taken.Damaged != 3 {
		t.Errorf("got %+v, %v; want 3 damaged objects", taken, err)
	}
	require.NoError(t, verify(ctx, p))
}
