package history

import (
	"bytes"
	"fmt"
	"testing"
	"time"
)

var (
	noon    = time.Unix(1_700_000_100, 0) // the beginning of a step
	gateway = Place{ID: "a:3900", Service: "gateway", Zone: "a"}
	disk    = Place{ID: "1", Service: "blocks", Zone: "a"}
)

func every(Place) bool { return true }

// last returns the last n values of a metric.
func last(h *History, now time.Time, f Figure, n int) string {
	v := h.Day(now, every).Figures[f]
	return fmt.Sprint(v[max(len(v)-n, 0):])
}

func TestSamplesOfTheLastDay(t *testing.T) {
	h := &History{}
	h.Add(gateway, Requests, 3, noon)
	h.Add(gateway, Requests, 4, noon.Add(Step-time.Second))
	h.Set(disk, Used, 9, noon)
	h.Set(disk, Used, 8, noon)
	if got := last(h, noon.Add(2*Step), Requests, 4); got != "[-1 7 -1 -1]" {
		t.Errorf("requests %s", got)
	}
	if got := last(h, noon.Add(2*Step), Used, 4); got != "[-1 8 8 8]" {
		t.Errorf("a silent node: %s", got)
	}

	if got := last(h, noon.Add(24*time.Hour-Step), Requests, Steps)[:3]; got != "[7 " {
		t.Errorf("a day later it begins with %s", got)
	}
	if d := h.Day(noon.Add(24*time.Hour), every); len(d.Figures) != 0 || len(h.Places()) != 0 {
		t.Errorf("more than a day later: %v", d.Figures)
	}
}

// TestIdleClusterReportsNoChange: an idle cluster reports no change.
func TestIdleClusterReportsNoChange(t *testing.T) {
	h, now := &History{}, noon
	for _, c := range []struct {
		what                   string
		requests, used, within int64
		changed                bool
	}{
		{"the first step", 3, 9, 5, true},
		{"nobody comes", 0, 9, 5, false},
		{"nobody comes for longer", 0, 9, 5, false},
		{"a request", 1, 9, 5, true},
		{"another in the same step", 1, 9, 0, true},
		{"space is freed", 0, 8, 5, true},
		{"nothing again", 0, 8, 5, false},
		{"nothing, after steps without a sample", 0, 8, 30, false},
	} {
		now = now.Add(time.Duration(c.within) * time.Minute)
		h.Add(gateway, Requests, c.requests, now)
		h.Set(disk, Used, c.used, now)
		h.Set(disk, Used, c.used, now)
		if changed := h.News(); changed != c.changed {
			t.Errorf("%s: news %v", c.what, changed)
		}
	}
}

// TestClockMovesBackwards: when the clock is set back, values that now lie in the future are dropped.
func TestClockMovesBackwards(t *testing.T) {
	h := &History{}
	h.Add(gateway, Requests, 1, noon)
	h.Add(gateway, Requests, 2, noon.Add(3*Step))
	h.Add(gateway, Requests, 4, noon.Add(Step))
	if got := last(h, noon.Add(4*Step), Requests, 5); got != "[1 4 -1 -1 -1]" {
		t.Errorf("got %s, want [1 4 -1 -1 -1]", got)
	}
}

// TestMerge checks that two admin processes with partial histories both end up with the full
// history, however often and in whichever direction they merge.
func TestMerge(t *testing.T) {
	one, two := &History{}, &History{}
	one.Add(gateway, Requests, 5, noon)
	one.Add(gateway, Requests, 7, noon.Add(Step))
	two.Add(gateway, Requests, 2, noon.Add(Step)) // this process started during the step
	two.Add(gateway, Requests, 9, noon.Add(2*Step))
	var written bytes.Buffer
	if err := one.Write(&written); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		if err := two.Merge(bytes.NewReader(written.Bytes()), noon.Add(2*Step)); err != nil {
			t.Fatal(err)
		}
	}

	if got := last(two, noon.Add(2*Step), Requests, 4); got != "[-1 5 7 9]" {
		t.Errorf("got %s, want [-1 5 7 9]", got)
	}
	if err := two.Merge(bytes.NewReader(written.Bytes()[:20]), noon); err == nil {
		t.Error("half a record is taken")
	}
	if h := (&History{}); h.Merge(&written, noon.Add(48*time.Hour)) != nil || len(h.Places()) != 0 {
		t.Error("an old record is taken")
	}
}

func TestHistoryWorksOnTheFirstDayOf1970(t *testing.T) {
	var h History
	boot := time.Unix(30, 0)
	h.Add(gateway, Requests, 7, boot)

	day := h.Day(boot, func(Place) bool { return true })
	if got := day.Figures[Requests][Steps-1]; got != 7 {
		t.Errorf("requests: got %d, want 7", got)
	}
}
