package store

import (
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/pagecache"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/blocks/segment"
)

// deviceReads returns the number of bytes that a function reads from block devices.
func deviceReads(t *testing.T, read func()) int64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	var before, after syscall.Rusage
	require.NoError(t, syscall.Getrusage(syscall.RUSAGE_THREAD, &before))
	read()
	require.NoError(t, syscall.Getrusage(syscall.RUSAGE_THREAD, &after))
	return int64(after.Inblock-before.Inblock) * 512 //nolint:unconvert // the fields have 32 bits on some systems
}

func TestVerificationReadsTheDevice(t *testing.T) {
	const size = 100_000
	w := newWorld(t, spread(t, "%a"), func(o *storage.Options) { o.Segments = segment.Options{ReserveBytes: 1} })
	plain := blocktest.Random(size)
	h := w.put(t, blocktest.Owner(), plain)
	known, _, err := w.storage.Find(h)
	require.NoError(t, err)

	f := require.Value(os.Open(segment.Path(volume.SegmentsOf(filepath.Join(w.root(), "a")), known.Segment)))(t)
	defer f.Close()
	warm := func() { require.Value(os.ReadFile(f.Name()))(t) }
	if !pagecache.Evict(f) || deviceReads(t, warm) < size {
		t.Skip("the temporary directory is not on a block device")
	}

	scrub := func() {
		pass := w.NewScrubPass()
		var at bookkeeping.Cursor
		for more := true; more; {
			more = require.Value(pass.Step(t.Context(), &at, time.Minute, func(_ int64, err error) error { return err }))(t)
		}
	}
	check := func(state string) {
		for name, verify := range map[string]func(){
			"a repeated upload": func() { w.put(t, blocktest.Owner(), plain) },
			"a repair":          func() { require.Value(w.Reader.Verify(t.Context(), h))(t) },
			"a scrub":           scrub,
		} {
			warm()
			if got := deviceReads(t, verify); got < size {
				t.Errorf("%s of a %s block: read %d bytes from the device, want at least %d", name, state, got, size)
			}
		}
	}
	check("cached")

	// The kernel ignores the advice to evict mapped pages.
	mapped := require.Value(syscall.Mmap(int(f.Fd()), 0, size, syscall.PROT_READ, syscall.MAP_SHARED|syscall.MAP_POPULATE))(t)
	check("mapped")
	require.NoError(t, syscall.Munmap(mapped))
}
