package metaclient

import (
	"cmp"
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// coverFor chooses nodes that include a quorum (see need) of each replica set of the given
// partitions. None of them is redundant. Finding the smallest such cover is NP-hard, so the choice
// is the better of two greedy ones. Errors: Unavailable, too many nodes are down.
func coverFor(ring *layout.Ring, parts []layout.Partition, w wish, one bool) ([]object.NodeID, error) {
	nodes, err := greedyCover(ring, parts, w, one, (*choice).byAverageGain)
	if err != nil || len(parts) == 1 {
		return nodes, err
	}

	others, err := greedyCover(ring, parts, w, one, (*choice).byGain)
	if len(others) < len(nodes) {
		return others, err
	}
	return nodes, nil
}

// preference is positive if node a is a better addition to a choice than node b.
type preference func(c *choice, a, b int) int

// greedyCover takes near nodes, then far ones, and drops the nodes that later ones made redundant.
func greedyCover(ring *layout.Ring, parts []layout.Partition, w wish, one bool, prefer preference) ([]object.NodeID, error) {
	c := newChoice(ring, parts, one)
	var near, far []int
	for i, n := range ring.Nodes {
		switch {
		case w.down[n] || c.gain[i] == 0:
		case w.near[n]:
			near = append(near, i)
		default:
			far = append(far, i)
		}
	}

	var order []int
	for _, candidates := range [][]int{near, far} {
		slices.SortStableFunc(candidates, func(a, b int) int {
			return cmp.Compare(w.slow[ring.Nodes[a]].rank(), w.slow[ring.Nodes[b]].rank())
		})
		order = append(order, c.takeUseful(candidates, prefer)...)
	}
	if !c.complete() {
		return nil, fault.New(fault.Unavailable, "too few metadata nodes are available to cover every partition")
	}

	var nodes []object.NodeID
	for _, i := range slices.Backward(order) {
		if !c.dropIfRedundant(i) {
			nodes = append(nodes, ring.Nodes[i])
		}
	}
	slices.Reverse(nodes)
	return nodes, nil
}

// choice counts the votes that a growing set of nodes lacks for a quorum of each replica set. Nodes
// are numbered as in the ring.
type choice struct {
	sets    [][]uint16
	missing []int   // by set: the votes that it lacks, negative for a surplus
	lacking int     // the number of sets that lack votes
	setsOf  [][]int // by node
	gain    []int   // by node: the votes that its sets lack in total
	taken   []bool  // by node
}

// newChoice returns the empty choice for the given partitions.
func newChoice(ring *layout.Ring, parts []layout.Partition, one bool) *choice {
	nodes := len(ring.Nodes)
	c := &choice{setsOf: make([][]int, nodes), gain: make([]int, nodes), taken: make([]bool, nodes)}
	c.sets = make([][]uint16, 0, len(parts))
	c.missing = make([]int, 0, len(parts))

	for _, part := range parts {
		c.require(ring.Assign[part], need(0, ring.Assign[part], one))
		if ring.Next != nil {
			c.require(ring.Next[part], need(1, ring.Next[part], one))
		}
	}
	return c
}

// require adds a replica set that needs the given number of votes.
func (c *choice) require(set []uint16, votes int) {
	if votes == 0 {
		return
	}

	for _, n := range set {
		c.setsOf[n] = append(c.setsOf[n], len(c.sets))
		c.gain[n] += votes
	}
	c.sets = append(c.sets, set)
	c.missing = append(c.missing, votes)
	c.lacking++
}

// complete reports whether every set has a quorum.
func (c *choice) complete() bool { return c.lacking == 0 }

// useful reports whether a node would add a vote that some set lacks.
func (c *choice) useful(node int) bool { return !c.taken[node] && c.gain[node] > 0 }

// take adds the votes of a node. A node votes only once.
func (c *choice) take(node int) {
	if c.taken[node] {
		return
	}

	c.taken[node] = true
	for _, set := range c.setsOf[node] {
		c.missing[set]--
		if c.missing[set] < 0 {
			continue
		}
		if c.missing[set] == 0 {
			c.lacking--
		}
		for _, n := range c.sets[set] {
			c.gain[n]--
		}
	}
}

// takeUseful takes candidates, the best first, until none is useful. It returns them in that order.
func (c *choice) takeUseful(candidates []int, prefer preference) (order []int) {
	for {
		best := -1
		for _, n := range candidates {
			if c.useful(n) && (best < 0 || prefer(c, n, best) > 0) {
				best = n
			}
		}
		if best < 0 {
			return order
		}

		c.take(best)
		order = append(order, best)
	}
}

// byGain prefers the node whose sets lack more votes in total, so that small nodes are left out.
func (c *choice) byGain(a, b int) int { return cmp.Compare(c.gain[a], c.gain[b]) }

// byAverageGain prefers the node whose sets lack more votes on average. If each zone holds one
// replica, that completes a zone before it begins the next, so that a whole zone is left out.
func (c *choice) byAverageGain(a, b int) int {
	average := cmp.Compare(c.gain[a]*len(c.setsOf[b]), c.gain[b]*len(c.setsOf[a]))
	return cmp.Or(average, c.byGain(a, b))
}

// dropIfRedundant removes a taken node if all its sets have a quorum without it.
func (c *choice) dropIfRedundant(node int) bool {
	if slices.ContainsFunc(c.setsOf[node], func(set int) bool { return c.missing[set] >= 0 }) {
		return false
	}

	c.taken[node] = false
	for _, set := range c.setsOf[node] {
		c.missing[set]++
	}
	return true
}
