package objects

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/versions"
)

// TestMetadataScanFindsBlockOwners checks that a scan of the metadata finds the object that references each block, for
// every form of manifest.
func TestMetadataScanFindsBlockOwners(t *testing.T) {
	w := newWorld(t)
	w.put(t, "inline", content0(testInline))
	w.put(t, "short", content0(3*testBlock))
	w.put(t, "same content", content0(3*testBlock))
	w.put(t, "long", content0(11*testBlock+1))
	id := w.create(t, "complete")
	first := w.part(t, "complete", id, 1, content0(50), "")
	last := w.part(t, "complete", id, 2, content0(60), "")
	if _, err := w.finishUpload("complete", id, first, last); err != nil {
		t.Fatal(err)
	}
	w.part(t, "unfinished", w.create(t, "unfinished"), 7, content0(70), "")

	told := make(map[object.Hash][]blockapi.Owner)
	census := versions.NewCensus(w.rows, func() []object.BucketID { return []object.BucketID{w.bucket} })
	err := census.Owners(t.Context(), func(o blockapi.Owner, hashes []object.Hash) error {
		for _, h := range hashes {
			told[h] = append(told[h], o)
		}
		return nil
	})
	if err != nil || len(told) != w.blocks.Len() {
		t.Fatalf("%d of %d blocks, %v", len(told), w.blocks.Len(), err)
	}
	for h, owners := range told {
		want := w.blocks.Owners(h)
		for _, o := range want {
			if !slices.Contains(owners, o) {
				t.Errorf("%+v is not told of", o)
			}
		}
		if len(owners) != len(want) {
			t.Errorf("%d owners instead of %d", len(owners), len(want))
		}
	}
}
