package adminv2

import (
	"hangar.example/hangar.git/shared/domain/feature"
)

// ClusterHealth is the answer of GetClusterHealth.
type ClusterHealth struct {
	Status           string `json:"status"`
	KnownNodes       int    `json:"knownNodes"`
	ConnectedNodes   int    `json:"connectedNodes"`
	StorageNodes     int    `json:"storageNodes"`
	StorageNodesOK   int    `json:"storageNodesOk"`
	StorageNodesUp   int    `json:"storageNodesUp"`
	Partitions       int    `json:"partitions"`
	PartitionsQuorum int    `json:"partitionsQuorum"`
	PartitionsAllOK  int    `json:"partitionsAllOk"`
	// The following fields extend Garage's API.
	Changing bool          `json:"layoutChanging"`
	Readable bool          `json:"readable" jsonschema:"whether everything can be read, even if writes are refused"`
	Reasons  []string      `json:"reasons"`
	Warnings []string      `json:"warnings"`
	Problems []Problem     `json:"problems" jsonschema:"the current problems, most severe first"`
	Disks    *DiskOverview `json:"disks,omitempty" jsonschema:"only with hangar server --disks"`
	Advice   []string      `json:"advice,omitzero" jsonschema:"for joined machines, the warnings that belong to no problem"`
	// SharedStorage is not among the problems, so that health checks of a cluster on one disk pass.
	SharedStorage string `json:"sharedStorage,omitempty" jsonschema:"a warning if replicas of the same data are on one physical device"`
	// Backups extends Garage's API.
	Backups []BackupSummary `json:"backups,omitempty" jsonschema:"the backup destinations that are in use or have a problem"`
}

// ClusterStatus is the answer of GetClusterStatus.
type ClusterStatus struct {
	LayoutVersion uint64       `json:"layoutVersion"`
	Nodes         []NodeStatus `json:"nodes"`
	Change        *ChangeJSON  `json:"change"` // extends Garage's API
	// Warnings extends Garage's API with the messages of Problems.
	Warnings []string  `json:"warnings"`
	Problems []Problem `json:"problems" jsonschema:"the current problems, most severe first"`
	// FeatureLevel, Outdated and MaxFeatureLevel extend Garage's API.
	FeatureLevel    feature.Level `json:"featureLevel" jsonschema:"the level that all processes support; features that need a higher level are refused"`
	Outdated        []string      `json:"outdated" jsonschema:"the processes that must be upgraded to raise the feature level"`
	MaxFeatureLevel feature.Level `json:"maxFeatureLevel,omitempty" jsonschema:"the limit of HANGAR_MAX_FEATURE_LEVEL, if it is below the newest level"`
	// SealKeys extends Garage's API.
	SealKeys []string `json:"sealKeys" jsonschema:"the ids of the keys that gateways have encrypted objects with; reading these objects requires them"`
	// ZoneLimits extends Garage's API.
	ZoneLimits []ZoneLimit `json:"zoneLimits" jsonschema:"bandwidth limits of background work by zone; other zones are unlimited"`
	// Overview and Disks extend Garage's API.
	Overview *Overview     `json:"overview,omitempty" jsonschema:"only in a cluster of joined machines"`
	Disks    *DiskOverview `json:"disks,omitempty" jsonschema:"only with hangar server --disks"`
	// SharedStorage is not among the problems, so that health checks of a cluster on one disk pass.
	SharedStorage string `json:"sharedStorage,omitempty" jsonschema:"a warning if replicas of the same data are on one physical device"`
	// Backups extends Garage's API.
	Backups []BackupSummary `json:"backups,omitempty" jsonschema:"the backup destinations that are in use or have a problem"`
}

// NodeStatus is a node and its role.
type NodeStatus struct {
	ID            string        `json:"id"`
	Service       string        `json:"service"`
	Zone          string        `json:"zone,omitempty"`
	Role          *AssignedRole `json:"role"`
	Addr          *string       `json:"addr"`
	Hostname      *string       `json:"hostname"`
	GarageVersion *string       `json:"garageVersion" jsonschema:"the Garage version that this API is compatible with, and the Hangar version"`
	// Version extends Garage's API.
	Version         string `json:"version,omitempty" jsonschema:"the version of Hangar"`
	IsUp            bool   `json:"isUp"`
	LastSeenSecsAgo *int64 `json:"lastSeenSecsAgo"`
	Draining        bool   `json:"draining"`
	// K2VAddr extends Garage's API with the address at which a gateway serves K2V.
	K2VAddr string `json:"k2vAddr,omitempty"`
	// PID and Dir extend Garage's API with the node's process id and data directory.
	PID int    `json:"pid,omitempty"`
	Dir string `json:"dataDir,omitempty"`
	// Duty extends Garage's API with the state of a storage node: serving, joining, leaving or none.
	// A node that is leaving the layout must not be switched off yet.
	Duty              Duty       `json:"duty,omitempty"`
	DataPartition     *FreeSpace `json:"dataPartition"`
	MetadataPartition *FreeSpace `json:"metadataPartition"`
	ResyncQueueLen    *int64     `json:"resyncQueueLen" jsonschema:"blocks that are queued for resync; null if the node did not respond"`
	// Failing extends Garage's API with the reason why the node refuses writes.
	Failing string `json:"failing,omitempty"`
	// Ways extends Garage's API with the transports from this node to the storage nodes.
	Ways []Way `json:"ways,omitempty"`
}

// Way tells whether a process reaches a storage node directly or over NATS.
type Way struct {
	To     NodeID `json:"to"`
	Direct bool   `json:"direct" jsonschema:"whether requests use direct connections instead of NATS"`
	Why    string `json:"why,omitempty" jsonschema:"why there is no direct connection"`
}

// AssignedRole is a node's role in the layout.
type AssignedRole struct {
	ID       string   `json:"id"`
	Service  string   `json:"service"`
	Zone     string   `json:"zone"`
	Tags     []string `json:"tags"`
	Capacity *int64   `json:"capacity"`
	// Witness and Disk extend Garage's API.
	Witness bool   `json:"witness,omitempty" jsonschema:"the block node stores blocks only while another node lacks them"`
	Disk    string `json:"disk,omitempty" jsonschema:"the path of the node's disk in hangar server --disks"`
}

// FreeSpace is the available and the total space of a disk, in bytes.
type FreeSpace struct {
	Available int64 `json:"available"`
	Total     int64 `json:"total"`
	// FileSystem extends Garage's API with an identifier of the file system. Nodes with the same
	// identifier share the same disk space.
	FileSystem string `json:"fileSystem,omitempty"`
}

// ClusterStatistics is the answer of GetClusterStatistics. Unknown values are null.
type ClusterStatistics struct {
	Freeform            string `json:"freeform"`
	BucketCount         *int   `json:"bucketCount"`
	TotalObjectCount    *int64 `json:"totalObjectCount"`
	TotalObjectBytes    *int64 `json:"totalObjectBytes"`
	DataAvail           *int64 `json:"dataAvail"`
	MetadataAvail       *int64 `json:"metadataAvail"`
	IncompleteAvailInfo *bool  `json:"incompleteAvailInfo"`
	// These fields extend Garage's API with totals over all storage nodes, in which every replica
	// counts, and with the number of nodes that did not respond.
	TableStats        []TableStats       `json:"tableStats"`
	BlockManagerStats *BlockManagerStats `json:"blockManagerStats"`
	BlockBytes        *int64             `json:"blockBytes"`
	NodesNotCounted   int                `json:"nodesNotCounted"`
}
