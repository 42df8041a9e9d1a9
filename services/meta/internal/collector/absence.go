package collector

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// absence counts the tombstones and other valueless rows that cannot be collected because a replica
// is offline.
type absence struct {
	mu   sync.Mutex
	node object.NodeID // the offline replica, or zero; guarded by mu
	// The field `rows` counts the uncollectable rows of the current collection round, and the field
	// `last` holds the count of the previous round. Both fields are guarded by mu.
	rows, last int64
}

// Retained returns how many valueless rows this node cannot collect because another node is
// offline, and the id of that node. It returns 0 while all nodes answer.
func (c *Collector) Retained() (rows int64, absent object.NodeID) {
	a := &c.absent
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.node.IsZero() {
		return 0, a.node
	}
	return max(a.rows, a.last), a.node
}

// recheckAbsent ends the report of an offline node that has left the ring or answers again. A sweep would
// not, because it asks only the replicas of rows that are due.
func (c *Collector) recheckAbsent(ctx context.Context) {
	_, node := c.Retained()
	if node.IsZero() {
		return
	}

	if ring := c.Ring(); ring != nil && slices.Contains(ring.Nodes, node) {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		if _, err := c.Peer(node).States(ctx, metaapi.StatesRequest{Epoch: ring.Epoch}); err != nil {
			return
		}
	}
	c.absent.recordAnswer(node)
}

func (a *absence) startRound() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rows, a.last = 0, a.rows
}

func (a *absence) addRows(rows int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rows += int64(rows)
}

// recordFailure marks replica n as offline. A nil err means that the replica is online, but
// answered with a different layout epoch.
func (a *absence) recordFailure(n object.NodeID, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.node = n
	}
}

func (a *absence) recordAnswer(n object.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.node == n {
		a.node = object.NodeID{}
	}
}

const (
	// fewKept rows without a value are nothing to speak of: a restart leaves as many.
	fewKept = 1000
	// manyKept slow listings that pass them down. A few times as many, and such
	// listings fail.
	manyKept = 1_000_000
)

// Warnings returns a health warning if an offline node keeps many tombstones from being collected.
func (c *Collector) Warnings() []string {
	rows, absent := c.Retained()
	switch {
	case rows < fewKept:
		return nil
	case rows < manyKept:
		return []string{fmt.Sprintf("%d tombstones must be kept while metadata node %s is offline; if it is still offline when there are %d, remove it: hangar layout remove %s",
			rows, absent, manyKept, absent)}
	}
	return []string{fmt.Sprintf("%d tombstones must be kept while metadata node %s is offline, and listings get slow, then fail: bring it back or remove it now: hangar layout remove %s",
		rows, absent, absent)}
}
