package antientropy

import (
	"bytes"
	"context"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// RestoreQuorum returns how many of the other replicas must answer to restore a lost row, given the
// partition's number of replicas. The answering replicas then overlap every majority that included
// this node, so at least one of them has each committed write. A partition with a single replica
// can never reach this quorum.
func RestoreQuorum(members int) int { return members - members/2 }

// Restore fetches from the other replicas all rows with store keys in the range [from, to]. A nil
// upper bound means that the range is unbounded. Restore succeeds once enough replicas of each
// partition (see RestoreQuorum) have listed the whole range. Until Restore succeeds, the node must
// refuse requests for rows in the range, since it may have lost any of them. Errors: NotFound if
// there are no other replicas, Unavailable, and the errors of the other nodes.
func (w *Worker) Restore(ctx context.Context, from, to []byte) error {
	ring := w.Ring()
	if ring == nil || ring.Joint() {
		return fault.New(fault.Unavailable, "the layout is being changed")
	}

	heard := make(map[layout.Partition]int)
	var last error
	for n, parts := range sharedWith(ring, w.Self) {
		if err := w.restoreFrom(ctx, ring, n, parts, from, to); err != nil {
			last = err
			continue
		}
		for _, p := range parts {
			heard[p]++
		}
	}

	for p := range ring.Assign {
		set := ring.Sets(layout.Partition(p))[0]
		if set.Has(w.Self) && heard[layout.Partition(p)] < RestoreQuorum(len(set)) {
			if last == nil {
				last = fault.New(fault.NotFound, "there are no other copies of partition %d", p)
			}
			return last
		}
	}
	return nil
}

// restoreFrom restores the rows that node n has in the key range.
func (w *Worker) restoreFrom(ctx context.Context, ring *layout.Ring, n object.NodeID, parts []layout.Partition, from, to []byte) error {
	q := metaapi.InventoryRequest{Epoch: ring.Epoch, Limit: metaapi.MaxScanRows, MaxBytes: metaapi.MaxInventoryBytes}
	for _, p := range parts {
		q.Slices.AddPartition(p, ring.Bits)
	}

	if bytes.Compare(from, record.RowPrefix()) > 0 {
		q.After = from[:len(from)-1] // q.After is exclusive, so start just before the lower bound
	}
	for {
		page, err := w.inventory(ctx, n, q)
		if err != nil {
			return err
		}

		var rows []Row
		for _, row := range page.Rows {
			if key := record.RowKey(row.Key); bytes.Compare(key, from) >= 0 && (to == nil || bytes.Compare(key, to) <= 0) {
				rows = append(rows, Row{Key: row.Key, Lost: true})
			}
		}

		switch failed, err := w.mend(ctx, n, rows); {
		case err != nil:
			return fault.Wrap(fault.Unavailable, err, "lost rows could not be restored")
		case failed > 0:
			return fault.New(fault.Unavailable, "%d lost rows could not be restored", failed)
		}

		if page.Done || to != nil && bytes.Compare(page.Next, to) > 0 {
			return nil
		}
		q.After = page.Next
	}
}

func (w *Worker) inventory(ctx context.Context, n object.NodeID, q metaapi.InventoryRequest) (metaapi.InventoryReply, error) {
	if err := w.await(ctx, n); err != nil {
		return metaapi.InventoryReply{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	page, err := w.Remote(n).Inventory(ctx, q)
	if err == nil && page.Old {
		err = left(q.Epoch)
	}
	return page, err
}
