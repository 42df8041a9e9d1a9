package objects

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// slowBlocks is a block store behind a slow link. The function `take` simulates the delay of each
// block.
type slowBlocks struct {
	blockapi.Store
	take func()
}

func (s slowBlocks) Write(ctx context.Context, owner blockapi.Owner, buf []byte, named func(object.Hash)) error {
	err := s.Store.Write(ctx, owner, buf, named)
	s.take()
	return err
}

// TestLastBlocksOnASlowLink checks that a claim row protects an object's first blocks from garbage
// collection while the last blocks are in flight. If the claim was not renewed in time, the object
// is not committed.
func TestLastBlocksOnASlowLink(t *testing.T) {
	for name, c := range map[string]struct {
		takes  time.Duration
		stored bool
	}{"kept": {90 * time.Second, true}, "not kept": {time.Hour, false}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.viaBlocks.Store = slowBlocks{w.blocks, func() { w.pass(c.takes) }}
			data := content0(testBlock)
			_, err := w.Put(t.Context(), PutInput{Location: w.at("k"), Body: bodyOf(data)})
			if c.stored && err != nil || !c.stored && !fault.Is(err, fault.Unavailable) {
				t.Fatal(err)
			}
			if c.stored {
				w.wants(t, "k", data)
			} else {
				w.wantsNone(t, "k")
			}
		})
	}
}
