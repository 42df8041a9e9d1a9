package collector

import (
	"context"
	"errors"
	"testing"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

type probedPeer struct {
	metaapi.Peer
	err error
}

func (p probedPeer) States(context.Context, metaapi.StatesRequest) (metaapi.StatesReply, error) {
	return metaapi.StatesReply{}, p.err
}

func TestAbsenceEndsWithReturnOrRemoval(t *testing.T) {
	node, successor := object.NodeID{1}, object.NodeID{2}
	offline := errors.New("offline")
	for name, test := range map[string]struct {
		member object.NodeID
		answer error
		want   int64
	}{
		"still offline": {node, offline, 7},
		"returned":      {node, nil, 0},
		"replaced":      {successor, offline, 0},
	} {
		c := Collector{
			Ring: func() *layout.Ring { return &layout.Ring{Nodes: []object.NodeID{test.member}} },
			Peer: func(object.NodeID) metaapi.Peer { return probedPeer{err: test.answer} },
		}
		c.absent.addRows(7)
		c.absent.recordFailure(node, offline)

		c.recheckAbsent(t.Context())
		if got, _ := c.Retained(); got != test.want {
			t.Errorf("%s: got %d retained rows, want %d", name, got, test.want)
		}
	}
}
