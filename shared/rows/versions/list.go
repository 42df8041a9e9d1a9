package versions

import (
	"context"
	"errors"
	"slices"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// List returns a limited number of an object's versions, newest first, and reports whether there
// are more. All results come from one state of the object. The listing continues behind the given
// version id or sort key (see record.ObjectHead.Place), or starts at the latest version if that
// argument is nil. The listing also starts at the latest version if the argument names a null
// version or UUID that no longer exists, because the position of such a version is unknown.
func (s Store) List(ctx context.Context, at Location, after *record.VersionName, limit int) (all []record.ObjectHead, more bool, err error) {
	all, err = retryIfMissing(func() ([]record.ObjectHead, error) { return s.list(ctx, at, after, limit+1) })
	if len(all) > limit {
		return all[:limit], true, err
	}
	return all, false, err
}

func (s Store) list(ctx context.Context, at Location, after *record.VersionName, limit int) ([]record.ObjectHead, error) {
	row, err := s.Rows.Get(ctx, at.row())
	if err != nil {
		return nil, err
	}
	return s.listRow(ctx, at, row, after, limit)
}

// ListMany returns up to limit versions of each object, newest first. It reads the objects' rows in
// batches. The versions of one object come from one state of it.
func (s Store) ListMany(ctx context.Context, objects []Location, limit int) ([][]record.ObjectHead, error) {
	all := make([][]record.ObjectHead, 0, len(objects))
	for batch := range slices.Chunk(objects, metaapi.MaxBatchRows) {
		keys := make([]metaapi.RowKey, len(batch))
		for i, at := range batch {
			keys[i] = at.row()
		}

		rows := s.Rows.GetMany(ctx, keys)
		heads := make([][]record.ObjectHead, len(batch))
		parallel.For(maxParallel, len(batch), func(i int) {
			got := &rows[i]
			if got.Err == nil {
				heads[i], got.Err = s.listRow(ctx, batch[i], got.Row, nil, limit)
			}
			if errors.Is(got.Err, errRowMissing) { // the object has changed since its row was read
				heads[i], _, got.Err = s.List(ctx, batch[i], nil, limit)
			}
		})

		for _, got := range rows {
			if got.Err != nil {
				return nil, got.Err
			}
		}
		all = append(all, heads...)
	}
	return all, nil
}

func (s Store) listRow(ctx context.Context, at Location, row metaapi.Row, after *record.VersionName, limit int) ([]record.ObjectHead, error) {
	c, err := s.begin(ctx, at, row)
	if err != nil || !c.exists {
		return nil, err
	}

	l := lister{s: s, ctx: ctx, at: at, below: record.VersionName{Serial: ^uint64(0)}, limit: limit}
	if after != nil && after.Serial > 0 {
		l.below = *after
	} else if after != nil {
		if h, err := c.Find(*after); err == nil {
			l.below = h.Place()
		} else if !errors.Is(err, ErrNoSuchVersion) {
			return nil, err
		}
	}

	return l.collect(c)
}

// ListFrom returns up to limit versions, newest first, from the given sort key on (see
// record.ObjectHead.Place). It must be called before the object is changed.
func (c *Change) ListFrom(place record.VersionName, limit int) ([]record.ObjectHead, error) {
	if !c.exists {
		return nil, nil
	}
	l := lister{s: c.s, ctx: c.ctx, at: c.at, below: place, inclusive: true, limit: limit}
	return l.collect(c)
}

// collect lists the versions of an object that exists.
func (l *lister) collect(c *Change) ([]record.ObjectHead, error) {
	l.add(c.object.ObjectHead)
	l.add(c.object.Recent...)
	for _, list := range c.older {
		if err := l.walk(list); err != nil {
			return nil, err
		}
	}
	return l.found, nil
}

// lister collects the versions for one call of List. It is not safe for concurrent use.
type lister struct {
	s     Store
	ctx   context.Context
	at    Location
	below record.VersionName // only versions listed after this sort key are collected
	limit int
	found []record.ObjectHead

	inclusive bool // the version at below is collected too
}

func (l *lister) add(all ...record.ObjectHead) {
	for _, h := range all {
		wanted := l.below.Above(h.Place()) || l.inclusive && l.below == h.Place()
		if wanted && len(l.found) < l.limit {
			l.found = append(l.found, h)
		}
	}
}

// walk collects the versions on the given history pages and their descendants. It concurrently
// loads as many pages as are needed to reach the listing's limit.
func (l *lister) walk(pages []*page) error {
	pages = pages[l.first(pages):]
	for len(pages) > 0 && len(l.found) < l.limit {
		n, sum := 0, 0
		for n < len(pages) && sum < l.limit-len(l.found) {
			// Do not count the first page, since most of its versions may precede the start of the
			// listing.
			if n > 0 {
				sum += int(pages[n].Count)
			}
			n++
		}

		if err := l.s.load(l.ctx, l.at, pages[:n]...); err != nil {
			return err
		}
		for _, p := range pages[:n] {
			l.add(p.versions...)
			if err := l.walk(p.pages); err != nil {
				return err
			}
		}
		pages = pages[n:]
	}
	return nil
}

// first returns the index of the first page that may have versions to list.
func (l *lister) first(pages []*page) int {
	i := slices.IndexFunc(pages, func(p *page) bool { return p.Oldest <= l.below.Serial })
	if i < 0 {
		return len(pages)
	}
	return i
}
