package segment

import (
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
)

type timedFile struct {
	File
	syncTime time.Duration
}

func (f timedFile) Sync() error {
	time.Sleep(f.syncTime)
	return nil
}

func TestOnlySlowAndSmallSyncsPreallocate(t *testing.T) {
	for _, test := range []struct {
		name               string
		bytes              int
		syncTime           time.Duration
		slow, preallocated bool
	}{
		{"SSD", 128 << 10, time.Millisecond, false, false},
		{"SSD at its bandwidth", 900 << 10, 5 * time.Millisecond, false, false},
		{"hard disk", 128 << 10, hardDiskSync, true, true},
		{"hard disk with large records", 1 << 20, hardDiskSync, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			l := open(t, dir, Options{SlowSync: seekTime, OpenFile: func(path string, create bool) (File, error) {
				f, err := openOS(path, create, false, false)
				return timedFile{f, test.syncTime}, err
			}}, nil)
			for range slowFrom + 1 {
				add(t, l, blockapi.Block{Data: make([]byte, test.bytes), PlainBytes: int64(test.bytes)})
			}

			id, end := l.End()
			hasZeros := func() bool { return require.Value(os.Stat(Path(dir, id)))(t).Size() > end }
			if l.Slow() != test.slow || hasZeros() != test.preallocated {
				t.Errorf("%s: slow %t and preallocated %t, want %t and %t", test.name, l.Slow(), hasZeros(), test.slow, test.preallocated)
			}

			require.NoError(t, l.Seal(id))
			if hasZeros() {
				t.Errorf("%s: the closed segment has zeros, want it to end with its last record", test.name)
			}
		})
	}
}

func TestPreallocatedZerosAreNoTornEnd(t *testing.T) {
	for end, wantWarning := range map[string]bool{"": false, "part of a record": true} {
		dir := t.TempDir()
		l := open(t, dir, Options{}, nil)
		add(t, l, blockapi.Block{Data: []byte("data"), PlainBytes: 4})
		id, size := l.End()
		require.NoError(t, l.Close())

		records := require.Value(os.ReadFile(Path(dir, id)))(t)
		require.NoError(t, os.WriteFile(Path(dir, id), slices.Concat(records, zeros[:], []byte(end)), 0o600))

		var log strings.Builder
		_, kept := open(t, dir, Options{Log: slog.New(slog.NewTextHandler(&log, nil))}, nil).End()
		if kept != size || strings.Contains(log.String(), "torn end") != wantWarning {
			t.Errorf("zeros and %q: kept %d bytes and logged %q, want %d bytes and a warning: %t", end, kept, &log, size, wantWarning)
		}
	}
}

// Between two uploads, a client waits for its metadata to be synced.
func TestReturningClientsShareOneSync(t *testing.T) {
	const clients, rounds = 16, 20
	synctest.Test(t, func(t *testing.T) {
		var syncs atomic.Int64
		l := open(t, t.TempDir(), Options{
			SlowSync: -1,
			OnSync:   func(time.Duration) { syncs.Add(1) },
			OpenFile: func(path string, create bool) (File, error) {
				f, err := openOS(path, create, false, false)
				return hardDiskFile{f}, err
			},
		}, nil)

		block := blockapi.Block{Data: []byte("data"), PlainBytes: 4}
		add(t, l, block) // creates the file
		syncs.Store(0)

		var wg sync.WaitGroup
		for i := range clients {
			wg.Go(func() {
				for range rounds {
					time.Sleep(time.Duration(10+i) * time.Millisecond)
					add(t, l, block)
				}
			})
		}
		wg.Wait()

		if got := syncs.Load(); got > rounds+1 {
			t.Errorf("got %d syncs for %d rounds, want at most %d", got, rounds, rounds+1)
		}
	})
}
