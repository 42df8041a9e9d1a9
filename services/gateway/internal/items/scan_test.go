package items

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/changes"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// countedScans counts the rows that scans return.
type countedScans struct {
	metaapi.ItemRows
	rows int
}

func (c *countedScans) ScanKey(ctx context.Context, r metaapi.KeyRange) (metaapi.Page, error) {
	page, err := c.ItemRows.ScanKey(ctx, r)
	c.rows += len(page.Entries)
	return page, err
}

func TestBatchesDoNotMultiplyScans(t *testing.T) {
	const items, searches = 2000, 70
	scans := &countedScans{ItemRows: metatest.NewItems()}
	bucket := object.NewBucketID()
	s := newSession(scans, changes.NewHub(nil), Config{})
	writes := make([]Write, items)
	for i := range writes {
		writes[i] = Write{Name: Name{bucket, "p", fmt.Sprintf("%04d", i)}, Value: data("x")}
	}
	if err := s.InsertBatch(t.Context(), bucket, writes); err != nil {
		t.Fatal(err)
	}
	room := NewRoom()
	for i := range searches {
		found, err := s.Search(t.Context(), bucket, Search{Partition: "p", Conflicts: true}, &room)
		if err != nil || found.More != (i >= 100_000/items) || found.More && found.Next != "0000" {
			t.Fatalf("search %d: %+v, %v", i, found, err)
		}
	}
	if scans.rows > 100_000+searches {
		t.Errorf("the searches read %d rows", scans.rows)
	}

	scans.rows = 0
	ranges := append([]Search{
		{Partition: "p", Start: new("0010"), End: new("0500")},
		{Partition: "p", End: new("0300")},
		{Partition: "p", Prefix: new("01")},
		{Partition: "p", Prefix: new("1")},
		{Partition: "p", Start: new("0100"), End: new("0501")},
	}, slices.Repeat([]Search{{Partition: "p"}}, searches)...)
	deleted, err := s.DeleteBatch(t.Context(), bucket, ranges)
	if want := append([]int{490, 10, 0, 1000, 1, 499}, make([]int, searches-1)...); err != nil || !slices.Equal(deleted, want) {
		t.Errorf("deleted %v, %v", deleted, err)
	}
	if scans.rows > 2*items+100*searches {
		t.Errorf("the deletions read %d rows", scans.rows)
	}
}
