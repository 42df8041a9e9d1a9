package control

import (
	"net"
	"testing"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// startReplicatedStore starts two NATS servers. It returns a store that is connected to the leader of
// the control stream, and the link between the servers.
func startReplicatedStore(t *testing.T) (*Store, *rpctest.Line) {
	t.Helper()
	conns := map[string]*nats.Conn{}
	start := func(name, route string) *natsd.Server {
		cluster := &natsd.Cluster{Name: "test", Listen: "127.0.0.1:0", Routes: []string{route}}
		srv := require.Value(natsd.Start(natsd.Options{Dir: t.TempDir(), Name: name, Listen: "127.0.0.1:0", Cluster: cluster, Logger: quiet}))(t)
		t.Cleanup(srv.Shutdown)
		conns[name] = require.Value(nats.Connect(srv.ClientURL()))(t)
		t.Cleanup(conns[name].Close)
		return srv
	}

	unanswered := require.Value(net.Listen("tcp", "127.0.0.1:0"))(t) // every server of a cluster needs a route
	t.Cleanup(func() { require.NoError(t, unanswered.Close()) })
	link := rpctest.NewLine(t, start("a", unanswered.Addr().String()).RoutesAddr().String())
	start("b", link.Addr())

	s := require.Value(OpenStore(ctx(t), conns["a"], StoreOptions{Replicas: 2}))(t)
	require.Value(s.put(ctx(t), "first", catalog.StagedLayout{}, 0))(t)
	s.nc = conns[require.Value(s.stream.Info(ctx(t)))(t).Cluster.Leader]
	return s, link
}

// While a write awaits its commit, the leader refuses the resent copies. That is no conflict.
//
// The test is not parallel, because a clustered server changes global timers of NATS.
func TestWriteOutlastsASlowCommit(t *testing.T) {
	s, link := startReplicatedStore(t)
	resume := link.Pause()
	defer resume()

	copies := 0
	require.Value(s.nc.Subscribe(subjectPrefix+keyStaged, func(*nats.Msg) {
		copies++
		if copies == 3 {
			resume()
		}
	}))(t)

	rev, err := s.put(ctx(t), keyStaged, catalog.StagedLayout{Copies: 2}, 0)
	if rev != 2 || err != nil {
		t.Errorf("got revision %d, %v; want revision 2", rev, err)
	}
}
