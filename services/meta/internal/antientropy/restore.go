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

// Restore fetches from the other replicas all rows with store keys in the range [from, to]. A nil
// upper bound means that the range is unbounded. Until Restore succeeds, the node must refuse requests
// for rows in the range, since it may have lost any of them. See Sources for acceptLoss. Errors:
// ErrUnrestorable, Unavailable, and the errors of the other nodes.
func (w *Worker) Restore(ctx context.Context, from, to []byte, acceptLoss bool) error {
	ring := w.Ring()
	if ring == nil {
		return fault.New(fault.Unavailable, "no layout is known yet")
	}

	sources := &Sources{Ring: ring, Self: w.Self, AcceptLoss: acceptLoss, listed: map[object.NodeID]error{}}
	served := w.servedPartitions(ring)
	shared := map[object.NodeID][]layout.Partition{}
	for _, p := range served {
		for _, n := range sources.others(p) {
			shared[n] = append(shared[n], p)
		}
	}

	// The first listing only finds the sources that work, so that no row waits for a dead node.
	for n, parts := range shared {
		sources.listed[n] = w.listRange(ctx, ring, n, parts, from, to, func([]Row) error { return nil })
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	for _, p := range served {
		if err := sources.Check(p, sources.listed); err != nil {
			return err
		}
	}

	for n, parts := range shared {
		if sources.listed[n] != nil {
			continue
		}

		refill := func(rows []Row) error { return w.refillRows(ctx, sources, n, rows) }
		if err := w.listRange(ctx, ring, n, parts, from, to, refill); err != nil {
			return err
		}
	}
	return nil
}

// servedPartitions returns the partitions in which this node may have acknowledged writes.
func (w *Worker) servedPartitions(ring *layout.Ring) (served []layout.Partition) {
	for p := range layout.Partition(len(ring.Assign)) {
		if _, member := ring.JoinedAt(p, w.Self); member && !w.Pending(ring.Epoch, p) {
			served = append(served, p)
		}
	}
	return served
}

// refillRows restores the rows that node n has listed.
func (w *Worker) refillRows(ctx context.Context, sources *Sources, n object.NodeID, rows []Row) error {
	for i := range rows {
		rows[i].Lost = sources
	}

	failed, err := w.mend(ctx, n, rows)
	if err == nil && failed > 0 {
		return fault.New(fault.Unavailable, "%d lost rows could not be restored", failed)
	}
	return fault.Wrap(fault.Unavailable, err, "lost rows could not be restored")
}

// listRange visits the rows that node n has in the key range, a page at a time.
func (w *Worker) listRange(ctx context.Context, ring *layout.Ring, n object.NodeID, parts []layout.Partition, from, to []byte, visit func([]Row) error) error {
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
				rows = append(rows, Row{Key: row.Key})
			}
		}

		if err := visit(rows); err != nil {
			return err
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
