package transfer_test

import (
	"errors"
	"testing"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// TestRetryCopiesOnlyTheRest checks that a page whose copy failed halfway is continued, not repeated.
func TestRetryCopiesOnlyTheRest(t *testing.T) {
	w := newWorld(t)
	w.setFail(errors.New("no quorum"))
	worker, stop := w.start(t)
	all := everything()
	until(t, worker, all, func(p nodeapi.Progress) bool { return p.Error != "" })
	w.setFail(nil)
	until(t, worker, all, func(p nodeapi.Progress) bool { return len(p.Done) == len(all.Partitions) })
	stop()
	if len(w.copied) != rows*9/10 {
		t.Errorf("%d rows were copied, want %d", len(w.copied), rows*9/10)
	}

	for k, n := range w.copied {
		if n != 1 {
			t.Fatalf("row %s was copied %d times", k.Key, n)
		}
	}
}
