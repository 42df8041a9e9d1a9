package process

import "testing"

// TestPeerQueriesHaveJitter: the nodes of a small cluster query their peers immediately. In a large
// cluster, the random delay before each query limits NATS to some ten thousand answers per second,
// and is too short to make a start fail.
func TestPeerQueriesHaveJitter(t *testing.T) {
	for _, nodes := range []int{1, 3, 12} {
		if d := maxQueryDelay(nodes); d != 0 {
			t.Errorf("%d nodes wait up to %v", nodes, d)
		}
	}

	for _, nodes := range []int{100, 500, 1000} {
		answers := float64(nodes) * float64(nodes) / maxQueryDelay(nodes).Seconds()
		if answers > 150*float64(nodes) {
			t.Errorf("%d nodes cause %.0f answers a second", nodes, answers)
		}
	}

	if d := maxQueryDelay(1 << 20); d+peersWait > connectTimeout/2 {
		t.Errorf("a start may wait for %v", d)
	}
}
