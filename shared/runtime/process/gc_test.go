package process

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"
)

func TestGarbagePercent(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		live, scanned uint64
		perSecond     float64
		want          int
	}{
		"before the first collection": {0, 0, 0, 100},
		"a small heap":                {4 * mib, 3 * mib, mib, 100},
		"mostly blocks":               {100 * mib, mib, 2 * mib, 4},
		"many small requests":         {100 * mib, 4 * mib, 140 * mib, 70},
		"blocks and many requests":    {100 * mib, 20 * mib, mib, 40},
		"a million buckets":           {500 * mib, 400 * mib, mib, 100},
		"an enormous cache":           {4000 * mib, 4 * mib, mib, 1},
	} {
		if got := garbagePercent(c.live, c.scanned, c.perSecond); got != c.want {
			t.Errorf("%s: %d %%, want %d", name, got, c.want)
		}
	}
}

// TestABurstOfAllocationsIsForgotten: the GC percentage falls again after a burst of allocations,
// even without another collection.
func TestABurstOfAllocationsIsForgotten(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	percent := func() uint64 {
		s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(s)
		return s[0].Value.Uint64()
	}

	synctest.Test(t, func(t *testing.T) {
		p := new(gcTuner)
		p.tune(t.Context())
		table := make([]byte, 256<<20)
		runtime.GC()
		p.tune(t.Context())
		if percent() != 100 {
			t.Errorf("after a burst: %d %%", percent())
		}

		time.Sleep(2 * minGCInterval)
		synctest.Wait()
		if percent() > 25 {
			t.Errorf("a second later: %d %%", percent())
		}
		runtime.KeepAlive(table)
	})
}
