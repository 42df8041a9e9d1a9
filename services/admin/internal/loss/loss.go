// Package loss finds the object versions whose content no replica can read. Block nodes report the
// blocks that they know to be missing. A lost disk takes its index with it, so the complete list comes
// from the metadata: it follows each version to its inline content, manifests and blocks. Content
// that a former node still has is restored instead of listed.
package loss

import (
	"sync/atomic"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Finder lists and deletes lost object versions. It is safe for concurrent use.
type Finder struct {
	*ops.Cluster
	// Rows reads from a quorum, and SurvivingRows from one replica if the consistency mode allows it.
	// They and Blocks are nil if the process cannot reach the storage services.
	Rows, SurvivingRows metaapi.Rows
	Blocks              blockapi.Store

	// confirmed is the value of Layout.LossSuspected when a scan last found a lost version.
	confirmed atomic.Uint64
	sources   sourceList
	progress  atomic.Int64
}

func (f *Finder) reachesStorage() bool { return f.Rows != nil && f.Blocks != nil }

func (f *Finder) blockNode(id object.NodeID) nodeapi.Remote {
	return nodeapi.Remote{Caller: f.Caller, Service: ops.ServiceBlocks, Node: id}
}

// checker decides whether versions are lost.
type checker struct {
	*Finder
	store versions.Store
	// rescue is set if nodes that are down count as lost.
	rescue bool
	// readAll is set to read each block, instead of trusting the indexes.
	readAll bool
	// reference is set for a version that the store lacks, and gives its blocks a write quorum.
	reference bool
}

// strict returns a checker that needs a metadata quorum, and the answer of every block replica.
func (f *Finder) strict() checker {
	rows := pageFallback{Rows: f.Rows, find: f.restoreFormerPage}
	promoteLost := func() bool { return f.View().Cluster.Level >= feature.Newest }
	return checker{Finder: f, store: versions.Store{Rows: rows, Now: f.DataTime, Confirm: f.ConfirmedTime, PromoteLost: promoteLost}}
}

// surviving returns a checker that also works after hangar layout rescue.
func (f *Finder) surviving() checker {
	rows := pageFallback{Rows: f.SurvivingRows, find: f.restoreFormerPage}
	return checker{Finder: f, store: versions.Store{Rows: rows, Now: f.DataTime}, rescue: f.View().Cluster.Consistency.ReadsOne()}
}
