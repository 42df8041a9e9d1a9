package autobackup

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/runtime/work"
)

var noon = time.Date(2027, 1, 10, 12, 0, 0, 0, time.Local)

func TestOneProcessIsDueAtATime(t *testing.T) {
	usual := schedule{Next: noon.Add(time.Hour), Preferred: "a", Destinations: []string{"/usb"}}
	with := func(change func(*schedule)) schedule { s := usual; change(&s); return s }
	for name, c := range map[string]struct {
		schedule
		hoursA, hoursB float64
	}{
		"first start":       {schedule{}, 0, 0},
		"first run":         {schedule{Next: noon, Holder: "a", Renewed: noon}, 0, 1},
		"usual day":         {usual, 1, 2},
		"taken over":        {with(func(s *schedule) { s.Next, s.Holder, s.Renewed = noon.Add(-time.Hour), "b", noon }), 1, 0},
		"new destination":   {with(func(s *schedule) { s.Destinations = []string{"/old", "/usb"} }), 0, 2},
		"a clock was ahead": {with(func(s *schedule) { s.Next, s.Holder, s.Renewed = noon.AddDate(1, 0, 0), "b", noon.AddDate(1, 0, 0) }), 0, 0},
	} {
		if a, b := c.dueFor("a", "/usb", noon).Sub(noon).Hours(), c.dueFor("b", "/usb", noon).Sub(noon).Hours(); a != c.hoursA || b != c.hoursB {
			t.Errorf("%s: due in %v and %v hours, want %v and %v", name, a, b, c.hoursA, c.hoursB)
		}
	}
}

func TestEveryShareIsVerifiedMonthly(t *testing.T) {
	window, err := work.ParseWindow("03:00")
	if err != nil {
		t.Fatal(err)
	}

	for interval, maxDays := range map[int]int{1: 28, 2: 32, 7: 35} { // the first run after 30 days
		var s schedule
		var verified [verifyShares]int
		for day := 0; day < 200; day += interval {
			now := noon.AddDate(0, 0, day)
			share := s.share(now)
			for i, last := range verified {
				if day-last > maxDays {
					t.Fatalf("a run every %d days: share %d was not verified from day %d to %d", interval, i, last, day)
				}
				if i%share.Of == share.Index {
					verified[i] = day
				}
			}
			if interval == 1 && share.Of != verifyShares {
				t.Fatalf("day %d verifies everything although no day was missed", day)
			}

			s.written("a", "/usb", now, window.Next(now))
			if s.Next.YearDay() != now.YearDay()+1 || len(s.Destinations) != 1 {
				t.Fatalf("after a backup at %v: %+v", now, s)
			}
		}
	}
}
