package diskerrors

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/runtime/work"
)

func TestCountsLastUntilTheyAreCleared(t *testing.T) {
	dir, further := t.TempDir(), t.TempDir()
	run := func(wantAtStart int64, use func(*Counter, *work.Set)) {
		t.Helper()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		set := require.Value(work.Open(work.Options{File: filepath.Join(dir, "work.json"), Log: slog.Default()}))(t)
		defer set.Close()

		c := Open(dir, slog.Default(), further)
		require.NoError(t, lifecycle.Run(ctx, func(g *lifecycle.Group) error {
			defer stop()
			err := c.Start(g, set)
			if got := c.Sum(); got.Total() != wantAtStart {
				t.Errorf("got %s at the start, want %d in all", got, wantAtStart)
			}
			use(c, set)
			return err
		}))
	}

	run(0, func(c *Counter, _ *work.Set) {
		c.ReadFailed(dir, syscall.EIO)
		c.WriteFailed(further, syscall.EDQUOT)
		c.WriteFailed(further, syscall.EIO)
		for range 9 {
			c.ReadFailed(further, errors.New("wrong checksum"))
		}
	})
	run(11, func(c *Counter, set *work.Set) {
		want := further + " has had 0 read, 1 write and 9 checksum errors"
		if got := c.Warnings(); len(got) != 1 || !strings.HasSuffix(got[0], want) {
			t.Errorf("got the warnings %q, want only %q", got, want)
		}
		require.NoError(t, set.SetVariable(t.Context(), "disk-errors", "0"))
		c.ReadFailed(dir, syscall.EIO)
	})
	run(1, func(*Counter, *work.Set) {})
}
