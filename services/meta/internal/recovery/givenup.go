package recovery

import (
	"cmp"
	"errors"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// ErrGivenUp stops a node that a recovery has removed. Following the layout would delete its rows,
// which may be the only copy, so PrepareRefill sets them aside instead.
var ErrGivenUp = errors.New("a recovery has given this node up")

// CheckGivenUp returns ErrGivenUp, of the kind Precondition, unless the node has had a role again.
func CheckGivenUp(l *catalog.Layout, node object.NodeID) error {
	_, inLoss := cmp.Or(l.OpenLoss(), new(catalog.Loss)).Nodes[node.String()]
	if l == nil || !inLoss && !slices.Contains(l.GivenUp, node) {
		return nil
	}

	hasRole := slices.ContainsFunc(l.Roles, func(r catalog.Role) bool { return r.Node == node })
	draining := l.Change != nil && slices.Contains(l.Meta.Nodes, node) && !slices.Contains(l.Change.Skip, node)
	if hasRole || draining {
		return nil
	}
	return fault.Wrap(fault.Precondition, ErrGivenUp, "metadata node %s", node)
}
