package blockrpc_test

import (
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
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
				read := make(chan error, 1)
				go func() {
					_, err := c.Get(t.Context(), h)
					read <- err
				}()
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

func TestGetFailsWithoutNATS(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		const timeout = 3 * time.Second
		c := newCluster(t, 1, 1, nil, blockrpc.Options{AttemptTimeout: timeout})
		h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)
		c.broker.Shutdown()

		began := time.Now()
		_, err := c.Get(t.Context(), h)
		if took := time.Since(began); !fault.Is(err, fault.Unavailable) || took > timeout {
			t.Errorf("the read ended after %v with %v, want Unavailable within %v", took, err, timeout)
		}
	})
}
