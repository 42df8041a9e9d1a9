package objects

import (
	"context"
	"errors"
	"testing"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// hungBlocks is a block store whose writes never complete.
type hungBlocks struct{ blockapi.Store }

func (hungBlocks) Write(ctx context.Context, _ blockapi.Owner, _ []byte, _ func(object.Hash)) error {
	<-ctx.Done()
	return ctx.Err()
}

// TestUploadDuringNetworkPartition checks that an upload that starts during a network partition fails with an error
// that gives the reason. An upload that has already stored a block is not aborted.
func TestUploadDuringNetworkPartition(t *testing.T) {
	cut := errors.New("cut off")
	line, end := context.WithCancelCause(t.Context())
	w := newWorld(t, func(c *testConfig) {
		c.WriteWindow = 1 // so that each block is stored before the next block is sent
		c.While = func(context.Context, metaapi.RowKey) (context.Context, func()) { return line, func() {} }
	})
	blocks := 0

	w.viaBlocks.Store = slowBlocks{w.blocks, func() {
		blocks++
		if blocks == 2 {
			end(cut)
		}
	}}

	data := content0(5 * testBlock)
	if _, err := w.Put(t.Context(), PutInput{Location: w.at("begun"), Body: bodyOf(data)}); err != nil || line.Err() == nil {
		t.Fatalf("an upload that had begun: %v", err)
	}

	w.wants(t, "begun", data)
	w.viaBlocks.Store = hungBlocks{w.blocks}
	if _, err := w.Put(t.Context(), PutInput{Location: w.at("new"), Body: bodyOf(data)}); !errors.Is(err, cut) {
		t.Errorf("a new upload: %v", err)
	}
}
