package backup_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/backup"
)

// interrupted runs a function before the first read of a row file.
type interrupted struct {
	backup.Repository
	once sync.Once
	run  func()
}

func (i *interrupted) Read(ctx context.Context, name string) ([]byte, error) {
	if strings.HasPrefix(name, "rows/") {
		i.once.Do(i.run)
	}
	return i.Repository.Read(ctx, name)
}

func TestRestorePostponesPruning(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for name, p := range map[string]backup.Repository{"directory": directory(t), "S3": newProvider(t, start(t)).location(t)} {
		saved := model{"photos/a": large("first")}
		original, spare := startWith(t, saved), start(t)
		require.NoError(t, take(ctx, original.Store, p, backup.Options{New: true}))
		original.s3(t, "PUT", "photos/a", large("second"))

		var backupErr, pruneErr error
		source := &interrupted{Repository: p, run: func() {
			for i := 0; i < 4 && backupErr == nil; i++ { // enough to prune the first backup
				backupErr = take(ctx, original.Store, p, nightly)
			}
			_, pruneErr = backup.Prune(ctx, p, 0, []int{1}, nil)
		}}
		require.NoError(t, restore(ctx, spare.Store, source, backup.RestoreOptions{}))
		require.NoError(t, backupErr)
		wantFailure(t, pruneErr, "a restore is reading")
		spare.expect(t, saved)

		require.Value(backup.Prune(ctx, p, 0, []int{1}, nil))(t)
		if locks, blocks := files(t, p, "locks"), files(t, p, "blocks"); len(locks) != 0 || len(blocks) != 1 {
			t.Errorf("%s: got the locks %q and the blocks %q, want only one block", name, locks, blocks)
		}
	}
}

func TestReadOnlySourceIsRestoredWithoutALock(t *testing.T) {
	t.Parallel()
	saved, provider := model{"photos/a": large("a")}, newProvider(t, start(t))
	p := provider.location(t)
	require.NoError(t, take(t.Context(), startWith(t, saved).Store, p, backup.Options{New: true}))
	provider.deny.Store(new(func(r *http.Request) string {
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			return ""
		}
		return "Access Denied"
	}))

	s := start(t)
	require.NoError(t, restore(t.Context(), s.Store, p, backup.RestoreOptions{}))
	s.expect(t, saved)
}
