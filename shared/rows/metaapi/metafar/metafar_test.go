package metafar_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metafar"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// replica is a node that delays its answers like a node in another site.
type replica struct {
	*metatest.Replica
	id      object.NodeID
	conn    *rpc.Conn
	applies atomic.Int64 // requests with a value
	hung    atomic.Bool
	// queue, if not nil, simulates a slow link: each request with a value occupies the link for 100
	// ms.
	queue chan struct{}
}

func (r *replica) Handle(ctx context.Context, k metaapi.RowKey, q register.Request) (register.Reply, error) {
	time.Sleep(5 * time.Millisecond)
	if r.hung.Load() {
		<-ctx.Done()
	}

	if q.Row.Value != nil {
		r.applies.Add(1)
		if r.queue != nil {
			r.queue <- struct{}{}
			time.Sleep(100 * time.Millisecond)
			<-r.queue
			ctx = context.WithoutCancel(ctx) // on a real link, the timeout starts when the request arrives
		}
	}
	return r.Replica.Handle(ctx, k, q)
}

func (r *replica) HandleMany(ctx context.Context, rows []metaapi.RowRequest) []metaapi.RowReply {
	time.Sleep(5 * time.Millisecond)
	return r.Replica.HandleMany(ctx, rows)
}

// cluster consists of three replicas in separate zones, and a coordinator in the zone of the first
// replica.
type cluster struct {
	t     *testing.T
	nodes []*replica
	rows  *metaclient.Client
	conn  *rpc.Conn
	sent  atomic.Int64 // bytes that the coordinator sent to the other zones and to NATS
}

type options struct {
	indirect bool // no node accepts direct connections
}

type counted struct {
	net.Conn
	sent *atomic.Int64
}

func (c counted) Write(p []byte) (int, error) {
	c.sent.Add(int64(len(p)))
	return c.Conn.Write(p)
}

func start(t *testing.T, o options) *cluster {
	nats, err := natsd.Start(natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nats.Shutdown)

	h := &cluster{t: t}
	ids := []object.NodeID{object.NewNodeID(), object.NewNodeID(), object.NewNodeID()}
	ring, home := metatest.EvenRing(1, 3, ids...), ""
	for i, id := range ids {
		r := &replica{Replica: metatest.NewReplica(), id: id, conn: rpctest.Connect(t, nats, rpc.Options{Node: id})}
		h.nodes = append(h.nodes, r)
		if !o.indirect {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err == nil {
				err = r.conn.Open(t.Context(), rpc.Inlet{On: l, Announce: l.Addr().String(), Afar: true})
			}
			if err != nil {
				t.Fatal(err)
			}
			if i == 0 {
				home = l.Addr().String()
			}
		}

		afar := metafar.NewServer(t.Context(), r.conn, r.conn, id, slog.Default())
		t.Cleanup(afar.Close)

		serve(t, afar, r, ring)
	}

	h.conn, err = rpc.Connect(t.Context(), rpc.Options{URL: nats.ClientURL(), Node: object.NewNodeID(), Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil || addr == home {
			return c, err
		}
		return counted{c, &h.sent}, nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.conn.Close)
	h.rows = coordinator(h.conn, ring)
	return h
}

func serve(t *testing.T, on rpc.Server, r *replica, ring *layout.Ring) {
	t.Helper()
	srv, err := metarpc.Serve(on, r.id, r, nil)
	if err == nil {
		err = srv.Follow(ring)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// coordinator returns a client in the zone of the ring's first node.
func coordinator(caller rpc.Caller, ring *layout.Ring) *metaclient.Client {
	return metaclient.New(caller, metatest.NewRings(ring), register.NewClock(register.NewNode(), time.Now), metaclient.Options{
		Near: func(n object.NodeID) bool { return n == ring.Nodes[0] }, Far: func(n object.NodeID) bool { return n != ring.Nodes[0] },
	})
}

func key(name string) metaapi.RowKey { return metaapi.RowKey{Table: metaapi.Objects, Key: name} }

func random(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func (h *cluster) put(name string, body []byte) {
	h.t.Helper()
	if _, err := h.rows.Put(h.t.Context(), key(name), &metaapi.Value{Head: []byte(name), Body: body}); err != nil {
		h.t.Error(err)
	}
}

// awaitAll waits until all replicas hold the given body for a row.
func (h *cluster) awaitAll(name string, body []byte) {
	h.t.Helper()
	for i, r := range h.nodes {
		require.Eventually(h.t, fmt.Sprintf("%s is forwarded to node %d", name, i), func() error {
			got, err := r.Replica.Handle(h.t.Context(), key(name), register.Request{Kind: register.Read, Epoch: 1})
			if err != nil {
				return err
			}
			return require.That(got.Row.Value != nil && bytes.Equal(got.Row.Value.Body, body), "the body is missing or differs")
		}, require.Within(30*time.Second))
	}
}

func TestLargeRowCrossesTheLinkOnce(t *testing.T) {
	h := start(t, options{})
	const size = 500_000
	for _, c := range []struct {
		name string
		body []byte
		most int64
	}{{"random", random(size), size * 11 / 10}, {"text", bytes.Repeat([]byte("the same again, "), size/16), size / 10}} {
		before := h.sent.Load()
		h.put(c.name, c.body)
		h.awaitAll(c.name, c.body)
		if sent := h.sent.Load() - before; sent > c.most {
			t.Errorf("%s: %d bytes left the home for %d", c.name, sent, size)
		}
	}
}

func TestBatchCrossesTheLinkOnce(t *testing.T) {
	h := start(t, options{})
	all := random(500_000)
	var changes []metaapi.Change
	for i := range 100 {
		changes = append(changes, metaapi.Change{Key: key(fmt.Sprint(i)), Decide: func(metaapi.Row) (*metaapi.Value, error) {
			return &metaapi.Value{Head: []byte("head"), Body: all[i*5000:][:5000]}, nil
		}})
	}

	for i, done := range h.rows.UpdateMany(t.Context(), changes) {
		if done.Err != nil {
			t.Fatal(done.Err)
		}
		h.awaitAll(fmt.Sprint(i), all[i*5000:][:5000])
	}

	if sent := h.sent.Load(); sent > int64(len(all))*12/10 {
		t.Errorf("%d bytes left the home for %d", sent, len(all))
	}
}

func TestRowReachesAllNodesWithoutDirectConnections(t *testing.T) {
	h := start(t, options{indirect: true})
	for _, name := range []string{"a", "b"} {
		h.put(name, random(100_000))
		h.awaitAll(name, random(100_000))
	}
}

func TestFailoverToAnotherZone(t *testing.T) {
	for name, fail := range map[string]func(*replica){
		"hung":     func(r *replica) { r.hung.Store(true) },
		"gone":     func(r *replica) { r.conn.Close() },
		"refusing": func(r *replica) { r.SetDown(fault.New(fault.StorageFull, "full")) },
	} {
		t.Run(name, func(t *testing.T) {
			h := start(t, options{})
			h.put("before", random(100_000))
			h.awaitAll("before", random(100_000))
			fail(h.nodes[1])
			h.put("a", random(100_000))
			h.nodes[1].hung.Store(false)
			if got, err := h.rows.Get(t.Context(), key("a")); err != nil || got.Value == nil || len(got.Value.Body) != 100_000 {
				t.Errorf("read %v", err)
			}
		})
	}
}

// TestAWriteWithoutAQuorumEnds checks that a K2V write without a quorum ends by itself, although
// its context has no deadline.
func TestAWriteWithoutAQuorumEnds(t *testing.T) {
	for _, size := range []int{10, 100_000} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			h := start(t, options{})
			h.nodes[1].hung.Store(true)
			h.nodes[2].hung.Store(true)
			ctx, giveUp := context.WithCancel(t.Context()) // no deadline: the write would adopt it
			defer time.AfterFunc(2*time.Minute, giveUp).Stop()
			item := metaapi.RowKey{Table: metaapi.Items, Key: "a"}
			_, err := h.rows.Put(ctx, item, &metaapi.Value{Head: metaapi.AppendItemCounters(nil, metaapi.ItemCounters{}), Body: random(size)})
			if !fault.Is(err, fault.Indeterminate) || ctx.Err() != nil {
				t.Errorf("the write must end by itself, with an unknown outcome: %v", err)
			}
		})
	}
}

func TestFullDisksAreNoUnknownOutcome(t *testing.T) {
	h := start(t, options{})
	for _, r := range h.nodes {
		r.SetDown(fault.New(fault.StorageFull, "full"))
	}
	if _, err := h.rows.Put(t.Context(), key("a"), &metaapi.Value{Head: []byte("a"), Body: random(100_000)}); !fault.Is(err, fault.StorageFull) {
		t.Error(err)
	}
}

// TestSlowLinkCausesNoResend checks that no request is resent, although the last of 30 small
// writes is queued behind the earlier writes for three times the request timeout.
func TestSlowLinkCausesNoResend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, network := &cluster{t: t}, metatest.NewNetwork()
		ids := []object.NodeID{object.NewNodeID(), object.NewNodeID(), object.NewNodeID()}
		ring := metatest.EvenRing(1, 3, ids...)
		for i, id := range ids {
			r := &replica{Replica: metatest.NewReplica(), id: id}
			h.nodes = append(h.nodes, r)
			if i > 0 {
				r.queue = make(chan struct{}, 1)
			}
			serve(t, network.Server(id), r, ring)
		}

		h.rows = coordinator(network, ring)
		const writes = 30
		var writers sync.WaitGroup
		for i := range writes {
			writers.Go(func() { h.put(fmt.Sprint(i), []byte("small")) })
		}
		writers.Wait()
		network.Settle()
		if n := h.nodes[0].applies.Load(); n != writes {
			t.Errorf("%d requests for %d writes", n, writes)
		}
	})
}

func TestInvalidEnvelopesAreRefused(t *testing.T) {
	h := start(t, options{})
	to := h.nodes[1].id
	head := append([]byte{0, 0, 0, 0, 0, 0}, to[:]...)
	onward := func(door string) []byte {
		return append(append(append(bytes.Clone(head), to[:]...), byte(len(door))), door...)
	}

	for name, c := range map[string]struct {
		m    rpc.Message
		want fault.Kind
	}{
		"short":             {rpc.Message{Head: head[:10]}, fault.Indeterminate},
		"damaged":           {rpc.Message{Head: head, Payload: []byte("something")}, fault.Indeterminate},
		"cut in an address": {rpc.Message{Head: onward("door")[:len(head)+18]}, fault.Indeterminate},
		"another operation": {rpc.Message{Head: onward(rpc.NodeSubject("meta", "forget", to))}, fault.Denied},
	} {
		_, err := h.conn.Call(t.Context(), rpc.Target{Subject: metarpc.RowSubject(0), Nodes: []object.NodeID{to}}, c.m)
		if !fault.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
