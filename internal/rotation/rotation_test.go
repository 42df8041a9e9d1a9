package rotation

import "testing"

func TestEveryPeerHasOneTurnPerCycle(t *testing.T) {
	var peers []int
	for n := 1; n <= 120; n++ {
		peers = append(peers, n-1)
		turns := make([]int, n)
		for round := range (n + Comparisons - 1) / Comparisons {
			due := Select(peers, Comparisons, n+round)
			if len(due) == 0 || len(due) > Comparisons {
				t.Fatalf("%d of %d peers are due, want 1 to %d", len(due), n, Comparisons)
			}
			for _, p := range due {
				turns[p]++
			}
		}

		for p, got := range turns {
			if got != 1 {
				t.Fatalf("peer %d of %d has %d turns in a cycle, want 1", p, n, got)
			}
		}
	}
}
