package backups

import (
	"errors"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
)

func TestRestoreDoesNotWaitForANodeThatIsDown(t *testing.T) {
	for answer, want := range map[fault.Kind]bool{fault.NotFound: true, fault.Corrupt: true, fault.Unavailable: false} {
		replicas := errors.Join(fault.New(fault.Unavailable, "down"), fault.New(answer, "second replica"))
		if got := someReplicaLacks(fault.Wrap(fault.Unavailable, replicas, "no good answer")); got != want {
			t.Errorf("one node is down and one answers %v: got missing = %v, want %v", answer, got, want)
		}
	}
}
