package metaclient_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// natsPair starts a cluster of two NATS servers and returns their client addresses.
func natsPair(t *testing.T) (addrs [2]string) {
	t.Helper()
	var routes [2]string
	for i := range routes {
		var err error
		if routes[i], err = freeport.Addr(t.Context()); err != nil {
			t.Fatal(err)
		}
	}

	for i := range addrs {
		s, err := natsd.Start(natsd.Options{
			Dir: t.TempDir(), Name: fmt.Sprint("nats-", i), Listen: "127.0.0.1:0",
			Cluster: &natsd.Cluster{Name: "test", Listen: routes[i], Routes: []string{routes[1-i]}},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Shutdown)
		addrs[i] = strings.TrimPrefix(s.ClientURL(), "nats://")
	}
	return addrs
}

// TestOtherZonesUseAHungServer connects the nodes of the two remote zones, but not the client, to a
// NATS server that hangs. A write must wait until these nodes fail over to another NATS server,
// instead of being refused because of a zone outage.
func TestOtherZonesUseAHungServer(t *testing.T) {
	t.Parallel()
	servers := natsPair(t)
	hanging := rpctest.NewLine(t, servers[1])
	connect := func(id object.NodeID, urls ...string) *rpc.Conn {
		conn, err := rpc.Connect(t.Context(), rpc.Options{Node: id, URL: strings.Join(urls, ",")})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conn.Close)
		return conn
	}
	ids := []object.NodeID{object.NewNodeID(), object.NewNodeID(), object.NewNodeID()}
	ring := metatest.EvenRing(1, 3, ids...)
	for i, first := range []string{servers[0], hanging.Addr(), hanging.Addr()} {
		srv, err := metarpc.Serve(connect(ids[i], first, servers[0]), ids[i], metatest.NewReplica(), nil)
		if err == nil {
			err = srv.Follow(ring)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	conn := connect(object.NewNodeID(), servers[:]...)
	newClient := func(z metaclient.Zones) *metaclient.Client {
		return metaclient.New(conn, metatest.NewRings(ring), register.NewClock(register.NewNode(), time.Now), metaclient.Options{Zones: z})
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := newClient(metaclient.Zones{}).Get(ctx, key("k")); err != nil { // waits for the route between the NATS servers
		t.Fatal(err)
	}

	hanging.Rate.Store(1)
	client := newClient(metaclient.Zones{
		Home: "zone 0", Zone: func(n object.NodeID) string { return fmt.Sprint("zone ", slices.Index(ids, n)) },
		Heard: conn.Heard, Unsettled: conn.Unsettled, ProbeUplink: conn.ProbeUplink,
	})
	if _, err := client.Put(ctx, key("k"), val("written")); err != nil {
		t.Error(err)
	}
}
