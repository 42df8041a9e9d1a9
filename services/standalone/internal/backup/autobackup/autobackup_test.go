package autobackup

import (
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/shared/runtime/work"
)

var noon = time.Date(2027, 1, 10, 12, 0, 0, 0, time.Local)

const s3Entry = "to: 's3://b/f', endpoint: 'http://127.0.0.1:1', accessKey: 0123, secretKey: hunter2"

func TestInvalidListsRevealNoSecret(t *testing.T) {
	for text, want := range map[string]string{
		"/etc/hangar/backups.yaml":                   "HANGAR_BACKUP_DESTINATIONS_FILE",
		"secretKey: hunter2":                         "line 1",
		"a: {secretKey: *hunter2}":                   "anchor",
		"a: {to: usb}":                               "absolute path",
		"a: {to: 's3://b'}":                          "accessKey",
		"a: {to: 's3://b', secretKey:hunter2}":       "unknown field",
		"a/b: {" + s3Entry + "}":                     "the name",
		"a: {" + s3Entry + ", keyFile: }":            "give a value",
		"a: {" + s3Entry + ", keep: 6m}":             "minutes",
		"a: {" + s3Entry + ", every: 5h}":            "every:",
		"a: {" + s3Entry + ", at: noon}":             "at:",
		"a: {" + s3Entry + "}\nb: {" + s3Entry + "}": "twice",
		"a: {" + s3Entry + "}\na: {}":                "already defined",
		"a: {" + s3Entry + "}\n---\nb: {}":           "one YAML document",
	} {
		c := Config{Destinations: text}
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want an error with %q and without the secret", text, err, want)
		}
	}
}

func TestDestinationsHaveTheirOwnSchedulesAndCredentials(t *testing.T) {
	t.Setenv("AWS_SESSION_TOKEN", "of another destination")
	window := require.Value(work.ParseWindow("03:00"))(t)
	for fields, hours := range map[string]float64{"": 15, "at: 13:30": 1.5, "every: 7d": 159, "every: 6h": 3, "every: 1h": 1, "every: 6h, at: off": 6} {
		d := require.Value(parseList("a: {"+s3Entry+", "+fields+"}", window))(t)[0]
		if got := d.next(noon).Sub(noon).Hours(); got != hours {
			t.Errorf("%q: the next backup is in %v hours, want %v", fields, got, hours)
		}
		if got := d.env("AWS_ACCESS_KEY_ID") + d.env("AWS_SESSION_TOKEN"); got != "0123" {
			t.Errorf("got the credentials %q, want 0123", got)
		}
	}
}

func TestOnlyCostlyFailuresDelayTheRetry(t *testing.T) {
	for f, want := range map[failures]time.Duration{{1, 1 << 30, noon}: 0, {100, 1 << 20, noon}: 0, {3, 1 << 30, noon}: 5 * time.Hour} {
		if got := f.pause(noon.Add(time.Hour)); got != want {
			t.Errorf("an hour after %+v: the pause is %v, want %v", f, got, want)
		}
	}
}

func TestLargeOutputKeepsItsFailures(t *testing.T) {
	var l ledger.Ledger
	for range 500 {
		l.Record(ledger.Outcome{Status: ledger.Failed}, ledger.Item{Name: strings.Repeat("x", 1024)})
	}
	taken, _, err := DecodeOutput(encodeOutput(backup.Taken{Backup: &backup.Backup{}, Ledger: l.Report()}, ""))
	require.NoError(t, err)
	if got := taken.Ledger.Count(ledger.Failed); got != 500 {
		t.Errorf("got %d failures, want 500", got)
	}
}
