package blockrpc_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

func TestReferenceFullyNeedsEveryReplica(t *testing.T) {
	for name, degrade := range map[string]func(*blocktest.Node, object.Hash){
		"hung":     func(n *blocktest.Node, _ object.Hash) { n.Before(down) },
		"refusing": func(n *blocktest.Node, _ object.Hash) { n.Before(failing(fault.Unavailable)) },
		"behind":   func(n *blocktest.Node, h object.Hash) { n.Lose(h) },
	} {
		t.Run(name, func(t *testing.T) {
			rpctest.OnFakeClock(t, func(t *testing.T) {
				c := newCluster(t, 3, 3, nil, blockrpc.Options{})
				defer time.Sleep(time.Minute) // lets the abandoned requests end

				owner := blocktest.Owner()
				h := require.Value(c.Put(t.Context(), owner, blocktest.Random(1000)))(t)
				require.NoError(t, c.ReferenceFully(t.Context(), owner, []object.Hash{h}))

				degrade(c.nodes[c.ids[0]], h)
				if err := c.ReferenceFully(t.Context(), owner, []object.Hash{h}); !fault.Is(err, fault.Unavailable) {
					t.Errorf("got %v, want Unavailable", err)
				}
			})
		})
	}
}

// A replica fetches a block that it has missed only once it is notified.
func TestReferenceFullyNotifiesAReplicaWhileItWaits(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, nil, blockrpc.Options{})
		defer time.Sleep(time.Minute) // lets the abandoned requests end

		owner := blocktest.Owner()
		h := require.Value(c.Put(t.Context(), owner, blocktest.Random(1000)))(t)
		require.NoError(t, c.ReferenceFully(t.Context(), owner, []object.Hash{h}))

		var notified atomic.Bool
		behind := c.nodes[c.ids[0]]
		behind.Lose(h)
		behind.Before(func(_ context.Context, op string) error {
			if op == "missed" {
				notified.Store(true)
			}
			return nil
		})
		if err := c.ReferenceFully(t.Context(), owner, []object.Hash{h}); !errors.Is(err, blockapi.ErrCatchingUp) || !notified.Load() {
			t.Errorf("got %v and notified=%v, want ErrCatchingUp after a notification", err, notified.Load())
		}
	})
}
