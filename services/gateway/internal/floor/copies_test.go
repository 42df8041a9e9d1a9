package floor

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"testing/iotest"

	"hangar.example/hangar.git/internal/glob"
)

// TestCopiesReachTheDisk checks that the benchmark baseline writes every replica. A baseline that
// wrote less than a real store would be misleading.
func TestCopiesReachTheDisk(t *testing.T) {
	for _, size := range []int{0, 1, pieceBytes, 2*pieceBytes + 5} {
		dir, content := t.TempDir(), make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
		n, err := newCopier(dir, 3).store(iotest.HalfReader(bytes.NewReader(content)))
		if errors.Is(err, syscall.EINVAL) && size == 0 {
			t.Skip("the file system of temporary files has no direct I/O")
		}
		if err != nil || n != int64(size) {
			t.Fatalf("%d bytes: took %d, %v", size, n, err)
		}

		files, err := glob.In(dir, "*")
		if err != nil || len(files) != 3 {
			t.Fatalf("%d bytes: files %v, %v", size, files, err)
		}

		for _, path := range files {
			if got, err := os.ReadFile(path); err != nil || !bytes.HasPrefix(got, content) || len(got) >= size+pageBytes {
				t.Errorf("%d bytes: a copy has %d, %v", size, len(got), err)
			}
		}
	}
}

func TestCopiesOfABrokenBody(t *testing.T) {
	_, err := newCopier("", 0).store(iotest.ErrReader(io.ErrUnexpectedEOF))
	if !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v", err)
	}
}
