package store

import (
	"testing"

	"hangar.example/hangar.git/services/blocks/internal/store/gc"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
)

// Without its hint, only a sweep would find the owner, and many such owners need an operator's permission.
func TestHintsOutlastARecordedLoss(t *testing.T) {
	recorded := true
	w := newWorld(t, func(o *storage.Options) { o.LossRecorded = func() bool { return recorded } })
	deleted, alive := blocktest.Owner(), blocktest.Owner()
	garbage, needed := w.put(t, deleted, blocktest.Random(1000)), w.put(t, alive, blocktest.Random(1000))
	w.hint(t, deleted)
	w.hint(t, alive)

	for range 3 {
		w.pass(gc.MaxBackoff)
		w.collect(t)
	}

	if got := w.Collector.HeldBytes(); got != 2000 {
		t.Errorf("got %d held bytes, want the 2000 of both hints", got)
	}

	recorded = false
	w.kill(deleted)
	w.pass(grace) // however long the loss has lasted
	w.collect(t)
	if w.has(t, garbage) || !w.has(t, needed) {
		t.Errorf("got the deleted block %t and the needed block %t, want only the needed one", w.has(t, garbage), w.has(t, needed))
	}
	if got := w.Collector.Queued(); got != 0 {
		t.Errorf("got %d queued owners after the recovery, want none", got)
	}
	if got := w.Collector.HeldBytes(); got != 0 {
		t.Errorf("got %d held bytes after the recovery, want none", got)
	}
}
