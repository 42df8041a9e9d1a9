package layout

import (
	"math"
	"math/rand/v2"
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
)

// placement assigns partitions to nodes by computing a minimum-cost flow of replicas:
//
//	source → partition (spread | rest) → cell → node → sink
//
// A cell is a pair of a partition and a zone. Some replicas of a partition (spread) must be in
// distinct zones, and its other replicas (rest) may be anywhere. A replica on a node that already
// held the partition costs one unit less than a replica on any other node.
//
// The flow starts with the replicas that stay in place, which have the lowest possible cost, and
// grows along the cheapest paths. The cost of the flow is therefore minimal at every size
// (successive shortest paths). All paths of one length are augmented in one round, as in Dinic's
// algorithm. There is an arc from each cell to each node of the cell's zone, millions in total, so
// arcs are derived from the current assignment instead of being stored.
type placement struct {
	nodes []Node
	parts int
	zones []stretch // each zone's index range in the slice of nodes
	// The slices zoneOf and room are indexed by node. They hold the node's zone, and the number of
	// further partitions that the node can take.
	zoneOf, room []int
	// The slices `held` and `before` are indexed by partition. They list the nodes that hold the
	// partition in the current flow, and in the previous layout.
	held, before [][]int
	// spreadLeft and restLeft count, for each partition, the replicas that remain to be placed in
	// distinct zones and in any zone.
	spreadLeft, restLeft []int
	// The slices `spread` and `rest` count, for each pair of a partition and a zone, the replicas
	// that must be in distinct zones and the replicas that may be anywhere.
	spread, rest      []int
	mostRest, missing int

	// The state of one augmentation round, indexed by vertex: the distance from the source, the next
	// arc to try, and the offset at which the search of the vertex's arcs starts.
	distance, next, first []int
	toSink                int
	heldBy                [][]int // indexed by node: its partitions at the start of the round
	queue                 []int
	queued                []bool
}

// stretch is a half-open range of node indexes.
type stretch struct{ from, to int }

const (
	// costly is the length that one unit of cost adds to an arc. Every arc also has a base length of
	// 1, and no path has enough arcs for the base lengths to add up to one unit of cost.
	costly  = 1 << 24
	nowhere = math.MaxInt
)

func newPlacement(in Input, nodes []Node, size int64) *placement {
	p := &placement{nodes: nodes, parts: 1 << in.Bits, mostRest: in.ReplicationFactor - in.ZoneRedundancy}
	p.missing = in.ReplicationFactor * p.parts
	for i, n := range nodes {
		if i == 0 || n.Zone != nodes[i-1].Zone {
			p.zones = append(p.zones, stretch{i, i})
		}
		p.zones[len(p.zones)-1].to = i + 1
		p.zoneOf = append(p.zoneOf, len(p.zones)-1)
		p.room = append(p.room, int(in.room(n, size)))
	}

	cells := p.parts * len(p.zones)
	p.spread, p.rest = make([]int, cells), make([]int, cells)
	p.held, p.before = make([][]int, p.parts), heldBefore(in.Previous, nodes, p.parts)
	p.spreadLeft = slices.Repeat([]int{in.ZoneRedundancy}, p.parts)
	p.restLeft = slices.Repeat([]int{p.mostRest}, p.parts)

	// Each vertex starts its search at a pseudo-random arc, with a fixed seed. With a common starting
	// point, neighbouring partitions would all land on the same few nodes, and a lost node could be
	// rebuilt only from those few nodes.
	rng := rand.New(rand.NewPCG(1, uint64(p.parts)))
	vertices := 2*p.parts + cells + len(nodes)
	p.distance, p.next, p.first = make([]int, vertices), make([]int, vertices), make([]int, vertices)
	for v := range p.first {
		p.first[v] = rng.IntN(1 << 30)
	}
	p.queued, p.heldBy = make([]bool, vertices), make([][]int, len(nodes))
	return p
}

// heldBefore returns, for each partition, the indexes of the nodes that held the partition in the
// previous layout.
func heldBefore(prev *Ring, nodes []Node, parts int) [][]int {
	held := make([][]int, parts)
	if prev == nil {
		return held
	}

	index := make(map[object.NodeID]int, len(nodes))
	for i, n := range nodes {
		index[n.ID] = i
	}

	for part := range min(parts, len(prev.Assign)) {
		for _, a := range prev.Assign[part] {
			if i, ok := index[prev.Nodes[a]]; ok && prev.Nodes[a] != prev.WitnessOf(Partition(part)) {
				held[part] = append(held[part], i)
			}
		}
	}
	return held
}

// Vertices are numbered in this order: the two vertices of each partition (spread and rest), the
// pairs of a partition and a zone (cells), and the nodes.
func (p *placement) spreadOf(part int) int   { return part }
func (p *placement) restOf(part int) int     { return p.parts + part }
func (p *placement) cell(part, zone int) int { return part*len(p.zones) + zone }
func (p *placement) cellVertex(cell int) int { return 2*p.parts + cell }
func (p *placement) node(n int) int          { return 2*p.parts + len(p.spread) + n }

// keepPrevious leaves replicas on their previous nodes, as far as the constraints allow.
func (p *placement) keepPrevious() {
	for part, before := range p.before {
		for _, n := range before {
			c := p.cell(part, p.zoneOf[n])
			switch {
			case p.room[n] == 0:
				continue
			case p.spreadLeft[part] > 0 && p.spread[c] == 0:
				p.spreadLeft[part]--
				p.spread[c]++
			case p.restLeft[part] > 0:
				p.restLeft[part]--
				p.rest[c]++
			default:
				continue
			}

			p.held[part] = append(p.held[part], n)
			p.room[n]--
			p.missing--
		}
	}
}

// measure computes each vertex's distance from the source, and reports whether the sink is
// reachable. Arcs may have negative lengths, but there are no negative cycles.
func (p *placement) measure() bool {
	for v := range p.distance {
		p.distance[v], p.next[v] = nowhere, 0
	}

	for n := range p.heldBy {
		p.heldBy[n] = p.heldBy[n][:0]
	}
	p.toSink = nowhere
	for part, nodes := range p.held {
		for _, n := range nodes {
			p.heldBy[n] = append(p.heldBy[n], part)
		}
		if p.spreadLeft[part] > 0 {
			p.reach(p.spreadOf(part), 0)
		}
		if p.restLeft[part] > 0 {
			p.reach(p.restOf(part), 0)
		}
	}

	farthest := slices.Repeat([]int{nowhere}, len(p.zones)) // an upper bound for the distances of each zone's nodes
	for len(p.queue) > 0 {
		v := p.queue[0]
		p.queue, p.queued[v] = p.queue[1:], false
		p.leave(v, p.distance[v]+1, farthest)
	}
	return p.toSink < nowhere
}

// reach relaxes the distance of a vertex, and queues the vertex if the distance improved.
func (p *placement) reach(v, distance int) {
	if distance >= p.distance[v] {
		return
	}
	p.distance[v] = distance
	if !p.queued[v] {
		p.queued[v], p.queue = true, append(p.queue, v)
	}
}

// leave relaxes all residual arcs that leave the vertex v. The given distance already includes the
// base length of these arcs.
func (p *placement) leave(v, distance int, farthest []int) {
	cells := len(p.spread)
	switch {
	case v < p.parts:
		for z := range p.zones {
			if c := p.cell(v, z); p.spread[c] == 0 {
				p.reach(p.cellVertex(c), distance)
			}
		}
	case v < 2*p.parts:
		for z := range p.zones {
			if c := p.cell(v-p.parts, z); p.rest[c] < p.mostRest {
				p.reach(p.cellVertex(c), distance)
			}
		}
	case v < 2*p.parts+cells:
		p.leaveCell(v-2*p.parts, distance, farthest)
	default:
		n := v - 2*p.parts - cells
		if p.room[n] > 0 {
			p.toSink = min(p.toSink, distance)
		}
		for _, part := range p.heldBy[n] {
			p.reach(p.cellVertex(p.cell(part, p.zoneOf[n])), distance+p.costs(part, n))
		}
	}
}

func (p *placement) leaveCell(c, distance int, farthest []int) {
	part, zone := c/len(p.zones), c%len(p.zones)
	if p.spread[c] > 0 {
		p.reach(p.spreadOf(part), distance)
	}
	if p.rest[c] > 0 {
		p.reach(p.restOf(part), distance)
	}

	for _, n := range p.before[part] {
		if p.zoneOf[n] == zone && !slices.Contains(p.held[part], n) {
			p.reach(p.node(n), distance-costly)
		}
	}

	if distance >= farthest[zone] {
		return
	}
	most, all := 0, p.zones[zone]
	for n := all.from; n < all.to; n++ {
		v := p.node(n)
		if distance < p.distance[v] && !slices.Contains(p.held[part], n) {
			p.reach(v, distance)
		}
		most = max(most, p.distance[v])
	}
	farthest[zone] = most
}

// costs returns the extra arc length for moving a partition off node n.
func (p *placement) costs(part, n int) int {
	if slices.Contains(p.before[part], n) {
		return costly
	}
	return 0
}

// augment places replicas along shortest paths until no path of that length remains. The reverse of
// a used arc leads only back towards the source, so each arc is tried once.
func (p *placement) augment() {
	for part := range p.parts {
		for p.spreadLeft[part] > 0 && p.distance[p.spreadOf(part)] == 0 && p.advance(p.spreadOf(part)) {
			p.spreadLeft[part]--
			p.missing--
		}
		for p.restLeft[part] > 0 && p.distance[p.restOf(part)] == 0 && p.advance(p.restOf(part)) {
			p.restLeft[part]--
			p.missing--
		}
	}
}

// advance pushes one replica from the vertex v to the sink, and reports whether it found a path.
func (p *placement) advance(v int) bool {
	cells := len(p.spread)
	switch {
	case v < p.parts:
		return p.toCell(v, v, p.spread, 1)
	case v < 2*p.parts:
		return p.toCell(v, v-p.parts, p.rest, p.mostRest)
	case v < 2*p.parts+cells:
		return p.fromCell(v, v-2*p.parts)
	default:
		return p.fromNode(v, v-2*p.parts-cells)
	}
}

// toCell pushes a replica of a partition into a zone whose replica count, in the given slice, is
// below the given limit.
func (p *placement) toCell(v, part int, have []int, most int) bool {
	for ; p.next[v] < len(p.zones); p.next[v]++ {
		c := p.cell(part, (p.first[v]+p.next[v])%len(p.zones))
		to := p.cellVertex(c)
		if have[c] < most && p.distance[to] == p.distance[v]+1 && p.advance(to) {
			have[c]++
			return true
		}
	}
	return false
}

// fromCell pushes a replica from a pair of a partition and a zone to a node of that zone, or back
// to the partition to be placed in another zone.
func (p *placement) fromCell(v, c int) bool {
	part, all := c/len(p.zones), p.zones[c%len(p.zones)]
	step := p.distance[v] + 1
	for ; p.next[v] < 2+all.to-all.from; p.next[v]++ {
		switch i := p.next[v]; i {
		case 0:
			if to := p.spreadOf(part); p.spread[c] > 0 && p.distance[to] == step && p.advance(to) {
				p.spread[c]--
				return true
			}
		case 1:
			if to := p.restOf(part); p.rest[c] > 0 && p.distance[to] == step && p.advance(to) {
				p.rest[c]--
				return true
			}
		default:
			n := all.from + (p.first[v]+i)%(all.to-all.from)
			to := p.node(n)
			if d := p.distance[to]; d != step && d != step-costly || d != step-p.costs(part, n) || slices.Contains(p.held[part], n) {
				continue
			}
			if p.advance(to) {
				p.held[part] = append(p.held[part], n)
				return true
			}
		}
	}
	return false
}

// fromNode stores a replica on node n if the node has room, or else displaces another replica from
// the node.
func (p *placement) fromNode(v, n int) bool {
	if p.room[n] > 0 && p.toSink == p.distance[v]+1 {
		p.room[n]--
		return true
	}

	for ; p.next[v] < len(p.heldBy[n]); p.next[v]++ {
		part := p.heldBy[n][p.next[v]]
		to := p.cellVertex(p.cell(part, p.zoneOf[n]))
		if p.distance[to] != p.distance[v]+1+p.costs(part, n) || !slices.Contains(p.held[part], n) {
			continue
		}
		if p.advance(to) {
			i := slices.Index(p.held[part], n)
			p.held[part] = slices.Delete(p.held[part], i, i+1)
			return true
		}
	}
	return false
}

func (p *placement) result(size int64) Assignment {
	a := Assignment{PartitionBytes: size, Assign: make([][]uint16, p.parts)}
	for _, n := range p.nodes {
		a.Nodes = append(a.Nodes, n.ID)
	}

	for part, nodes := range p.held {
		slices.Sort(nodes)
		for _, n := range nodes {
			a.Assign[part] = append(a.Assign[part], uint16(n))
			if !slices.Contains(p.before[part], n) {
				a.Moves++
			}
		}
	}
	return a
}
