package age

import (
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestAgeExchangesRotateUnlessARollbackIsPossible(t *testing.T) {
	var peers []object.NodeID
	for range 100 {
		peers = append(peers, object.NewNodeID())
	}

	var r ageRotation
	var session ageSession
	now := time.Now()
	exchange := func(when string, want int) []object.NodeID {
		t.Helper()
		now = now.Add(nodeapi.AgeStep)
		asked := r.next(peers, session, now)
		if len(asked) != want {
			t.Fatalf("%s: asked %d peers, want %d", when, len(asked), want)
		}
		r.record(asked, asked, nil)
		return asked
	}

	exchange("after the start", len(peers))
	session.hasRunAge = true
	exchange("with the counter of a new run", len(peers))
	exchange("routine", agesPerExchange)
	session.reconnects++
	exchange("after a reconnection", len(peers))
	now = now.Add(time.Hour)
	exchange("after a clock jump", len(peers))

	r.record(peers[:2], peers[1:2], peers[1:2])
	if asked := exchange("with a silent and a rolled-back peer", agesPerExchange+2); !slices.Contains(asked, peers[0]) || !slices.Contains(asked, peers[1]) {
		t.Errorf("asked %v, want %v among them", asked, peers[:2])
	}
	exchange("after their recovery", agesPerExchange)

	r.record(peers, nil, nil)
	exchange("while isolated", agesRetriedPerExchange)
}
