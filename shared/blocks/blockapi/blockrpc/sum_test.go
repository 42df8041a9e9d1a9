package blockrpc

import (
	"context"
	"testing"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// oldVersionPeer answers digest requests like a release that lacks the Sum operation.
type oldVersionPeer struct{ rpc.Caller }

func (oldVersionPeer) Call(_ context.Context, _ rpc.Target, m rpc.Message) (rpc.Message, error) {
	var w blockpb.DigestRequest
	if err := unmarshal(m.Head, &w); err != nil {
		return rpc.Message{}, err
	}
	if _, err := spanFromWire(w.GetSpan()); err != nil {
		return rpc.Message{}, err
	}
	head, err := marshal(&blockpb.DigestAnswer{Complete: true})
	return rpc.Message{Head: head}, err
}

// TestOlderNodeDoesNotSupportSum checks that an older node's answer to a Sum request is not mistaken for
// the digest of an empty node. The older node's answer covers a different range of block hashes.
func TestOlderNodeDoesNotSupportSum(t *testing.T) {
	c, err := NewClient(oldVersionPeer{}, func() *layout.Ring { return nil }, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.At(object.NewNodeID()).Sum(t.Context(), blockapi.Partitions{0xff}); !fault.Is(err, fault.NotImplemented) {
		t.Error(err)
	}
}
