package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/runtime/telemetry"
)

func TestAClockBehindItsFilesIsNoticed(t *testing.T) {
	dir, clock := t.TempDir(), time.Now()
	if err := os.WriteFile(filepath.Join(dir, "work.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	h := telemetry.NewHealth()
	WarnOfDates(h, func() time.Time { return clock }, "", filepath.Join(dir, "none"), dir)
	if w := h.Warnings(); len(w) > 0 {
		t.Errorf("a right clock: %v", w)
	}

	clock = clock.AddDate(-30, 0, 0)
	if w := h.Warnings(); len(w) != 1 || !strings.Contains(w[0], dir) {
		t.Errorf("30 years behind: %v", w)
	}

	clock = time.Now()
	if w := h.Warnings(); len(w) > 0 {
		t.Errorf("a clock that was set right: %v", w)
	}
}
