package plan

import "hangar.example/hangar.git/shared/domain/layout"

// Witness describes a small machine in a separate zone that adds a vote to an even number of
// replicas.
type Witness struct {
	// Planned is set if the planned cluster includes the witness node. If Planned is false, the
	// witness is only a suggestion.
	Planned bool      `json:"planned"`
	Away    Tolerance `json:"mayBeAway" jsonschema:"nodes and zones that may be offline with a witness, without affecting reads or writes"`
	// Bytes is the disk space that the witness needs before it can store any block.
	Bytes int64 `json:"bytes" jsonschema:"disk space for the metadata of all objects; writes need additional space while a node is offline"`
}

const (
	// witnessInlineBytes is the size of the largest inline object in a cluster with a witness.
	witnessInlineBytes = 1 << 10
	// reserveBytes is the space that a block node leaves free on its disk.
	reserveBytes = 1 << 30
)

// witness describes the effect of a witness on the assignment a. It returns nil for an odd
// replication factor.
func (f *Forecast) witness(c *Cluster, a layout.Assignment) *Witness {
	if c.Copies%2 == 1 {
		return nil
	}

	node := idOf(len(c.Nodes))
	zones := c.zones()
	zones[node] = NewPlace
	a = a.WithWitness(node)
	away, _ := Tolerated(&layout.Ring{Nodes: a.Nodes, Assign: a.Assign, Witness: node}, zones)
	row := int64(rowBytes)
	if c.ObjectBytes <= witnessInlineBytes {
		row += c.ObjectBytes
	} else {
		row += (c.ObjectBytes + blockBytes - 1) / blockBytes * hashBytes
	}
	return &Witness{Planned: c.Witness, Away: away, Bytes: f.Needs.Objects*row + reserveBytes}
}

// hashBytes is the size that each block adds to the rows of its object.
const hashBytes = 32
