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
	Witness bool          `json:"witness,omitempty" jsonschema:"a witness stands in a place of its own, besides the nodes"`
	Disks   bool          `json:"disks,omitempty" jsonschema:"the nodes are the disks of hangar server --disks"`
	Mbit    float64       `json:"mbit,omitempty" jsonschema:"Mbit/s at which a node takes copies"`
	// Objects is the expected number of objects, and ObjectBytes is their average size.
	Objects       int64   `json:"objects,omitempty" jsonschema:"how many there will be; left out: as many as fit in"`
	ObjectBytes   int64   `json:"objectBytes,omitempty" jsonschema:"size of an average one"`
	DiskFailures  float64 `json:"diskFailures,omitempty" jsonschema:"share of disks that fail in a year"`
	AttentionDays float64 `json:"attentionDays,omitempty" jsonschema:"until somebody has replaced a dead disk"`
	Partitions    int     `json:"partitions,omitempty" jsonschema:"of an existing cluster"`
}

// PlannedNode is a machine with disks.
type PlannedNode struct {
	Name  string  `json:"name,omitempty"`
	Zone  string  `json:"zone,omitempty" jsonschema:"where it stands: what fails together is in one"`
	Disks []int64 `json:"disks" jsonschema:"bytes of each"`
}

// Cluster converts the request to the planner's input.
func (p *PlannedCluster) Cluster() plan.Cluster {
	c := plan.Cluster{Copies: p.Copies, Witness: p.Witness, Disks: p.Disks}
	c.Bandwidth, c.Objects, c.ObjectBytes, c.DiskFailures = int64(p.Mbit*1e6/8), p.Objects, p.ObjectBytes, p.DiskFailures
	c.Attention = time.Duration(p.AttentionDays * 24 * float64(time.Hour))
	if p.Partitions > 1 {
		c.PartitionBits = uint8(bits.Len(uint(p.Partitions)) - 1)
	}
	for _, n := range p.Nodes {
		c.Nodes = append(c.Nodes, plan.Node(n))
	}
	return c
}
