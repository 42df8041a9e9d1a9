package takeover

import (
	"testing"
	"time"
)

func TestOnlyAClientWriteExplainsDifferentContent(t *testing.T) {
	const fraction = 5e8 // Last-Modified has whole seconds
	takeover := time.Unix(1000, fraction)
	for name, c := range map[string]struct {
		modified, original int64
		want               bool
	}{
		"copy":                            {500, 500, false},
		"copy of a future-dated object":   {2000, 2000, false},
		"written in the same second":      {1000, 500, true},
		"future-dated object overwritten": {1500, 2000, true},
	} {
		if got := overwritten(time.Unix(c.modified, 0), time.Unix(c.original, fraction), takeover); got != c.want {
			t.Errorf("%s: overwritten = %v, want %v", name, got, c.want)
		}
	}
}
