// Package rotation spreads a node's routine checks of its peers over several rounds, so that the
// node's idle traffic does not grow with the cluster.
package rotation

// Comparisons is the number of peers with which an idle node compares its data per repair interval.
// It covers all other replicas at the highest replication factor.
const Comparisons = 6

// Due reports whether the peer with the given index has its turn in a round. At most perRound of the
// peers do, and each has a turn once in peers/perRound consecutive rounds, rounded up.
func Due(index, peers, perRound, round int) bool {
	cycle := (peers + perRound - 1) / perRound
	return (index+round)%cycle == 0
}

// Select returns the peers that are Due.
func Select[T any](peers []T, perRound, round int) (due []T) {
	for i, p := range peers {
		if Due(i, len(peers), perRound, round) {
			due = append(due, p)
		}
	}
	return due
}
