package metaclient_test

import (
	"fmt"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// TestSkippingDeletedItemsAgreesWithLaterReads uses an item whose write has missed one replica, and
// whose failed delete has reached another. A scan must not hide it if a later read finds it.
func TestSkippingDeletedItemsAgreesWithLaterReads(t *testing.T) {
	for first := range 3 {
		for _, holderDown := range []bool{false, true} {
			inBubble(t, func(t *testing.T) {
				c := newCluster(t, 3, 3)
				key := metaapi.RowKey{Table: metaapi.Items, Bucket: bucket, Key: "k", Sub: "s"}
				holder, deleter := c.nodes[first], c.nodes[(first+1)%3]
				require.Value(c.replicas[holder].Handle(t.Context(), key, applyItem(1, 1)))(t)
				require.Value(c.replicas[deleter].Handle(t.Context(), key, applyItem(2, 0)))(t)

				c.net.Cut(holder, holderDown)
				page := require.Value(c.client.ScanKey(t.Context(), withoutDeleted()))(t)
				listed := slices.ContainsFunc(page.Entries, func(e metaapi.Entry) bool { return metaapi.IsLiveItem(e.Head) })

				c.net.Cut(holder, false)
				c.net.Cut(deleter, true)
				row := require.Value(c.newClient().Get(t.Context(), key))(t)
				if !listed && metaapi.IsLiveItem(row.Value.Head) {
					t.Errorf("holder %d, down=%v: the scan found no item, so want none from a later read", first, holderDown)
				}
			})
		}
	}
}

func TestScanKeySkipsDeletedItems(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 3, 3)
		for _, replica := range c.replicas {
			for sub, entries := range map[string]int64{"deleted": 0, "live": 1} {
				key := metaapi.RowKey{Table: metaapi.Items, Bucket: bucket, Key: "k", Sub: sub}
				require.Value(replica.Handle(t.Context(), key, applyItem(1, entries)))(t)
			}
		}

		page := require.Value(c.client.ScanKey(t.Context(), withoutDeleted()))(t)
		if len(page.Entries) != 1 || page.Entries[0].Sub != "live" {
			t.Errorf("got %+v, want only the live item", page.Entries)
		}
	})
}

// With one replica down and another behind, each tombstone needs a repair.
func TestPageOfItemsBoundsItsRepairs(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const tombstones = 150
		c := newCluster(t, 3, 3)
		for i := range tombstones {
			key := metaapi.RowKey{Table: metaapi.Items, Bucket: bucket, Key: "k", Sub: fmt.Sprint(i)}
			require.Value(c.replicas[c.nodes[0]].Handle(t.Context(), key, applyItem(1, 0)))(t)
		}
		c.net.Cut(c.nodes[1], true)

		scan := withoutDeleted()
		scan.Limit = metaapi.MaxScanLimit
		var pages, rows int
		for more := true; more; pages++ {
			page := require.Value(c.client.ScanKey(t.Context(), scan))(t)
			rows += len(page.Entries)
			scan.From = page.Entries[len(page.Entries)-1].Sub + "\x00"
			more = page.More
		}
		if pages != 3 || rows != tombstones {
			t.Errorf("got %d rows in %d pages, want %d in 3", rows, pages, tombstones)
		}
	})
}

func withoutDeleted() metaapi.KeyRange {
	return metaapi.KeyRange{Table: metaapi.Items, Bucket: bucket, Key: "k", SkipDeleted: true, Limit: 10}
}

func applyItem(at, entries int64) register.Request {
	tag := register.Tag{Time: at, Node: 1}
	value := &metaapi.Value{Head: metaapi.AppendItemCounters(nil, metaapi.ItemCounters{Entries: entries})}
	return register.Request{Kind: register.Apply, Epoch: 1, Row: register.Row{Tag: tag, Op: tag, Value: value}}
}
