package outage

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// fakeZones simulates three zones with one node each, any of which can be unreachable.
type fakeZones struct {
	mu    sync.Mutex
	cut   map[string]bool                 // guarded by mu
	slow  time.Duration                   // guarded by mu; the response time
	moved map[object.NodeID]time.Duration // guarded by mu; the result of Options.Heard
	asked int                             // guarded by mu
	nodes map[object.NodeID]string
}

var all = []string{"attic", "beach", "cabin"}

func newFakeZones() *fakeZones {
	h := &fakeZones{cut: map[string]bool{}, moved: map[object.NodeID]time.Duration{}, nodes: map[object.NodeID]string{}}
	for i, zone := range all {
		h.nodes[object.NodeID{byte(i + 1)}] = zone
	}
	return h
}

func (h *fakeZones) set(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *fakeZones) watch() *Watch {
	return New(Options{
		Home: "cabin",
		Zone: func(n object.NodeID) string { return h.nodes[n] },
		Nodes: func() (nodes []object.NodeID) {
			for n := range h.nodes {
				nodes = append(nodes, n)
			}
			return nodes
		},
		Ask: func(ctx context.Context, n object.NodeID) error {
			h.mu.Lock()
			h.asked++
			cut, slow := h.cut[h.nodes[n]], h.slow
			h.mu.Unlock()
			if cut {
				slow = time.Hour
			}

			select {
			case <-time.After(slow):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		},
		Heard: func() map[object.NodeID]time.Duration {
			h.mu.Lock()
			defer h.mu.Unlock()
			return h.moved
		},
	})
}

// majority reports whether an outage breaks the quorum of a row with one replica in each zone.
func majority(o *Outage) bool { return len(o.Zones) > 1 }

// wait simulates a request that never gets a response. The result is the time until an outage was
// reported, or 0 if no outage was reported.
func wait(t *testing.T, w *Watch, patience time.Duration) time.Duration {
	t.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	ctx, done := w.While(ctx, majority)
	defer done()
	<-ctx.Done()
	if err := context.Cause(ctx); Of(err) == nil {
		return 0
	} else if !fault.Is(err, fault.Unavailable) {
		t.Errorf("told %v", err)
	}
	return time.Since(began)
}

// TestWatch checks that a waiting request fails within two seconds of a network partition, that the
// next request fails at once, and that no request fails after the other zones are back.
func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFakeZones()
		w := h.watch()
		if w.Check(majority) != nil || wait(t, w, 10*time.Second) != 0 {
			t.Fatal("an outage without a reason")
		}

		h.set(func() { h.cut["attic"] = true })
		if wait(t, w, 10*time.Second) != 0 {
			t.Error("one home away is taken for two")
		}

		h.set(func() { h.cut["beach"] = true })
		if took := wait(t, w, 10*time.Second); took == 0 || took > 2*time.Second {
			t.Errorf("told after %v", took)
		}

		err := w.Check(majority)
		if err == nil || !strings.Contains(err.Error(), "cabin is cut off: no answer from attic (since ") {
			t.Errorf("the next one hears %v", err)
		}

		h.set(func() { clear(h.cut) })
		time.Sleep(2 * Every)
		synctest.Wait() // let the step that is due at this instant finish
		if err := w.Check(majority); err != nil {
			t.Errorf("once the line is back: %v", err)
		}

		time.Sleep(pingTimeout)
		h.set(func() { h.asked = 0 })
		time.Sleep(time.Hour)
		if h.asked > 0 {
			t.Errorf("%d questions while nobody waits", h.asked)
		}
	})
}

// TestLookReturnsQuickly checks that Look returns quickly, with or without an outage.
func TestLookReturnsQuickly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFakeZones()
		w := h.watch()
		for i, cut := range []string{"", "attic", "attic", "", "attic"} {
			synctest.Wait() // let the pings of this instant finish before the link changes
			h.set(func() { clear(h.cut); h.cut[cut] = true })
			time.Sleep(Every) // a Watch may need this long to notice that a link is back
			synctest.Wait()
			began := time.Now()
			out := w.Look(t.Context())
			if took := time.Since(began); out.Silent("attic") != (cut != "") || took > 2*time.Second || cut == "" && took > 2*Every {
				t.Errorf("look %d, with %q cut: found %v after %v", i, cut, out, took)
			}
		}
		time.Sleep(2 * keepPingingFor) // until all pings have ended
	})
}

// TestLongOutage checks that pinging eventually stops, and that requests are not refused because of
// an outdated outage.
func TestLongOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFakeZones()
		w := h.watch()
		h.set(func() { h.cut["attic"], h.cut["beach"] = true, true })
		first := wait(t, w, 10*time.Second)
		time.Sleep(2 * keepPingingFor)
		if w.Check(majority) != nil {
			t.Error("an outage is believed that nobody has looked at for long")
		}

		h.set(func() { h.asked = 0 })
		time.Sleep(time.Hour)
		if h.asked > 0 {
			t.Errorf("%d questions while nobody waits", h.asked)
		}
		if again := wait(t, w, 10*time.Second); again == 0 || again >= first {
			t.Errorf("told after %v, the first time after %v", again, first)
		}
		time.Sleep(2 * keepPingingFor) // until all pings have ended
	})
}

// TestSlowRepliesAreNotAnOutage checks that no outage is reported if replies are only late, if other
// traffic still arrives, or if the local zone does not answer either.
func TestSlowRepliesAreNotAnOutage(t *testing.T) {
	for name, trouble := range map[string]func(h *fakeZones){
		"a slow line": func(h *fakeZones) { h.slow = 900 * time.Millisecond },
		"a full line": func(h *fakeZones) {
			h.cut["attic"], h.cut["beach"] = true, true
			h.moved[object.NodeID{1}] = 700 * time.Millisecond
		},
		"this machine": func(h *fakeZones) { h.cut["attic"], h.cut["beach"], h.cut["cabin"] = true, true, true },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newFakeZones()
				trouble(h)
				if took := wait(t, h.watch(), 20*time.Second); took != 0 {
					t.Errorf("told of an outage after %v", took)
				}
				time.Sleep(2 * keepPingingFor)
			})
		})
	}
}

// TestPausedProcessReportsNoOutage checks that a process that was paused does not report the other zones as
// unreachable.
func TestPausedProcessReportsNoOutage(t *testing.T) {
	s, now := silences{home: "cabin"}, time.Now()
	s.step(now, all)
	now = now.Add(time.Minute)
	s.recordSeen("cabin", now)
	if ask, out := s.step(now, all); out != nil || !slices.Contains(ask, "attic") {
		t.Errorf("asks %v, and finds %v", ask, out)
	}
}

// TestOutageStartsAtFirstUnansweredPing checks that an outage starts at the first unanswered ping.
func TestOutageStartsAtFirstUnansweredPing(t *testing.T) {
	s, began := silences{home: "cabin"}, time.Now()
	var out *Outage
	for i := range 6 {
		now := began.Add(time.Duration(i) * Every)
		s.recordSeen("cabin", now)
		_, out = s.step(now, all)
	}
	if out == nil || !out.Since().Equal(began) || !out.Silent("attic") || out.Silent("cabin") {
		t.Errorf("found %+v", out)
	}
	if !errors.Is(unavailable(out), out) {
		t.Error("the cause is lost")
	}
}

// TestOwnNATSServerHangs checks that no outage is reported while the process fails over from a hung
// NATS server, and that a simultaneous partition is still detected.
func TestOwnNATSServerHangs(t *testing.T) {
	for back, told := range map[time.Duration]bool{2500 * time.Millisecond: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			h, began := newFakeZones(), time.Now()
			w := h.watch()
			w.o.Unsettled = func() bool { return time.Since(began) < back+time.Second }
			h.set(func() { h.cut["attic"], h.cut["beach"] = true, true })
			defer time.AfterFunc(back, func() { h.set(func() { clear(h.cut) }) }).Stop()
			if took := wait(t, w, 5*time.Second); (took > 0) != told {
				t.Errorf("the other zones answer after %v, and an outage is told after %v", back, took)
			}
			time.Sleep(2 * keepPingingFor)
		})
	}
}
