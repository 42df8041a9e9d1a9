package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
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
