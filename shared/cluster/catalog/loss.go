package catalog

import (
	"maps"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// Loss records that metadata was given up although it may have been the only copy of acknowledged
// writes, so that the store's history has forked. While it exists, the jobs that destroy evidence are
// held, so that the rows of a returning node can be told from deleted ones. See docs/adr/0066.
type Loss struct {
	// At is when the first of the nodes was given up.
	At time.Time `json:"at"`
	// RenewedAt is when further nodes or rows were last given up, or zero.
	RenewedAt time.Time `json:"renewedAt,omitzero"`
	// Nodes has the last known age of each, by id.
	Nodes map[string]nodeapi.Age `json:"nodes"`
	// Tolerated is the number of these nodes that are too few to have formed a quorum.
	Tolerated int `json:"tolerated"`
	// BehindSince is the earliest time since which a surviving node is known to have missed writes.
	BehindSince time.Time `json:"behindSince,omitzero"`
	// GivenUpRows has, by node id, the digest of the corrupt key ranges that the node may replace with
	// the rows of the remaining replicas: see nodeapi.Disk.CorruptRanges.
	GivenUpRows map[string]string `json:"givenUpRows,omitempty"`
	// FreeDeleted is the operator's consent to free the blocks of the versions that clients have deleted
	// since Latest, although a missing write may share them. A further loss withdraws it.
	FreeDeleted bool `json:"freeDeleted,omitempty"`
}

// Latest returns the time after which no write is missing. It is zero for a nil Loss.
func (l *Loss) Latest() time.Time {
	switch {
	case l == nil:
		return time.Time{}
	case l.RenewedAt.After(l.At):
		return l.RenewedAt
	}
	return l.At
}

// Extend returns the record to which a further loss is added: a copy of l, or a new one if l is nil. A
// clock that is behind does not move Latest back.
func (l *Loss) Extend(now time.Time) *Loss {
	next := Loss{At: now, Nodes: map[string]nodeapi.Age{}, Tolerated: layout.MaxReplicationFactor, GivenUpRows: map[string]string{}}
	if l == nil {
		return &next
	}

	next.At = l.At
	next.RenewedAt = l.RenewedAt
	if now.After(l.Latest()) {
		next.RenewedAt = now
	}
	next.Tolerated = l.Tolerated
	next.BehindSince = l.BehindSince
	maps.Copy(next.Nodes, l.Nodes)
	maps.Copy(next.GivenUpRows, l.GivenUpRows)
	return &next
}

// RowsGivenUpOn returns the node's entry in GivenUpRows, or "". The Loss may be nil.
func (l *Loss) RowsGivenUpOn(node object.NodeID) string {
	if l == nil {
		return ""
	}
	return l.GivenUpRows[node.String()]
}

// Vacancies are the roles that a recovery has removed, and the replication factors before it. A later
// recovery gives the roles to new or returning nodes.
type Vacancies struct {
	Roles      []Role `json:"roles"`
	Copies     int    `json:"copies"`
	MetaCopies int    `json:"metaCopies"`
}

// OpenLoss returns the layout's Loss, or nil. The layout may be nil.
func (l *Layout) OpenLoss() *Loss {
	if l == nil {
		return nil
	}
	return l.Loss
}

// SuspectsLoss reports whether a check of all versions is due, or has found lost ones. The layout may be nil.
func (l *Layout) SuspectsLoss() bool { return l != nil && l.LossSuspected != l.LossCleared }

// MayLackData reports whether a loss is open or suspected. The layout may be nil.
func (l *Layout) MayLackData() bool { return l.OpenLoss() != nil || l.SuspectsLoss() }

var errOpenLoss = fault.New(fault.Conflict, "this job is paused, because a recovery is not complete; run hangar recover")

// CheckNoLoss returns a Conflict while rows may lack acknowledged writes. It is the reason of work.Hold:
// a job would delete by outdated rows, and a merge would take its tombstones for the deletions of clients.
func (l *Layout) CheckNoLoss() error {
	if l != nil && (l.Loss != nil || len(l.UnmergedOn) > 0) {
		return errOpenLoss
	}
	return nil
}
