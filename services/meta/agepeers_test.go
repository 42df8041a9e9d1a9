package meta_test

import (
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestRolledBackNodeExitsWhenAPeerDetectsIt starts a rolled-back node alone, with a control state that
// records no age counters. A second node remembers a higher age counter for the rolled-back node,
// and must not serve until the rolled-back node has stopped serving.
func TestRolledBackNodeExitsWhenAPeerDetectsIt(t *testing.T) {
	t.Parallel()
	nats, c := rpctest.NATS(t), newControl()
	var nodes []object.NodeID
	var cfgs []meta.Config
	for range 2 {
		cfgs = append(cfgs, settings(t, t.TempDir()))
		node, err := meta.Identify(cfgs[len(cfgs)-1].Dir)
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, node)
	}
	c.set(ringOf(1, nodes...))
	if err := run(t, nats, c, cfgs[0]).stop(); err != nil {
		t.Fatal(err)
	}
	rows := filepath.Join(cfgs[0].Dir, "rows")
	copied := ageIn(t, rows)
	old, other := run(t, nats, c, cfgs[0]), run(t, nats, c, cfgs[1])
	require.Until(t, "the peer records a later state than the copy", func() bool {
		heard, err := datadir.ReadHeard[uint64](cfgs[1].Dir)
		return err == nil && heard[old.node] > copied
	})
	for _, r := range []*running{old, other} {
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
	}
	if err := datadir.WriteAge(rows, copied); err != nil {
		t.Fatal(err)
	}
	old = launch(t, nats, c, cfgs[0])
	<-old.ready
	other = launch(t, nats, c, cfgs[1])
	<-other.ready
	// The rolled-back node stops serving before it closes its database, so it may not have exited
	// yet.
	probe := metarpc.At(rpctest.Connect(t, nats, rpc.Options{}), old.node)
	if _, err := probe.Digests(t.Context(), metaapi.DigestsRequest{Epoch: 1}); !fault.Is(err, fault.Unavailable) {
		t.Errorf("a node serves beside one whose rows are old, and which answers: %v", err)
	}
	<-old.ended
	if err := old.stop(); !fault.Is(err, fault.Precondition) || !strings.Contains(err.Error(), other.node.String()) {
		t.Errorf("the old node ends with %v", err)
	}

	if err := datadir.WriteRestored(rows); err != nil {
		t.Fatal(err)
	}
	run(t, nats, c, cfgs[0])
	if err := other.stop(); err != nil {
		t.Errorf("after an operator has taken the old rows for the newest: %v", err)
	}
}

func ageIn(t *testing.T, rows string) uint64 {
	t.Helper()
	age, _, err := datadir.ReadAge(rows)
	if err != nil {
		t.Fatal(err)
	}
	return age
}
