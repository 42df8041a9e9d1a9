package osfile

import (
	"bytes"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// create returns an open file with synced content, in a directory of its own.
func create(t *testing.T, content []byte) *os.File {
	t.Helper()
	f, err := Open(filepath.Join(t.TempDir(), "file"), os.O_RDWR|os.O_CREATE|os.O_EXCL)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	_, err = f.Write(content)
	require.NoError(t, errors.Join(err, SyncData(f)))
	return f
}

func incompressible(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // never fails
	return b
}

func TestOpenFlags(t *testing.T) {
	path := create(t, []byte("content")).Name()
	if _, err := Open(path, os.O_RDWR|os.O_CREATE|os.O_EXCL); !errors.Is(err, fs.ErrExist) {
		t.Errorf("exclusive creation of an existing file: %v", err)
	}
	if _, err := Open(path+".missing", os.O_RDWR); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	f, err := Open(path, os.O_RDONLY)
	require.NoError(t, err)
	if _, err := f.WriteAt([]byte("x"), 0); err == nil {
		t.Error("a read-only file accepted a write")
	}
	require.NoError(t, f.Close())
}

func TestOpenFileSurvivesRenameAndRemove(t *testing.T) {
	f := create(t, []byte("content"))
	require.NoError(t, Rename(f.Name(), f.Name()+".moved"))
	require.NoError(t, os.Remove(f.Name()+".moved"))
	got := make([]byte, 7)
	if _, err := f.ReadAt(got, 0); err != nil || string(got) != "content" {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestRenameReplacesFileThatIsBeingRead(t *testing.T) {
	from := filepath.Join(t.TempDir(), "new")
	to := filepath.Join(t.TempDir(), "old")
	require.NoError(t, errors.Join(os.WriteFile(from, []byte("new"), 0o600), os.WriteFile(to, []byte("old"), 0o600)))
	reader, err := os.Open(to)
	require.NoError(t, err)
	closed := make(chan error)
	go func() { closed <- reader.Close() }()
	require.NoError(t, errors.Join(Rename(from, to), <-closed))
	if got, err := os.ReadFile(to); err != nil || string(got) != "new" {
		t.Errorf("read %q, %v", got, err)
	}
}

func TestSync(t *testing.T) {
	path := create(t, []byte("content")).Name()
	require.NoError(t, errors.Join(Sync(path), Sync(filepath.Dir(path))))
	if err := Sync(path + ".missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
}

func TestLockIsExclusiveUntilClose(t *testing.T) {
	dir := t.TempDir()
	first, err := OpenDirLock(dir)
	require.NoError(t, err)
	second, err := OpenDirLock(dir)
	require.NoError(t, err)
	require.NoError(t, TryLock(first))
	if err := TryLock(second); !errors.Is(err, ErrLocked) {
		t.Errorf("second lock: %v", err)
	}
	require.NoError(t, first.Close())
	require.NoError(t, errors.Join(TryLock(second), second.Close()))
}

func TestLockedFileStaysReadable(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	require.NoError(t, os.WriteFile(path, []byte("content"), 0o600))
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	require.NoError(t, TryLock(f))
	if got, err := os.ReadFile(path); err != nil || string(got) != "content" {
		t.Errorf("read %q, %v", got, err)
	}
	require.NoError(t, f.Close())
}

func TestStat(t *testing.T) {
	f := create(t, incompressible(1<<20))
	require.NoError(t, os.Link(f.Name(), f.Name()+".link"))
	dir, err := Stat(filepath.Dir(f.Name()))
	require.NoError(t, err)
	byPath, err := Stat(f.Name())
	require.NoError(t, err)

	byHandle, err := Fstat(f)
	require.NoError(t, err)
	for _, info := range []Info{byPath, byHandle} {
		// ZFS accounts for new blocks with a delay, so the allocated size is only required to be
		// positive.
		if info.Links != 2 || info.AllocatedBytes <= 0 || info.AllocatedBytes > 4<<20 {
			t.Errorf("a file of 1 MiB with two links: %+v", info)
		}
	}

	other, err := Stat(t.TempDir())
	if err != nil || other.Device != dir.Device || byPath.Device != byHandle.Device {
		t.Errorf("devices differ: directories %+v and %+v, file %+v and %+v, %v", dir, other, byPath, byHandle, err)
	}
	if _, err := Stat(f.Name() + ".missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
}

// On a system without hole punching, PunchHole returns an error and leaves the file unchanged.
func TestPunchHole(t *testing.T) {
	want := incompressible(3 << 16)
	f := create(t, want)
	switch err := PunchHole(f, 1<<16, 1<<16); {
	case err == nil && CanPunchHoles:
		clear(want[1<<16 : 2<<16])
	case !errors.Is(err, errors.ErrUnsupported):
		t.Fatalf("PunchHole: %v", err)
	}
	got := make([]byte, len(want))
	if _, err := f.ReadAt(got, 0); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the content is wrong: %v", err)
	}
}
