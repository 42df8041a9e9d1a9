package metaclient

import (
	"math"
	"slices"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

const (
	// spareRows is the number of extra rows that a node with all partitions is asked for, because some
	// rows may turn out to be deleted.
	spareRows = 8
	// maxGrowth bounds the rows that a node is asked for beyond its share, as a multiple of the rows
	// that it has sent. A few folders at the start of a page then cannot make every node send a
	// full page of objects.
	maxGrowth = 3
)

// demand estimates how many more rows a listing page needs from one node. It affects only the cost
// of a listing: a node whose rows run out is asked again.
type demand struct {
	share   float64 // the node's fraction of the listed partitions
	sent    int     // rows that the node has sent for this page
	reached int     // entries of the page up to the node's last row
	limit   int     // entries of a full page
}

// rows returns how many rows to fetch, or 0 if the node's rows already reach beyond the page.
//
// Keys are hashed, so a node normally has its share of the entries. It has more if it has a row in
// most common prefixes, or many rows of one key. Two standard deviations above that mean suffice for
// about 98 % of the nodes. At least one further row shows where the node's rows continue.
func (d demand) rows() int {
	wanted := float64(d.limit + 1 - d.reached) // one more entry tells whether the listing continues
	if wanted <= 0 {
		return 0
	}

	observed := min(1, float64(d.sent)/float64(max(1, d.reached)))
	mean := min(max(d.share, observed)*wanted, d.share*wanted+maxGrowth*float64(d.sent))
	deviation := math.Sqrt(mean * (1 - mean/wanted))
	rows := math.Ceil(mean + 2*deviation + max(1, spareRows*d.share))
	return int(min(rows, wanted+spareRows))
}

// position identifies an entry of a listing.
type position struct{ key, sub string }

// entriesReached takes the unmerged entries of each node, in listing order. For each node it returns
// the number of distinct entries, of all nodes, up to the node's last one.
func entriesReached(buffered [][]position, reverse bool) []int {
	order := func(a, b position) int { return metaapi.Compare(a.key, a.sub, b.key, b.sub, reverse) }
	all := slices.Concat(buffered...)
	slices.SortFunc(all, order)
	all = slices.Compact(all)

	reached := make([]int, len(buffered))
	for i, own := range buffered {
		if len(own) > 0 {
			before, _ := slices.BinarySearchFunc(all, own[len(own)-1], order)
			reached[i] = before + 1
		}
	}
	return reached
}

// sharesOf returns the fraction of the partitions that each node of a ring holds. During a layout
// change it counts the larger of the node's two assignments.
func sharesOf(ring *layout.Ring) []float64 {
	shares := make([]float64, len(ring.Nodes))
	for _, assignment := range [][][]uint16{ring.Assign, ring.Next} {
		held := make([]float64, len(ring.Nodes))
		for _, set := range assignment {
			for _, n := range set {
				held[n]++
				shares[n] = max(shares[n], held[n]/float64(len(assignment)))
			}
		}
	}
	return shares
}
