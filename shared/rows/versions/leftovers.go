package versions

import (
	"bytes"
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// eachPage loads and visits the given pages and all their descendants.
func (c *Change) eachPage(pages []*page, visit func(*page)) error {
	for len(pages) > 0 {
		n := min(len(pages), maxParallel)
		if err := c.s.load(c.ctx, c.at, pages[:n]...); err != nil {
			return err
		}
		for _, p := range pages[:n] {
			visit(p)
			if err := c.eachPage(p.pages, visit); err != nil {
				return err
			}
		}
		pages = pages[n:]
	}
	return nil
}

// nameOf returns the version id of the newest version with content id v. The search may read all
// pages of the version history. Errors: ErrNoSuchVersion.
func (c *Change) nameOf(v object.VersionID) (record.VersionName, error) {
	found, err := c.newest(func(h *record.ObjectHead) bool { return h.Version == v })
	if err != nil {
		return record.VersionName{}, err
	}
	if found == nil {
		return record.VersionName{}, fault.Wrap(fault.NotFound, ErrNoSuchVersion, "%s", v)
	}
	return found.Name(), nil
}

// refers reports whether the content of version n references the manifest (block list) that o
// identifies.
func (c *Change) refers(n record.VersionName, o blockapi.Owner) (bool, error) {
	h, err := c.Find(n)
	if err != nil || h.Marker {
		return false, err
	}
	if h == c.Latest() && !c.object.LacksContent() {
		return refers(c.Row.Value, o)
	}

	row, err := c.s.Rows.Get(c.ctx, record.ContentOf(c.at.Bucket, c.at.Key, h.Version))
	if err == nil && row.Value == nil {
		err = missing(c.at, "the content of version "+n.String())
	}
	if err != nil {
		return false, err
	}
	return contentRefers(row.Value, o)
}

// Leftovers deletes rows of the Versions table that no object references. It caches the references
// of the most recently examined object, so callers should pass rows in key order. It is not safe
// for concurrent use.
type Leftovers struct {
	Store
	of         Location
	since      time.Time
	referenced map[string]bool // keyed by the row's sub-key
	fenced     bool            // referenced comes from a rewrite of the object's row
}

const (
	// minLeftoverAge is the age from which an unreferenced row may be deleted. Even with clock skew,
	// a writer references a new row from the object's row in less time than minLeftoverAge.
	minLeftoverAge = 48 * time.Hour
	// referencesTTL is how long an object's references are cached. The duration must be far below
	// minLeftoverAge.
	referencesTTL = time.Hour
)

// Clear deletes the given row if it is old and unreferenced, and reports whether the row was
// deleted. The delete is conditional on the row still having the given head, because a content row
// may just have been rewritten.
func (l *Leftovers) Clear(ctx context.Context, key metaapi.RowKey, head []byte) (bool, error) {
	return l.clear(ctx, key, head, minLeftoverAge)
}

func (l *Leftovers) clear(ctx context.Context, key metaapi.RowKey, head []byte, minAge time.Duration) (bool, error) {
	written, _, err := record.ParseVersionsHead(head)
	now := l.Now()
	if err != nil || now.Sub(written) < minAge {
		return false, err
	}

	// A read is enough to keep a row. Only a deletion needs the fence.
	for _, fence := range []bool{false, true} {
		if err := l.loadReferences(ctx, Location{key.Bucket, key.Key}, fence); err != nil || l.referenced[key.Sub] {
			return false, err
		}
	}

	_, err = l.Rows.Update(ctx, key, func(current metaapi.Row) (*metaapi.Value, error) {
		if current.Value == nil || !bytes.Equal(current.Value.Head, head) {
			return nil, errStays
		}
		return nil, nil
	})
	if errors.Is(err, errStays) {
		return false, nil
	}
	return err == nil, err
}

// loadReferences fills l.referenced for an object, unless the cached references will do.
func (l *Leftovers) loadReferences(ctx context.Context, at Location, fence bool) (err error) {
	now := l.Now()
	if l.referenced != nil && at == l.of && now.Sub(l.since) <= referencesTTL && (l.fenced || !fence) {
		return nil
	}

	l.of = at
	l.since = now
	l.fenced = fence
	l.referenced, err = retryIfMissing(func() (map[string]bool, error) { return l.referencedRows(ctx, at, fence) })
	return err
}

// readFenced reads a row and rewrites it unchanged, so that an older, uncommitted write can never
// take effect.
func (s Store) readFenced(ctx context.Context, key metaapi.RowKey) (row metaapi.Row, err error) {
	_, err = s.Rows.Update(ctx, key, func(current metaapi.Row) (*metaapi.Value, error) {
		row = current
		return current.Value, nil
	})
	return row, err
}

// referencedRows returns the sub-keys of the rows that an object references, or nil after an error.
func (s Store) referencedRows(ctx context.Context, at Location, fence bool) (map[string]bool, error) {
	read := s.Rows.Get
	if fence {
		read = s.readFenced
	}
	row, err := read(ctx, at.row())
	if err != nil {
		return nil, err
	}

	c, err := s.begin(ctx, at, row)
	if err != nil {
		return nil, err
	}

	referenced := map[string]bool{}
	add := func(all ...record.ObjectHead) {
		for i := range all {
			if all[i].Apart {
				referenced[record.ContentOf(at.Bucket, at.Key, all[i].Version).Sub] = true
			}
		}
	}

	if c.exists {
		add(c.object.ObjectHead)
	}
	add(c.object.Recent...)
	for _, list := range c.older {
		err := c.eachPage(list, func(p *page) {
			referenced[record.PageKey(at.Bucket, at.Key, p.ID).Sub] = true
			add(p.versions...)
		})
		if err != nil {
			return nil, err
		}
	}
	return referenced, nil
}
