package blockrpc_test

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

func TestReferenceReportsOnlyLostBlocksAsMissing(t *testing.T) {
	for name, outage := range map[string]func(context.Context, string) error{"hung": down, "refusing": failing(fault.Unavailable)} {
		t.Run(name, func(t *testing.T) {
			rpctest.OnFakeClock(t, func(t *testing.T) {
				c := newCluster(t, 3, 3, nil, blockrpc.Options{})
				defer time.Sleep(time.Minute) // lets the abandoned requests end

				h := require.Value(c.Put(t.Context(), blocktest.Owner(), blocktest.Random(1000)))(t)
				time.Sleep(time.Second) // the third replica arrives
				offline, behind, intact := c.nodes[c.ids[0]], c.nodes[c.ids[1]], c.nodes[c.ids[2]]
				owner := blocktest.Owner()
				reference := func() error { return c.Reference(t.Context(), owner, []object.Hash{h}) }

				offline.Before(outage)
				behind.Lose(h)
				require.NoError(t, reference())
				for _, n := range []*blocktest.Node{behind, intact} {
					if held, owned := n.Has(h, owner); !held || !owned {
						t.Errorf("held: %t, referenced: %t, want both on each running node", held, owned)
					}
					n.Lose(h)
				}

				if err := reference(); !fault.Is(err, fault.Unavailable) {
					t.Errorf("only the offline node has the block: got %v, want Unavailable", err)
				}

				time.Sleep(time.Minute) // the rewrite gives up on the offline node
				offline.Before(nil)
				offline.Lose(h)
				if err := reference(); !fault.Is(err, fault.NotFound) {
					t.Errorf("no node has the block: got %v, want NotFound", err)
				}
			})
		})
	}
}
