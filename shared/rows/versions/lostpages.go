package versions

import (
	"context"
	"math"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// LostPages is a set of history pages that an object references, but that are missing or corrupt.
type LostPages map[record.PageID]record.PageRef

// FindLostPages reads an object's whole version history, and returns its lost pages.
func (s Store) FindLostPages(ctx context.Context, at Location) (LostPages, error) {
	first, err := s.unreadablePages(ctx, at)
	if err != nil || len(first) == 0 {
		return nil, err
	}

	// A concurrent change deletes the pages that it replaces. A page is lost only if the object still
	// references it after a failed read.
	second, err := s.unreadablePages(ctx, at)
	if err != nil {
		return nil, err
	}
	lost := LostPages{}
	for id, ref := range second {
		if _, failedBefore := first[id]; failedBefore {
			lost[id] = ref
		}
	}
	return lost, nil
}

// ReadIntact calls read with the store. If that fails because of lost pages, it calls read again with a
// store that skips them, and returns them.
func (s Store) ReadIntact(ctx context.Context, at Location, read func(Store) error) (LostPages, error) {
	err := read(s)
	if !fault.Is(err, fault.Corrupt) {
		return nil, err
	}

	lost, err := s.FindLostPages(ctx, at)
	if err != nil {
		return nil, err
	}
	return lost, read(s.Skipping(at, lost))
}

// Skipping returns a store that reads the lost pages as empty. It must not change versions.
func (s Store) Skipping(at Location, lost LostPages) Store {
	if len(lost) == 0 {
		return s
	}

	rows := emptyPages{Rows: s.Rows, keys: map[metaapi.RowKey]bool{}}
	for id := range lost {
		rows.keys[record.PageKey(at.Bucket, at.Key, id)] = true
	}
	s.Rows = rows
	return s
}

type emptyPages struct {
	metaapi.Rows
	keys map[metaapi.RowKey]bool
}

func (e emptyPages) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	if e.keys[key] {
		return metaapi.Row{Value: &metaapi.Value{Body: new(record.HistoryPage).Append(nil)}}, nil
	}
	return e.Rows.Get(ctx, key)
}

func (s Store) unreadablePages(ctx context.Context, at Location) (LostPages, error) {
	c, err := s.read(ctx, at)
	if err != nil {
		return nil, err
	}

	unreadable := LostPages{}
	for pending := slices.Concat(c.older...); len(pending) > 0; {
		batch := slices.Clone(pending[:min(len(pending), maxParallel)])
		pending = pending[len(batch):]
		err := each(batch, func(p **page) error {
			*p = &page{PageRef: (*p).PageRef} // a copy, so that the history is never in memory as a whole
			if err := s.load(ctx, at, *p); !fault.Is(err, fault.Corrupt) {
				return err
			}
			return nil
		})
		if err != nil {
			return nil, err
		}

		for _, p := range batch {
			if p.loaded {
				pending = append(pending, p.pages...)
			} else {
				unreadable[p.ID] = p.PageRef
			}
		}
	}
	return unreadable, nil
}

// emptyLostPages returns the lost pages that the object references, newest first. flushPages omits them
// if they stay empty.
func (c *Change) emptyLostPages(lost LostPages) (emptied []lostPage, _ error) {
	for height, list := range c.older {
		found, err := c.emptyPagesBelow(list, height, lost)
		if err != nil {
			return nil, err
		}
		emptied = append(emptied, found...)
	}

	if len(emptied) > 0 && !c.s.Unversioned {
		c.addGap(lost.gap(c.s.Now()))
	}
	return emptied, nil
}

// gap returns one gap for all pages. It ends just outside them, because a merge takes the versions at
// the ends of a gap for deleted by a client.
func (l LostPages) gap(deleted time.Time) record.Gap {
	g := record.Gap{Oldest: math.MaxUint64, Deleted: uint64(deleted.UnixMicro())}
	for _, p := range l {
		g = g.Union(record.Gap{Oldest: max(p.Oldest, 1) - 1, Newest: p.Newest + 1})
	}
	return g
}

// emptyPagesBelow empties the lost pages in a list and below it.
func (c *Change) emptyPagesBelow(list []*page, height int, lost LostPages) (emptied []lostPage, err error) {
	for _, p := range list {
		var found []lostPage
		_, isLost := lost[p.ID]
		switch {
		case isLost:
			p.loaded, p.versions, p.pages = true, nil, nil
			found = []lostPage{{p, height}}
		case height > 0:
			if err = c.s.load(c.ctx, c.at, p); err == nil {
				found, err = c.emptyPagesBelow(p.pages, height-1, lost)
			}
		}
		if err != nil {
			return nil, err
		}

		if len(found) > 0 {
			c.rewrite(p)
			emptied = append(emptied, found...)
		}
	}
	return emptied, nil
}
