package metaclient_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// rpcTable is a client whose nodes the conformance suite can ask directly.
type rpcTable struct {
	*metaclient.Client
	ring   *layout.Ring
	caller rpc.Caller
}

func (r rpcTable) Nodes() (*layout.Ring, rpc.Caller) { return r.ring, r.caller }

// overRPC is a client and some in-memory nodes on real connections.
func overRPC(t testing.TB, nats *natsd.Server, lane *rpc.Lane, rf, nodes int) rpcTable {
	t.Helper()
	return overRPCWith(t, nats, lane, rf, nodes, func(r *metatest.Replica) metaapi.Replica { return r })
}

// overRPCWith is overRPC that passes each node through wrap before it is served.
func overRPCWith(t testing.TB, nats *natsd.Server, lane *rpc.Lane, rf, nodes int, wrap func(*metatest.Replica) metaapi.Replica) rpcTable {
	t.Helper()
	var ids []object.NodeID
	var servers []*metarpc.Server
	for range nodes {
		conn := rpctest.Connect(t, nats, rpc.Options{Lane: lane})
		srv, err := metarpc.Serve(conn, conn.Node(), wrap(metatest.NewReplica()), nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(srv.Close)
		ids = append(ids, conn.Node())
		servers = append(servers, srv)
	}
	ring := metatest.EvenRing(1, rf, ids...)
	for _, srv := range servers {
		if err := srv.Follow(ring); err != nil {
			t.Fatal(err)
		}
	}
	clock := register.NewClock(register.NewNode(), time.Now)
	caller := rpctest.Connect(t, nats, rpc.Options{Lane: lane})
	return rpcTable{metaclient.New(caller, metatest.NewRings(ring), clock, metaclient.Options{}), ring, caller}
}

func TestClientOverNATS(t *testing.T) {
	nats := rpctest.NATS(t)
	metatest.RunRows(t, func(t *testing.T) metaapi.Rows { return overRPC(t, nats, nil, 3, 4) })
}

func TestClientInOneProcess(t *testing.T) {
	nats := rpctest.NATS(t)
	t.Run("rf1", func(t *testing.T) {
		metatest.RunRows(t, func(t *testing.T) metaapi.Rows { return overRPC(t, nats, rpc.NewLane(), 1, 1) })
	})
	t.Run("rf3", func(t *testing.T) {
		metatest.RunRows(t, func(t *testing.T) metaapi.Rows { return overRPC(t, nats, rpc.NewLane(), 3, 3) })
	})
}

// restarting is a replica that restarts after it has stored a write, before it replies.
type restarting struct {
	*metatest.Replica
	once sync.Once
	stop func()
}

func (r *restarting) Handle(ctx context.Context, key metaapi.RowKey, q register.Request) (register.Reply, error) {
	reply, err := r.Replica.Handle(ctx, key, q)
	if q.Kind.Writes() {
		r.once.Do(func() {
			go r.stop()
			<-ctx.Done()
		})
	}
	return reply, err
}

// The retry over NATS finds no responder. The client must not conclude that the write was not stored.
func TestNodeThatRestarts(t *testing.T) {
	nats, id := rpctest.NATS(t), object.NewNodeID()
	ring := metatest.EvenRing(1, 1, id)
	r := &restarting{Replica: metatest.NewReplica()}
	start := func() *rpc.Conn {
		conn := rpctest.Connect(t, nats, rpc.Options{Node: id})
		if err := conn.Open(t.Context(), rpc.Inlet{Listen: "127.0.0.1:0"}); err != nil {
			t.Error(err)
		}
		srv, err := metarpc.Serve(conn, id, r, nil)
		if err == nil {
			err = srv.Follow(ring)
		}
		if err != nil {
			t.Error(err)
		}
		return conn
	}
	first := start()
	restarted := make(chan struct{})
	absent, heardAbsent := context.WithCancel(t.Context())
	r.stop = func() {
		defer close(restarted)
		first.Close()
		<-absent.Done()
		start()
	}
	caller := rpctest.Connect(t, nats, rpc.Options{})
	observed := rpctest.Observed{Caller: caller, After: func(a rpc.Answer) {
		if fault.Is(a.Err, fault.Unavailable) {
			heardAbsent()
		}
	}}
	rows := metaclient.New(observed, metatest.NewRings(ring), register.NewClock(register.NewNode(), time.Now), metaclient.Options{})
	key := metaapi.RowKey{Table: metaapi.Objects, Key: "k"}
	for begun := time.Now(); len(caller.Ways()) == 0 || caller.Ways()[0].Why != ""; {
		if _, err := rows.Get(t.Context(), key); err != nil || time.Since(begun) > 30*time.Second {
			t.Fatalf("got %v, %v; want a successful read within 30 s", err, caller.Ways())
		}
	}
	_, err := rows.Update(t.Context(), key, func(r metaapi.Row) (*metaapi.Value, error) {
		if r.Value != nil {
			return nil, fault.New(fault.Precondition, "there is one already")
		}
		return &metaapi.Value{Head: []byte("mine")}, nil
	})
	if err != nil && !fault.Is(err, fault.Indeterminate) {
		t.Errorf("got %v, want success or an unknown outcome, because the write was stored", err)
	}
	heardAbsent()
	select {
	case <-restarted:
	case <-time.After(30 * time.Second):
		t.Fatal("the node did not restart within 30 s")
	}
}
