package recovery

import (
	"crypto/rand"
	"encoding/binary"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// incarnationFile, in the data directory, holds the incarnation of its store: 8
// random bytes. It is in no snapshot, so that a store that was restored, and
// numbers its changes from an earlier point on, is another incarnation.
const incarnationFile = "incarnation"

// Incarnation returns the incarnation of the store in a data directory. Where
// there is none, or none that can be read, there is a new one from now on, which
// does no harm. Errors: Denied.
func Incarnation(dir string) (uint64, error) {
	path := filepath.Join(dir, incarnationFile)
	if b, err := os.ReadFile(path); err == nil && len(b) == 8 {
		return binary.BigEndian.Uint64(b), nil
	}
	b := make([]byte, 8)
	_, _ = rand.Read(b) // never fails
	err := atomicfile.Write(path, b)
	return binary.BigEndian.Uint64(b), fault.Wrap(fault.Denied, err, "cannot write in %s", dir)
}
