package store

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
)

func TestUploadsLeaveRoomForALayoutChange(t *testing.T) {
	w := newWorld(t, func(o *storage.Options) {
		o.Segments.ReserveBytes = 1 << 20
		o.Segments.FreeBytes = func(string) (int64, error) { return 11 << 20, nil }
	})
	owner := blocktest.Owner()
	upload := func() error { return w.Writer.Put(t.Context(), 1, owner, blocktest.BlockOf(blocktest.Random(1000))) }

	w.Writer.Inflow.Expect(10 << 20)
	if err := upload(); !fault.Is(err, fault.StorageFull) || !w.Writer.Inflow.Refused(owner) {
		t.Errorf("an upload into the expected space: got %v, want a refusal that is remembered", err)
	}
	require.NoError(t, w.Writer.Take(t.Context(), owner, blocktest.BlockOf(blocktest.Random(1000))))

	w.Writer.Inflow.Received(1 << 20)
	require.NoError(t, upload())

	w.Writer.Inflow.Expect(10 << 20)
	w.Writer.Inflow.End()
	require.NoError(t, upload())
}
