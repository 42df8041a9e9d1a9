package blockrpc_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/outage"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestGetSurvivesAReconnect loses the answer of the only replica with the connection to NATS, as a
// failover does. A replica that used the same server may subscribe again later than the reader.
func TestGetSurvivesAReconnect(t *testing.T) {
	for name, absence := range map[string]time.Duration{"the replica stays": 0, "the replica is slower": time.Second} {
		t.Run(name, func(t *testing.T) {
			rpctest.OnFakeClock(t, func(t *testing.T) {
				c := newCluster(t, 1, 1, nil, blockrpc.Options{})
				id := c.ids[0]
				h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)

				c.nodes[id].Before(down)
				read := c.startGet(t, h)
				synctest.Wait()
				c.nodes[id].Before(nil)

				if absence > 0 {
					c.serves[id].Close()
				}
				require.NoError(t, c.caller.NATS().ForceReconnect())
				if absence > 0 {
					time.Sleep(absence)
					require.Value(blockrpc.Serve(c.conns[id], id, c.nodes[id]))(t)
				}
				require.NoError(t, <-read)
			})
		})
	}
}

// TestGetSurvivesALostRepeat has the reader fail over first, while the replica is still on the hung NATS
// server. The repeated request is lost there too.
func TestGetSurvivesALostRepeat(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, nil, blockrpc.Options{})
		h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)
		c.loseRequests(t, 2)

		read := c.startGet(t, h)
		time.Sleep(4 * time.Second) // the longest failover, by docs/reference/geo.md
		require.NoError(t, c.caller.NATS().ForceReconnect())
		require.NoError(t, <-read)
	})
}

// TestGetRepeatsALostRequest loses requests while the reader stays connected, as when only the replica's
// NATS server hangs. One loss is survived, and a replica that never answers is asked only twice.
func TestGetRepeatsALostRequest(t *testing.T) {
	for name, losses := range map[string]int32{"one loss": 1, "no answer at all": 100} {
		t.Run(name, func(t *testing.T) {
			rpctest.OnFakeClock(t, func(t *testing.T) {
				c := newCluster(t, 1, 1, nil, blockrpc.Options{})
				h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)
				requests := c.loseRequests(t, losses)

				_, err := c.Get(t.Context(), h)
				if losses == 1 {
					require.NoError(t, err)
				} else if !fault.Is(err, fault.Unavailable) {
					t.Errorf("the read ended with %v, want Unavailable", err)
				}
				if got := requests.Load(); got != 2 {
					t.Errorf("the replica got %d requests, want 2", got)
				}
			})
		})
	}
}

// TestGetSurvivesAReconnectWithOneZoneOffline restarts the NATS server of the reader and of two replicas,
// while the third replica's zone is known to be offline. The replicas reconnect later than the reader.
func TestGetSurvivesAReconnectWithOneZoneOffline(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		var offline atomic.Value
		c := newCluster(t, 3, 3, nil, blockrpc.Options{Away: func(id object.NodeID) error {
			if offline.Load() == id {
				return fault.Wrap(fault.Unavailable, &outage.Outage{}, "")
			}
			return nil
		}})
		h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)
		synctest.Wait()

		offline.Store(c.ids[2])
		online := c.ids[:2]
		for _, id := range online {
			c.nodes[id].Before(down)
		}
		read := c.startGet(t, h)
		synctest.Wait()

		for _, id := range online {
			c.nodes[id].Before(nil)
			c.serves[id].Close()
		}
		require.NoError(t, c.caller.NATS().ForceReconnect())
		time.Sleep(time.Second)
		for _, id := range online {
			require.Value(blockrpc.Serve(c.conns[id], id, c.nodes[id]))(t)
		}
		require.NoError(t, <-read)
	})
}

// TestGetDoesNotWaitForAPartition loses a request to a network partition, which is then detected.
func TestGetDoesNotWaitForAPartition(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		var partitioned atomic.Bool
		c := newCluster(t, 1, 1, nil, blockrpc.Options{Away: func(object.NodeID) error {
			if partitioned.Load() {
				return fault.Wrap(fault.Unavailable, &outage.Outage{}, "")
			}
			return nil
		}})
		h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)
		c.loseRequests(t, 1)

		read := c.startGet(t, h)
		synctest.Wait()
		partitioned.Store(true)

		began := time.Now()
		require.NoError(t, c.caller.NATS().ForceReconnect())
		err := <-read
		if took := time.Since(began); outage.Of(err) == nil || took > time.Second {
			t.Errorf("the read ended after %v with %v, want the outage within a second", took, err)
		}
	})
}

func TestGetFailsWithoutNATS(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		const timeout = 3 * time.Second
		c := newCluster(t, 1, 1, nil, blockrpc.Options{AttemptTimeout: timeout})
		h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)
		c.broker.Shutdown()

		began := time.Now()
		_, err := c.Get(t.Context(), h)
		if took := time.Since(began); !fault.Is(err, fault.Unavailable) || took > 2*timeout {
			t.Errorf("the read ended after %v with %v, want Unavailable within %v", took, err, 2*timeout)
		}
	})
}

// loseRequests makes the first node ignore its next n requests, and returns the count of all its requests.
func (c *cluster) loseRequests(t *testing.T, n int32) *atomic.Int32 {
	var requests atomic.Int32
	c.nodes[c.ids[0]].Before(func(context.Context, string) error {
		if requests.Add(1) <= n {
			<-t.Context().Done()
		}
		return nil
	})
	return &requests
}

// startGet reads a block in the background. The channel receives the error of the read.
func (c *cluster) startGet(t *testing.T, h object.Hash) <-chan error {
	read := make(chan error, 1)
	go func() {
		_, err := c.Get(t.Context(), h)
		read <- err
	}()
	return read
}
