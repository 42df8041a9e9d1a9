package fleet

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// cluster is a Monitor on a real NATS server, in simulated time.
type cluster struct {
	*Monitor
	t      *testing.T
	server *natsd.Server
}

func onCluster(t *testing.T, test func(*testing.T, cluster)) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		quiet := slog.New(slog.DiscardHandler)
		c := cluster{t: t, server: require.Value(natsd.Start(natsd.Options{Dir: t.TempDir(), Logger: quiet}))(t)}
		t.Cleanup(c.server.Shutdown)
		conn, _ := c.start(nil, nil)
		c.Monitor = New(conn, require.Value(control.NewMirror(conn.NATS(), control.MirrorOptions{Log: quiet}))(t))
		test(t, c)
	})
}

// start adds a process that answers barriers with barrierErr.
func (c cluster) start(status func() nodeapi.Status, barrierErr error) (conn *rpc.Conn, stop func() error) {
	conn = rpctest.Connect(c.t, c.server, rpc.Options{Node: object.NewNodeID()})
	require.Value(nodeapi.ServeBarrier(conn, func(context.Context, uint64) error { return barrierErr }))(c.t)
	stop = require.Value(nodeapi.Register(conn.NATS(), nodeapi.Node{ID: conn.Node(), Service: "meta"}, status))(c.t)
	c.t.Cleanup(func() { _ = stop() }) // the test may have stopped it
	return conn, stop
}

func (c cluster) confirm() Confirmed {
	return require.Value(c.Confirm(c.t.Context(), nodeapi.Quiet))(c.t)
}

func TestConfirmSeesAStartAndACrashThatTheCacheLacks(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		crashed, crash := c.start(nil, nil)
		c.Refresh(t.Context(), 0)
		require.NoError(t, crash())
		started, _ := c.start(nil, errors.New("behind"))

		c.Refresh(t.Context(), Recent)
		if up := c.Cached().Up(); !up[crashed.Node()] || up[started.Node()] {
			t.Fatal("the cached view is not stale, so the test shows nothing")
		}

		alive := c.confirm()
		if alive.Up(crashed.Node()) || !alive.Up(started.Node()) {
			t.Errorf("up: crashed %v and started %v, want false and true", alive.Up(crashed.Node()), alive.Up(started.Node()))
		}
		if err := c.Barrier(t.Context(), 0, alive); err == nil {
			t.Error("the barrier passed without the process that has just started")
		}
	})
}

func TestConfirmWaitsForAProcessThatPauses(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		conn, stop := c.start(nil, nil)
		c.confirm()
		require.NoError(t, stop())

		result := make(chan Confirmed)
		go func() { result <- c.confirm() }()
		<-time.After(minSilence + nodeapi.Window)
		stop = require.Value(nodeapi.Register(conn.NATS(), nodeapi.Node{ID: conn.Node(), Service: "meta"}, nil))(t)
		if alive := <-result; !alive.Up(conn.Node()) {
			t.Error("a process that was silent for three seconds counts as dead")
		}
		require.NoError(t, stop())
	})
}

func TestInterruptedSurveyConfirmsNothing(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		ctx, cancel := context.WithTimeout(t.Context(), nodeapi.Window/2)
		defer cancel()
		if _, err := c.Confirm(ctx, nodeapi.Window); err == nil {
			t.Error("got a confirmed view, want an error")
		}
	})
}

func TestPropagateSendsNoListing(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		var listings atomic.Int64
		c.start(func() nodeapi.Status {
			listings.Add(1)
			return nodeapi.Status{}
		}, nil)
		c.Refresh(t.Context(), 0)

		for range 100 {
			require.NoError(t, c.Propagate(t.Context(), 0))
		}
		if got := listings.Load(); got != 1 {
			t.Errorf("got %d listings, want only the first", got)
		}
	})
}

// The background listing takes a second. It must neither pass for a new one, nor undo one.
func TestRefreshShowsAStatusThatChangedDuringALongListing(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		var full atomic.Bool
		conn, _ := c.start(func() nodeapi.Status { return nodeapi.Status{ReadOnly: full.Load()} }, nil)
		background := make(chan error)
		go func() {
			_, err := c.list(t.Context(), nodeapi.Window)
			background <- err
		}()
		<-time.After(nodeapi.Window / 2)
		synctest.Wait()

		check := func(when string) {
			for _, n := range c.Cached() {
				if n.ID == conn.Node() && n.ReadOnly {
					return
				}
			}
			t.Errorf("the new status is missing %s", when)
		}
		full.Store(true)
		c.Refresh(t.Context(), 0)
		check("after Refresh")
		require.NoError(t, <-background)
		check("after the end of the earlier listing")
	})
}

func TestDisconnectedMonitorConfirmsNothing(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		c.confirm()
		c.server.Shutdown()
		if alive, err := c.Confirm(t.Context(), nodeapi.Quiet); err == nil {
			t.Errorf("got a confirmed view of %d processes, want an error", len(alive.Nodes()))
		}
	})
}

func TestStatusAfterACrashDoesNotDelayProbes(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		_, crash := c.start(nil, nil)
		c.Refresh(t.Context(), 0)
		require.NoError(t, crash())

		var status sync.WaitGroup
		defer status.Wait()
		status.Go(func() { c.Refresh(t.Context(), 0) })
		<-c.missed

		began := time.Now()
		c.Refresh(t.Context(), Recent)
		if took := time.Since(began); took > 0 {
			t.Errorf("a probe waited %v for a view that was recent", took)
		}
	})
}
