package table_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// maintainListIndex runs index maintenance until no work is left.
func maintainListIndex(t *testing.T, n *node) {
	t.Helper()
	for done := true; done; {
		var err error
		if done, err = n.MaintainListIndex(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// liveNames lists the live rows. The scan uses the listing index if q.Live is set.
func liveNames(t *testing.T, n *node, q metaapi.ScanRequest) (names []string) {
	t.Helper()
	q.Table, q.Bucket, q.Limit, q.MaxBytes = metaapi.Objects, bucket, 700, metaapi.MaxScanBytes
	for {
		r, err := n.Scan(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}

		for _, row := range r.Rows {
			if !row.Deleted {
				names = append(names, fmt.Sprintf("%s %v %s", row.Key, row.Tag, row.Head))
			}
			q.FromKey, q.FromSub = row.Key, "\x00"
		}

		if r.Exhausted {
			return names
		}
	}
}

func checkListIndex(t *testing.T, n *node) {
	t.Helper()
	want := liveNames(t, n, metaapi.ScanRequest{})
	if got := liveNames(t, n, metaapi.ScanRequest{Live: true}); !slices.Equal(got, want) {
		t.Fatalf("the roll has %d rows, %d are there", len(got), len(want))
	}
}

// TestListingsByIndex checks that listings from the index match the rows after deletes, a restart,
// writes by a release without the index, and corruption of the index.
func TestListingsByIndex(t *testing.T) {
	dir := t.TempDir()
	n := start(t, openStore(t, dir))
	rng := rand.New(rand.NewPCG(3, 4))
	at := int64(0)
	change := func(rows int) {
		var all []metaapi.RowRequest
		for range rows {
			at++
			q := register.Request{Kind: register.Apply, Row: register.Row{Tag: tag(at), Op: tag(at)}}
			if rng.IntN(3) == 0 {
				q.Row.Value = &register.Value{Head: fmt.Appendf(nil, "v%d", at), Count: 1}
			}
			all = append(all, metaapi.RowRequest{Key: objectKey(fmt.Sprintf("%04d", rng.IntN(3000))), Request: q})
		}

		for some := range slices.Chunk(all, metaapi.MaxBatchRows) {
			for _, r := range n.HandleMany(t.Context(), some) {
				if r.Err != nil || r.Code != register.Done {
					t.Fatal(r)
				}
			}
		}
	}
	for range 8 {
		change(1500)
		maintainListIndex(t, n)
		checkListIndex(t, n)
	}
	n.stop()

	n = start(t, openStore(t, dir))
	checkListIndex(t, n)
	last := uint64(0)
	claim := func(maintainer uint64) {
		if err := n.ClaimListIndex(t.Context(), func(k uint64) bool { return k == last }, maintainer); err != nil {
			t.Fatal(err)
		}
	}
	claim(1)
	change(1000)
	checkListIndex(t, n)

	// A release without the listing index writes a row, and does not update the index.
	err := n.writer.Update(context.Background(), func(tx *kv.Tx) error {
		row := record.Row{}
		row.Tag = tag(1 << 30)
		row.Op, row.Value = row.Tag, &register.Value{Head: []byte("old")}
		tx.Set(record.RowKey(objectKey("00005")), record.Encode(&row))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	last = 7 // the release without the index ran last, not maintainer 1
	n.SuspendListIndex()
	checkListIndex(t, n)
	claim(8)
	checkListIndex(t, n)
	change(300)
	maintainListIndex(t, n)
	checkListIndex(t, n)

	// Listings do not use a corrupt index, and the index is rebuilt.
	err = n.writer.Update(context.Background(), func(tx *kv.Tx) error {
		tx.Set(record.IndexStateKey(), []byte("nonsense"))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	checkListIndex(t, n)
	change(300)
	maintainListIndex(t, n)
	checkListIndex(t, n)
}
