package meta

import (
	"cmp"
	"errors"
	"slices"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// ErrGivenUp stops a node that a recovery has removed. Following the layout would delete its rows,
// which may be the only copy, so PrepareRefill sets them aside instead.
var ErrGivenUp = errors.New("a recovery has given this node up")

// checkGivenUp returns ErrGivenUp, of the kind Precondition, unless the node has had a role again.
func checkGivenUp(l *catalog.Layout, node object.NodeID) error {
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

// collectorRing returns the ring in which tombstones are collected, or nil while they must be kept.
func (s *Service) collectorRing() *layout.Ring {
	l := s.deps.Control.View().Layout
	if l == nil || l.Meta.Epoch == 0 || l.Loss != nil {
		return nil
	}
	return &l.Meta
}

// serveSources offers the rows of this directory's former nodes.
func (s *Service) serveSources(g *lifecycle.Group) error {
	return salvage.Serve(g, s.deps.Server, s.deps.Telemetry, salvage.Options{
		Service: catalog.ServiceMeta, Node: s.node, View: s.deps.Control.View, Roots: []string{s.cfg.Dir}, OpenRows: OpenFormerRows,
	})
}
