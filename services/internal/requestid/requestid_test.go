package requestid

import (
	"regexp"
	"testing"
	"time"
)

func TestFormatAndCost(t *testing.T) {
	var id string
	now := time.Now()
	if allocs := testing.AllocsPerRun(100, func() { id = New(now) }); allocs > 1 {
		t.Errorf("allocations per id: got %v, want 1", allocs)
	}
	if !regexp.MustCompile(`^[0-9A-F]{16}$`).MatchString(id) || id == New(now) {
		t.Errorf("got the id %q, want 16 hexadecimal digits in capitals, which differ each time", id)
	}
}

func TestMinute(t *testing.T) {
	wrap := time.Unix(29<<minuteBits*60, 0)
	for _, began := range []time.Time{wrap.Add(-time.Second), wrap, wrap.Add(100*time.Hour + 30*time.Second)} {
		for _, age := range []time.Duration{-time.Hour, 0, time.Minute, 400 * 24 * time.Hour} {
			got, ok := Minute(New(began), began.Add(age))
			if want := began.Truncate(time.Minute); !ok || !got.Equal(want) {
				t.Errorf("at the age %v: got %v, want %v", age, got, want)
			}
		}
	}
	for _, text := range []string{"", "0123", "not-a-request-id", "+123456789ABCDEF"} {
		if _, ok := Minute(text, wrap); ok {
			t.Errorf("%q counts as an id", text)
		}
	}
}
