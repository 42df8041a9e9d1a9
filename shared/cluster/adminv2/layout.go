package adminv2

import (
	"encoding/json"
	"fmt"

	"github.com/google/jsonschema-go/jsonschema"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// ZoneRedundancy is encoded as {"atLeast": n} or "maximum". The Go value 0 stands for "maximum".
type ZoneRedundancy int

// ZoneRedundancySchema is the JSON schema of a ZoneRedundancy.
var ZoneRedundancySchema = &jsonschema.Schema{OneOf: []*jsonschema.Schema{
	{Type: "string", Enum: []any{"maximum"}},
	{Type: "object", Required: []string{"atLeast"}, Properties: map[string]*jsonschema.Schema{"atLeast": {Type: "integer"}}},
}}

// MarshalJSON implements json.Marshaler.
func (z ZoneRedundancy) MarshalJSON() ([]byte, error) {
	if z == 0 {
		return []byte(`"maximum"`), nil
	}
	return json.Marshal(map[string]int{"atLeast": int(z)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (z *ZoneRedundancy) UnmarshalJSON(b []byte) error {
	var word string
	if json.Unmarshal(b, &word) == nil {
		if word != "maximum" {
			return fmt.Errorf("zoneRedundancy %q: want \"maximum\" or {\"atLeast\": n}", word)
		}
		*z = 0
		return nil
	}

	var least struct {
		AtLeast *int `json:"atLeast"`
	}
	if err := json.Unmarshal(b, &least); err != nil {
		return err
	}
	if least.AtLeast == nil || *least.AtLeast < 1 {
		return fmt.Errorf("zoneRedundancy: atLeast must be at least 1")
	}
	*z = ZoneRedundancy(*least.AtLeast)
	return nil
}

// LayoutParameters are the parameters of the layout.
type LayoutParameters struct {
	ZoneRedundancy *ZoneRedundancy `json:"zoneRedundancy"`
	// Partitions extends Garage's API with the number of partitions, which can only be raised.
	Partitions int `json:"partitions,omitempty" jsonschema:"number of partitions; 4096 splits them"`
	// Copies extends Garage's API with the replication factor, which can be changed.
	Copies int `json:"copies,omitempty" jsonschema:"replication factor, 1 to 7"`
	// MetadataCopies extends Garage's API with the replication factor of metadata, if that factor is
	// higher than Copies.
	MetadataCopies int `json:"metadataCopies,omitempty" jsonschema:"replication factor of metadata, if higher. If omitted when copies changes: equal to copies, plus one with a witness"`
	// Consistency extends Garage's API. A change of the consistency mode takes effect at once,
	// without staging.
	Consistency catalog.Consistency `json:"consistency,omitempty"`
}

// LayoutRole is a node's role, with the partitions and the usable capacity that result from it.
type LayoutRole struct {
	AssignedRole
	StoredPartitions int   `json:"storedPartitions"`
	UsableCapacity   int64 `json:"usableCapacity"`
}

// StagedRole is a staged change of a role: its removal, or the complete new role.
type StagedRole struct {
	ID       string   `json:"id"`
	Remove   bool     `json:"remove,omitempty"`
	Service  string   `json:"service,omitempty"`
	Zone     *string  `json:"zone,omitempty"`
	Tags     []string `json:"tags,omitzero"`
	Capacity **int64  `json:"capacity,omitzero" jsonschema:"null for a node that stores no data"`
	Witness  bool     `json:"witness,omitempty"`
}

// RoleChange is a change of a role to be staged.
type RoleChange struct {
	ID       string   `json:"id"`
	Remove   *bool    `json:"remove,omitempty" jsonschema:"true, or absent for a role"`
	Service  string   `json:"service,omitempty"`
	Zone     *string  `json:"zone,omitempty"`
	Capacity *int64   `json:"capacity,omitempty" jsonschema:"null for a node that stores no data"`
	Tags     []string `json:"tags,omitempty"`
	Witness  *bool    `json:"witness,omitempty" jsonschema:"true makes a block node the witness, and false a full replica; absent: unchanged"`
}

// ClusterLayout is the current layout with its staged changes.
type ClusterLayout struct {
	Version           uint64            `json:"version"`
	Roles             []LayoutRole      `json:"roles"`
	Parameters        *LayoutParameters `json:"parameters"`
	PartitionSize     int64             `json:"partitionSize"`
	StagedRoleChanges []StagedRole      `json:"stagedRoleChanges"`
	StagedParameters  *LayoutParameters `json:"stagedParameters"`
	Change            *ChangeJSON       `json:"change"` // extends Garage's API; null if no layout change is running
	Safety            *Safety           `json:"safety,omitempty" jsonschema:"an extension: the fault tolerance with all nodes up, once any running change has finished"`
}

// LayoutUpdate is the body of UpdateClusterLayout.
type LayoutUpdate struct {
	Roles      []RoleChange      `json:"roles,omitempty"`
	Parameters *LayoutParameters `json:"parameters,omitempty"`
}

// LayoutPreview is the answer of PreviewClusterLayoutChanges. Either Error or the other fields are
// set.
type LayoutPreview struct {
	Error     string         `json:"error,omitempty"`
	Message   []string       `json:"message,omitempty"`
	NewLayout *ClusterLayout `json:"newLayout,omitempty"`
	// Statistics covers only the block nodes. The field Services also covers the metadata nodes.
	Statistics *LayoutStatistics `json:"statistics,omitempty"`
	// The following fields extend Garage's API.
	Moves    []MoveJSON     `json:"moves,omitzero"`
	Services []ServiceSpace `json:"services,omitzero"`
	Outlook  *Outlook       `json:"outlook,omitempty"`
}

// AppliedLayout is the answer of ApplyClusterLayout.
type AppliedLayout struct {
	Message    []string          `json:"message"`
	Layout     ClusterLayout     `json:"layout"`
	Statistics *LayoutStatistics `json:"statistics"`
}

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
