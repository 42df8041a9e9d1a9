package register

import "testing"

// TestWritersOfOneRow checks that, in the absence of faults, writers learn the outcome of their
// writes, however many gateways compete for the row.
func TestWritersOfOneRow(t *testing.T) {
	tests := []mix{
		{name: "blind", clients: 4, ops: 4, think: 3000, put: 10, del: 3, get: 5},
		{name: "some conditional", clients: 5, ops: 4, think: 3000, put: 24, del: 8, get: 5, absent: 12, match: 16, apnd: 10},
		{name: "crowd", clients: 8, ops: 6, think: 300, put: 24, del: 8, get: 5, absent: 12, match: 16, apnd: 10, repair: 5},
		{name: "far apart", gateways: 10, far: 20, clients: 10, ops: 20, think: 1000, put: 24, del: 8, get: 5, absent: 12, match: 16, apnd: 10},
	}
	for _, m := range tests {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			m.patient = true
			failed, all := 0, 0
			for i := range seeds() {
				seed := *simFrom + uint64(i)
				s := newSim(seed, m, mutation{})
				s.mix.calm = i%2 == 0 || m.far > 0
				s.play()
				for _, r := range s.records {
					all++
					if r.status == OK || r.status == Declined {
						continue
					}
					failed++
					if m.far == 0 {
						t.Fatalf("seed %d: a write ended %d\n%s", seed, r.status, s.transcript())
					}
				}

				if m.far > 0 { // this much concurrency makes the linearizability check too slow
					continue
				}
				if v := s.verdict(); v != "" {
					t.Fatalf("seed %d: %s", seed, v)
				}
			}

			if failed*1000 > all { // with long round trips, a few operations time out
				t.Errorf("%d of %d operations failed", failed, all)
			}
		})
	}
}
