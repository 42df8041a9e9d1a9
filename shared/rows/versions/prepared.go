package versions

import (
	"context"
	"sync"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// UpdatePrepared is Update for a large change to the history of an object that clients keep writing.
// Any write of the object aborts an attempt in progress, so attempts that wait for history pages
// would never commit. UpdatePrepared first runs the change on a plain read, which loads the old pages
// and writes the new ones. The real attempts then decide again on the committed state, and reuse
// these pages.
//
// If the callback fails in the first run, nothing is written. It must only remove noncurrent versions.
func (s Store) UpdatePrepared(ctx context.Context, at Location, decide func(*Change) error) (Outcome, error) {
	s.prepared = &preparedPages{read: map[record.PageID]metaapi.Row{}, written: map[string]record.PageID{}}
	first, err := retryIfMissing(func() (*Change, error) {
		c, err := s.read(ctx, at)
		if err != nil {
			return nil, err
		}
		if err := decide(c); err != nil {
			return nil, err
		}
		_, err = c.finish()
		return c, err
	})
	if err != nil {
		return Outcome{}, err
	}

	p := s.Plan(ctx, at, decide)
	p.last = first
	return p.Commit()
}

// preparedPages holds the history pages of one call of UpdatePrepared. Pages are immutable, so an
// entry is never stale.
type preparedPages struct {
	mu   sync.Mutex
	read map[record.PageID]metaapi.Row // guarded by mu

	// written maps the bodies of durable new pages to their ids. Only the current attempt uses it.
	written map[string]record.PageID
}

// readPage reads the row of a history page.
func (s Store) readPage(ctx context.Context, at Location, id record.PageID) (metaapi.Row, error) {
	key := record.PageKey(at.Bucket, at.Key, id)
	p := s.prepared
	if p == nil {
		return s.Rows.Get(ctx, key)
	}

	p.mu.Lock()
	row, found := p.read[id]
	p.mu.Unlock()
	if found {
		return row, nil
	}

	row, err := s.Rows.Get(ctx, key)
	if err == nil && row.Value != nil {
		p.mu.Lock()
		p.read[id] = row
		p.mu.Unlock()
	}
	return row, err
}

// find returns the page with this body that an earlier attempt wrote. p may be nil.
func (p *preparedPages) find(body []byte) (id record.PageID, found bool) {
	if p != nil {
		id, found = p.written[string(body)]
	}
	return id, found
}

// remember records the pages among rows that were written successfully. p may be nil.
func (p *preparedPages) remember(rows []newRow) {
	for _, row := range rows {
		if p != nil && row.page != (record.PageID{}) {
			p.written[string(row.value.Body)] = row.page
		}
	}
}
