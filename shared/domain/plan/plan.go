// Package plan says what a cluster would be good for before anybody buys it: how much
// it holds, what may fail, how likely a loss is, and how long repairs take. It lays the
// cluster out as the admin service does, so both agree. It is pure.
package plan

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// Node is a machine with disks.
type Node struct {
	Name string
	// Zone is where it stands: what fails together is in one.
	Zone string
	// Disks are the bytes that each may hold.
	Disks []int64
}

// Bytes is what all its disks may hold.
func (n *Node) Bytes() (all int64) {
	for _, d := range n.Disks {
		all += d
	}
	return all
}

// Assumptions are what nobody knows beforehand.
type Assumptions struct {
	// DiskFailures is the share of disks that fail in a year.
	DiskFailures float64
	// ZoneFailures is the share of places that are lost in a year, with all disks in
	// them: fire, water, theft.
	ZoneFailures float64
	// Attention is how long it takes until somebody has replaced a disk or given it up.
	Attention time.Duration
	// Bandwidth is how many bytes of copies a node takes in each second.
	Bandwidth int64
	// ObjectBytes is the size of an average object.
	ObjectBytes int64
	// Objects is how many there will be; 0: as many as fit in.
	Objects int64
}

// Usual assumptions: disks as Backblaze counts them over the years (1.3 to 1.5 % of all
// fail in one), somebody who looks after a dead disk within three days, and a line of
// 100 Mbit/s between the nodes.
var Usual = Assumptions{DiskFailures: 0.015, ZoneFailures: 0.001, Attention: 72 * time.Hour, Bandwidth: 12_500_000, ObjectBytes: 1 << 20}

// Cluster is what to plan.
type Cluster struct {
	Nodes []Node
	// Copies of everything; 0 asks for three, or as many as there are nodes.
	Copies int
	// Witness says that a witness stands in a place of its own, besides Nodes.
	Witness bool
	// Zones that the copies of everything span at least; 0 asks for as many as possible.
	Zones int
	// PartitionBits as the cluster has them; 0 is what a new one has.
	PartitionBits uint8
	Assumptions
}

// Forecast is what a cluster is good for.
type Forecast struct {
	Copies int
	// Usable is how many bytes of objects fit in.
	Usable int64
	// Nodes is what each contributes, in the order asked.
	Nodes []Share
	// Away is how much may be missing while everything is read and written as ever.
	Away Tolerance
	// Lost is how much may be gone for good without an object being lost.
	Lost Tolerance
	// ObjectLoss is the chance that a given object is lost within a year, AnyLoss that
	// any is.
	ObjectLoss, AnyLoss float64
	// Repair is how long the copies of the fullest disk take to be made again, once it
	// is replaced and all is full.
	Repair time.Duration
	// Objects is how many of the average size fit in.
	Objects int64
	// Needs is what a machine needs for the objects that were asked for.
	Needs Needs
	// Witness is what a witness does, or would do, for an even number of copies; else nil.
	Witness *Witness
	// placement is what it was computed from.
	placement *layout.Ring
	partition int64
}

// Share is what one node contributes.
type Share struct {
	Node
	// Used is how much of it is full when the cluster is.
	Used int64
	// Limits says that the cluster would hold more if this node were larger.
	Limits bool
}

// Tolerance counts what may be missing at once, whichever it is.
type Tolerance struct {
	Nodes int `json:"nodes"`
	Zones int `json:"zones"`
}

// maxNodes bounds a plan: a layout of that many is computed in seconds.
const maxNodes = 1000

// Make plans a cluster. Errors are Invalid, and say what is wrong with it.
func Make(c Cluster) (*Forecast, error) {
	if err := c.complete(); err != nil {
		return nil, err
	}
	a, err := layout.Compute(c.input(nil))
	if err != nil {
		return nil, err
	}
	ring := &layout.Ring{Epoch: 1, Bits: c.PartitionBits, Nodes: a.Nodes, Assign: a.Assign}
	f := &Forecast{Copies: c.Copies, Usable: a.PartitionBytes << c.PartitionBits, placement: ring, partition: a.PartitionBytes}
	f.Objects = f.Usable / c.ObjectBytes
	f.share(&c)
	f.tolerate(&c)
	f.risk(&c)
	f.Needs = f.needs(&c)
	if f.Witness = f.witness(&c, a); c.Witness {
		f.Away = f.Witness.Away
	}
	return f, nil
}

// complete fills in what was left open.
func (c *Cluster) complete() error {
	if len(c.Nodes) == 0 {
		return fault.New(fault.Invalid, "a cluster has at least one node")
	}
	if len(c.Nodes) > maxNodes {
		return fault.New(fault.Invalid, "plans are for up to %d nodes", maxNodes)
	}
	for _, n := range c.Nodes {
		if n.Bytes() <= 0 {
			return fault.New(fault.Invalid, "node %s has no disk", n.Name)
		}
	}
	if c.Copies == 0 {
		if c.Copies = min(3, len(c.Nodes)); c.Witness {
			c.Copies = 2
		}
	}
	if c.Witness && c.Copies%2 == 1 {
		return fault.New(fault.Invalid, "a witness needs an even number of copies, not %d", c.Copies)
	}
	if c.PartitionBits == 0 {
		c.PartitionBits = layout.BitsFor(len(c.Nodes))
	}
	a := &c.Assumptions
	a.DiskFailures = cmp.Or(a.DiskFailures, Usual.DiskFailures)
	a.ZoneFailures = cmp.Or(a.ZoneFailures, Usual.ZoneFailures)
	a.Attention = cmp.Or(a.Attention, Usual.Attention)
	a.Bandwidth = cmp.Or(a.Bandwidth, Usual.Bandwidth)
	a.ObjectBytes = cmp.Or(a.ObjectBytes, Usual.ObjectBytes)
	if !(a.DiskFailures > 0 && a.DiskFailures <= 1) || !(a.ZoneFailures > 0 && a.ZoneFailures <= 1) || a.Attention < 0 || a.Bandwidth < 1 || a.ObjectBytes < 1 || a.Objects < 0 {
		return fault.New(fault.Invalid, "an assumption is out of range: shares are above 0 and at most 1, times and sizes positive")
	}
	return nil
}

func (c *Cluster) input(previous *layout.Ring) layout.Input {
	in := layout.Input{Bits: c.PartitionBits, ReplicationFactor: c.Copies, ZoneRedundancy: c.Zones, Previous: previous}
	for i := range c.Nodes {
		in.Nodes = append(in.Nodes, layout.Node{ID: idOf(i), Zone: c.Nodes[i].Zone, Capacity: c.Nodes[i].Bytes()})
	}
	return in
}

// idOf names the i-th node in a layout.
func idOf(i int) (id object.NodeID) {
	id[0], id[1], id[len(id)-1] = byte(i>>8), byte(i), 1
	return id
}

// indexes translates a layout's nodes into those asked about.
func (f *Forecast) indexes() []int {
	all := make([]int, len(f.placement.Nodes))
	for i, id := range f.placement.Nodes {
		all[i] = int(id[0])<<8 | int(id[1])
	}
	return all
}

// share says how full each node gets, and which are the first.
func (f *Forecast) share(c *Cluster) {
	held := make([]int64, len(c.Nodes))
	index := f.indexes()
	for _, set := range f.placement.Assign {
		for _, n := range set {
			held[index[n]]++
		}
	}
	for i, n := range c.Nodes {
		s := Share{Node: n, Used: held[i] * f.partition}
		s.Limits = n.Bytes()-s.Used < f.partition // no room for one more
		f.Nodes = append(f.Nodes, s)
	}
}

// tolerate looks at every partition for the fewest nodes and zones that hold too many
// of its copies.
func (f *Forecast) tolerate(c *Cluster) { f.Away, f.Lost = Tolerated(f.placement, c.zones()) }

// zones says where the nodes of a layout stand.
func (c *Cluster) zones() map[object.NodeID]string {
	zones := make(map[object.NodeID]string, len(c.Nodes))
	for i, n := range c.Nodes {
		zones[idOf(i)] = n.Zone
	}
	return zones
}

// Tolerated says how much may be away from an assignment while everything is read and
// written as ever, and how much lost for good without anything being lost. zones is where
// the nodes stand. A witness counts for what may be away, and not for what may be lost.
func Tolerated(ring *layout.Ring, zones map[object.NodeID]string) (away, lost Tolerance) {
	away = Tolerance{layout.MaxReplicationFactor, layout.MaxReplicationFactor}
	lost = away
	for _, set := range ring.Assign {
		members, keepers, others := map[string]int{}, map[string]int{}, -1
		for _, n := range set {
			node := ring.Nodes[n]
			if members[zones[node]]++; node != ring.Witness {
				keepers[zones[node]]++
				others++
			}
		}
		minority := (len(set) - 1) / 2
		away = away.Least(Tolerance{minority, harmless(members, minority)})
		lost = lost.Least(Tolerance{others, harmless(keepers, others)})
	}
	return away, lost
}

// Least is what both tolerate.
func (t Tolerance) Least(other Tolerance) Tolerance {
	return Tolerance{min(t.Nodes, other.Nodes), min(t.Zones, other.Zones)}
}

// harmless is how many of the zones with the most copies may go before more than most
// copies are gone.
func harmless(copies map[string]int, most int) (zones int) {
	for _, n := range slices.Backward(slices.Sorted(maps.Values(copies))) {
		if most -= n; most < 0 {
			break
		}
		zones++
	}
	return zones
}

const year = 365 * 24 * time.Hour

// risk adds up the ways in which all copies can be lost before one of them is made
// again.
func (f *Forecast) risk(c *Cluster) {
	var disks int
	var most int64
	sets := map[string]float64{} // of disks that hold all copies of something
	index := f.indexes()
	for _, set := range f.placement.Assign {
		combinations := 1.0
		for _, n := range set {
			combinations *= float64(len(c.Nodes[index[n]].Disks))
		}
		sets[fmt.Sprint(set)] = combinations
	}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		disks += len(n.Disks)
		for _, d := range n.Disks {
			most = max(most, int64(float64(d)*float64(n.Used)/float64(n.Bytes())))
		}
	}
	f.Repair = time.Duration(float64(most) / float64(c.Bandwidth) * float64(time.Second))
	window := float64(c.Attention+f.Repair) / float64(year)
	byDisks := LossRate(c.Copies, 1, c.DiskFailures, window)
	// A place that burns takes the copies in it: what spans several outlives it.
	spans := f.Lost.Zones + 1
	byZones := LossRate(spans, 1, c.ZoneFailures, window)
	var all float64
	for _, n := range sets {
		all += n
	}
	f.ObjectLoss = chance(byDisks + byZones)
	f.AnyLoss = chance(all*byDisks + byZones*float64(binomial(zonesOf(c), spans)))
}

// chance turns a rate a year into the probability that it happens within one.
func chance(rate float64) float64 { return -math.Expm1(-rate) }

func zonesOf(c *Cluster) int {
	zones := map[string]bool{}
	for _, n := range c.Nodes {
		zones[n.Zone] = true
	}
	return len(zones)
}

func binomial(n, k int) (ways int64) {
	ways = 1
	for i := range int64(min(k, n-k)) {
		ways = ways * (int64(n) - i) / (i + 1)
	}
	return ways
}

// LossRate is how often a year something is lost that is kept in pieces pieces, of which
// need are enough to have all of it again, if a piece fails failures times a year and is
// back after window years. It is the usual chain of one failure after the other, each
// before the last is mended, and right as long as failures × window is far below 1.
func LossRate(pieces, need int, failures, window float64) float64 {
	rate := float64(pieces) * failures
	for broken := 1; broken <= pieces-need; broken++ {
		rate *= float64(pieces-broken) * failures * window / float64(broken)
	}
	return rate
}
