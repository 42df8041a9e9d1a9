package simdisk

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/test/require"
)

func newFile(t *testing.T, name string, seed uint64) (*Disk, host.File) {
	d := New(t.TempDir(), seed)
	mount := require.Value(d.Mount())(t)
	return d, require.Value(mount.OpenFile(filepath.Join(d.dir, name), os.O_RDWR|os.O_CREATE))(t)
}

func TestPowerCutLosesOnlyUnsyncedWrites(t *testing.T) {
	const synced = 1000
	content := bytes.Repeat([]byte("data"), 2000)
	synctest.Test(t, func(t *testing.T) {
		for _, name := range []string{"1.seg", "1" + logSuffix} {
			var lost, torn int
			for seed := range uint64(20) {
				d, f := newFile(t, name, seed)
				require.Value(f.WriteAt(content[:synced], 0))(t)
				require.NoError(t, f.Sync())
				require.Value(f.WriteAt(content[synced:], synced))(t)
				require.NoError(t, f.Close())
				require.NoError(t, d.Restore(require.Value(d.AfterPowerCut())(t)))

				switch left := trimZeros(require.Value(os.ReadFile(filepath.Join(d.dir, name)))(t)); {
				case len(left) < synced || !bytes.HasPrefix(content, left):
					t.Errorf("%s: got %d bytes, want a prefix of at least %d", name, len(left), synced)
				case len(left) == synced:
					lost++
				case len(left) < len(content):
					torn++
				}
			}
			if lost == 0 || torn == 0 {
				t.Errorf("%s: got %d lost and %d torn writes, want some of both", name, lost, torn)
			}
		}
	})
}

func TestFaultsOfAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, f := newFile(t, "1.seg", 1)
		defer f.Close()
		for _, test := range []struct {
			fault func()
			err   error
			took  time.Duration
		}{{d.Fill, syscall.ENOSPC, 0}, {d.Fail, syscall.EIO, 0}, {d.Hang, nil, time.Minute}} {
			test.fault()
			began := time.Now()
			time.AfterFunc(time.Minute, d.Heal)
			_, err := f.WriteAt([]byte("data"), 0)
			if took := time.Since(began); !errors.Is(err, test.err) || took != test.took {
				t.Errorf("got %v after %v, want %v after %v", err, took, test.err, test.took)
			}
			time.Sleep(time.Hour)
		}
	})
}
