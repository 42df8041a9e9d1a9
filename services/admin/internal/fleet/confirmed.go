package fleet

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Confirmed holds the processes that have answered during one call of Confirm. Use it for one
// decision, and do not store it.
type Confirmed struct {
	nodes []nodeapi.Node
	up    map[object.NodeID]bool
}

// Nodes returns the processes that have answered.
func (c Confirmed) Nodes() []nodeapi.Node { return slices.Clone(c.nodes) }

// Up reports whether a node has answered.
func (c Confirmed) Up(id object.NodeID) bool { return c.up[id] }

// Confirm surveys the processes, and also updates the cached view. It waits until each known process
// has answered or has been silent for five seconds. An unknown or returning process must answer within
// the given silence after the others. Pass nodeapi.Window if overlooking such a process would do
// permanent harm, and otherwise nodeapi.Quiet. Errors: Unavailable.
func (f *Monitor) Confirm(ctx context.Context, silence time.Duration) (Confirmed, error) {
	nodes, err := f.connectedSurvey(ctx, silence)
	if err != nil {
		return Confirmed{}, err
	}

	c := Confirmed{nodes: nodes, up: map[object.NodeID]bool{}}
	for _, n := range nodes {
		c.up[n.ID] = true
	}
	return c, nil
}

// connectedSurvey returns a survey during which this process stayed connected to NATS. A listing
// succeeds without a connection too, and then all processes look dead.
func (f *Monitor) connectedSurvey(ctx context.Context, silence time.Duration) ([]nodeapi.Node, error) {
	if !surveys && f.sinceLastListing() < Recent {
		return f.filter(func(s sighting) bool { return s.silent.IsZero() }), nil
	}

	nc := f.conn.NATS()
	for {
		reconnects := nc.Stats().Reconnects
		nodes, err := f.survey(ctx, silence, sighting.maybeUp)
		switch {
		case err != nil:
			return nil, err
		case !nc.IsConnected():
			return nil, fault.New(fault.Unavailable, "this admin process is not connected to NATS, and cannot tell which nodes are up: try again, or use another one")
		case nc.Stats().Reconnects == reconnects:
			return nodes, nil
		}
	}
}
