package objects

import (
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/rows/metaapi"
)

// TestAPartIsWrittenInTwoSteps makes the write of a part's first block wait for the write of its
// manifest row. Writing the block and the row sequentially would deadlock in this test, and would
// cost an extra round trip between zones.
func TestAPartIsWrittenInTwoSteps(t *testing.T) {
	w := newWorld(t)
	id := w.create(t, "k")
	type step struct {
		op    string
		table metaapi.Table
	}
	var steps []step
	listed := make(chan struct{})
	tellListed := sync.OnceFunc(func() { close(listed) })
	var mu sync.Mutex
	stored := 0

	w.rows.spoil(func(op string, key metaapi.RowKey) error {
		mu.Lock()
		defer mu.Unlock()
		steps = append(steps, step{op, key.Table})
		switch key.Table {
		case metaapi.Manifests:
			tellListed()
		case metaapi.Parts:
			if stored < 3 {
				t.Errorf("the part's row is written with %d of 3 blocks stored", stored)
			}
		}
		return nil
	})

	w.blocks.FailWith(func(string) error {
		select {
		case <-listed:
		case <-time.After(time.Minute):
			return errors.New("the list of blocks waits for the blocks")
		}
		mu.Lock()
		defer mu.Unlock()
		stored++
		return nil
	})

	w.part(t, "k", id, 1, content0(3*testBlock), "")
	want := []step{{"put", metaapi.Manifests}, {"put", metaapi.Parts}, {"get", metaapi.Uploads}}
	if !slices.Equal(steps, want) {
		t.Errorf("steps: %v, want %v", steps, want)
	}
}

// TestPartOfAnUploadThatEndedElsewhere: a gateway's cached copy of an upload does not prove that
// the upload still exists.
func TestPartOfAnUploadThatEndedElsewhere(t *testing.T) {
	w := newWorld(t)
	id := w.create(t, "k")
	other := New(w.rows, w.blocks, slog.New(slog.DiscardHandler), w.cfg).For(Internal())
	if err := other.AbortUpload(t.Context(), w.at("k"), id); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		_, err := w.UploadPart(t.Context(), PartInput{Location: w.at("k"), Upload: id, Number: 1, Body: bodyOf(content0(30))})
		if !errors.Is(err, ErrNoSuchUpload) {
			t.Errorf("got %v", err)
		}
	}
	w.isGone(t, "k", id)
}
