package metarpc

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/allocs"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// A payload that grows row by row allocates five times its size.
func TestScanPayloadDoesNotGrowByRow(t *testing.T) {
	const rows, bodyBytes = 256, 4 << 10
	answer := scanAnswer{Rows: slices.Repeat([]metaapi.ScanRow{{Key: "key", Body: make([]byte, bodyBytes)}}, rows)}

	got, _ := allocs.Of(func() { require.Value(answer.Encode())(t) })
	// With the race detector, slices.Concat allocates its result twice.
	if limit := uint64(3 * rows * bodyBytes); got > limit {
		t.Errorf("allocated %d bytes, want at most %d", got, limit)
	}
}
