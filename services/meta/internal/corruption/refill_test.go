package corruption

import (
	"context"
	"testing"

	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// emptyReplica answers every request with one code and no row.
type emptyReplica struct {
	metaapi.Replica
	code register.Code
}

func (r emptyReplica) Handle(context.Context, metaapi.RowKey, register.Request) (register.Reply, error) {
	return register.Reply{Code: r.code}, nil
}

// A replica that declines a read is no evidence that the lost row never existed.
func TestRefillNeedsAQuorumOfAnswers(t *testing.T) {
	t.Parallel()
	for _, code := range []register.Code{register.Held, register.Old, register.Behind} {
		nats, self, other := rpctest.NATS(t), object.NewNodeID(), object.NewNodeID()
		ring := &layout.Ring{Epoch: 1, Bits: 1, Nodes: []object.NodeID{self, other}, Assign: [][]uint16{{0, 1}, {0, 1}}}
		conn := rpctest.Connect(t, nats, rpc.Options{Node: other})
		server, err := metarpc.Serve(conn, other, emptyReplica{code: code}, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Close)

		if err := server.Follow(ring); err != nil {
			t.Fatal(err)
		}
		f := refiller{caller: conn}
		err = f.refill(t.Context(), metaapi.RowKey{Table: metaapi.Objects, Bucket: object.BucketID{1}, Key: "lost"}, &antientropy.Sources{Ring: ring, Self: self})
		if code == register.Held && err != nil || code != register.Held && !fault.Is(err, fault.Unavailable) {
			t.Errorf("code %d: %v", code, err)
		}
	}
}

// The node can adopt a new layout after its sources have answered.
func TestRefillFailsUnlessTheNodeHasTheRow(t *testing.T) {
	t.Parallel()
	for code, wantStored := range map[register.Code]bool{register.Done: true, register.Refused: true, register.Old: false} {
		f := refiller{rows: emptyReplica{code: code}}
		err := f.store(t.Context(), metaapi.RowKey{}, register.Row{}, 1)
		if wantStored && err != nil || !wantStored && !fault.Is(err, fault.Unavailable) {
			t.Errorf("code %d: got the error %v, want success: %t", code, err, wantStored)
		}
	}
}
