package nodeapi_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"
	"go.uber.org/goleak"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestList(t *testing.T) {
	s := rpctest.NATS(t)
	ask := rpctest.Connect(t, s, rpc.Options{}).NATS()
	if nodes, _, err := nodeapi.List(t.Context(), ask, nodeapi.Quiet); err != nil || len(nodes) != 0 {
		t.Fatalf("an empty cluster has %v, %v", nodes, err)
	}

	var free atomic.Int64
	free.Store(7)
	blocks := rpctest.Connect(t, s, rpc.Options{})
	b := nodeapi.Node{
		ID: blocks.Node(), Service: "blocks", Version: "v1.2.3", Level: feature.Newest, Hostname: "h", Zone: "z",
		Started: time.Date(2024, 1, 2, 3, 4, 5, 0, time.UTC),
	}
	_, err := nodeapi.Register(blocks.NATS(), b, func() nodeapi.Status {
		s := nodeapi.Status{Disk: &nodeapi.Disk{FreeBytes: free.Load(), TotalBytes: 10}}
		if free.Load() < 5 {
			s.Failing = "full"
		}
		return s
	})
	if err != nil {
		t.Fatal(err)
	}
	gateway := rpctest.Connect(t, s, rpc.Options{})
	g := nodeapi.Node{ID: gateway.Node(), Service: "gateway", Version: "dev", S3Addr: "h:3900"}
	stop, err := nodeapi.Register(gateway.NATS(), g, nil)
	if err != nil {
		t.Fatal(err)
	}
	// A stranger on the same NATS server is none of ours.
	if _, err := micro.AddService(ask, micro.Config{Name: "other", Version: "1.0.0"}); err != nil {
		t.Fatal(err)
	}

	b.Disk = &nodeapi.Disk{FreeBytes: 7, TotalBytes: 10}
	expect(t, ask, []nodeapi.Node{b, g})
	free.Store(3)
	b.FreeBytes, b.Failing = 3, "full"
	if err := stop(); err != nil {
		t.Fatal(err)
	}
	expect(t, ask, []nodeapi.Node{b})
}

// TestLeavingWithoutAServer: a process that ends while NATS is away does not wait
// for it.
// TestListOfMany: a thousand processes answer within a moment, and none is missed.
func TestListOfMany(t *testing.T) {
	const many = 2000
	s := rpctest.NATS(t)
	crowd, ask := rpctest.Connect(t, s, rpc.Options{}).NATS(), rpctest.Connect(t, s, rpc.Options{}).NATS()
	_, err := crowd.Subscribe("$SRV.STATS", func(m *nats.Msg) {
		for range many {
			answer := fmt.Appendf(nil, `{"name":"hangar-meta","metadata":{"node":"{\"id\":\"%s\",\"service\":\"meta\"}"}}`, object.NewNodeID())
			if err := crowd.Publish(m.Reply, answer); err != nil {
				t.Error(err)
			}
		}
	})
	if err == nil {
		err = crowd.Flush()
	}
	if err != nil {
		t.Fatal(err)
	}
	if nodes, _, err := nodeapi.List(t.Context(), ask, nodeapi.Window); err != nil || len(nodes) != many {
		t.Errorf("%d of %d are there, %v", len(nodes), many, err)
	}
}

func TestLeavingWithoutAServer(t *testing.T) {
	s := rpctest.NATS(t)
	conn := rpctest.Connect(t, s, rpc.Options{})
	stop, err := nodeapi.Register(conn.NATS(), nodeapi.Node{ID: conn.Node(), Service: "meta"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	lost := conn.NATS().StatusChanged(nats.RECONNECTING)
	s.Shutdown()
	<-lost
	if err := stop(); err != nil { // it waited for as long as it may, if so
		t.Error(err)
	}
}

func TestAppearingWithoutAServer(t *testing.T) {
	s := rpctest.NATS(t)
	conn := rpctest.Connect(t, s, rpc.Options{})
	lost := conn.NATS().StatusChanged(nats.RECONNECTING)
	s.Shutdown()
	<-lost
	self := nodeapi.Starting{ID: conn.Node(), Service: "meta"}
	stop, err := nodeapi.Appear(conn.NATS(), self)
	if err != nil {
		t.Fatalf("while the client reconnects: %v", err)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
	conn.Close()
	if _, err := nodeapi.Appear(conn.NATS(), self); !errors.Is(err, nats.ErrConnectionClosed) {
		t.Errorf("on a closed connection: %v", err)
	}
}

func expect(t *testing.T, nc *nats.Conn, want []nodeapi.Node) {
	t.Helper()
	got, _, err := nodeapi.List(t.Context(), nc, nodeapi.Quiet)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("nodes (-want +got):\n%s", d)
	}
}

func TestAwaitRevision(t *testing.T) {
	for name, lane := range map[string]*rpc.Lane{"NATS": nil, "lane": rpc.NewLane()} {
		t.Run(name, func(t *testing.T) { awaitRevision(t, lane) })
	}
}

// expiring is a context whose deadline passes when done is closed.
type expiring struct {
	context.Context //nolint:containedctx // it is a context
	done            chan struct{}
}

func (e expiring) Done() <-chan struct{} { return e.done }

func (e expiring) Err() error {
	select {
	case <-e.done:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

func awaitRevision(t *testing.T, lane *rpc.Lane) {
	p := rpctest.Connected(t, rpctest.NATS(t), lane, rpc.Options{})
	var live []nodeapi.Node
	applied := make(chan struct{})
	for i, srv := range p.Servers {
		live = append(live, nodeapi.Node{ID: p.Nodes[i], Service: "gateway"})
		_, err := nodeapi.ServeBarrier(srv, func(ctx context.Context, revision uint64) error {
			if revision != 42 {
				return errors.New("wrong revision")
			}
			if i != 1 {
				return nil
			}
			select {
			case <-applied:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := expiring{context.WithoutCancel(t.Context()), make(chan struct{})}
	expire := sync.OnceFunc(func() { close(ctx.done) })
	err := nodeapi.AwaitRevision(ctx, rpctest.Observed{Caller: p.Client, After: func(a rpc.Answer) {
		if a.From == p.Nodes[0] {
			expire()
		}
	}}, 42, live, nil)
	if !fault.Is(err, fault.Unavailable) || !strings.Contains(err.Error(), p.Nodes[1].String()) ||
		strings.Contains(err.Error(), p.Nodes[0].String()) {
		t.Errorf("with one node behind: %v", err)
	}
	close(applied)
	if err := nodeapi.AwaitRevision(t.Context(), p.Client, 42, live, nil); err != nil {
		t.Error(err)
	}
	if err := nodeapi.AwaitRevision(t.Context(), p.Client, 42, nil, nil); err != nil {
		t.Error(err)
	}
	if err := nodeapi.AwaitRevision(t.Context(), p.Client, 41, live, nil); !fault.Is(err, fault.Unavailable) {
		t.Errorf("with all failing: %v", err)
	}
}

// TestAwaitRevisionOfReplicas: enough replicas of each set must have applied it,
// those that nobody has heard of included, but not all.
func TestAwaitRevisionOfReplicas(t *testing.T) {
	nats := rpctest.NATS(t)
	var mu sync.Mutex
	applied := map[object.NodeID]bool{} // guarded by mu: some answer late
	var nodes []object.NodeID
	for range 5 {
		conn := rpctest.Connect(t, nats, rpc.Options{})
		n := conn.Node()
		nodes = append(nodes, n)
		_, err := nodeapi.ServeBarrier(conn, func(context.Context, uint64) error {
			mu.Lock()
			defer mu.Unlock()
			if !applied[n] {
				return errors.New("not yet")
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	ring := func(assign, next [][]uint16) *layout.Ring {
		return &layout.Ring{Epoch: 2, Bits: 1, Nodes: nodes, Assign: assign, Next: next}
	}
	rest := ring([][]uint16{{0, 1, 2}, {1, 2, 3}}, nil)
	joint := ring([][]uint16{{0, 1, 2}, {1, 2, 3}}, [][]uint16{{0, 3, 4}, {1, 2, 3}})
	pairs := ring([][]uint16{{0, 1}, {2, 3}}, nil)
	caller := rpctest.Connect(t, nats, rpc.Options{})
	for _, c := range []struct {
		ring    *layout.Ring
		applied []int
		want    bool
	}{
		{rest, []int{1, 2}, true},
		{rest, []int{0, 1, 3}, true},
		{rest, []int{0, 1}, false},
		{rest, []int{0, 3, 4}, false},
		{joint, []int{1, 2}, false},
		{joint, []int{1, 2, 3, 4}, true},
		{joint, []int{0, 1, 3}, true},
		{pairs, []int{0, 2}, true}, // two of two are no majority without one of them
		{pairs, []int{0, 1}, false},
		{nil, nil, true},
	} {
		mu.Lock()
		clear(applied)
		for _, i := range c.applied {
			applied[nodes[i]] = true
		}
		mu.Unlock()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		err := nodeapi.AwaitRevision(ctx, caller, 7, nil, c.ring)
		cancel()
		if (err == nil) != c.want || err != nil && !fault.Is(err, fault.Unavailable) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAwaitRevisionNeedsOnlyAMajorityOfDisks(t *testing.T) {
	server, ring := rpctest.NATS(t), &layout.Ring{Assign: [][]uint16{{0, 1, 2}}}
	var live []nodeapi.Node
	for disk := range uint64(3) {
		conn := rpctest.Connect(t, server, rpc.Options{})
		_, err := nodeapi.ServeBarrier(conn, func(_ context.Context, revision uint64) error {
			if disk < revision {
				return fault.New(fault.Internal, "the disk hangs")
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		live, ring.Nodes = append(live, nodeapi.Node{ID: conn.Node(), DiskPath: "/mnt/a"}), append(ring.Nodes, conn.Node())
	}
	for hung := range uint64(3) {
		if err := nodeapi.AwaitRevision(t.Context(), rpctest.Connect(t, server, rpc.Options{}), hung, live, ring); (err == nil) != (hung < 2) {
			t.Errorf("with %d hung disks: %v", hung, err)
		}
	}
}
