package k2v

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/allocs"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/shared/domain/causal"
)

func TestItemJSON(t *testing.T) {
	item := items.Item{Sort: "<é\"\n", Values: []causal.Value{{Data: []byte("a")}, {}, {Deleted: true}}}
	const want = `{"items":[{"sk":"<é\"\n","ct":"AAAAAAAAAAA","v":["YQ==","",null]}],"seenMarker":"m"}`
	if got := encodePolled([]items.Item{item}, "m"); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRangeResponseAllocatesNothingPerItem(t *testing.T) {
	item := items.Item{Sort: "key", Values: []causal.Value{{Data: make([]byte, 100)}}, Context: causal.Context{{Node: 1, Time: 1}}}
	found := []items.Found{{Items: slices.Repeat([]items.Item{item}, 1000)}}
	var body []byte
	size, count := allocs.Of(func() { body = encodeFound([]items.Search{{Partition: "p"}}, found) })
	if count > 20 || size > uint64(len(body))*5/4 {
		t.Errorf("a response of %d bytes took %d allocations of %d bytes in total", len(body), count, size)
	}
}
