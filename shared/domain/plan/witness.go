package plan

import "hangar.example/hangar.git/shared/domain/layout"

// Witness is a small machine in a place of its own that makes an even number of copies odd.
type Witness struct {
	// Planned says that the cluster has the witness. Otherwise the witness is a proposal.
	Planned bool      `json:"planned"`
	Away    Tolerance `json:"mayBeAway" jsonschema:"how much may be missing with the witness, while everything is read and written"`
	// Bytes is the disk that the witness needs before it can take any block.
	Bytes int64 `json:"bytes" jsonschema:"disk for the metadata of all objects; further room takes what is written while a node is away"`
}

const (
	// witnessInlineBytes is the largest object that lies in its row beside a witness.
	witnessInlineBytes = 1 << 10
	// reserveBytes is what a block node leaves free on its disk.
	reserveBytes = 1 << 30
)

// witness says what a witness does for the assignment a; nil for an odd number of copies.
func (f *Forecast) witness(c *Cluster, a layout.Assignment) *Witness {
	if c.Copies%2 == 1 {
		return nil
	}
	node, zones := idOf(len(c.Nodes)), c.zones()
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

// hashBytes is what each block adds to the rows of its object.
const hashBytes = 32
