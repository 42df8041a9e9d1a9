package fleet

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// background runs a loop until the test ends.
func (c cluster) background(run func(context.Context) error) {
	var running sync.WaitGroup
	c.t.Cleanup(running.Wait)
	running.Go(func() {
		if err := run(c.t.Context()); err != nil && !errors.Is(err, context.Canceled) {
			c.t.Error(err)
		}
	})
}

// runUntilIdle starts the Monitor, and returns once it polls at its lowest rate. That needs a layout
// with two metadata nodes.
func (c cluster) runUntilIdle() {
	ctx := c.t.Context()
	store := require.Value(control.OpenStore(ctx, c.conn.NATS(), control.StoreOptions{}))(c.t)
	meta := layout.Ring{Nodes: []object.NodeID{{1}, {2}}}
	revision := require.Value(store.ApplyLayout(ctx, catalog.Layout{Version: 1, Meta: meta}, 0, 0))(c.t)
	c.background(c.mirror.Run)
	require.NoError(c.t, c.mirror.WaitRevision(ctx, revision))

	c.background(func(ctx context.Context) error { return c.Run(ctx, nil) })
	<-time.After(3 * maxPollInterval)
}

func (c cluster) startNATSServer() (stop func() error) {
	return require.Value(nodeapi.RegisterNATS(c.conn.NATS(), nodeapi.Node{Hostname: "nats-0", Dir: "/data"}, nil))(c.t)
}

// Health repeats the warnings of every admin process, including an idle one.
func TestWarningEndsSoonAfterANATSServerReturns(t *testing.T) {
	for name, notice := range map[string]func(cluster){
		"a poll misses it":    func(c cluster) { <-time.After(maxPollInterval + nodeapi.Window) },
		"a request misses it": func(c cluster) { c.Refresh(c.t.Context(), 0) },
	} {
		t.Run(name, func(t *testing.T) {
			onCluster(t, func(t *testing.T, c cluster) {
				stop := c.startNATSServer()
				c.runUntilIdle()

				require.NoError(t, stop())
				notice(c)
				<-time.After(upFor)
				if got := c.NATSWarnings(); len(got) != 1 {
					t.Fatalf("got the warnings %q while the server is down, want one", got)
				}

				stop = c.startNATSServer()
				<-time.After(nodeapi.Window + pollInterval + nodeapi.Window) // it may just miss a listing
				synctest.Wait()
				if got := c.NATSWarnings(); len(got) != 0 {
					t.Errorf("got the warnings %q after the server's return, want none", got)
				}
				require.NoError(t, stop())
			})
		})
	}
}

func TestPollingSlowsDownAfterANATSServerIsForgotten(t *testing.T) {
	onCluster(t, func(t *testing.T, c cluster) {
		var listings atomic.Int64
		c.start(func() nodeapi.Status {
			listings.Add(1)
			return nodeapi.Status{}
		}, nil)
		stop := c.startNATSServer()
		c.runUntilIdle()
		require.NoError(t, stop())
		<-time.After(forgetAfter + 3*maxPollInterval)

		listings.Store(0)
		<-time.After(10 * maxPollInterval)
		if got := listings.Load(); got == 0 || got > 10 {
			t.Errorf("got %d listings in ten minutes, want one a minute", got)
		}
	})
}
