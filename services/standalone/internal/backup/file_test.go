package backup

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// cutAll divides rows into files and returns their names.
func cutAll(rows []adminapi.Row) (names []string) {
	var cut splitter
	begin := 0
	for i := range rows {
		if cut.ends(&rows[i]) || i == len(rows)-1 {
			names, begin = append(names, nameOfRows(rows[begin:i+1])), i+1
		}
	}
	return names
}

// Changing, adding or deleting a row changes at most two row files.
func TestAChangeTouchesFewFiles(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var rows []adminapi.Row
	for i := range 20_000 {
		head := make([]byte, 100+random.IntN(400))
		rows = append(rows, adminapi.Row{RowName: adminapi.RowName{Table: uint8(metaapi.Items), Key: fmt.Appendf(nil, "key %06d", i)}, Head: head})
	}

	before := cutAll(rows)
	if len(before) < 8 || len(before) > 50 {
		t.Fatalf("%d files of about 7 MB of rows", len(before))
	}

	for range 50 {
		changed := slices.Clone(rows)
		at := random.IntN(len(rows))
		switch random.IntN(3) {
		case 0:
			changed[at].Head = []byte("new")
		case 1:
			changed = slices.Delete(changed, at, at+1)
		case 2:
			changed = slices.Insert(changed, at, adminapi.Row{RowName: adminapi.RowName{Table: uint8(metaapi.Items), Key: append(slices.Clone(rows[at].Key), 0)}})
		}

		fresh := 0
		for _, name := range cutAll(changed) {
			if !slices.Contains(before, name) {
				fresh++
			}
		}
		if fresh < 1 || fresh > 2 {
			t.Errorf("one change makes %d new files", fresh)
		}
	}
}

func TestDamageOfAFileIsNoticed(t *testing.T) {
	packed, err := packLines("a", "b")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := unpackLines[string](packed); err != nil || !slices.Equal(got, []string{"a", "b"}) {
		t.Fatalf("got %v, %v; want the lines a and b", got, err)
	}

	for i := range packed {
		bad := slices.Clone(packed)
		bad[i] ^= 0x10
		if got, err := unpackLines[string](bad); err == nil && !slices.Equal(got, []string{"a", "b"}) {
			t.Errorf("byte %d changed: read %v", i, got)
		}
		if _, err := unpackLines[string](packed[:i]); !errors.Is(err, errCorrupt) {
			t.Errorf("cut at %d: %v", i, err)
		}
	}
}
