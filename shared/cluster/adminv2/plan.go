package adminv2

import (
	"math/bits"
	"time"

	"hangar.example/hangar.git/shared/domain/plan"
)

// PlannedCluster is the body of PlanCluster. Absent fields have the same defaults as in the command
// `hangar plan`.
type PlannedCluster struct {
	Nodes   []PlannedNode `json:"nodes"`
	Copies  int           `json:"copies,omitempty"`
	Witness bool          `json:"witness,omitempty" jsonschema:"adds a witness in a separate zone"`
	Disks   bool          `json:"disks,omitempty" jsonschema:"the nodes are the disks of hangar server --disks"`
	Mbit    float64       `json:"mbit,omitempty" jsonschema:"bandwidth at which a node receives data, in Mbit/s"`
	// Objects is the expected number of objects, and ObjectBytes is their average size.
	Objects       int64   `json:"objects,omitempty" jsonschema:"expected number of objects; by default as many as fit"`
	ObjectBytes   int64   `json:"objectBytes,omitempty" jsonschema:"average object size"`
	DiskFailures  float64 `json:"diskFailures,omitempty" jsonschema:"fraction of disks that fail per year"`
	AttentionDays float64 `json:"attentionDays,omitempty" jsonschema:"time until a failed disk is replaced"`
	Partitions    int     `json:"partitions,omitempty" jsonschema:"only for an existing cluster"`
}

// PlannedNode is a machine with disks.
type PlannedNode struct {
	Name  string  `json:"name,omitempty"`
	Zone  string  `json:"zone,omitempty" jsonschema:"failure domain of the node"`
	Disks []int64 `json:"disks" jsonschema:"size of each disk, in bytes"`
}

// Cluster converts the request to the planner's input.
func (p *PlannedCluster) Cluster() plan.Cluster {
	c := plan.Cluster{Copies: p.Copies, Witness: p.Witness, Disks: p.Disks}
	c.Bandwidth = int64(p.Mbit * 1e6 / 8)
	c.Objects = p.Objects
	c.ObjectBytes = p.ObjectBytes
	c.DiskFailures = p.DiskFailures
	c.Attention = time.Duration(p.AttentionDays * 24 * float64(time.Hour))
	if p.Partitions > 1 {
		c.PartitionBits = uint8(bits.Len(uint(p.Partitions)) - 1)
	}
	for _, n := range p.Nodes {
		c.Nodes = append(c.Nodes, plan.Node(n))
	}
	return c
}
