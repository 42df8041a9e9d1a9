package antientropy

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Replicas nearly always differ because one has missed a write since their last comparison. That row
// is among the other's recent writes, which its store finds without reading all rows. So a round
// searches growing windows of commits until the digests agree. A search that finds too little costs
// only time, because the round then lists all rows.

// searchWindows are the sizes of the windows, in commits.
var searchWindows = []uint64{1 << 4, 1 << 7, 1 << 10, 1 << 13, 1 << 16, 1 << 20}

// maxBusyWindow is the largest window for slices that are being written, and so may lack nothing.
const maxBusyWindow = 1 << 13

// SearchResult is the outcome of a search of both nodes' recent writes.
type SearchResult struct {
	// Compared counts the rows that were compared, and Failed the rows that could not be repaired.
	Compared, Failed int64
	// InTransit holds the slices of the differing rows that may still be crossing a slow link.
	InTransit metaapi.Slices
	// Unsupported reports that a node could not limit its inventory to the window.
	Unsupported bool
}

// search repairs the rows that this node or node n has written recently, and the other lacks.
func (w *Worker) search(ctx context.Context, epoch uint64, n object.NodeID, q metaapi.InventoryRequest) (SearchResult, error) {
	q.Epoch = epoch
	s := searcher{worker: w, peer: n}
	for _, theirs := range []bool{true, false} {
		if err := s.searchNode(ctx, q, theirs); err != nil {
			return s.result, err
		}
	}
	return s.result, nil
}

// searcher holds the state of one search.
type searcher struct {
	worker *Worker
	peer   object.NodeID
	result SearchResult
}

// searchNode goes through the recent writes of the peer if theirs is set, and else of this node.
func (s *searcher) searchNode(ctx context.Context, q metaapi.InventoryRequest, theirs bool) error {
	w := s.worker
	for range maxPages {
		if err := w.idle(ctx); err != nil {
			return err
		}
		if err := w.await(ctx, s.peer); err != nil {
			return err
		}

		began := time.Now()
		rows, next, err := s.comparePage(ctx, q, theirs)
		if err != nil {
			return err
		}
		if err := w.Work.Rest(ctx, time.Since(began)); err != nil {
			return err
		}

		rows, inTransit := w.skipInTransit(s.peer, rows)
		inTransit.Each(s.result.InTransit.Add)
		failed, err := w.mend(ctx, s.peer, rows)
		s.result.Failed += failed
		if err != nil || next == nil {
			return err
		}
		q.After = next
	}
	return nil
}

// comparePage reads a page of one node's recent writes. It returns the rows that are older or missing
// on the other node, and the position of the next page, which is nil at the end.
func (s *searcher) comparePage(ctx context.Context, q metaapi.InventoryRequest, theirs bool) (rows []Row, next []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	source, other := Remote(s.worker.Local), s.worker.Remote(s.peer)
	if theirs {
		source, other = other, source
	}

	page, err := source.Inventory(ctx, q)
	switch {
	case err != nil:
		return nil, nil, err
	case page.Old:
		return nil, nil, left(q.Epoch)
	case !page.Recent:
		s.result.Unsupported = true
		return nil, nil, nil
	}
	if !page.Done {
		next = page.Next
	}
	if len(page.Rows) == 0 {
		return nil, next, nil
	}

	keys := make([]metaapi.RowKey, len(page.Rows))
	for i := range page.Rows {
		keys[i] = page.Rows[i].Key
	}
	states, err := other.States(ctx, metaapi.StatesRequest{Epoch: q.Epoch, Keys: keys})
	if err != nil {
		return nil, nil, err
	}
	if states.Old {
		return nil, nil, left(q.Epoch)
	}

	s.result.Compared += int64(len(keys))
	for i := range page.Rows {
		if states.Rows[i].Tag.Less(page.Rows[i].Tag) {
			rows = append(rows, newerRow(&page.Rows[i], theirs))
		}
	}
	return rows, next, nil
}
