package acmecert

import "testing"

// TestEndlessFailuresDoNotPauseTheName models Let's Encrypt's limit on consecutive failures: a budget
// of 1,152 that regains one a day.
func TestEndlessFailuresDoNotPauseTheName(t *testing.T) {
	budget := 1152.0
	for r := (record{Attempts: 1}); r.Attempts < 10000; r.Attempts++ {
		budget--
		if budget < 0 {
			t.Fatalf("the name is paused after %d attempts", r.Attempts)
		}
		budget += r.failurePause().Hours() / 24
	}
}
