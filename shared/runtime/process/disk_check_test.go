package process

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
)

func TestDiskCheckFailsForADeadDiskButNotAFullOne(t *testing.T) {
	var failure error
	id := Identity{DataDir: filepath.Join(t.TempDir(), "node"), Failing: func() error { return failure }}
	require.Value(datadir.Open(id.DataDir, "blocks", "segments", 1))(t)
	require.NoError(t, id.checkDisk(t.Context()))

	failure = fault.New(fault.StorageFull, "the disk is full")
	require.NoError(t, id.checkDisk(t.Context()))

	failure = errors.New("input/output error")
	if err := id.checkDisk(t.Context()); !errors.Is(err, failure) {
		t.Errorf("after a failed write: got %v, want %v", err, failure)
	}

	failure = nil
	require.NoError(t, os.RemoveAll(id.DataDir))
	if err := id.checkDisk(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without the directory: got %v, want that it does not exist", err)
	}
}
