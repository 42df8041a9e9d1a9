package blockrpc_test

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestHintsWithPrefixesReachOnlyOldAndNewReplicas(t *testing.T) {
	c := newCluster(t, 8, 3, nil, blockrpc.Options{})
	joint := *c.ring.Load()
	joint.Next = slices.Clone(joint.Assign)
	joint.Next[1] = []uint16{1, 2, 4}
	c.ring.Store(&joint)

	c.Release(t.Context(), blockapi.Released{Key: "located", Prefixes: blockapi.PrefixesOf([]object.Hash{{0}, {1}})})
	c.Release(t.Context(), blockapi.Released{Key: "large", Prefixes: blockapi.PrefixesOf(make([]object.Hash, blockapi.MaxPrefixes+1))})

	for i, id := range c.ids {
		want := []string{"large"}
		if i <= 4 {
			want = append(want, "located")
		}
		require.Eventually(t, "each node gets its hints once", func() error {
			var got []string
			for _, r := range c.nodes[id].Released() {
				got = append(got, r.Key)
			}
			slices.Sort(got)
			return require.That(slices.Equal(got, want), "node %d got %v, want %v", i, got, want)
		})
	}
}
