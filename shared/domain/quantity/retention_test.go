package quantity

import (
	"strings"
	"testing"
	"time"
)

func TestRetention(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "6min": 6 * time.Minute, "6 minutes": 6 * time.Minute, "PT6M": 6 * time.Minute, "1h30m": 90 * time.Minute, "6m0s": 6 * time.Minute,
		"500ms": time.Second / 2, "186d": 186 * day, "1y": 365 * day, "P1YT6M": 365*day + 6*time.Minute,
	} {
		if got, err := ParseRetention(text); err != nil || got != want {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}

	for _, text := range []string{"6m", " 6 m ", "1y6m", "2d6m", "6m2d", "1y6m2d3h"} {
		if got, err := ParseRetention(text); err == nil || !strings.Contains(err.Error(), "186d in place of 6m for months, or 6min") {
			t.Errorf("%q: got %v, %v; want both spellings", text, got, err)
		}
	}
}

func TestSpanRefusesTheMonthsOfRestic(t *testing.T) {
	for _, text := range []string{"1y6m", "1 year 6 m", "6m2d", "6m3h", "1y.m", "1y,m"} {
		if got, err := Span(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}

func TestSpanReadsMinutesAfterADay(t *testing.T) {
	if got, err := Span("1 day 30m"); err != nil || got != day+30*time.Minute {
		t.Errorf("got %v, %v; want a day and 30 minutes", got, err)
	}
}
