package age

import (
	"slices"
	"time"

	"hangar.example/hangar.git/internal/rotation"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	// agesPerExchange is the number of peers in a routine exchange, as in a cluster of three.
	agesPerExchange = 2
	// agesRetriedPerExchange bounds the silent or rolled-back peers that are asked in addition.
	agesRetriedPerExchange = 20
	// agesMaxGap is the wall clock time between two exchanges that suggests a suspended machine.
	agesMaxGap = 3 * nodeapi.AgeStep
)

// ageRotation selects the peers for each exchange of age counters. One peer that remembers a higher
// counter proves a rollback, so a routine exchange needs only a few. A node asks all peers whenever it
// may have been rolled back: after its start, and after a reconnection or a clock jump, which follow
// the resumption of a VM snapshot. The zero value is ready to use.
type ageRotation struct {
	round   int
	last    time.Time
	session ageSession
	// confirmed has the peers whose last request got an answer that showed no rollback.
	confirmed map[object.NodeID]bool
}

// ageSession is part of a node's state. After any change to it, the node asks all peers.
type ageSession struct {
	reconnects uint64
	hasRunAge  bool
}

// next returns the peers to ask at the given wall clock time.
func (r *ageRotation) next(peers []object.NodeID, session ageSession, now time.Time) []object.NodeID {
	interrupted := session != r.session || now.Sub(r.last).Abs() > agesMaxGap
	r.session = session
	r.last = now
	r.round++
	if interrupted {
		return peers
	}

	var confirmed, doubtful []object.NodeID
	for _, n := range peers {
		if r.confirmed[n] {
			confirmed = append(confirmed, n)
		} else {
			doubtful = append(doubtful, n)
		}
	}
	return slices.Concat(rotation.Select(confirmed, agesPerExchange, r.round), rotation.Select(doubtful, agesRetriedPerExchange, r.round))
}

// record notes the outcome of an exchange.
func (r *ageRotation) record(asked, answered, rolledBack []object.NodeID) {
	if r.confirmed == nil {
		r.confirmed = map[object.NodeID]bool{}
	}
	for _, n := range asked {
		r.confirmed[n] = slices.Contains(answered, n) && !slices.Contains(rolledBack, n)
	}
}
