package adminv2

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/plan"
)

// ChangeJSON describes a running layout change. Garage's API has no such type.
type ChangeJSON struct {
	Version   uint64    `json:"version"`
	StartedAt time.Time `json:"startedAt"`
	// Phase is the phase of the service that is furthest behind.
	Phase    Phase     `json:"phase"`
	Skipped  []NodeID  `json:"skippedNodes"`
	Services []Service `json:"services"`
}

// MoveJSON describes the data that a layout change moves from one node to another.
type MoveJSON struct {
	Service    string `json:"service"`
	From       NodeID `json:"from"`
	To         NodeID `json:"to"`
	Partitions int    `json:"partitions"`
	// BytesAtMost estimates the size of the moved partitions on the source node. If the source node
	// is down, the value is an upper bound from the node's disk usage, or 0.
	BytesAtMost int64 `json:"bytesAtMost"`
}

// ServiceSpace describes how a layout change affects the capacity and the zones of a service.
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

// NodeSpace describes how a layout change affects the partitions and the usable capacity of a node.
type NodeSpace struct {
	ID          NodeID `json:"id"`
	Zone        string `json:"zone"`
	Capacity    int64  `json:"capacity"`
	Before      int    `json:"partitionsBefore"`
	After       int    `json:"partitionsAfter"`
	UsableAfter int64  `json:"usableCapacityAfter"`
}

// Outlook forecasts the effect of a layout change on fault tolerance, disk usage and traffic.
type Outlook struct {
	Before Safety `json:"before"`
	After  Safety `json:"after" jsonschema:"during the change, the lower of the two fault tolerances applies"`
	// StoredBytesBefore and StoredBytesAfter estimate the total size of the data on all disks. Both
	// estimates are 0 if no node reports its disk usage.
	StoredBytesBefore int64 `json:"storedBytesBefore"`
	StoredBytesAfter  int64 `json:"storedBytesAfter"`
	CopiedBytes       int64 `json:"copiedBytes" jsonschema:"data transferred between nodes"`
	// Seconds is the duration of the data transfer if each node receives data at the rate in the
	// field Mbit, in Mbit/s.
	Seconds int64   `json:"seconds"`
	Mbit    float64 `json:"mbit"`
}

// Safety describes the replication factor of a layout, and the failures that it tolerates.
type Safety struct {
	Copies     int            `json:"copies"`
	MetaCopies int            `json:"metadataCopies"`
	Witness    bool           `json:"witness" jsonschema:"whether a witness substitutes for an offline block node"`
	Away       plan.Tolerance `json:"mayBeAway" jsonschema:"how many may be offline without affecting reads or writes"`
	Lost       plan.Tolerance `json:"mayBeLost" jsonschema:"how many may be lost permanently without data loss"`
}

// LayoutHistory is the answer of GetClusterLayoutHistory.
type LayoutHistory struct {
	CurrentVersion uint64        `json:"currentVersion"`
	MinAck         uint64        `json:"minAck"`
	Versions       []PastVersion `json:"versions"`
	// UpdateTrackers is null unless a change is under way.
	UpdateTrackers *map[string]UpdateTracker `json:"updateTrackers"`
}

// UpdateTracker gives the layout versions that a node has reached. Hangar tracks majorities of
// replicas and not single nodes, so Hangar reports the same versions for all nodes.
type UpdateTracker struct {
	// Ack is the layout version by which requests are routed. Sync and SyncAck are the version for
	// which all data has been moved.
	Ack     uint64 `json:"ack"`
	Sync    uint64 `json:"sync"`
	SyncAck uint64 `json:"syncAck"`
}

// PastVersion is a version of the layout.
type PastVersion struct {
	Version uint64 `json:"version"`
	// Status is one of the values that Garage defines.
	Status       string `json:"status"`
	StorageNodes int    `json:"storageNodes"`
	GatewayNodes int    `json:"gatewayNodes"`
	// These fields extend Garage's API with the time at which the layout version was applied, its
	// outcome, and its roles.
	AppliedAt time.Time            `json:"appliedAt"`
	Outcome   catalog.LayoutStatus `json:"outcome"`
	Roles     []AssignedRole       `json:"roles"`
}

// AtVersion names the layout version that a request refers to, so that the request fails if the
// layout has changed since the caller read it.
type AtVersion struct {
	Version *uint64 `json:"version"`
}

// SkipOrder is the body of ClusterLayoutSkipDeadNodes.
type SkipOrder struct {
	AtVersion
	// AllowMissingData has no effect. A layout change that would leave a partition without a majority
	// of its replicas can only be aborted.
	AllowMissingData bool `json:"allowMissingData,omitempty"`
}

// SkippedNodes lists the nodes that a layout change no longer waits for.
type SkippedNodes struct {
	AckUpdated  []NodeID `json:"ackUpdated"`
	SyncUpdated []NodeID `json:"syncUpdated"`
}
