package metaclient

import (
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// allReplicasTimeout is how long a scan waits for all replicas before it falls back to a quorum.
const allReplicasTimeout = time.Second

// absenceMemory is how long scans then go straight to a quorum.
const absenceMemory = 30 * time.Second

// pageOfLiveItems returns a page of K2V items, if possible without the deleted ones.
//
// That takes all replicas. In a mere quorum, one node may have missed an item's write while the other
// holds a failed delete. Neither would list the item, although a later read could find it. So if a
// replica does not answer, a quorum lists the tombstones too, and differences are settled by reads.
func (m *merge) pageOfLiveItems(ctx context.Context) (metaapi.Page, error) {
	var replicas []object.NodeID
	for _, set := range m.p.slot(&metaapi.RowKey{Bucket: m.r.Bucket, Key: m.r.Key}).sets {
		for _, n := range set {
			if !slices.Contains(replicas, n) {
				replicas = append(replicas, n)
			}
		}
	}
	if m.one || len(replicas) == len(m.runs) {
		m.skipDeleted = true
		return m.page(ctx)
	}

	if slices.ContainsFunc(replicas, m.c.recentlyAbsent) {
		return m.page(ctx)
	}

	all := newMerge(m.c, m.p, m.r, replicas, m.runs[0].fromKey, m.runs[0].fromSub)
	all.admitted = m.admitted
	all.skipDeleted = true
	limited, cancel := context.WithTimeout(ctx, allReplicasTimeout)
	defer cancel()
	page, err := all.page(limited)
	if err == nil || ctx.Err() != nil {
		return page, err
	}

	if lost, ok := errors.AsType[*lostNode](err); ok {
		m.c.lastAbsent.Store(lost.node, time.Now())
	}
	return m.page(ctx)
}

// recentlyAbsent reports whether node n has failed a scan of all replicas within absenceMemory.
func (c *Client) recentlyAbsent(n object.NodeID) bool {
	value, _ := c.lastAbsent.Load(n)
	at, found := value.(time.Time)
	return found && time.Since(at) < absenceMemory
}

// hasLiveItem reports whether any node lists the current row as a live K2V item.
func (m *merge) hasLiveItem() bool {
	return slices.ContainsFunc(m.current, func(r *run) bool {
		return !r.rows[0].Deleted && metaapi.IsLiveItem(r.rows[0].Head)
	})
}
