package applyfile_test

import (
	"os"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
)

func TestTooManyValuesAreRefusedBeforeParsing(t *testing.T) {
	for _, text := range []string{"keys: [" + strings.Repeat("a,", 2e6) + "]", strings.Repeat("-\n", 2e6), strings.Repeat("a:\n", 1e6)} {
		allocations := testing.AllocsPerRun(1, func() {
			if _, err := applyfile.Parse(strings.NewReader(text), "f.yaml", os.Getenv); err == nil || !strings.Contains(err.Error(), "too many values") {
				t.Errorf("%.10q: %v", text, err)
			}
		})
		if allocations > 1000 {
			t.Errorf("%.10q: %.0f allocations", text, allocations)
		}
	}
}
