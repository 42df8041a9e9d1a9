package quantity

import (
	"strings"
	"testing"
	"time"
)

func TestBytes(t *testing.T) {
	for s, want := range map[string]int64{
		"1K": 1e3, "20G": 20e9, "1.5T": 15e11, "1,5T": 15e11, "1,5 TiB": 3 << 39, "0,25tb": 25e10, "2TB": 2e12, "2TiB": 2 << 40, "2Ti": 2 << 40,
		"7mb": 7e6, "1P": 1e15, "10 GiB": 10 << 30, "10B": 10, "10 bytes": 10, "1,000,000 kB": 1e9, "5368709120": 5 << 30, "0.001kB": 1, "0,125GB": 125e6,
	} {
		if got, err := Bytes(s); err != nil || got != want {
			t.Errorf("%s: %d, %v; want %d", s, got, err, want)
		}
	}
	for s, advice := range map[string]string{
		"": "500GB", "-1": "500GB", "-1GB": "500GB", "0GB": "500GB", "10": "500GB", "4096": "500GB", "G": "500GB", "1X": "500GB", "9999999P": "500GB", "1GG": "500GB",
		"NaN": "500GB", "Inf": "500GB", "1.5.2GB": "500GB", "1.500,5GB": "500GB", "1e3GB": "500GB", "1GB 2MB": "500GB",
		"1,500GB": "1500GB or 1.500GB", "2,048MB": "2048MB or 2.048MB",
	} {
		if got, err := Bytes(s); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%q: %d, %v", s, got, err)
		}
	}
}

func TestRate(t *testing.T) {
	for s, want := range map[string]int64{
		"5Mbit": 5e6, "5 Mbit/s": 5e6, "5Mbps": 5e6, "1,5mbit": 15e5, "800kbit": 8e5, "1Gbit/s": 1e9, "2MB/s": 16e6, "2MiB/s": 16 << 20, "0": 0, "0Mbit": 0,
	} {
		if got, err := Rate(s); err != nil || got != want {
			t.Errorf("%s: %d, %v; want %d", s, got, err, want)
		}
	}
	for _, s := range []string{"", "5", "5M", "5Mb", "5Mb/s", "5MB", "5Mbps/s", "-5Mbit", "5Mbit/h", "Mbit", "5Tbit"} {
		if got, err := Rate(s); err == nil || !strings.Contains(err.Error(), "5Mbit or 2MB/s") {
			t.Errorf("%q: %d, %v", s, got, err)
		}
	}
}

func TestSpan(t *testing.T) {
	for s, want := range map[string]time.Duration{
		"0": 0, "0s": 0, "90m": 90 * time.Minute, "1h30m": 90 * time.Minute, "1,5h": 90 * time.Minute, "1 h 30 min": 90 * time.Minute, "500ms": time.Second / 2,
		"1d": day, "0.5d": 12 * time.Hour, "1d12h": 36 * time.Hour, "30 days": 30 * day, "2w": 14 * day, "1y": 365 * day,
	} {
		if got, err := Span(s); err != nil || got != want {
			t.Errorf("%s: %v, %v; want %v", s, got, err, want)
		}
	}
	for _, s := range []string{"", "d", "1", "10", "-1d", "NaNd", "Infd", "1e300d", "200y", "-5m", "1dd", "6 months", "1M", "1H2", "1,500h", "1d d"} {
		if got, err := Span(s); err == nil {
			t.Errorf("%q: %v", s, got)
		}
	}
}

func TestMoment(t *testing.T) {
	zone := time.FixedZone("CET", 3600)
	noon := time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)
	for s, want := range map[string]time.Time{
		"2027-01-31T12:00:00Z": noon, "2027-01-31 12:00:00Z": noon, "2027-01-31T13:00:00+01:00": noon, "2027-01-31 13:00:00 +0100": noon, "2027-01-31 12:00:00 UTC": noon,
		"2027-01-31 13:00:00 CET": noon, "2027-01-31 13:00 CET": noon, "2027-01-31 12:00 UTC": noon, "2027-01-31 09:00:00 -03": noon, "2027-01-31 17:45 +0545": noon,
		"Jan 31, 2027, 14:00:00 GMT+2": noon, "Jan 31, 2027, 17:30:00 GMT+5:30": noon, "Sun, 31 Jan 2027 12:00:00 GMT": noon, "31/Jan/2027:12:00:00 +0000": noon,
		"2027-01-31T12:00Z": noon, "2027-01-31T12:00:00.000Z": noon,
		"2027-01-31 13:00:00": noon, "2027-01-31 13:00": noon, "2027-01-31T13:00:00": noon, " 2027-01-31 13:00 ": noon, "2027-01-31": noon.Add(-13 * time.Hour),
	} {
		if got, err := Moment(s, zone); err != nil || !got.Equal(want) {
			t.Errorf("%s: %v, %v; want %v", s, got, err, want)
		}
	}

	for _, s := range []string{"", "31.01.2027", "01/31/2027", "2027-02-30", "2027-01-31 25:00", "2027-01-31 12", "tomorrow", "2027", "2027-01-31 12:00:00 PST"} {
		if got, err := Moment(s, zone); err == nil || !strings.Contains(err.Error(), "2027-01-31T12:00:00Z") {
			t.Errorf("%q: %v, %v", s, got, err)
		}
	}
}
