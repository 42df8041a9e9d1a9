package k2v

import (
	"bytes"
	"testing"

	"hangar.example/hangar.git/internal/test/fuzztest"
	"hangar.example/hangar.git/services/gateway/internal/items"
)

func FuzzK2VJSONCost(f *testing.F) {
	seeds := []fuzztest.Seed{
		{Head: "[", Unit: `{"pk":"a","sk":"b","ct":null,"v":"AA=="},`, Tail: "{}]"},
		{Head: "[", Unit: `{"partitionKey":"a"},`, Tail: "{}]"},
		{Head: `[{"pk":"a","sk":"b","v":"`, Unit: `\u0041`, Tail: `"}]`},
		{Head: `[{"pk":"a","sk":"b","v":"","ct":"`, Unit: "AAAA", Tail: `"}]`},
		{Head: `{"seenMarker":"`, Unit: "AAAA", Tail: `"}`},
		{Head: `[{"v":`, Unit: "["},
		{Head: `{"timeout":`, Unit: "9", Tail: "}"},
	}
	fuzztest.Run(f, fuzztest.Budget{}, seeds, func(_ *testing.T, body []byte) {
		// The test checks only CPU time and memory, not whether the body is valid.
		_, _ = decodeWrites(body)
		_ = decodeList(bytes.NewReader(body), items.MaxBatchWrites, func(int, *readRequest) error { return nil })
		_ = decodeOne(bytes.NewReader(body), new(pollRequest))
	})
}
