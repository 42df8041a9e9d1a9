package admin

import (
	"bytes"
	"context"

	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/admin/internal/recovery"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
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

// StoresBlock reads a block from its replicas, and reports whether one of them is intact.
func (s *Service) StoresBlock(ctx context.Context, h object.Hash) (bool, error) {
	plain, err := s.deps.Blocks.Get(ctx, h)
	switch {
	case fault.Is(err, fault.NotFound), fault.Is(err, fault.Corrupt):
		return false, nil
	case err != nil:
		return false, err
	}

	s.deps.Blocks.Recycle(plain)
	return true, nil
}

// StoresBody reads a row from a quorum, and reports whether it has the given body.
func (s *Service) StoresBody(ctx context.Context, key metaapi.RowKey, body []byte) (bool, error) {
	row, err := s.deps.Rows.Get(ctx, key)
	if fault.Is(err, fault.Corrupt) {
		return false, nil
	}
	return err == nil && row.Value != nil && bytes.Equal(row.Value.Body, body), err
}
