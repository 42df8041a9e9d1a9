package badgerkv

import (
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/freespace"
)

func TestAddressSpaceLimitsFreeSpace(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "table"), make([]byte, 8<<20), 0o600); err != nil {
		t.Fatal(err)
	}

	disk, err := freespace.Ask(dir)
	if err != nil || disk < 1<<30 {
		t.Skipf("%d bytes free: %v", disk, err)
	}

	for most, want := range map[int64]int64{100 << 20: 92 << 20, 10 << 20: minMappableBytes} {
		// Allow for the blocks that directories take themselves.
		if got, err := mappableFree(most)(dir); err != nil || got > want || got < want-1<<20 {
			t.Errorf("of %d MiB that can be mapped %d are left, want %d; %v", most>>20, got>>20, want>>20, err)
		}
	}
}

func TestWarningPrecedesTheAddressSpaceLimit(t *testing.T) {
	s := &Store{dir: t.TempDir(), opt: Options{ReserveBytes: 4 << 20}}
	if err := os.WriteFile(filepath.Join(s.dir, "table"), make([]byte, 8<<20), 0o600); err != nil {
		t.Fatal(err)
	}

	for limit, want := range map[int64]int{20 << 20: 0, 16 << 20: 1} {
		if got := s.sizeWarnings(limit); len(got) != want {
			t.Errorf("8 MiB with a limit of %d MiB: got %q, want %d warnings", limit>>20, got, want)
		}
	}
}
