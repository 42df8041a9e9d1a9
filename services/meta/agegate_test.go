package meta_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/meta/internal/rollback"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// The peer only answers questions to its own subject. A whole node would also announce itself, and
// the rolled-back node could then exit before the request.
func TestLoneNodeRefusesTheRequestThatRevealsItsRollback(t *testing.T) {
	t.Parallel()
	nats, c, cfg := rpctest.NATS(t), newControl(), settings(t, t.TempDir())
	node, peer := require.Value(meta.Identify(cfg.Dir))(t), object.NewNodeID()
	c.set(ringOf(1, node, peer))
	old := launch(t, nats, c, cfg)
	<-old.ready

	conn := rpctest.Connect(t, nats, rpc.Options{Node: peer})
	scan := func(stale bool) error {
		_, err := metarpc.At(conn, node).Scan(t.Context(), &metaapi.ScanRequest{Epoch: 1, Stale: stale, Table: metaapi.Objects, Limit: 1, MaxBytes: 1 << 10})
		return err
	}
	isolated := func(err error) bool {
		return fault.Is(err, fault.Unavailable) && strings.Contains(err.Error(), "reaches no other one")
	}
	require.NoError(t, scan(true))
	if err := scan(false); !isolated(err) {
		t.Errorf("a scan for a quorum: got %v, want a refusal for lack of peers", err)
	}

	memory := rollback.New(peer, 0, map[object.NodeID]nodeapi.Age{node: nodeapi.Age(0).Begun().Grown(1)})
	require.Value(conn.Handle(rpc.NodeSubject("meta", "digests", peer)+"-ages", func(_ context.Context, m rpc.Message) (rpc.Message, error) {
		var question rollback.Message
		if err := json.Unmarshal(m.Head, &question); err != nil {
			return rpc.Message{}, err
		}
		head, err := json.Marshal(memory.Answer(question))
		return rpc.Message{Head: head}, err
	}))(t)

	var refusal error
	require.Until(t, "the peer answers in time", func() bool {
		refusal = scan(false)
		return !isolated(refusal)
	})
	if !fault.Is(refusal, fault.Unavailable) || !strings.Contains(refusal.Error(), "rolled back to older rows") {
		t.Errorf("the scan that reaches the peer: got %v, want Unavailable because of the rollback", refusal)
	}
	<-old.ended
	if err := old.stop(); !fault.Is(err, fault.Precondition) || !strings.Contains(err.Error(), peer.String()) {
		t.Errorf("the node exits with %v, want a Precondition error that names the peer", err)
	}
}
