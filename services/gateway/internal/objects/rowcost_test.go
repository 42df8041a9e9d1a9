package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/internal/test/allocs"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// rowCluster is a world whose rows are on three replicas, behind the real client and wire format.
type rowCluster struct {
	*world
	net      *meteredNetwork
	nodes    []object.NodeID
	replicas []*metatest.Replica
}

// meteredNetwork counts the bytes of replies to row requests, and can delay requests and replies.
type meteredNetwork struct {
	*metatest.Network
	received atomic.Int64
	latency  time.Duration
	perByte  time.Duration // of a reply
}

func (n *meteredNetwork) Gather(ctx context.Context, to rpc.Target, m rpc.Message, each func(rpc.Answer) bool) error {
	time.Sleep(n.latency)
	return n.Network.Gather(ctx, to, m, func(a rpc.Answer) bool {
		size := len(a.Head) + len(a.Payload)
		n.received.Add(int64(size))
		time.Sleep(time.Duration(size) * n.perByte)
		return ctx.Err() == nil && each(a)
	})
}

// onRowCluster runs a test on a fake clock, so that a busy machine causes no additional rounds.
func onRowCluster(t *testing.T, mode Versioning, test func(*testing.T, *rowCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &rowCluster{net: &meteredNetwork{Network: metatest.NewNetwork()}, nodes: []object.NodeID{{1}, {2}, {3}}}
		ring := metatest.EvenRing(1, 3, c.nodes...)
		for _, n := range c.nodes {
			replica := metatest.NewReplica()
			c.replicas = append(c.replicas, replica)
			server := require.Value(metarpc.Serve(c.net.Server(n), n, replica, record.Summarize))(t)
			require.NoError(t, server.Follow(ring))
		}
		client := metaclient.New(c.net, metatest.NewRings(ring), register.NewClock(1, time.Now), metaclient.Options{})

		c.world = newWorld(t)
		c.rows.Rows = client
		c.use(New(client, c.blocks, slog.New(slog.DiscardHandler), testConfig{Config{InlineBytes: inlineObject, BlockBytes: 64}, answers{
			Now:           c.clock,
			Versioning:    func(object.BucketID) Versioning { return mode },
			Notifications: func(object.BucketID) setting.Notifications { return everything()[:1] },
		}}.build()))
		test(t, c)
		c.net.Settle()
	})
}

const inlineObject = 30_000

// costsAtMost bounds the requests to the metadata nodes that f causes, and the bytes of their replies.
func (c *rowCluster) costsAtMost(t *testing.T, requests int, size int64, f func()) {
	t.Helper()
	c.net.Settle()
	c.net.received.Store(0)
	before := c.net.Calls()
	f()
	if got := c.net.Calls() - before; got > requests {
		t.Errorf("got %d requests, want at most %d", got, requests)
	}
	if got := c.net.received.Load(); got > size {
		t.Errorf("got %d bytes of replies, want at most %d", got, size)
	}
}

// fill writes n objects, and returns the deletions of the new versions.
func (c *rowCluster) fill(t *testing.T, prefix string, n, size int) []Deletion {
	t.Helper()
	all := make([]Deletion, n)
	for i := range all {
		info := c.put(t, fmt.Sprint(prefix, i), make([]byte, size))
		all[i] = Deletion{Admission: metaapi.Internal, Targets: []Location{info.Location}}
	}
	c.net.Settle()
	return all
}

func (c *rowCluster) deleteAll(t *testing.T, all []Deletion) {
	t.Helper()
	for _, d := range slices.Concat(c.DeleteMany(t.Context(), all)...) {
		if d.Err != nil {
			t.Errorf("a deletion failed: %v", d.Err)
		}
	}
}

func TestHeadFetchesNoContentOrBlockList(t *testing.T) {
	onRowCluster(t, Enabled, func(t *testing.T, c *rowCluster) {
		for _, size := range []int{inlineObject, inlineObject + 1} {
			in := PutInput{Location: c.at(fmt.Sprint(size)), Metadata: Metadata{User: map[string]string{"a": "b"}}}
			in.Body = summedBody(content0(size), algorithms[record.SHA256])
			older := require.Value(c.Put(t.Context(), in))(t)
			c.put(t, in.Key, content0(size))

			for i, at := range []Location{in.Location, older.Location} {
				_, want := c.read(t, GetInput{Location: at})
				rows := i + 1
				c.costsAtMost(t, rows, int64(rows)*600, func() {
					got, _, err := c.Get(t.Context(), GetInput{Location: at, HeadOnly: true})
					if err != nil || !reflect.DeepEqual(got, want) {
						t.Errorf("HEAD: got %+v and error %v, want %+v", got, err, want)
					}
				})
			}
		}
	})
}

func TestHeadRepairsAReplicaWithTheWholeObject(t *testing.T) {
	onRowCluster(t, Unversioned, func(t *testing.T, c *rowCluster) {
		data := content0(inlineObject)
		c.net.Cut(c.nodes[0], true)
		c.put(t, "k", data)
		c.net.Cut(c.nodes[0], false)
		c.net.Cut(c.nodes[1], true)
		require.Value(c.Head(t.Context(), c.at("k")))(t)

		read := register.Request{Kind: register.Read, Epoch: 1}
		reply := require.Value(c.replicas[0].Handle(t.Context(), record.ObjectKey(c.bucket, "k"), read))(t)
		if v := reply.Row.Value; v == nil || !bytes.Contains(v.Body, data) {
			t.Error("the repaired replica lacks the content")
		}
	})
}

func TestSummaryIsNeitherContentNorWritable(t *testing.T) {
	onRowCluster(t, Unversioned, func(t *testing.T, c *rowCluster) {
		c.put(t, "k", content0(inlineObject))
		store := c.internal.summaries()
		v := require.Value(store.Latest(t.Context(), c.at("k").object()))(t)
		if _, err := v.Body(); err == nil {
			t.Error("a summary was decoded as content")
		}
		if _, err := store.Rows.Put(t.Context(), record.ObjectKey(c.bucket, "k"), v.Row.Value); err == nil {
			t.Error("a summary was written")
		}
	})
}

func TestListVersionsBatchesItsReads(t *testing.T) {
	onRowCluster(t, Enabled, func(t *testing.T, c *rowCluster) {
		const count = metaapi.MaxBatchRows + 10
		c.fill(t, "k", count, 1)
		c.fill(t, "k", count, 5000)
		c.costsAtMost(t, 2+2, count*600, func() { // two scans and two batches
			page, err := c.ListVersions(t.Context(), ListVersionsInput{Bucket: c.bucket, Limit: MaxListed})
			if err != nil || len(page.Versions) != 2*count || page.More {
				t.Errorf("got %d versions and error %v, want all %d", len(page.Versions), err, 2*count)
			}
		})
	})
}

func TestSmallListingAllocatesNoFullPage(t *testing.T) {
	onRowCluster(t, Unversioned, func(t *testing.T, c *rowCluster) {
		c.fill(t, "k", 5, 1)
		list := func(limit int) uint64 {
			size, _ := allocs.Of(func() { require.Value(c.List(t.Context(), ListInput{Bucket: c.bucket, Limit: limit}))(t) })
			return size
		}
		if small, large := list(10), list(MaxListed); large > small+4096 {
			t.Errorf("five keys allocate %d bytes with the default limit, and %d with a limit of 10", large, small)
		}
	})
}

func TestDeleteManyBatchesItsWrites(t *testing.T) {
	// Removing versions takes a Prepare, an Apply and the cleanup.
	for mode, batch := range map[Versioning]struct{ size, rounds int }{Unversioned: {deleteBatch, 1}, Enabled: {conditionalBatch, 3}} {
		onRowCluster(t, mode, func(t *testing.T, c *rowCluster) {
			all := c.fill(t, "k", 2*batch.size, 1)
			c.costsAtMost(t, 2*batch.rounds, int64(len(all))*1000, func() { c.deleteAll(t, all) })
			for _, table := range []metaapi.Table{metaapi.Objects, metaapi.Versions} {
				page := require.Value(c.rows.Scan(t.Context(), metaapi.Range{Table: table, Bucket: c.bucket, Limit: 1}))(t)
				if len(page.Entries) > 0 {
					t.Errorf("table %d still has a row of %q", table, page.Entries[0].Key)
				}
			}
		})
	}
}

// Removing the latest version reads the content of its predecessor. One after the other, these reads
// would exceed the timeout of a round of the batch.
func TestDeleteManyOverASlowLink(t *testing.T) {
	onRowCluster(t, Enabled, func(t *testing.T, c *rowCluster) {
		c.fill(t, "k", conditionalBatch, 1)
		latest := c.fill(t, "k", conditionalBatch, 2)
		c.net.latency = 200 * time.Millisecond
		began := time.Now()
		c.deleteAll(t, latest)
		if got := time.Since(began) / c.net.latency; got > 12 {
			t.Errorf("got %d round trips, want at most 12", got)
		}
		c.wants(t, "k0", make([]byte, 1))
	})
}

func TestDeleteManyOfInlineObjectsAtTenMegabits(t *testing.T) {
	onRowCluster(t, Enabled, func(t *testing.T, c *rowCluster) {
		all := c.fill(t, "k", deleteBatch, inlineObject)
		c.net.perByte = 800 * time.Nanosecond
		c.deleteAll(t, all)
	})
}

// laggingAdmission learns from the replicas that permissions have changed, and then returns err.
type laggingAdmission struct{ err error }

func (a laggingAdmission) Current(_ context.Context, atLeast uint64) (uint64, error) {
	if atLeast == 0 {
		return 1, nil
	}
	return atLeast, a.err
}

func TestDeleteManyAuthorizesAndReportsEachObject(t *testing.T) {
	revoked := fault.New(fault.Denied, "revoked")
	for _, mode := range []Versioning{Unversioned, Enabled} {
		onRowCluster(t, mode, func(t *testing.T, c *rowCluster) {
			all := c.fill(t, "in/", 5, 1)
			all[1].Admission = laggingAdmission{revoked}
			all[2].Admission = laggingAdmission{}
			all[3].Admission = nil
			all[4].If.IfMatch = "other"
			for _, r := range c.replicas {
				r.SetAccess(2)
			}

			results := c.DeleteMany(t.Context(), all)
			for i, want := range []error{nil, revoked, nil, metaapi.ErrNoAdmission, ErrCondition} {
				if got := results[i][0].Err; !errors.Is(got, want) {
					t.Errorf("object %d: got error %v, want %v", i, got, want)
				}
				if key := all[i].Targets[0].Key; want == nil {
					c.wantsNone(t, key)
				} else {
					c.wants(t, key, make([]byte, 1))
				}
			}
			if names, _ := c.pendingEvents(t); len(names) != 5+2 {
				t.Errorf("got events %v, want five creations and two removals", names)
			}
		})
	}
}

func TestOverlappingDeleteManyAddsEachMarkerOnce(t *testing.T) {
	onRowCluster(t, Enabled, func(t *testing.T, c *rowCluster) {
		const keys, callers = 10, 8
		var all []Deletion
		for i := range 2 * keys {
			all = append(all, Deletion{Admission: metaapi.Internal, Targets: []Location{c.at(fmt.Sprint(i / 2))}})
		}
		c.net.latency = time.Millisecond
		parallel.For(callers, callers, func(int) { c.deleteAll(t, all) })
		if got := c.listing(t, ListVersionsInput{Limit: MaxListed}); len(got) != callers*len(all) {
			t.Errorf("got %d delete markers, want %d", len(got), callers*len(all))
		}
	})
}

func TestVersioningEnabledDuringDeleteMany(t *testing.T) {
	mode := Unversioned
	w := versioned(t, &mode)
	w.rows.Rows = admitting{w.rows.Rows}
	w.store(t, "k", "kept")

	late := Deletion{Admission: slowAdmission{func() { mode = Enabled }}, Targets: []Location{w.at("k")}}
	require.NoError(t, w.DeleteMany(t.Context(), []Deletion{late})[0][0].Err)
	if got := w.listing(t, ListVersionsInput{Limit: 10}); len(got) != 2 {
		t.Errorf("got versions %q, want the object and a delete marker", got)
	}
}
