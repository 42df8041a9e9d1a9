package admin

import (
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/admin/internal/recovery"
	"hangar.example/hangar.git/shared/domain/object"
)

// DiskPlan is the part of the layout that a server with several disks wants.
type DiskPlan = layouts.DiskPlan

// GivenUp reports whether a recovery has removed a node from the layout.
func (s *Service) GivenUp(node object.NodeID) bool { return s.ops.Layouts.GivenUp(node) }

// NoSpaceError is the error of ApplyDisks for a plan whose data does not fit.
type NoSpaceError = layouts.NoSpaceError

// ApplyDisks takes one step towards a plan, and reports whether the plan is in place.
func (s *Service) ApplyDisks(ctx context.Context, p DiskPlan) (done bool, err error) {
	return s.ops.Layouts.ApplyDisks(ctx, p)
}

// Dispensable reports whether other nodes that are up, and not listed as offline, have all data of the given nodes.
func (s *Service) Dispensable(ctx context.Context, offline []object.NodeID, nodes ...object.NodeID) bool {
	return s.ops.Layouts.Dispensable(ctx, offline, nodes...)
}

// CheckSpace returns nil unless the data of a plan would not fit. It changes nothing.
func (s *Service) CheckSpace(ctx context.Context, p DiskPlan) *NoSpaceError {
	return s.ops.Layouts.CheckSpace(ctx, p)
}

// RecoveryDisks are the disks of a server, as hangar recover changes them.
type RecoveryDisks = recovery.Disks

// DiskSurvey is the state of RecoveryDisks.
type DiskSurvey = recovery.DiskSurvey

// DiscardOutdated deletes the outdated former nodes on a block node's disk, if the store is intact.
func (s *Service) DiscardOutdated(ctx context.Context, node object.NodeID) error {
	return s.ops.Recovery.DiscardOutdated(ctx, node)
}
