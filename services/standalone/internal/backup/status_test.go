package backup_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/services/standalone/internal/backup/autobackup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/quantity"
	"hangar.example/hangar.git/shared/runtime/work"
)

func (s *server) expectBackupProblems(t *testing.T, want ...string) {
	t.Helper()
	var health struct{ Problems []adminv2.Problem }
	s.admin(t, "GET", "GetClusterHealth", nil, &health)

	var got []string
	for _, p := range health.Problems {
		if strings.HasPrefix(p.Name, "backup-") {
			got = append(got, p.Name)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("problems: got %+v, want %q", health.Problems, want)
	}
}

func TestOnlyAPromotedStoreTakesOver(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	scheduled := backup.Options{Init: true, Scheduled: true}
	original := startWith(t, model{"photos/a": "a"})
	p := original.firstBackup(t)
	spare := start(t)
	require.NoError(t, restore(ctx, spare.Store, p, backup.RestoreOptions{}))

	unlock := require.Value(p.Lock())(t) // the spare must not even ask for the lock
	wantFailure(t, take(ctx, spare.Store, p, scheduled), "run hangar promote")
	unlock()
	wantFailure(t, take(ctx, spare.Store, p, backup.Options{}), "run hangar promote") // as from a copied cron job
	require.NoError(t, take(ctx, original.Store, p, scheduled))

	spare.admin(t, "POST", "PromoteStore", nil, nil)
	require.NoError(t, take(ctx, spare.Store, p, scheduled))
	require.NoError(t, take(ctx, spare.Store, p, backup.Options{}))
	wantFailure(t, take(ctx, original.Store, p, scheduled), "delete them with --forget")
	require.Value(backup.Prune(ctx, p, 0, []int{3, 4}, nil))(t)
	require.NoError(t, take(ctx, original.Store, p, scheduled))
}

func TestEachDestinationHasItsOwnProblems(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := startWith(t, model{"photos/a": large("a")})
	wantFailure(t, take(ctx, s.Store, directory(t), nightly), "holds no backups")
	s.expectBackupProblems(t) // a mistyped destination

	unplugged := s.firstBackup(t)
	require.NoError(t, os.RemoveAll(unplugged.String()))
	wantFailure(t, take(ctx, s.Store, unplugged, nightly), "holds no backups")
	p := s.firstBackup(t)
	s.expectBackupProblems(t, "backup-failed")
	require.NoError(t, s.Record(ctx, adminv2.BackupReport{Result: adminv2.BackupRetired, Destination: unplugged.String()}))
	s.expectBackupProblems(t)

	require.NoError(t, flip(ctx, p, files(t, p, "blocks")[0]))
	require.NoError(t, take(ctx, s.Store, p, backup.Options{Budget: backup.Budget{Percent: 100}}))
	require.NoError(t, verify(ctx, p))
	require.NoError(t, take(ctx, s.Store, p, nightly))
	s.expectBackupProblems(t, "backup-damaged")
	require.NoError(t, take(ctx, s.Store, p, backup.Options{Verify: backup.Everything}))
	s.expectBackupProblems(t)

	inside := require.Value(backup.OpenRepository(filepath.Join(s.dir, "backup"), nil))(t)
	require.NoError(t, take(ctx, s.Store, inside, backup.Options{New: true}))
	s.expectBackupProblems(t, "backup-unsafe")
}

func TestFullStoreIsBackedUp(t *testing.T) {
	t.Parallel()
	// A store refuses writes below its reserve, and starts with a quarter of it.
	freeMiB := require.Value(freespace.Ask(t.TempDir()))(t) >> 20
	s := start(t, fmt.Sprint("HANGAR_META_RESERVE_MIB=", 2*freeMiB))
	p := directory(t)
	r := autobackup.Runner{
		Config: autobackup.Config{To: p.String(), Keep: quantity.Retention(time.Hour)}, Self: "test", API: s.API,
		Window: require.Value(work.ParseWindow("03:00"))(t), Log: slog.New(slog.DiscardHandler),
	}

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { _ = r.Run(ctx) }) // ends only with ctx

	require.Eventually(t, "the status shows one complete backup", func() error {
		var status adminv2.BackupStatus
		s.admin(t, "GET", "GetBackupStatus", nil, &status)
		return require.That(status.LastComplete != nil && status.Destinations[0].Runs == 1, "got %+v", status.Last)
	})
	if err := s.Record(ctx, adminv2.BackupReport{Result: adminv2.BackupRunning, Destination: "other"}); err == nil {
		t.Error("the store accepts a write, want it full")
	}
}
