package backup

import (
	"encoding/json"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/test/require"
)

func TestAsOfPassesOverMisdatedBackups(t *testing.T) {
	first := time.Date(2024, 1, 10, 0, 0, 0, 0, time.UTC)
	for second, want := range map[string]int{
		`{"began":"2024-01-11T00:00:00Z"}`:                      2,
		`{"began":"2024-01-11T00:00:00Z","dateInDoubt":true}`:   1,
		`{"began":"2024-01-09T22:00:00Z"}`:                      1,
		`{"began":"2024-01-09T22:00:00Z","dateConfirmed":true}`: 1,
		`{"began":"1970-01-01T00:00:00Z"}`:                      1,
		`{"began":"2999-01-01T00:00:00Z"}`:                      1,
	} {
		b := Backup{Number: 2}
		require.NoError(t, json.Unmarshal([]byte(second), &b))
		h := history{backups: []*index{newIndex("", &Backup{Number: 1, Began: first}), newIndex("", &b), newIndex("", &Backup{Number: 3, Began: first.Add(5 * day)})}}

		for asOf, want := range map[time.Time]int{first.Add(2 * day): want, first.Add(6 * day): 3} {
			if got := require.Value(h.choose(nil, RestoreOptions{AsOf: asOf}, "", new(ledger.Ledger)))(t); got.Number != want {
				t.Errorf("as of %v, with %s: got %v, want backup %d", asOf, second, got, want)
			}
		}
	}
}

// The clock is 30 days ahead at backup 2. Daily backups follow its correction, also beyond the wrong date.
func TestAsOfFindsBackupsAfterACorrection(t *testing.T) {
	first := time.Date(2024, 1, 10, 0, 0, 0, 0, time.UTC)
	var h history
	for n := 1; n <= 40; n++ {
		h.backups = append(h.backups, newIndex("", &Backup{Number: n, Began: first.Add(time.Duration(n) * day), DateConfirmed: true}))
	}
	h.backups[1].Began = h.backups[1].Began.Add(30 * day)

	for n := 3; n <= 40; n++ {
		asOf := first.Add(time.Duration(n)*day + time.Hour)
		if got := require.Value(h.choose(nil, RestoreOptions{AsOf: asOf}, "", new(ledger.Ledger)))(t); got.Number != n {
			t.Errorf("as of %v: got %v, want backup %d", asOf, got, n)
		}
	}
}

func TestBackupFromTheFutureAgesAfterACorrection(t *testing.T) {
	now := time.Now()
	all := []*index{newIndex("", &Backup{Began: now.AddDate(10, 0, 0), DateInDoubt: true}), newIndex("", &Backup{Began: now})}
	if got := startTimes(all)[0]; !got.Equal(now) {
		t.Errorf("the backup ages from %v, want %v", got, now)
	}
}
