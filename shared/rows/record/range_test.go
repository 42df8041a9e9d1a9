package record

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestRangeDecodesOnlyItsParts(t *testing.T) {
	const parts, partBytes = 1000, 100
	head := ObjectHead{Size: parts * partBytes, Parts: parts}
	body := ObjectBody{Kind: InParts}
	for i := range parts {
		body.Parts = append(body.Parts, PartRef{Number: i + 1, Manifest: Manifest{Size: partBytes, BlockBytes: 64, PageBlocks: 4}})
	}
	stored := body.Append(nil, NoChecksum)

	for _, c := range []struct {
		first, last, skipped int64
		numbers              []int
	}{
		{0, 99, 0, []int{1}},
		{99, 100, 0, []int{1, 2}},
		{50_001, 50_299, 50_000, []int{501, 502, 503}},
		{head.Size - 1, head.Size - 1, head.Size - partBytes, []int{parts}},
	} {
		got := require.Value(DecodeObjectRange(head, stored, c.first, c.last))(t)
		var numbers []int
		for _, p := range got.Parts {
			numbers = append(numbers, p.Number)
		}
		if got.Skipped != c.skipped || !slices.Equal(numbers, c.numbers) {
			t.Errorf("bytes %d-%d: got parts %v after %d bytes, want %v after %d", c.first, c.last, numbers, got.Skipped, c.numbers, c.skipped)
		}
	}

	if _, err := DecodeObjectRange(head, stored[:len(stored)-40], 0, 99); err == nil {
		t.Error("a row that is truncated behind the range was accepted")
	}
}
