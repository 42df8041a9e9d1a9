package outage

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
)

// TestRemoteFailover simulates two remote zones that do not answer because their NATS server hangs,
// while the local NATS server works. Requests may be refused before the failover timeout only if no
// probe shows that the uplink works.
func TestRemoteFailover(t *testing.T) {
	const failover, never = 4 * time.Second, time.Hour
	for name, c := range map[string]struct {
		serverGreets, fourthZone bool
		silentFor, refusedAfter  time.Duration
	}{
		"another NATS server greets": {serverGreets: true, silentFor: failover},
		"another zone answers":       {fourthZone: true, silentFor: failover},
		"it greets, two zones down":  {serverGreets: true, silentFor: never, refusedAfter: pingAfter + failoverLimit},
		"it answers, two zones down": {fourthZone: true, silentFor: never, refusedAfter: pingAfter + failoverLimit},
		"a partition":                {silentFor: never, refusedAfter: pingAfter + silenceLimit},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newFakeZones()
				if c.fourthZone {
					h.nodes[object.NodeID{9}] = "depot"
				}
				w := h.watch()
				w.o.ProbeUplink = func(context.Context) bool { return c.serverGreets }
				h.set(func() { h.cut["attic"], h.cut["beach"] = true, true })
				defer time.AfterFunc(c.silentFor, func() { h.set(func() { clear(h.cut) }) }).Stop()
				if took := wait(t, w, 10*time.Second); took != c.refusedAfter {
					t.Errorf("refused after %v, want %v (0: never)", took, c.refusedAfter)
				}
				time.Sleep(2 * keepPingingFor)
			})
		})
	}
}

// TestStatusDuringFailover checks that during a NATS failover the cluster status soon lists the
// unresponsive zones, but does not report a network partition.
func TestStatusDuringFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFakeZones()
		w := h.watch()
		w.o.ProbeUplink = func(context.Context) bool { return true }
		h.set(func() { h.cut["attic"], h.cut["beach"] = true, true })
		out := w.Look(t.Context())
		if !out.Silent("attic") || !out.Silent("beach") || strings.Contains(out.Report(), "cut off") {
			t.Errorf("found %+v", out)
		}
		if err := w.Check(majority); err != nil {
			t.Errorf("a request is refused: %v", err)
		}

		if err := w.Explain(t.Context(), func(context.Context) error { return nil }); err != nil {
			t.Errorf("a read of the control state is refused: %v", err)
		}
		time.Sleep(2 * keepPingingFor)
	})
}

// TestProbesAreRare checks that the uplink is not probed while any other zone answers, and that a
// successful probe during one outage does not count for a later outage.
func TestProbesAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFakeZones()
		w := h.watch()
		h.slow = 10 * time.Millisecond
		var probes atomic.Int64
		w.o.ProbeUplink = func(context.Context) bool { return probes.Add(1) == 1 }
		h.set(func() { h.cut["attic"] = true })
		wait(t, w, time.Minute)
		if probes.Load() != 0 {
			t.Errorf("%d probes while a zone answers", probes.Load())
		}

		h.set(func() { h.cut["beach"] = true })
		if took := wait(t, w, 3*time.Second); took != 0 || probes.Load() != 1 {
			t.Errorf("refused after %v, with %d probes", took, probes.Load())
		}

		h.set(func() { clear(h.cut) })
		time.Sleep(pingTimeout)
		h.set(func() { h.cut["attic"], h.cut["beach"] = true, true })
		if took := wait(t, w, time.Minute); took != pingAfter+silenceLimit {
			t.Errorf("a partition after a failover is noticed after %v", took)
		}
		time.Sleep(2 * keepPingingFor)
	})
}
