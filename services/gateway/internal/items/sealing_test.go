package items

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/changes"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

func TestEncryptedItems(t *testing.T) {
	const mark = "nobody else may read this"
	root, rows := sealkey.New(), metatest.NewItems()
	lines := []sealkey.Line{{ID: root.ID(), Key: &root}}
	ring := sealkey.Open(lines, nil)
	s := newSession(rows, changes.NewHub(nil), Config{Seals: seal.Follow(func() *sealkey.Ring { return ring })})
	bucket, large := object.NewBucketID(), strings.Repeat(mark, 5000)
	old, young := Name{bucket, "p", "old"}, Name{bucket, "p", "young"}

	insert := func(n Name, values ...string) {
		for _, v := range values {
			if err := s.Insert(t.Context(), Write{Name: n, Value: data(v)}); err != nil {
				t.Fatal(err)
			}
		}
	}

	row := func(n Name) *metaapi.Value {
		r, err := rows.Get(t.Context(), n.row())
		if err != nil {
			t.Fatal(err)
		}
		return r.Value
	}

	insert(old, mark)
	before, _ := s.Read(t.Context(), old)
	stored, err := ring.Change(time.Now(), func(d *sealkey.Draft) error { return d.Begin(false) })
	if err != nil {
		t.Fatal(err)
	}

	ring = sealkey.Open(lines, stored)
	insert(young, mark, large, mark, "", large)
	for _, want := range []int{len(mark), 0} {
		if n, err := s.SealOld(t.Context(), old, row(old).Head); err != nil || n != int64(want) {
			t.Errorf("%d bytes were sealed, want %d: %v", n, want, err)
		}
	}

	if after, err := s.Read(t.Context(), old); err != nil || !slices.Equal(after.Context, before.Context) || !after.Values[0].Equal(data(mark)) {
		t.Errorf("sealing has changed the item: %v, %v", after, err)
	}
	if got := read(t, s, young); !slices.Equal(got, []string{"", mark, large}) || row(young).Bytes != int64(len(mark)+len(large)) {
		t.Errorf("equal values are not one value, or not counted as they are: %d values, %d bytes", len(got), row(young).Bytes)
	}

	found, err := s.Search(t.Context(), bucket, Search{Partition: "p"}, new(NewRoom()))
	if err != nil || len(found.Items) != 2 || !found.Items[0].Values[0].Equal(data(mark)) {
		t.Errorf("a search: %v", err)
	}

	for _, n := range []Name{old, young} {
		if v := row(n); bytes.Contains(slices.Concat(v.Head, v.Body), []byte(mark)) {
			t.Errorf("%s is in plain", n.Sort)
		}
	}

	if _, err := rows.Put(t.Context(), young.row(), row(old)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Read(t.Context(), young); !fault.Is(err, fault.Corrupt) {
		t.Errorf("the row of another item: %v", err)
	}

	ring = sealkey.Open(nil, stored)
	if err := s.Insert(t.Context(), Write{Name: Name{bucket, "p", "keyless"}, Value: data(mark)}); !errors.Is(err, seal.ErrNoKey) {
		t.Errorf("without the key: %v", err)
	}
}
