package transfer

import (
	"context"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/shared/rows/metaapi"
)

// minInFlight is the number of rows that are copied at once on overloaded nodes.
const minInFlight = 2

// pageCopy copies the rows of a page, over several attempts if necessary. A retry skips the rows
// that are copied already, and copies fewer rows at once. Otherwise nodes that are too slow for
// the full concurrency would time out on every attempt, and the layout change would never end.
type pageCopy struct {
	copied   sync.Map // keys of type rowInEpoch
	inFlight int
}

type rowInEpoch struct {
	key   metaapi.RowKey
	epoch uint64
}

// copyRows makes one attempt, and stops at the first row that fails.
func (p *pageCopy) copyRows(ctx context.Context, epoch uint64, rows map[metaapi.RowKey]int64, copyRow func(context.Context, metaapi.RowKey) error) error {
	group, attempt := errgroup.WithContext(ctx)
	group.SetLimit(p.inFlight)
	var some atomic.Bool
	for key := range rows {
		if _, done := p.copied.Load(rowInEpoch{key, epoch}); done {
			continue
		}
		group.Go(func() error {
			if err := attempt.Err(); err != nil {
				return err
			}
			err := copyRow(attempt, key)
			if err == nil {
				p.copied.Store(rowInEpoch{key, epoch}, nil)
				some.Store(true)
			}
			return err
		})
	}

	err := group.Wait()
	if err != nil && some.Load() { // if no row is copied, the nodes are offline rather than slow
		p.inFlight = max(p.inFlight/4, minInFlight)
	}
	return err
}

// nextPage forgets the finished page, and raises the concurrency again.
func (p *pageCopy) nextPage() {
	p.copied.Clear()
	p.inFlight = min(4*p.inFlight, atOnce)
}
