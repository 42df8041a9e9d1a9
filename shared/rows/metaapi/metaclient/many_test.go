package metaclient_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
)

func TestGetManyInAQuorumScopeRefusesASingleReplica(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 3, 3)
		client := metaclient.New(c.net, c.rings, register.NewClock(1, time.Now), metaclient.Options{ReadOne: func() bool { return true }})
		c.net.Cut(c.nodes[0], true)
		c.net.Cut(c.nodes[1], true)

		for _, quorum := range []bool{false, true} {
			rows := metaapi.Scope{Admission: metaapi.Internal, Quorum: quorum}.Bind(client)
			for _, got := range rows.GetMany(t.Context(), []metaapi.RowKey{key("a"), key("b")}) {
				if fault.Is(got.Err, fault.Unavailable) != quorum {
					t.Errorf("with Quorum = %t: got error %v", quorum, got.Err)
				}
			}
		}
	})
}

// changesAt returns two conditional writes of rows whose first replica is the given node.
func (c *cluster) changesAt(node uint16) (changes []metaapi.Change) {
	ring := c.rings.Ring()
	decide := func(metaapi.Row) (*metaapi.Value, error) { return val("new"), nil }
	for i := 0; len(changes) < 2; i++ {
		k := key(fmt.Sprint(i))
		if ring.Assign[layout.OfRow(k.Bucket, k.Key, ring.Bits)][0] == node {
			changes = append(changes, metaapi.Change{Key: k, Decide: decide, Scope: &metaapi.Scope{Admission: metaapi.Internal}})
		}
	}
	return changes
}

func TestRowsWithoutQuorumDoNotBlockTheRestOfABatch(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 3, 6)
		c.net.Cut(c.nodes[0], true)
		c.net.Cut(c.nodes[1], true)

		// One available row loses a race, and has to be retried outside its batch.
		available := c.changesAt(3)
		available[0].Decide = func(row metaapi.Row) (_ *metaapi.Value, err error) {
			if row.Value == nil {
				time.Sleep(time.Millisecond)
				_, err = c.newClient().Put(t.Context(), available[0].Key, val("rival"))
				c.net.Settle()
			}
			return val("new"), err
		}

		done := make(chan []metaapi.Changed, 1)
		go func() { done <- c.client.UpdateMany(t.Context(), slices.Concat(available, c.changesAt(0))) }()
		time.Sleep(time.Second)

		began := time.Now()
		for _, change := range available {
			require.Value(c.client.Put(t.Context(), change.Key, val("later")))(t)
		}
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("writes of available rows waited %v for the batch", waited)
		}

		for i, got := range <-done {
			if want := i < len(available); (got.Err == nil) != want {
				t.Errorf("row %d: got error %v, want success = %t", i, got.Err, want)
			}
		}
	})
}
