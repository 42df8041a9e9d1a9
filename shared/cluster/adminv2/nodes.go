package adminv2

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// NodeInfo describes the program that a node runs.
type NodeInfo struct {
	NodeID         NodeID   `json:"nodeId"`
	Hostname       *string  `json:"hostname"`
	GarageVersion  string   `json:"garageVersion" jsonschema:"as in GetClusterStatus"`
	GarageFeatures []string `json:"garageFeatures"`
	RustVersion    string   `json:"rustVersion" jsonschema:"always a dash; present for compatibility with Garage"`
	DBEngine       string   `json:"dbEngine"`
	// ConnectionParameters are what S3 clients need.
	ConnectionParameters ConnectionParameters `json:"connectionParameters"`
	Addr                 *string              `json:"addr"`
	IsUp                 bool                 `json:"isUp"`
	Role                 *AssignedRole        `json:"role"`
	Draining             bool                 `json:"draining"`
	DataPartition        *FreeSpace           `json:"dataPartition"`
	MetadataPartition    *FreeSpace           `json:"metadataPartition"`
	// Extensions.
	Version   string     `json:"version" jsonschema:"the version of Hangar"`
	Service   string     `json:"service"`
	Zone      string     `json:"zone,omitempty"`
	StartedAt *time.Time `json:"startedAt"`
}

// ConnectionParameters tell clients where and how; what is not known is absent.
type ConnectionParameters struct {
	Region      string `json:"region"`
	S3Endpoint  string `json:"s3Endpoint,omitempty"`
	K2VEndpoint string `json:"k2vEndpoint,omitempty"`
	PathStyle   bool   `json:"s3UsePathStyle,omitempty" jsonschema:"whether that endpoint uses path-style requests"`
}

// NodeStatistics is the answer of GetNodeStatistics for a node.
type NodeStatistics struct {
	Freeform string `json:"freeform"`
	// Directories is an extension: where a block node keeps its data.
	Directories       []nodeapi.Directory `json:"directories,omitempty"`
	TableStats        []TableStats        `json:"tableStats,omitempty"`
	BlockManagerStats *BlockManagerStats  `json:"blockManagerStats,omitempty"`
	// Rows and Blocks are extensions: all that nodes of the metadata and of the
	// block service tell; absent for nodes that could not be asked.
	Rows   *nodeapi.RowStatistics   `json:"rows,omitempty"`
	Blocks *nodeapi.BlockStatistics `json:"blocks,omitempty"`
	// Workers is an extension; absent for nodes that could not be asked.
	Workers []WorkerInfo `json:"workers,omitempty"`
}

// Connected says whether a node is known.
type Connected struct {
	Success bool    `json:"success"`
	Error   *string `json:"error"`
}

// RepairType is a word, or {"scrub": command}.
type RepairType nodeapi.Repair

var repairWords = []nodeapi.RepairKind{
	nodeapi.RepairTables, nodeapi.RepairBlocks, nodeapi.RepairVersions, nodeapi.RepairMultipartUploads,
	nodeapi.RepairBlockRefs, nodeapi.RepairBlockCounts, nodeapi.RepairRebalance, nodeapi.RepairAliases,
	nodeapi.RepairCounters, nodeapi.RepairClearResyncQueue, nodeapi.RepairLifecycle,
}

var scrubWords = []string{"start", "pause", "resume", "cancel"}

// RepairTypeSchema is the JSON schema of a RepairType.
var RepairTypeSchema = &jsonschema.Schema{OneOf: []*jsonschema.Schema{
	{Type: "string", Enum: anyOf(repairWords)},
	{Type: "object", Required: []string{"scrub"}, Properties: map[string]*jsonschema.Schema{
		"scrub": {Type: "string", Enum: anyOf(scrubWords)},
	}},
}}

func anyOf[T ~string](words []T) (out []any) {
	for _, w := range words {
		out = append(out, string(w))
	}
	return out
}

// MarshalJSON implements json.Marshaler.
func (r RepairType) MarshalJSON() ([]byte, error) {
	if r.Kind == nodeapi.RepairScrub {
		return json.Marshal(map[string]string{"scrub": r.Scrub})
	}
	return json.Marshal(r.Kind)
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *RepairType) UnmarshalJSON(b []byte) error {
	var word nodeapi.RepairKind
	if json.Unmarshal(b, &word) == nil {
		if !slices.Contains(repairWords, word) {
			return errors.New("repairType: there is no such repair")
		}
		r.Kind = word
		return nil
	}
	var command map[string]string
	if json.Unmarshal(b, &command) != nil || len(command) != 1 || !slices.Contains(scrubWords, command["scrub"]) {
		return errors.New("repairType: expected the name of a repair, or scrub with start, pause, resume or cancel")
	}
	r.Kind, r.Scrub = nodeapi.RepairScrub, command["scrub"]
	return nil
}

// RepairOrder is the body of LaunchRepairOperation.
type RepairOrder struct {
	RepairType *RepairType `json:"repairType"`
}

// PerNode is the answer of an operation on several nodes, by the ids of the nodes.
type PerNode[T any] struct {
	Success map[string]T      `json:"success"`
	Error   map[string]string `json:"error"`
}

// TableStats holds the statistics of a table in Garage's format. MerkleQueueLen and InsertQueueLen
// are always 0, because Hangar updates digests together with the rows, and writes rows directly to
// their replicas.
type TableStats struct {
	TableName      string `json:"tableName"`
	Items          int64  `json:"items"`
	MerkleItems    int64  `json:"merkleItems" jsonschema:"rows covered by digests, including tombstones"`
	MerkleQueueLen int64  `json:"merkleQueueLen"`
	InsertQueueLen int64  `json:"insertQueueLen"`
	GCQueueLen     int64  `json:"gcQueueLen" jsonschema:"tombstones that await garbage collection"`
	// Bytes extends Garage's API with the total size that is accounted to the table's items.
	Bytes int64 `json:"bytes"`
}

// BlockManagerStats holds the block statistics of a node in Garage's format.
type BlockManagerStats struct {
	RCEntries      int64 `json:"rcEntries" jsonschema:"blocks held"`
	ResyncQueueLen int64 `json:"resyncQueueLen"`
	ResyncErrors   int64 `json:"resyncErrors"`
}
