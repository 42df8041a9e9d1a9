package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
)

func TestRepeatedRangesReadOnlyTheirPieces(t *testing.T) {
	const size, piece = 500_001, 32 << 10
	w := newWorld(t)
	plain := blocktest.Random(size)
	h := w.put(t, blocktest.Owner(), plain)
	read := func(r blockapi.Range) error {
		b, partial, err := w.GetRange(t.Context(), h, r)
		if err == nil && (!partial || b.PlainBytes != size || !bytes.Equal(b.Data, plain[r.Offset:][:r.Length])) {
			t.Errorf("range %v: got %d other bytes of %d, partial: %v", r, len(b.Data), b.PlainBytes, partial)
		}
		return err
	}
	require.NoError(t, read(blockapi.Range{Length: 1}))

	// A read of the whole block would find this corruption.
	known, _, err := w.storage.Find(h)
	require.NoError(t, err)
	f := require.Value(os.OpenFile(filepath.Join(volume.SegmentsOf(w.dir), fmt.Sprintf("%016x.seg", known.Segment)), os.O_WRONLY, 0))(t)
	_, err = f.WriteAt([]byte{^plain[8*piece]}, known.Offset+8*piece)
	require.NoError(t, errors.Join(err, f.Close()))

	intact := []blockapi.Range{
		{Length: 1}, {Offset: piece - 1, Length: 2}, {Offset: 4 * piece, Length: 4 * piece}, {Offset: 9*piece + 1, Length: 4 * piece},
		{Offset: size - 1, Length: 1},
	}
	for _, r := range intact {
		require.NoError(t, read(r))
	}

	// The corrupt piece marks the block for repair, and then no range of it is served.
	for _, r := range []blockapi.Range{{Offset: 8*piece - 1, Length: 2}, intact[0]} {
		if err := read(r); !fault.Is(err, fault.Corrupt) {
			t.Errorf("range %v: got %v, want Corrupt", r, err)
		}
	}
}
