package plan

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/layout"
)

// Growth is the effect of adding one node to a cluster.
type Growth struct {
	*Forecast
	// Node is the added node.
	Node Node
	// Moves is the number of bytes that rebalancing moves if the cluster is full. Takes is the
	// duration of the transfer to the node that receives the most data.
	Moves int64
	Takes time.Duration
}

// With forecasts the cluster with one additional node.
func (f *Forecast) With(c Cluster, more Node) (*Growth, error) {
	if err := c.complete(); err != nil {
		return nil, err
	}

	c.Nodes = append(slices.Clone(c.Nodes), more)
	larger, err := Make(c)
	if err != nil {
		return nil, err
	}

	a, err := layout.Compute(c.input(f.placement))
	if err != nil {
		return nil, err
	}

	gained := make([]int64, len(c.Nodes))
	for p, set := range a.Assign {
		for _, n := range set {
			id := a.Nodes[n]
			if _, held := f.placement.JoinedAt(layout.Partition(p), id); held {
				continue
			}
			i := indexOf(id)
			gained[i] += f.partition
		}
	}
	most := slices.Max(gained)
	return &Growth{larger, more, int64(a.Moves) * f.partition, time.Duration(float64(most) / float64(c.Bandwidth) * float64(time.Second))}, nil
}

// NewPlace is the value of Node.Zone for an added node that is the first in a new zone.
const NewPlace = "\x00"

// mostPlaces is the maximum number of existing zones that Grow tries.
const mostPlaces = 8

// Grow forecasts the effect of adding a node like the cluster's last node, in the zone where the
// new node adds the most usable capacity.
func (f *Forecast) Grow(c Cluster) (best *Growth, err error) {
	more := Node{Name: "new", Disks: c.Nodes[len(c.Nodes)-1].Disks}
	for _, zone := range places(c) {
		more.Zone = zone
		g, err := f.With(c, more)
		if err != nil {
			return nil, err
		}
		if best == nil || g.Usable > best.Usable {
			best = g
		}
	}
	return best, nil
}

// places returns the candidate zones for a new node, smallest capacity first.
func places(c Cluster) []string {
	room := map[string]int64{}
	for _, n := range c.Nodes {
		room[n.Zone] += n.Bytes()
	}
	all := slices.SortedFunc(maps.Keys(room), func(a, b string) int { return cmp.Or(cmp.Compare(room[a], room[b]), cmp.Compare(a, b)) })
	all = all[:min(len(all), mostPlaces)]
	if len(all) > 1 {
		all = append(all, NewPlace)
	}
	return all
}

// Choice is the usable capacity with a different replication factor.
type Choice struct {
	Copies      int   `json:"copies"`
	UsableBytes int64 `json:"usableBytes"`
}

// usualCopies is the highest replication factor that Choices considers. Higher factors are rare.
const usualCopies = 3

// Choices returns the cluster's usable capacity with other replication factors.
func (f *Forecast) Choices(c Cluster) (all []Choice, err error) {
	all = []Choice{} // encodes as [] instead of null
	for copies := min(usualCopies, len(c.Nodes)); copies > 0; copies-- {
		if copies == f.Copies {
			continue
		}
		c.Copies, c.Zones, c.Witness = copies, 0, false
		other, err := Make(c)
		if err != nil {
			return nil, err
		}
		all = append(all, Choice{copies, other.Usable})
	}
	return all, nil
}
