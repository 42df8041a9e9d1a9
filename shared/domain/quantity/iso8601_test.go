package quantity

import (
	"testing"
	"time"
)

func TestMomentAcceptsISO8601(t *testing.T) {
	zone := time.FixedZone("CET", 3600)
	for want, forms := range map[string][]string{
		"2027-01-31T12:00:00Z": {
			"20270131T120000Z", "20270131T1200Z", "20270131T12Z", "2027-01-31T13", "20270131T130000", "2027-01-31t12:00:00z",
			"2027-01-31T13:00:00+0100", "2027-01-31T13:00+01", "2027-01-31 12:00:00+00", "20270131T0830-0330", "2027-01-31T09:00\u221203:00",
			"2027-031T12:00Z", "2027031T12Z", "2027-W04-7T12:00Z", "2027W047T1200Z", "2027-01-31T17,5+05:30",
		},
		"2027-01-31T12:00:30Z":           {"2027-01-31T12:00.5Z"},
		"2027-01-31T12:00:00.123456789Z": {"2027-01-31T12:00:00,123456789+00:00", "20270131T120000.1234567891Z"},
		"2027-01-31T23:00:00Z":           {"20270201", "2027-032", "2027-02", "2027-W05", "2027W05", "2027-01-31T24:00"},
		"2027-01-03T00:00:00Z":           {"2026-W53-7T00Z"},
		"2024-12-30T00:00:00Z":           {"2025-W01-1T00Z"},
		"2017-01-01T00:00:00Z":           {"2016-12-31T23:59:60Z"},
	} {
		for _, text := range forms {
			if got, err := Moment(text, zone); err != nil || got.UTC().Format(time.RFC3339Nano) != want {
				t.Errorf("%s: got %v, %v; want %s", text, got, err, want)
			}
		}
	}

	for _, text := range []string{
		"270131", "202701", "1801396800", "T12:00", "2027-13", "2027-01T12", "2027-366", "2027-W53-1", "2027-W00-1", "2027-W04-8",
		"2027-01-31T", "2027-01-31T24:01", "2027-01-31T12:60", "2027-01-31T120", "2027-01-31T12+1", "2027-01-31/2027-02-01",
	} {
		if got, err := Moment(text, zone); err == nil {
			t.Errorf("%s: got %v, want an error", text, got)
		}
	}
}

func TestSpanAcceptsISO8601(t *testing.T) {
	for text, want := range map[string]time.Duration{"PT90M": 90 * time.Minute, "PT1,5H": 90 * time.Minute, "P1DT12H": 36 * time.Hour, "P2W": 14 * day} {
		if got, err := Span(text); err != nil || got != want {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"P", "PT", "P1M", "P1H"} {
		if got, err := Span(text); err == nil {
			t.Errorf("%s: got %v, want an error", text, got)
		}
	}
}
