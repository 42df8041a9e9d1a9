package membership

import (
	"context"
	"math/bits"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

const (
	// dropRows is how many rows are dropped in one commit. Requests wait for it.
	dropRows = 64
	// dropRetry is how long to wait after a failure.
	dropRetry = time.Second
)

// Run drops what is stale until ctx ends. Errors are logged and tried again. It
// is called once.
func (m *Members) Run(ctx context.Context) error {
	for {
		m.mu.Lock()
		held := m.holdings
		settled := m.layout != nil // stale marks of a layout before this start count too
		m.mu.Unlock()
		var again <-chan time.Time
		if stale := held.Stale(); settled && len(stale) > 0 {
			err := m.drop(ctx, stale, len(held))
			if err == nil {
				continue
			}
			if ctx.Err() == nil {
				m.log.WarnContext(ctx, "cannot delete the rows of partitions that have left this node", "error", err)
			}
			again = time.After(dropRetry)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-m.wake:
		case <-again:
		}
	}
}

// drop goes through all rows once, at most half of the time, and drops those
// of some stale partitions, out of so many, to which none are added any more. Then
// it takes their marks away, and what the layout now gives the node is served.
func (m *Members) drop(ctx context.Context, stale []layout.Partition, partitions int) error {
	var slices metaapi.Slices
	for _, p := range stale {
		slices.AddPartition(p, uint8(bits.Len(uint(partitions))-1))
	}
	var at table.Cursor
	for {
		began := time.Now()
		next, n, end, err := m.table.Drop(ctx, at, &slices, dropRows)
		m.dropped.Add(int64(n))
		if err != nil {
			return err
		}
		if end {
			break
		}
		at = next
		if err := patience.Sleep(ctx, time.Since(began)); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.holdings) != partitions {
		return nil // they were split meanwhile: the next pass finds nothing of their parts
	}
	return m.settle(ctx, m.layout, m.holdings.Dropped(stale))
}
