// Package plan is the capacity planner. For a proposed cluster, the planner forecasts the usable
// capacity, the failures tolerated, the probability of data loss and the repair time. The planner
// uses the same layout algorithm as the admin service, so their results agree. The package does no
// I/O.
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
	// Zone is the node's failure domain.
	Zone string
	// Disks are the capacities of the node's disks, in bytes.
	Disks []int64
}

// Bytes returns the total capacity of the node's disks.
func (n *Node) Bytes() (all int64) {
	for _, d := range n.Disks {
		all += d
	}
	return all
}

// Assumptions are the estimated inputs of a forecast.
type Assumptions struct {
	// DiskFailures is the annual failure rate of disks.
	DiskFailures float64
	// ZoneFailures is the annual rate at which a whole zone is lost with all its disks, for example
	// by fire, flood or theft.
	ZoneFailures float64
	// Attention is the time until an operator has replaced or decommissioned a failed disk.
	Attention time.Duration
	// Bandwidth is the rate at which a node receives replicas, in bytes per second.
	Bandwidth int64
	// ObjectBytes is the size of an average object.
	ObjectBytes int64
	// Objects is the expected number of objects. If Objects is 0, the cluster is assumed to be full.
	Objects int64
}

// Usual holds the default assumptions: Backblaze's long-term annual disk failure rate of 1.3% to
// 1.5%, three days to replace a failed disk, and links of 100 Mbit/s between nodes.
var Usual = Assumptions{DiskFailures: 0.015, ZoneFailures: 0.001, Attention: 72 * time.Hour, Bandwidth: 12_500_000, ObjectBytes: 1 << 20}

// Cluster describes the cluster to plan.
type Cluster struct {
	Nodes []Node
	// Copies is the replication factor. If Copies is 0, the factor is three, or the number of nodes
	// if there are fewer than three.
	Copies int
	// Witness adds a witness, a small node that votes in quorums, in a separate zone and in addition
	// to Nodes.
	Witness bool
	// Disks says that the nodes are disks of hangar server --disks, which are each other's witnesses.
	Disks bool
	// Zones is the minimum number of zones that each partition's replicas span. If Zones is 0, the
	// replicas span as many zones as possible.
	Zones int
	// PartitionBits is the base-2 logarithm of the number of partitions. If PartitionBits is 0, the
	// default for a new cluster applies.
	PartitionBits uint8
	Assumptions
}

// Forecast is the predicted capacity, availability and durability of a cluster.
type Forecast struct {
	Copies int
	// Usable is the capacity for object data, in bytes.
	Usable int64
	// Nodes holds each node's usage, in the order of Cluster.Nodes.
	Nodes []Share
	// Away is the number of nodes or zones that may be offline while all reads and writes still work.
	Away Tolerance
	// Lost is the number of nodes or zones that may be lost permanently without data loss.
	Lost Tolerance
	// ObjectLoss is the probability of losing a given object within a year, and AnyLoss is the
	// probability of losing any object.
	ObjectLoss, AnyLoss float64
	// Repair is the time to refill the fullest disk after its replacement, if the cluster is full.
	Repair time.Duration
	// Objects is the number of objects of average size that fit into the cluster.
	Objects int64
	// Needs estimates a machine's resources for the expected number of objects.
	Needs Needs
	// Witness describes the planned or proposed witness node. The field is nil for an odd replication
	// factor.
	Witness *Witness
	// placement is the layout on which the forecast is based.
	placement *layout.Ring
	partition int64
}

// Share is the usage of one node.
type Share struct {
	Node
	// Used is the number of bytes on the node when the cluster is full.
	Used int64
	// Limits is set if the cluster would hold more if this node were larger.
	Limits bool
}

// Tolerance is the number of arbitrary nodes, or zones, that may fail at the same time.
type Tolerance struct {
	Nodes int `json:"nodes"`
	Zones int `json:"zones"`
}

// maxNodes bounds the number of nodes in a plan. A layout of that many nodes is computed in
// seconds.
const maxNodes = 1000

// Make forecasts a cluster. Errors have the kind Invalid, and describe the problem with the cluster
// c.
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
	f.Away, f.Lost = Tolerated(ring, c.zones())
	f.risk(&c)
	f.Needs = f.needs(&c)
	f.Witness = f.witness(&c, a)
	if c.Witness {
		f.Away = f.Witness.Away
	} else if c.Disks {
		f.Witness = nil
		if c.Copies == 2 && len(c.Nodes) > 2 {
			a = a.WithPartitionWitnesses(c.input(nil).Nodes)
			f.Away, _ = Tolerated(&layout.Ring{Nodes: a.Nodes, Assign: a.Assign, LastIsWitness: true}, c.zones())
		}
	}
	return f, nil
}

// complete validates c and fills in defaults.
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

	if c.Disks {
		c.Copies = cmp.Or(c.Copies, min(2, len(c.Nodes)))
		c.PartitionBits = cmp.Or(c.PartitionBits, layout.DefaultBits)
	}
	if c.Copies == 0 {
		c.Copies = min(3, len(c.Nodes))
		if c.Witness {
			c.Copies = 2
		}
	}

	if c.Witness && c.Copies%2 == 1 {
		return fault.New(fault.Invalid, "a witness needs an even replication factor, not %d", c.Copies)
	}
	c.PartitionBits = cmp.Or(c.PartitionBits, layout.BitsFor(len(c.Nodes)))
	a := &c.Assumptions
	a.DiskFailures = cmp.Or(a.DiskFailures, Usual.DiskFailures)
	a.ZoneFailures = cmp.Or(a.ZoneFailures, Usual.ZoneFailures)
	a.Attention = cmp.Or(a.Attention, Usual.Attention)
	a.Bandwidth = cmp.Or(a.Bandwidth, Usual.Bandwidth)
	a.ObjectBytes = cmp.Or(a.ObjectBytes, Usual.ObjectBytes)
	if !(a.DiskFailures > 0 && a.DiskFailures <= 1) || !(a.ZoneFailures > 0 && a.ZoneFailures <= 1) || a.Attention < 0 || a.Bandwidth < 1 || a.ObjectBytes < 1 || a.Objects < 0 {
		return fault.New(fault.Invalid, "an assumption is out of range: fractions must be above 0 and at most 1, and times and sizes must be positive")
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

// idOf returns the layout's node id for the i-th node.
func idOf(i int) (id object.NodeID) {
	id[0], id[1], id[len(id)-1] = byte(i>>8), byte(i), 1
	return id
}

// indexOf is the inverse of idOf.
func indexOf(id object.NodeID) int { return int(id[0])<<8 | int(id[1]) }

// share computes each node's usage, and marks the nodes that limit the capacity.
func (f *Forecast) share(c *Cluster) {
	held := make([]int64, len(c.Nodes))
	for _, set := range f.placement.Assign {
		for _, n := range set {
			held[indexOf(f.placement.Nodes[n])]++
		}
	}
	for i, n := range c.Nodes {
		s := Share{Node: n, Used: held[i] * f.partition}
		s.Limits = n.Bytes()-s.Used < f.partition // no room for another partition
		f.Nodes = append(f.Nodes, s)
	}
}

// zones maps the layout's node ids to their zones.
func (c *Cluster) zones() map[object.NodeID]string {
	zones := make(map[object.NodeID]string, len(c.Nodes))
	for i, n := range c.Nodes {
		zones[idOf(i)] = n.Zone
	}
	return zones
}

// Tolerated returns how many nodes or zones may be offline while all reads and writes still work,
// and how many may be lost permanently without data loss. The parameter `zones` maps nodes to their
// zones. A witness node raises the tolerance for outages, but not for permanent loss.
func Tolerated(ring *layout.Ring, zones map[object.NodeID]string) (away, lost Tolerance) {
	away = Tolerance{layout.MaxReplicationFactor, layout.MaxReplicationFactor}
	lost = away
	up := layout.AllUpExcept()
	for p := range layout.Partition(len(ring.Assign)) {
		sets := ring.Sets(p)
		witness := ring.WitnessOf(p)
		for _, set := range sets {
			away = away.Least(toleranceOf(set, set.Margin(witness, up).Quorum, zones))
		}

		full := slices.DeleteFunc(sets[0], func(n object.NodeID) bool { return n == witness })
		lost = lost.Least(toleranceOf(full, ring.PartitionMargin(p, up).Copies, zones))
	}
	return away, lost
}

// Least returns the minimum of two tolerances.
func (t Tolerance) Least(other Tolerance) Tolerance {
	return Tolerance{min(t.Nodes, other.Nodes), min(t.Zones, other.Zones)}
}

// toleranceOf converts the number of a set's members that may fail to a Tolerance. The zones with the
// most members are assumed to fail first.
func toleranceOf(set layout.ReplicaSet, margin int, zones map[object.NodeID]string) Tolerance {
	members := map[string]int{}
	for _, node := range set {
		members[zones[node]]++
	}

	t := Tolerance{Nodes: margin}
	for _, n := range slices.Backward(slices.Sorted(maps.Values(members))) {
		margin -= n
		if margin < 0 {
			break
		}
		t.Zones++
	}
	return t
}

const year = 365 * 24 * time.Hour

// risk estimates the repair time, and the probability that all replicas are lost before one of them
// is restored.
func (f *Forecast) risk(c *Cluster) {
	var most int64
	sets := map[string]float64{} // for each replica set, its number of disk combinations
	for _, set := range f.placement.Assign {
		combinations := 1.0
		for _, n := range set {
			combinations *= float64(len(c.Nodes[indexOf(f.placement.Nodes[n])].Disks))
		}
		sets[fmt.Sprint(slices.Sorted(slices.Values(set)))] = combinations
	}

	for i := range f.Nodes {
		n := &f.Nodes[i]
		for _, d := range n.Disks {
			most = max(most, int64(float64(d)*float64(n.Used)/float64(n.Bytes())))
		}
	}

	f.Repair = time.Duration(float64(most) / float64(c.Bandwidth) * float64(time.Second))
	window := float64(c.Attention+f.Repair) / float64(year)
	byDisks := LossRate(c.Copies, 1, c.DiskFailures, window)

	// The loss of a zone destroys the replicas in it, so data is lost only if every zone that holds
	// one of its replicas fails.
	spans := f.Lost.Zones + 1
	byZones := LossRate(spans, 1, c.ZoneFailures, window)
	var all float64
	for _, n := range sets {
		all += n
	}

	// A node keeps an object's blocks on one disk, but the blocks are spread over the replica sets,
	// and the loss of any one destroys the object.
	blocks := max(1, math.Ceil(float64(c.ObjectBytes)/(1<<20)))
	touched := func(groups float64) float64 { return groups * (1 - math.Pow(1-1/groups, blocks)) }
	f.ObjectLoss = chance(touched(float64(len(sets)))*byDisks + touched(float64(min(binomial(zonesOf(c), spans), int64(len(sets)))))*byZones)
	f.AnyLoss = chance(all*byDisks + byZones*float64(binomial(zonesOf(c), spans)))
}

// chance converts an annual rate into the probability of at least one event in a year.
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

// LossRate returns the annual rate of data loss for data that is stored in several pieces. The
// parameter `need` is the number of pieces that suffice to recover the data. The parameter
// `failures` is the annual failure rate of a piece, and `window` is its repair time in years. In
// the model, data is lost by a chain of failures, each of which occurs before the previous failure
// is repaired. The model is accurate as long as failures × window is far below 1.
func LossRate(pieces, need int, failures, window float64) float64 {
	rate := float64(pieces) * failures
	for broken := 1; broken <= pieces-need; broken++ {
		rate *= float64(pieces-broken) * failures * window / float64(broken)
	}
	return rate
}
