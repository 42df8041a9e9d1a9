package backup

import (
	"slices"
	"testing"
	"time"
)

// daily returns the start times of a series of daily backups that ends at the given time.
func daily(days int, last time.Time) (began []time.Time) {
	for i := range days {
		began = append(began, last.Add(-time.Duration(days-1-i)*day))
	}
	return began
}

func TestOldBackupsAreThinnedOut(t *testing.T) {
	now := time.Date(2027, 3, 10, 12, 0, 0, 0, time.UTC)
	// Simulate an hourly backup that prunes after each run.
	var kept []time.Time
	for at := now.Add(-200 * day); !at.After(now); at = at.Add(time.Hour) {
		kept = append(kept, at)
		for _, i := range slices.Backward(expiredBackups(kept, 100*day, at)) {
			kept = slices.Delete(kept, i, i+1)
		}
	}

	count := func(from, to time.Duration) (n int) {
		for _, at := range kept {
			if age := now.Sub(at); age >= from && age < to {
				n++
			}
		}
		return n
	}

	for _, c := range []struct {
		from, to     time.Duration
		least, limit int
	}{{0, keepAllFor, 48, 48}, {keepAllFor + day, keepDailyFor, 27, 28}, {keepDailyFor + 7*day, 100 * day, 8, 10}, {102 * day, 300 * day, 0, 0}} {
		if n := count(c.from, c.to); n < c.least || n > c.limit {
			t.Errorf("between %s and %s ago %d backups are left, want %d to %d", c.from, c.to, n, c.least, c.limit)
		}
	}
}

func TestAClockThatIsWrongOnceDropsNothing(t *testing.T) {
	now := time.Date(2027, 3, 10, 12, 0, 0, 0, time.UTC)
	began := daily(10, now)
	for _, wrong := range []time.Time{now.AddDate(20, 0, 0), time.Unix(0, 0)} {
		times := append(slices.Clone(began), wrong)
		for range 5 { // the following backups must not prune either
			if drop := expiredBackups(times, 30*day, times[len(times)-1]); len(drop) > 0 {
				t.Errorf("a clock at %s drops %v of %d backups", wrong, drop, len(times))
			}
			now = now.Add(time.Hour)
			times = append(times, now)
		}
	}

	if drop := expiredBackups(began[:3], time.Second, now); len(drop) > 0 {
		t.Error("the newest three went")
	}
}

func TestBackupsAgeOnlyByTheConfirmedTime(t *testing.T) {
	now := time.Date(2027, 3, 10, 12, 0, 0, 0, time.UTC)
	began := append(daily(10, now), daily(5, now.AddDate(20, 0, 0))...)
	for name, confirmed := range map[string]time.Time{"right": now.Add(5 * day), "in doubt": {}} {
		if drop := expiredBackups(began, 30*day, confirmed); len(drop) > 0 {
			t.Errorf("the store's clock is %s: backups %v expire, want none", name, drop)
		}
	}
}

func TestLastBackupOfALegacyStoreDoesNotExpire(t *testing.T) {
	t.Parallel()
	s := &session{history: &history{}}
	for i := range 7 {
		b := &Backup{Number: i + 1, Cluster: "lost", Began: time.Now().Add(time.Duration(i-7) * day)}
		if i >= 2 {
			b.Cluster, b.Level = "restored", 1
		}
		s.backups = append(s.backups, newIndex("", b))
	}

	want := []*index{s.backups[3], s.backups[2], s.backups[0]}
	if got := s.expired(0, time.Hour, time.Now()); !slices.Equal(got, want) {
		t.Errorf("expired: %v, want %v", got, want)
	}
}

func TestPruningWithoutAStoreUsesItsLastConfirmedTime(t *testing.T) {
	right := time.Now().AddDate(-20, 0, 0) // this machine's clock is 20 years ahead
	s := &session{history: &history{}}
	for _, began := range daily(10, right) {
		s.backups = append(s.backups, newIndex("", &Backup{Began: began, Confirmed: &began}))
	}
	for _, began := range daily(3, time.Now()) {
		s.backups = append(s.backups, newIndex("", &Backup{Began: began, Confirmed: new(time.Time)}))
	}

	if got := s.expired(0, 30*day, s.provenTime(lineageHeads(s.backups)[0])); len(got) > 0 {
		t.Errorf("%d backups expire, want none", len(got))
	}
}
