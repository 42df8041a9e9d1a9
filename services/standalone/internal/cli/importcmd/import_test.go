package importcmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
)

// TestProgressIsLoggedOncePerMinute checks that an import logs one line per minute, not one per object.
func TestProgressIsLoggedOncePerMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shown []int64
		report := throttle(time.Minute, func(b migrate.Copied) { shown = append(shown, b.Objects) })
		for second := range int64(150) {
			report(migrate.Copied{Objects: second})
			time.Sleep(time.Second)
		}
		if len(shown) != 2 || shown[0] != 60 || shown[1] != 120 {
			t.Errorf("shown after %d seconds, want 60 and 120", shown)
		}
	})
}

// TestEstimate checks that the speed is computed from the bytes sent, not from skipped objects.
func TestEstimate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		left := estimate(1000<<20, time.Now())
		time.Sleep(10 * time.Minute)
		for want, b := range map[string]migrate.Copied{
			"":                                   {SameBytes: 500 << 20},
			"; 60 % of 1000 MiB, about 40m left": {SameBytes: 500 << 20, Sent: 100 << 20},
		} {
			if got := left(b); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}

func TestReportCellsAreNoFormulas(t *testing.T) {
	for text, quoted := range map[string]bool{"=1+1": true, " @SUM(A1)": true, "-2": true, "\tx": true, "'x": true, "a=b": false, "": false} {
		if got := quoteCell(text); (got != text) != quoted || strings.TrimPrefix(got, "'") != text {
			t.Errorf("%q becomes %q", text, got)
		}
	}
}
