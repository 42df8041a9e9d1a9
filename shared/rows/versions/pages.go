package versions

import (
	"context"
	"crypto/rand"
	"slices"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// When a list of versions or pages in an object's row grows beyond maxListed elements, the newest
// listedAfterSpill elements stay in the row and the rest move to a new page. The object's row
// therefore stays small however many versions there are, and only one put in a few dozen writes a
// page. Finding a version takes at most one read per level of pages. A version with many tags
// counts as several list elements.
const (
	maxListed        = 64
	listedAfterSpill = 16
	// tagBytesPerElement is the number of bytes of a version's tags that count as one additional
	// element towards maxListed.
	tagBytesPerElement = 128
)

// page is a lazily loaded page of an object's version history.
type page struct {
	record.PageRef
	loaded   bool
	changed  bool // the page was modified, and needs a new row
	versions []record.ObjectHead
	pages    []*page
}

func pagesOf(refs []record.PageRef) []*page {
	pages := make([]*page, len(refs))
	for i, ref := range refs {
		pages[i] = &page{PageRef: ref}
	}
	return pages
}

// load reads the pages that are not yet loaded, in parallel.
func (s Store) load(ctx context.Context, at Location, pages ...*page) error {
	return each(pages, func(one **page) error {
		p := *one
		if p.loaded {
			return nil
		}

		row, err := s.readPage(ctx, at, p.ID)
		if err != nil {
			return err
		}
		if row.Value == nil {
			return missing(at, "a page of the versions")
		}

		got, err := record.DecodeHistoryPage(row.Value.Body)
		p.loaded, p.versions, p.pages = err == nil, got.Versions, pagesOf(got.Pages)
		return err
	})
}

// search returns the path from one of the given pages down to the page that holds version n. It
// returns nil if no page holds version n.
func (c *Change) search(list []*page, n record.VersionName) ([]*page, error) {
	list = slices.DeleteFunc(slices.Clone(list), func(p *page) bool { return !p.mayHave(n) })
	for i, p := range list {
		if err := c.s.load(c.ctx, c.at, list[i:min(i+maxParallel, len(list))]...); err != nil {
			return nil, err
		}
		if indexOf(p.versions, n) >= 0 {
			return []*page{p}, nil
		}
		below, err := c.search(p.pages, n)
		if err != nil || below != nil {
			return append([]*page{p}, below...), err
		}
	}
	return nil, nil
}

// mayHave reports whether version n may be on page p or a descendant of p. A version with a UUID as
// its id may be under any page that has such versions.
func (p *page) mayHave(n record.VersionName) bool {
	switch {
	case p.changed: // the page's summary (PageRef) is out of date
		return true
	case n.IsUUID():
		return p.UUIDs
	case n.IsNull():
		return p.Null
	}
	return p.Oldest <= n.Serial && n.Serial <= p.Newest
}

// editPage calls f with the page that holds version n, and with the version's index on that page.
// It marks the page and the page's ancestors as changed.
func (c *Change) editPage(n record.VersionName, f func(leaf *page, i int)) error {
	for _, list := range c.older {
		path, err := c.search(list, n)
		if err != nil {
			return err
		}
		if path == nil {
			continue
		}

		for _, p := range path {
			c.rewrite(p)
		}
		leaf := path[len(path)-1]
		f(leaf, indexOf(leaf.versions, n))
		return nil
	}
	return noSuchVersion(n)
}

// rewrite marks a loaded page as changed, and its current row as obsolete.
func (c *Change) rewrite(p *page) {
	if !p.changed {
		c.obsolete = append(c.obsolete, record.PageKey(c.at.Bucket, c.at.Key, p.ID))
		p.changed = true
	}
}

// refillRecent refills an empty list of recent versions from the newest page.
func (c *Change) refillRecent() error {
	for len(c.object.Recent) == 0 {
		i := slices.IndexFunc(c.older, func(list []*page) bool { return len(list) > 0 })
		if i < 0 {
			return nil
		}

		newest := c.older[i][0]
		if err := c.s.load(c.ctx, c.at, newest); err != nil {
			return err
		}

		c.rewrite(newest)
		c.older[i] = c.older[i][1:]
		if i == 0 {
			c.object.Recent = newest.versions
		} else {
			c.older[i-1] = newest.pages
		}
	}
	return nil
}

// flushPages moves excess elements from the lists in the object's row to new pages, schedules the
// writes of all changed pages, and rebuilds object.Older.
func (c *Change) flushPages() {
	if spare := c.cutOverflow(); spare != nil {
		c.prependPage(0, &page{loaded: true, changed: true, versions: spare})
	}

	for i := 0; i < len(c.older); i++ {
		c.older[i] = c.flushList(c.older[i])
		if list := c.older[i]; len(list) > maxListed {
			c.older[i] = list[:listedAfterSpill]
			c.prependPage(i+1, &page{loaded: true, changed: true, pages: slices.Clone(list[listedAfterSpill:])})
		}
	}

	for len(c.older) > 0 && len(c.older[len(c.older)-1]) == 0 {
		c.older = c.older[:len(c.older)-1]
	}
	c.object.Older = make([][]record.PageRef, len(c.older))
	for i, list := range c.older {
		c.object.Older[i] = refsOf(list)
	}
	if len(c.older) == 0 {
		c.object.Older = nil
	}
}

// cutOverflow removes and returns the oldest versions in History.Recent, if that list is too long.
func (c *Change) cutOverflow() []record.ObjectHead {
	recent, size, kept := c.object.Recent, 0, 0
	for i := range recent {
		size += weight(&recent[i])
		if size <= listedAfterSpill {
			kept = i + 1
		}
	}
	if size <= maxListed {
		return nil
	}
	c.object.Recent = recent[:kept]
	return slices.Clone(recent[kept:])
}

// prependPage inserts a page at the front of c.older[list].
func (c *Change) prependPage(list int, p *page) {
	if list == len(c.older) {
		c.older = append(c.older, nil)
	}
	c.older[list] = append([]*page{p}, c.older[list]...)
}

// flushList schedules the writes of the changed pages in a list, children first. It drops empty
// pages, and splits pages that have grown too large through the insertion of replicated versions.
func (c *Change) flushList(list []*page) []*page {
	kept := make([]*page, 0, len(list))
	for _, p := range list {
		if p.changed {
			p.pages = c.flushList(p.pages)
			if len(p.versions)+len(p.pages) == 0 {
				continue
			}
			if newer := p.split(); newer != nil {
				c.write(newer)
				kept = append(kept, newer)
			}
			c.write(p)
		}
		kept = append(kept, p)
	}
	return kept
}

// split removes the newer half of an oversized page and returns it as a new page. It returns nil if
// the page is not oversized.
func (p *page) split() *page {
	size := len(p.pages)
	for i := range p.versions {
		size += weight(&p.versions[i])
	}
	v, b := len(p.versions)/2, len(p.pages)/2
	if size <= maxListed || v+b == 0 {
		return nil
	}
	newer := &page{loaded: true, versions: p.versions[:v:v], pages: p.pages[:b:b]}
	p.versions, p.pages = p.versions[v:], p.pages[b:]
	return newer
}

// weight returns how many elements a version counts as towards maxListed.
func weight(h *record.ObjectHead) int { return 1 + len(h.Tags)/tagBytesPerElement }

// write gives a page a new id, recomputes its summary, and schedules the write of its row.
func (c *Change) write(p *page) {
	p.PageRef, p.changed = record.PageRef{}, false
	// crypto/rand.Read never fails on the platforms Go supports.
	_, _ = rand.Read(p.ID[:])
	for i := range p.versions {
		h := &p.versions[i]
		p.include(record.PageRef{
			Counters: metaapi.Counters{Count: 1, Bytes: h.Size}, Newest: h.Serial, Oldest: h.Serial,
			Null: !h.Named, UUIDs: h.Given.IsUUID(),
		})
	}

	for _, below := range p.pages {
		p.include(below.PageRef)
	}

	content := record.HistoryPage{Versions: p.versions, Pages: refsOf(p.pages)}
	body := content.Append(nil)
	id, written := c.s.prepared.find(body)
	if written {
		p.ID = id
	}

	key := record.PageKey(c.at.Bucket, c.at.Key, p.ID)
	c.pages = append(c.pages, key)
	if !written {
		c.writes = append(c.writes, newRow{key: key, value: &metaapi.Value{Head: record.VersionsHead(c.s.Now()), Body: body}, page: p.ID})
	}
}

// include adds the versions that r summarizes to the page's summary. The added versions must be
// older than all versions included so far.
func (p *page) include(r record.PageRef) {
	if p.Count == 0 {
		p.Newest = r.Newest
	}
	p.Counters = p.Plus(r.Counters)
	p.Oldest = r.Oldest
	p.Null, p.UUIDs = p.Null || r.Null, p.UUIDs || r.UUIDs
}

func refsOf(pages []*page) []record.PageRef {
	refs := make([]record.PageRef, len(pages))
	for i, p := range pages {
		refs[i] = p.PageRef
	}
	return refs
}
