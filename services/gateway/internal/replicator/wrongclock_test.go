package replicator

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/rows/replication"
)

func TestRetryScheduledByAClockThatWasAheadIsDue(t *testing.T) {
	for wait, want := range map[time.Duration]bool{-time.Second: true, time.Hour: false, 87600 * time.Hour: true} {
		if got := retryDue(&replication.State{Retry: time.Now().Add(wait)}); got != want {
			t.Errorf("retry in %v is due: got %t, want %t", wait, got, want)
		}
	}
}
