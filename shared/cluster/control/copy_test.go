package control

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/iotest"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
)

// An I/O error after a complete section must not pass for the end of the export, because later
// sections may hold revocations.
func TestReadErrorIsNeitherCorruptionNorTheEnd(t *testing.T) {
	export := require.Value(os.ReadFile(filepath.Join("testdata", "b78d760.export")))(t)
	failure := iotest.ErrReader(&fs.PathError{Op: "read", Path: "control.export", Err: syscall.EIO})
	for _, readable := range []int{0, len(export) / 2, len(export)} {
		_, err := DecodeCopy(io.MultiReader(bytes.NewReader(export[:readable]), failure))
		if !fault.Is(err, fault.Denied) {
			t.Errorf("after %d of %d bytes: got %v, want the read error", readable, len(export), err)
		}
	}
}
