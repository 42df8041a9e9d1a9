package osfile

import (
	"testing"

	"golang.org/x/sys/windows"

	"hangar.example/hangar.git/internal/test/require"
)

func TestFlushViewsFindsMappingsOfTheFile(t *testing.T) {
	f := create(t, make([]byte, 1<<16))
	expect := func(path string, want int) {
		t.Helper()
		if got, err := flushViews(path); err != nil || got != want {
			t.Errorf("%s: flushed %d views, want %d: %v", path, got, want, err)
		}
	}

	mapping, err := windows.CreateFileMapping(windows.Handle(f.Fd()), nil, windows.PAGE_READWRITE, 0, 0, nil)
	require.NoError(t, err)
	view, err := windows.MapViewOfFile(mapping, windows.FILE_MAP_WRITE, 0, 0, 0)
	require.NoError(t, err)
	require.NoError(t, windows.CloseHandle(mapping))
	expect(f.Name(), 1)
	expect(f.Name()+".other", 0)
	require.NoError(t, Sync(f.Name()))
	require.NoError(t, windows.UnmapViewOfFile(view))
	expect(f.Name(), 0)
}
