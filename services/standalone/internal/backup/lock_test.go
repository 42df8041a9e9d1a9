package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestLeaseIsExclusiveUntilItExpires(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	ctx := t.Context()
	p, err := OpenRepository(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}

	first, second := newLease(p), newLease(p)
	defer first.release(ctx)
	defer second.release(ctx)

	renew := func(l *lease, want error) {
		t.Helper()
		l.renewed = time.Time{}
		if err := l.hold(ctx); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}

	pause := func(l *lease) {
		past := time.Now().Add(-lockTTL - time.Minute)
		if err := os.Chtimes(filepath.Join(p.String(), l.current), past, past); err != nil {
			t.Fatal(err)
		}
	}

	renew(first, nil)
	renew(second, ErrLocked)
	pause(first)
	renew(first, nil) // no other run has used the pause
	renew(second, ErrLocked)
	pause(first)
	renew(second, nil)
	second.release(ctx)
	renew(first, errLockLost)
}

// appendOnly is a repository as a key sees it that may not delete.
type appendOnly struct{ Repository }

func (appendOnly) Remove(context.Context, string) error { return os.ErrPermission }

func TestLocksDoNotAccumulateWithoutDeletion(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	ctx := t.Context()
	p := require.Value(OpenRepository(t.TempDir(), nil))(t)
	hold := func(p Repository, want error) *lease {
		t.Helper()
		l := newLease(p)
		if err := l.hold(ctx); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
		return l
	}

	hold(appendOnly{p}, nil).release(ctx)
	for range 5 {
		l := hold(appendOnly{p}, nil)
		hold(appendOnly{p}, ErrLocked).release(ctx)
		l.renewed = time.Time{}
		require.NoError(t, l.hold(ctx))
		l.release(ctx)
	}
	if names := require.Value(listNames(ctx, p, locksFolder))(t); len(names) != 4 {
		t.Errorf("got the lock files %q, want two of the first run and two shared ones", names)
	}

	l := hold(appendOnly{p}, nil)
	hold(p, ErrLocked).release(ctx)
	l.release(ctx)
	defer hold(p, nil).release(ctx)
	hold(appendOnly{p}, ErrLocked).release(ctx)
}
