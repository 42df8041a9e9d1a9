package blocktest

import (
	"bytes"
	"math"
	"testing"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// rangedBytes is the size of the blocks that validRanges and invalidRanges refer to.
const rangedBytes = 10_000

var (
	validRanges = []blockapi.Range{
		{Length: 1}, {Offset: 777, Length: 20}, {Offset: rangedBytes - 1, Length: 1},
		{Offset: 1, Length: rangedBytes - 1}, {Length: rangedBytes},
	}
	invalidRanges = []blockapi.Range{
		{}, {Offset: -1, Length: 2}, {Offset: 2, Length: -1}, {Offset: rangedBytes - 1, Length: 2},
		{Offset: math.MaxInt64, Length: 2}, {Offset: 2, Length: math.MaxInt64},
	}
)

func storeRanges(t *testing.T, s blockapi.Store) {
	ranged, ok := s.(blockapi.RangeStore)
	if !ok {
		t.Skip("the store reads only whole blocks")
	}

	ctx := t.Context()
	for _, plain := range [][]byte{Random(rangedBytes), Text(rangedBytes)} {
		h, err := s.Put(ctx, Owner(), plain)
		if err != nil {
			t.Fatal(err)
		}

		for _, r := range validRanges {
			got, size, err := ranged.GetRange(ctx, h, r)
			if err != nil || size != rangedBytes || !bytes.Equal(got, plain[r.Offset:][:r.Length]) {
				t.Errorf("%+v: got %d of %d bytes, %v; want the content of the range", r, len(got), size, err)
			}
			s.Recycle(got)
		}
		for _, r := range invalidRanges {
			if _, _, err := ranged.GetRange(ctx, h, r); !fault.Is(err, fault.Corrupt) {
				t.Errorf("%+v: got %v, want Corrupt", r, err)
			}
		}
	}

	if _, _, err := ranged.GetRange(ctx, object.Hash{1}, validRanges[0]); !fault.Is(err, fault.NotFound) {
		t.Errorf("an unknown block: got %v, want NotFound", err)
	}
}

func nodeRanges(t *testing.T, n blockapi.Node) {
	ranged, ok := n.(blockapi.RangeNode)
	if !ok {
		t.Skip("the node returns only whole blocks")
	}

	ctx := t.Context()
	b := BlockOf(Random(rangedBytes))
	if err := n.Put(ctx, epoch, Owner(), b); err != nil {
		t.Fatal(err)
	}

	for _, r := range validRanges {
		got, partial, err := ranged.GetRange(ctx, b.Hash, r)
		if err != nil || partial != (r.Length < rangedBytes) || !bytes.Equal(got.Data, b.Data[r.Offset:][:r.Length]) {
			t.Errorf("%+v: got %d bytes, partial %t, %v; want the content of the range", r, len(got.Data), partial, err)
		}
	}
	for _, r := range invalidRanges {
		got, partial, err := ranged.GetRange(ctx, b.Hash, r)
		if err != nil || partial || !bytes.Equal(got.Data, b.Data) {
			t.Errorf("%+v: got %d bytes, partial %t, %v; want the whole block", r, len(got.Data), partial, err)
		}
	}

	if _, _, err := ranged.GetRange(ctx, object.Hash{1}, validRanges[0]); !fault.Is(err, fault.NotFound) {
		t.Errorf("an unknown block: got %v, want NotFound", err)
	}
}
