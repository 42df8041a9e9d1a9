package autobackup

import (
	"testing"
	"time"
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

func TestOnlyCostlyFailuresDelayTheRetry(t *testing.T) {
	for f, want := range map[failures]time.Duration{{1, 1 << 30, noon}: 0, {100, 1 << 20, noon}: 0, {3, 1 << 30, noon}: 5 * time.Hour} {
		if got := f.pause(noon.Add(time.Hour)); got != want {
			t.Errorf("an hour after %+v: the pause is %v, want %v", f, got, want)
		}
	}
}
