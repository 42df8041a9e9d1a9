package adminv2

// LayoutStatistics say what a layout makes of the capacity that it was given.
type LayoutStatistics struct {
	ReplicationFactor       int             `json:"replicationFactor"`
	EffectiveZoneRedundancy int             `json:"effectiveZoneRedundancy"`
	PartitionSize           int64           `json:"partitionSize"`
	PreviousPartitionSize   *int64          `json:"previousPartitionSize"`
	LowPartitionSize        bool            `json:"lowPartitionSize"`
	UsableCapacity          int64           `json:"usableCapacity"`
	TotalCapacity           int64           `json:"totalCapacity"`
	EffectiveCapacity       int64           `json:"effectiveCapacity" jsonschema:"what clients can store"`
	LowUsableCapacity       bool            `json:"lowUsableCapacity"`
	TotalMovedPartitions    *int            `json:"totalMovedPartitions" jsonschema:"copies of partitions that nodes get"`
	Zones                   []ZoneStatistic `json:"zones"`
}

// ZoneStatistic is about the nodes of a zone.
type ZoneStatistic struct {
	Name                      string              `json:"name"`
	Nodes                     []NodeComputedShare `json:"nodes"`
	TotalReplicatedPartitions int                 `json:"totalReplicatedPartitions"`
	UniquePartitions          int                 `json:"uniquePartitions"`
	TotalCapacity             int64               `json:"totalCapacity"`
	UsableCapacity            int64               `json:"usableCapacity"`
}

// NodeComputedShare is what a node gets.
type NodeComputedShare struct {
	ID               NodeID   `json:"id"`
	Tags             []string `json:"tags"`
	StoredPartitions int      `json:"storedPartitions"`
	NewPartitions    int      `json:"newPartitions"`
	TotalCapacity    int64    `json:"totalCapacity"`
	UsableCapacity   int64    `json:"usableCapacity"`
}
