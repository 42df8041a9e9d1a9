package adminv2

// LayoutStatistics describe how much of the nodes' capacity a layout can use.
type LayoutStatistics struct {
	ReplicationFactor       int             `json:"replicationFactor"`
	EffectiveZoneRedundancy int             `json:"effectiveZoneRedundancy"`
	PartitionSize           int64           `json:"partitionSize"`
	PreviousPartitionSize   *int64          `json:"previousPartitionSize"`
	LowPartitionSize        bool            `json:"lowPartitionSize"`
	UsableCapacity          int64           `json:"usableCapacity"`
	TotalCapacity           int64           `json:"totalCapacity"`
	EffectiveCapacity       int64           `json:"effectiveCapacity" jsonschema:"usable capacity"`
	LowUsableCapacity       bool            `json:"lowUsableCapacity"`
	TotalMovedPartitions    *int            `json:"totalMovedPartitions" jsonschema:"partition replicas that nodes receive"`
	Zones                   []ZoneStatistic `json:"zones"`
}

// ZoneStatistic describes the partitions and the capacity of one zone.
type ZoneStatistic struct {
	Name                      string              `json:"name"`
	Nodes                     []NodeComputedShare `json:"nodes"`
	TotalReplicatedPartitions int                 `json:"totalReplicatedPartitions"`
	UniquePartitions          int                 `json:"uniquePartitions"`
	TotalCapacity             int64               `json:"totalCapacity"`
	UsableCapacity            int64               `json:"usableCapacity"`
}

// NodeComputedShare describes the partitions and the capacity of one node.
type NodeComputedShare struct {
	ID               NodeID   `json:"id"`
	Tags             []string `json:"tags"`
	StoredPartitions int      `json:"storedPartitions"`
	NewPartitions    int      `json:"newPartitions"`
	TotalCapacity    int64    `json:"totalCapacity"`
	UsableCapacity   int64    `json:"usableCapacity"`
}
