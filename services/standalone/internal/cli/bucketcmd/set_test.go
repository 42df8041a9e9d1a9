package bucketcmd

import (
	"encoding/json"
	"testing"
)

func TestParseLock(t *testing.T) {
	for typed, want := range map[string]string{
		"on": "no default retention", "30d": "30 days, governance", "2Y": "2 years, governance", "compliance:1y": "1 year, compliance",
		"": "", "30": "", "d": "", "0d": "", "-1d": "", "forever:1d": "", "governance:": "",
	} {
		v, err := parseLock([]string{typed})
		if err != nil {
			if want != "" {
				t.Errorf("%q: %v", typed, err)
			}
			continue
		}
		raw, err := json.Marshal(v)
		if got := lockText(raw); err != nil || got != want {
			t.Errorf("%q became %s, %s, %v; want %q", typed, raw, got, err, want)
		}
	}
}
