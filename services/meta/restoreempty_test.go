package meta

import (
	"os"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestRestoreEmptyRefusesTheZeroID(t *testing.T) {
	dir := t.TempDir()
	if err := RestoreEmpty(dir, object.NodeID{}); !fault.Is(err, fault.Invalid) {
		t.Errorf("got %v, want an error of the kind Invalid", err)
	}
	if left := require.Value(os.ReadDir(dir))(t); len(left) > 0 {
		t.Errorf("the directory now has %v", left)
	}
}
