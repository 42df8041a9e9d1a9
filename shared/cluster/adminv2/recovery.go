package adminv2

// RecoveryOrder starts a recovery in place. Without nodes, it only requests the assessment.
type RecoveryOrder struct {
	// GiveUp must name exactly the nodes that Recovery.Down lists.
	GiveUp []NodeID `json:"giveUp,omitempty"`
}

// Recovery describes the data that survives if the nodes that are down never return.
type Recovery struct {
	// Needed is set if some partition has no quorum.
	Needed   bool       `json:"needed"`
	Down     []DownNode `json:"down"`
	Metadata Survival   `json:"metadata"`
	Blocks   Survival   `json:"blocks"`
	// Behind has a sentence for each survivor that is known to have missed writes.
	Behind []string `json:"behind,omitempty"`
	// Obstacle says why the remaining nodes cannot take the data.
	Obstacle string `json:"obstacle,omitempty"`
	// Version is the layout version that rebuilds the data, once the recovery has started.
	Version uint64 `json:"version,omitempty"`
}

// DownNode is a node of the layout that does not answer.
type DownNode struct {
	ID      NodeID `json:"id"`
	Service string `json:"service"`
	Zone    string `json:"zone"`
	Disk    string `json:"disk,omitempty"`
}

// Survival counts the partitions of one service by the state of their surviving replicas.
type Survival struct {
	// Complete partitions have every acknowledged write.
	Complete int `json:"complete"`
	// Uncertain partitions lack the writes that only the lost replicas had received, if there are any.
	Uncertain int `json:"uncertain"`
	// Lost partitions have no full replica.
	Lost int `json:"lost"`
	// Copies is the replication factor after the recovery; 0 if there is an obstacle.
	Copies int `json:"copies"`
}
