package table_test

import (
	"fmt"
	"testing"

	"hangar.example/hangar.git/internal/test/allocs"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

func TestScanAllocationsFollowTheResult(t *testing.T) {
	n := fresh(t)
	for i := range 100 {
		fill(t, n, fmt.Sprintf("folder%d/%d", i/5, i), fmt.Sprintf("key:%03d", i))
	}
	scan := func(q metaapi.ScanRequest, want int) (uint64, uint64) {
		q.Table, q.Bucket, q.MaxBytes = metaapi.Objects, bucket, metaapi.MaxScanBytes
		q.Epoch = n.Epoch()
		return allocs.Of(func() {
			if reply, err := n.Scan(t.Context(), q); err != nil || len(reply.Rows) != want {
				t.Fatalf("got %d rows and error %v, want %d rows", len(reply.Rows), err, want)
			}
		})
	}

	small, _ := scan(metaapi.ScanRequest{Prefix: "folder1/", Live: true, Limit: 10}, 5)
	large, _ := scan(metaapi.ScanRequest{Prefix: "folder1/", Live: true, Limit: 1000}, 5)
	if large > small+4096 {
		t.Errorf("five rows allocate %d bytes with a limit of 1,000, and %d with a limit of 10", large, small)
	}
	if _, count := scan(metaapi.ScanRequest{Key: "key", BodyBytes: 4096, Limit: 1000}, 100); count > 200 {
		t.Errorf("100 rows of one key: got %d allocations, want at most 200", count)
	}
}
