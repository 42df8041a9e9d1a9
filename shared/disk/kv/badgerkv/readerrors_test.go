package badgerkv

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"

	"hangar.example/hangar.git/shared/disk/kv"
)

// TestCorruptUploadIsNoFailedRead decodes a corrupt Snappy stream during a read, as a gateway in the
// same process does when a client uploads a corrupt archive. The read must succeed.
func TestCorruptUploadIsNoFailedRead(t *testing.T) {
	s := store(t, t.TempDir())
	defer s.Close()
	err := s.View(func(kv.Reader) error {
		_, err := io.ReadAll(s2.NewReader(strings.NewReader("\xff\x06\x00\x00sNaPpY\x01\x00\x00\x00")))
		if !errors.Is(err, s2.ErrCorrupt) || !strings.Contains(err.Error(), "corrupt") {
			t.Errorf("decoding the stream: %v", err)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
