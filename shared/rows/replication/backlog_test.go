package replication_test

import (
	"fmt"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/replication"
)

func TestALongBacklogIsEstimated(t *testing.T) {
	route := replication.Route{Rows: metatest.NewRows(), Bucket: object.NewBucketID(), Target: replication.NewID(nil)}
	first := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	n := 0
	for _, want := range []int{1500, 21_000} {
		for ; n < want; n++ {
			c := replication.Change{Kind: replication.Made, Version: "null", Size: 10, Time: first.Add(time.Duration(n) * time.Second)}
			if err := route.Refuse(t.Context(), fmt.Sprintf("%05d", n), c, "why"); err != nil {
				t.Fatal(err)
			}
		}
		b, err := replication.Count(t.Context(), route.Refused())
		if err != nil || b.Changes != int64(n) || b.Bytes != 10*int64(n) || !b.Oldest.Equal(first) || b.Estimated != (n > 20_000) || len(b.First) != 100 {
			t.Errorf("%d changes are counted as %d of %d bytes since %v, estimated: %v, %v", n, b.Changes, b.Bytes, b.Oldest, b.Estimated, err)
		}
	}
}

func TestTargetsOfABucketShareNoTable(t *testing.T) {
	var ids []string
	tables := map[metaapi.Table]bool{}
	for range 40 {
		r := replication.Route{Target: replication.NewID(ids)}
		ids = append(ids, r.Target)
		tables[metaapi.OutboxOf(r.Waiting().Reader)], tables[metaapi.OutboxOf(r.Refused().Reader)] = true, true
	}
	if len(tables) != 2*len(ids) {
		t.Errorf("%d targets have %d tables", len(ids), len(tables))
	}
}
