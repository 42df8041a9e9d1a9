package replicator

import (
	"testing"
	"time"
)

// Any client of the target can write the mark.
func TestTimeOfAMark(t *testing.T) {
	for version, want := range map[string]time.Time{
		"null-1700000000000-00ff": time.UnixMilli(1700000000000), "null": {}, "null-": {}, "null-x": {}, "-": {}, "": {},
	} {
		if got := (mark{version: version}).made(); !got.Equal(want) {
			t.Errorf("%q: %v, want %v", version, got, want)
		}
	}
}
