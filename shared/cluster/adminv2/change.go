package adminv2

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/plan"
)

// ChangeJSON is an extension: a layout change under way.
type ChangeJSON struct {
	Version   uint64    `json:"version"`
	StartedAt time.Time `json:"startedAt"`
	// Phase is that of the service that is furthest behind.
	Phase    Phase     `json:"phase"`
	Skipped  []NodeID  `json:"skippedNodes"`
	Services []Service `json:"services"`
}

// MoveJSON is what a change of the layout carries between two nodes.
type MoveJSON struct {
	Service    string `json:"service"`
	From       NodeID `json:"from"`
	To         NodeID `json:"to"`
	Partitions int    `json:"partitions"`
	// BytesAtMost is about what the node holds of them; if it is down at most what is on its
	// disk, or 0.
	BytesAtMost int64 `json:"bytesAtMost"`
}

// ServiceSpace is what a change of the layout does to a service.
type ServiceSpace struct {
	Service         string      `json:"service"`
	Partitions      int         `json:"partitions"`
	PartitionsMoved int         `json:"partitionsMoved"`
	UsableBefore    int64       `json:"usableCapacityBefore"`
	UsableAfter     int64       `json:"usableCapacityAfter"`
	ZonesBefore     int         `json:"zonesBefore"`
	ZonesAfter      int         `json:"zonesAfter"`
	LeastZones      int         `json:"leastZonesOfAPartition"`
	Nodes           []NodeSpace `json:"nodes"`
}

// NodeSpace is what it does to a node.
type NodeSpace struct {
	ID          NodeID `json:"id"`
	Zone        string `json:"zone"`
	Capacity    int64  `json:"capacity"`
	Before      int    `json:"partitionsBefore"`
	After       int    `json:"partitionsAfter"`
	UsableAfter int64  `json:"usableCapacityAfter"`
}

// Outlook is what a change of the layout does to what is stored.
type Outlook struct {
	Before Safety `json:"before"`
	After  Safety `json:"after" jsonschema:"while the change is under way, the less of both holds"`
	// Bytes are about those on all disks, 0 if no node says what it holds.
	StoredBytesBefore int64 `json:"storedBytesBefore"`
	StoredBytesAfter  int64 `json:"storedBytesAfter"`
	CopiedBytes       int64 `json:"copiedBytes" jsonschema:"what travels between nodes"`
	// Seconds is how long that takes at so many Mbit/s into each node.
	Seconds int64   `json:"seconds"`
	Mbit    float64 `json:"mbit"`
}

// Safety is what the copies of everything are good for.
type Safety struct {
	Copies     int            `json:"copies"`
	MetaCopies int            `json:"metadataCopies"`
	Witness    bool           `json:"witness" jsonschema:"a witness stands in for a block node that is away"`
	Away       plan.Tolerance `json:"mayBeAway" jsonschema:"any so many, while everything is read and written"`
	Lost       plan.Tolerance `json:"mayBeLost" jsonschema:"any so many for good, and nothing with them"`
}

// LayoutHistory is the answer of GetClusterLayoutHistory.
type LayoutHistory struct {
	CurrentVersion uint64        `json:"currentVersion"`
	MinAck         uint64        `json:"minAck"`
	Versions       []PastVersion `json:"versions"`
	// UpdateTrackers is null unless a change is under way.
	UpdateTrackers *map[string]UpdateTracker `json:"updateTrackers"`
}

// UpdateTracker says up to which version of the layout a node has come. Hangar waits for
// majorities of replicas, so that all nodes are told alike.
type UpdateTracker struct {
	// Ack is the version that requests go by, Sync and SyncAck that whose data is in place.
	Ack     uint64 `json:"ack"`
	Sync    uint64 `json:"sync"`
	SyncAck uint64 `json:"syncAck"`
}

// PastVersion is a version of the layout.
type PastVersion struct {
	Version uint64 `json:"version"`
	// Status is one of Garage's.
	Status       string `json:"status"`
	StorageNodes int    `json:"storageNodes"`
	GatewayNodes int    `json:"gatewayNodes"`
	// Extensions: when it was applied, what became of it, and its roles.
	AppliedAt time.Time            `json:"appliedAt"`
	Outcome   catalog.LayoutStatus `json:"outcome"`
	Roles     []AssignedRole       `json:"roles"`
}

// AtVersion names the version that a change of the layout is about, so that
// nobody decides on a layout other than the one looked at.
type AtVersion struct {
	Version *uint64 `json:"version"`
}

// SkipOrder is the body of ClusterLayoutSkipDeadNodes.
type SkipOrder struct {
	AtVersion
	// AllowMissingData changes nothing: a change that would leave a partition
	// without a majority can only be aborted.
	AllowMissingData bool `json:"allowMissingData,omitempty"`
}

// SkippedNodes are the nodes that a change goes on without.
type SkippedNodes struct {
	AckUpdated  []NodeID `json:"ackUpdated"`
	SyncUpdated []NodeID `json:"syncUpdated"`
}
