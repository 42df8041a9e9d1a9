package blockrpc_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestGetSurvivesAReconnect loses the answer of the only replica with the connection to NATS, as a
// failover does.
func TestGetSurvivesAReconnect(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, nil, blockrpc.Options{})
		h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)
		var requests atomic.Int64
		c.nodes[c.ids[0]].Before(func(ctx context.Context, op string) error {
			if requests.Add(1) == 1 {
				return errors.Join(c.caller.NATS().ForceReconnect(), down(ctx, op))
			}
			return nil
		})

		if got := require.Value(c.Get(t.Context(), h))(t); len(got) != 1000 {
			t.Errorf("read %d bytes, want 1000", len(got))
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
		if took := time.Since(began); !fault.Is(err, fault.Unavailable) || took < timeout || took > 2*timeout {
			t.Errorf("the read ended after %v with %v, want Unavailable soon after %v", took, err, timeout)
		}
	})
}
