package metaclient_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/wire/outage"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// zonedClient puts each node of a cluster in its own zone, and returns a client in the first node's
// zone.
func zonedClient(c *cluster) *metaclient.Client { return zonedClientOn(c, c.net) }

func zonedClientOn(c *cluster, caller rpc.Caller) *metaclient.Client {
	return metaclient.New(caller, c.rings, register.NewClock(register.NewNode(), time.Now), metaclient.Options{
		Timing: testTiming(), Near: func(n object.NodeID) bool { return n == c.nodes[0] },
		Zones: metaclient.Zones{Home: "home 0", Zone: func(n object.NodeID) string { return fmt.Sprint("home ", slices.Index(c.nodes, n)) }},
	})
}

// cutOff partitions the first node from the other nodes, and returns once the client has detected
// the outage.
func cutOff(t *testing.T, c *cluster, client *metaclient.Client) {
	t.Helper()
	for _, n := range c.nodes[1:] {
		c.net.Cut(n, true)
	}
	began := time.Now()
	_, err := client.Get(t.Context(), key("any"))
	if took := time.Since(began); outage.Of(err) == nil || !fault.Is(err, fault.Unavailable) || took > 2*time.Second {
		t.Fatalf("a home that is cut off says %v after %v", err, took)
	}
}

// TestNetworkPartition checks that the first operation without a quorum soon fails with the outage as its
// cause, that later operations fail at once, and that reads resume when the quorum returns.
func TestNetworkPartition(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 3, 3)
		client := zonedClient(c)
		ctx := t.Context()
		if _, err := client.Put(ctx, key("k"), val("old")); err != nil {
			t.Fatal(err)
		}

		c.net.Cut(c.nodes[1], true)
		if _, err := client.Put(ctx, key("k"), val("new")); err != nil {
			t.Fatalf("with one home away: %v", err)
		}

		cutOff(t, c, client)
		decide := func(metaapi.Row) (*metaapi.Value, error) { return val("x"), nil }
		calls := c.net.Calls()
		for name, do := range map[string]func() error{
			"get":    func() error { _, err := client.Get(ctx, key("k")); return err },
			"put":    func() error { _, err := client.Put(ctx, key("k"), val("x")); return err },
			"update": func() error { _, err := client.Update(ctx, key("k"), decide); return err },
			"many":   func() error { return client.GetMany(ctx, []metaapi.RowKey{key("k"), key("l")})[1].Err },
			"changes": func() error {
				return client.UpdateMany(ctx, []metaapi.Change{{Key: key("k"), Decide: decide}})[0].Err
			},
			"scan": func() error {
				_, err := client.Scan(ctx, metaapi.Range{Table: metaapi.Objects, Bucket: bucket, Limit: 1})
				return err
			},
			"counters": func() error { _, err := client.Counters(ctx, metaapi.Objects, bucket); return err },
			"content": func() error {
				ctx, done := client.While(ctx, key("k"))
				defer done()
				return context.Cause(ctx)
			},
		} {
			if err := do(); outage.Of(err) == nil || !fault.Is(err, fault.Unavailable) {
				t.Errorf("%s: %v", name, err)
			}
		}

		if asked := c.net.Calls() - calls; asked > 30 { // allow for pings
			t.Errorf("%d requests were sent in vain", asked)
		}
		for _, n := range c.nodes {
			c.net.Cut(n, false)
		}

		require.Eventually(t, "reads succeed after the partition", func() error {
			row, err := client.Get(ctx, key("k"))
			if err == nil && string(row.Value.Head) != "new" {
				t.Fatalf("after the partition: got %+v, want the new value", row)
			}
			return err
		}, require.Within(10*time.Second))
	})
}

// TestStaleReadOnlyWithoutQuorum checks that a read that may be stale falls back to the reachable nodes only while
// there is no quorum, is reported as stale, and writes nothing.
func TestStaleReadOnlyWithoutQuorum(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 3, 3)
		client := zonedClient(c)
		put := func(k string, v *metaapi.Value) {
			t.Helper()
			if _, err := c.client.Put(t.Context(), key(k), v); err != nil {
				t.Fatal(err)
			}
			c.net.Settle()
		}
		for _, k := range []string{"deleted", "kept", "replaced"} {
			put(k, val("old"))
		}
		put("deleted", nil)
		c.net.Cut(c.nodes[0], true) // the local node misses the next two writes
		put("missed", val("new"))
		put("replaced", val("new"))
		c.net.Cut(c.nodes[0], false)

		ctx := t.Context()
		stale := new(metaapi.Stale)
		rows := metaapi.Scope{Admission: metaapi.Internal, Stale: stale}.Bind(client)
		if row, err := rows.Get(ctx, key("replaced")); err != nil || string(row.Value.Head) != "new" {
			t.Fatalf("with a quorum: %+v, %v", row, err)
		}
		if since, _ := stale.Since(); !since.IsZero() {
			t.Error("a read at a quorum is called stale")
		}
		put("replaced", val("newer"))
		c.replicas[c.nodes[0]].Revert(key("replaced"), val("old"))
		cutOff(t, c, client)
		for k, want := range map[string]string{"deleted": "", "kept": "old", "missed": "", "replaced": "old"} {
			row, err := rows.Get(ctx, key(k))
			if got := head(row); err != nil || got != want {
				t.Errorf("%s reads %q, %v; want %q", k, got, err, want)
			}
		}
		if since, partial := stale.Since(); since.IsZero() || partial {
			t.Errorf("stale reads are told by %v, %v", since, partial)
		}
		page, err := rows.Scan(ctx, metaapi.Range{Table: metaapi.Objects, Bucket: bucket, Limit: 10})
		if got := keysOf(page.Entries); err != nil || page.More || !slices.Equal(got, []string{"kept", "replaced"}) {
			t.Errorf("listed %v, %v", got, err)
		}
		if _, err := rows.Put(ctx, key("kept"), nil); !fault.Is(err, fault.Internal) {
			t.Errorf("a write that may rest on a stale read: %v", err)
		}
		if _, err := client.Get(t.Context(), key("kept")); outage.Of(err) == nil {
			t.Errorf("a read that must not be stale: %v", err)
		}
		before := holders(t, c, "replaced")
		c.net.Settle()
		for _, n := range c.nodes {
			c.net.Cut(n, false)
		}
		if after := holders(t, c, "replaced"); before[c.nodes[0]] != after[c.nodes[0]] || after[c.nodes[0]] == after[c.nodes[1]] {
			t.Errorf("a stale read has written: %v, then %v", before, after)
		}
	})
}

func head(r metaapi.Row) string {
	if r.Value == nil {
		return ""
	}
	return string(r.Value.Head)
}

// TestStaleReadRespectsRevocation checks that a stale read is refused if a reachable node knows of a permission
// change that is newer than the request's authorization.
func TestStaleReadRespectsRevocation(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 3, 3)
		client := zonedClient(c)
		if _, err := client.Put(t.Context(), key("k"), val("old")); err != nil {
			t.Fatal(err)
		}

		cutOff(t, c, client)
		c.replicas[c.nodes[0]].SetAccess(8)
		ctx := t.Context()
		rows := metaapi.Scope{Admission: staleAdmission{}, Stale: new(metaapi.Stale)}.Bind(client)
		if row, err := rows.Get(ctx, key("k")); err == nil {
			t.Errorf("a withdrawn key reads %q", head(row))
		}
		if page, err := rows.Scan(ctx, metaapi.Range{Table: metaapi.Objects, Bucket: bucket, Limit: 10}); err == nil {
			t.Errorf("a withdrawn key lists %v", keysOf(page.Entries))
		}
	})
}

// staleAdmission simulates the permission check (Admission) of a process that no longer receives
// control state updates.
type staleAdmission struct{}

func (staleAdmission) Current(_ context.Context, atLeast uint64) (uint64, error) {
	if atLeast > 7 {
		return 0, fault.New(fault.Unavailable, "not heard of yet")
	}
	return 7, nil
}

// TestPartialStaleListingIsNotComplete checks that a stale listing never appears complete if some partitions have no
// reachable replica.
func TestPartialStaleListingIsNotComplete(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 3, 6)
		client := zonedClient(c)
		for i := range 40 {
			if _, err := client.Put(t.Context(), key(fmt.Sprintf("k%02d", i)), val("old")); err != nil {
				t.Fatal(err)
			}
		}

		c.net.Settle()
		cutOff(t, c, client)
		ctx := t.Context()
		stale := new(metaapi.Stale)
		rows := metaapi.Scope{Admission: metaapi.Internal, Stale: stale}.Bind(client)
		r := metaapi.Range{Table: metaapi.Objects, Bucket: bucket, Limit: 7}
		seen := map[string]bool{}

		for {
			page, err := rows.Scan(ctx, r)
			if outage.Of(err) != nil {
				break // end of the reachable rows
			}
			if err != nil || !page.More {
				t.Fatalf("a listing ends after %d keys: %v", len(seen), err)
			}
			for _, e := range page.Entries {
				seen[e.Key] = true
				r.FromKey, r.FromExcluded = e.Key, true
			}
		}

		if len(seen) == 0 || len(seen) == 40 {
			t.Errorf("listed %d of 40 keys", len(seen))
		}
		if _, partial := stale.Since(); !partial {
			t.Error("nothing says that the listing is not whole")
		}

		for i := range 40 {
			k := fmt.Sprintf("k%02d", i)
			if row, err := rows.Get(ctx, key(k)); seen[k] != (err == nil && row.Value != nil) || !seen[k] && outage.Of(err) == nil {
				t.Errorf("%s is listed: %v; read: %+v, %v", k, seen[k], row, err)
			}
		}
	})
}

// withoutNATS delivers only requests for the local node alone, like a process whose NATS server is
// in an unreachable zone.
type withoutNATS struct {
	rpc.Caller
	local object.NodeID
}

func (c withoutNATS) Gather(ctx context.Context, to rpc.Target, m rpc.Message, each func(rpc.Answer) bool) error {
	if slices.Equal(to.Nodes, []object.NodeID{c.local}) {
		return c.Caller.Gather(ctx, to, m, each)
	}
	<-ctx.Done()
	return ctx.Err()
}

func TestStaleReadsDoNotNeedNATS(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, 2, 2)
		if _, err := c.client.Put(t.Context(), key("k"), val("stored")); err != nil {
			t.Fatal(err)
		}
		client := zonedClientOn(c, withoutNATS{c.net, c.nodes[0]})
		ctx := t.Context()
		rows := metaapi.Scope{Admission: metaapi.Internal, Stale: new(metaapi.Stale)}.Bind(client)
		row, err := rows.Get(ctx, key("k"))
		for _, got := range []metaapi.Got{{Row: row, Err: err}, rows.GetMany(ctx, []metaapi.RowKey{key("k"), key("l")})[0]} {
			if got.Err != nil || string(got.Value.Head) != "stored" {
				t.Errorf("got %+v, want the stored value", got)
			}
		}
	})
}
