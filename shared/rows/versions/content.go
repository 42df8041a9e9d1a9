package versions

import (
	"context"
	"slices"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Several versions of an object may have the same content id, and then share one content row. A
// restore that makes old content current again adds a version with shared content. No row records
// which versions share content, because release aa9e205f did not record that. A content row is
// therefore removed only after a search of all remaining versions.

// writeContent schedules the write of a version's content row.
func (c *Change) writeContent(h *record.ObjectHead, content []byte) {
	row := newRow{key: record.ContentOf(c.at.Bucket, c.at.Key, h.Version), value: record.NewContent(c.s.Now(), h, content)}
	if scheduled := c.scheduled(h.Version); scheduled != nil {
		*scheduled = row
		return
	}
	c.writes = append(c.writes, row)
}

// scheduled returns the content row that the change will write for a content id, or nil if there is
// none.
func (c *Change) scheduled(id object.VersionID) *newRow {
	key := record.ContentOf(c.at.Bucket, c.at.Key, id)
	if i := slices.IndexFunc(c.writes, func(w newRow) bool { return w.key == key }); i >= 0 {
		return &c.writes[i]
	}
	return nil
}

// contentOf returns the content of a version, or nil for a delete marker. Errors: Corrupt
// (errRowMissing).
func (c *Change) contentOf(h *record.ObjectHead) ([]byte, error) {
	if h.Marker {
		return nil, nil
	}
	if c.exists && c.object.Content != nil && h.Name() == c.object.Name() {
		return c.object.Content, nil
	}
	if scheduled := c.scheduled(h.Version); scheduled != nil {
		return scheduled.value.Body, nil
	}

	row, err := c.s.Rows.Get(c.ctx, record.ContentOf(c.at.Bucket, c.at.Key, h.Version))
	if err != nil {
		return nil, err
	}
	if row.Value == nil {
		return nil, missing(c.at, "the content of version "+h.Name().String())
	}
	return row.Value.Body, nil
}

// loadLatestContent copies the content of the latest version into the object's row. Lost content is left
// out, so that it does not prevent the deletion of the versions above it.
func (c *Change) loadLatestContent() (err error) {
	latest := c.Latest()
	c.object.Content, err = c.contentOf(latest)
	if fault.Is(err, fault.Corrupt) && (c.lacking == latest.Version || c.s.PromoteLost != nil && c.s.PromoteLost()) {
		latest.Apart = true
		return nil
	}
	return err
}

// releaseContent marks the content rows of removed versions as obsolete, except for rows that a
// remaining version shares.
func (c *Change) releaseContent() error {
	if len(c.released) == 0 {
		return nil
	}

	unused := make(map[object.VersionID]bool, len(c.released))
	for _, id := range c.released {
		unused[id] = true
	}

	if err := c.eachContentID(func(id object.VersionID) { delete(unused, id) }); err != nil {
		return err
	}
	for id := range unused {
		c.obsolete = append(c.obsolete, record.ContentOf(c.at.Bucket, c.at.Key, id))
	}
	return nil
}

// restoreLag is a lower bound for the time between a write and the restore of a backup that
// contains the write.
const restoreLag = 50 * time.Millisecond

// mayBeRestored reports whether release aa9e205f may have restored the version from a backup.
// Release aa9e205f gave a restored version a new Serial but no content row, and could delete a
// shared content row along with another version.
func mayBeRestored(h *record.ObjectHead) bool {
	return h.Named && !h.Apart || time.UnixMicro(int64(h.Serial)).Sub(h.Modified) > restoreLag
}

// unprovenContent is a version that needs a content row, but may lack the row even if the attribute
// Apart is set.
type unprovenContent struct {
	head    record.ObjectHead
	content []byte
}

// maxCommitDelay exceeds the time between the write of a content row and that of the object's row,
// including clock skew.
const maxCommitDelay = 15 * time.Minute

// lacksContent reports whether a version's content row is missing, or dates from before the version was
// encrypted. A recent plaintext row may be a step of a restore, and the opposite mismatch is a step of
// re-encryption.
func (s Store) lacksContent(h *record.ObjectHead, row *metaapi.Value) bool {
	if row == nil {
		return true
	}
	stored, _, err := record.DecodeContent(row)
	if err != nil || stored.Seal != (record.SealID{}) || h.Seal == stored.Seal {
		return false
	}
	written, _, err := record.ParseVersionsHead(row.Head)
	return err == nil && s.Now().Sub(written) >= maxCommitDelay
}

// proveContent schedules writes of the content rows that unproven versions lack. It keeps a valid
// row that another version with the same content id uses, because that row may have been encrypted
// in the meantime.
func (c *Change) proveContent() error {
	for _, u := range c.unproven {
		if c.scheduled(u.head.Version) != nil {
			continue
		}

		row, err := c.s.Rows.Get(c.ctx, record.ContentOf(c.at.Bucket, c.at.Key, u.head.Version))
		if err != nil && !fault.Is(err, fault.Corrupt) { // a corrupt row is replaced
			return err
		}

		users := 0
		if row.Value != nil && !u.head.Apart {
			err := c.eachContentID(func(id object.VersionID) {
				if id == u.head.Version {
					users++
				}
			})
			if err != nil {
				return err
			}
		}

		if c.s.lacksContent(&u.head, row.Value) || users == 1 { // a row that no other version uses is a leftover
			c.writeContent(&u.head, u.content)
		}
	}
	return nil
}

// RepairContentRow writes the content row of the latest version again, if the version should have that
// row but lacks it. Unlike an Update, it leaves the object's row alone, because a merge relies on that
// row's age. It never fails with Corrupt, because the version does not depend on the row yet.
func (s Store) RepairContentRow(ctx context.Context, at Location, latest *Found) error {
	if !latest.Latest || !latest.Apart || latest.Content == nil {
		return nil
	}

	err := s.rewriteContentRow(ctx, at, latest)
	if fault.Is(err, fault.Corrupt) {
		return fault.Wrap(fault.Unavailable, err, "the current version is readable, but its copy for the version history cannot be repaired")
	}
	return err
}

func (s Store) rewriteContentRow(ctx context.Context, at Location, latest *Found) error {
	key := record.ContentOf(at.Bucket, at.Key, latest.Version)
	row, err := s.Rows.Get(ctx, key)
	corrupt := fault.Is(err, fault.Corrupt)
	if !corrupt && (err != nil || !s.lacksContent(&latest.ObjectHead, row.Value)) {
		return err
	}

	// The row may have been deleted with its version.
	if now, err := s.Latest(ctx, at); err != nil || now == nil || now.Version != latest.Version || now.Seal != latest.Seal {
		return err
	}
	if corrupt { // an update could not read the row
		return s.ContentRow(ctx, at, &latest.ObjectHead, latest.Content)
	}
	_, err = s.Rows.Update(ctx, key, func(current metaapi.Row) (*metaapi.Value, error) {
		if !s.lacksContent(&latest.ObjectHead, current.Value) {
			return current.Value, nil
		}
		return record.NewContent(s.Now(), &latest.ObjectHead, latest.Content), nil
	})
	return err
}

// WithContentRow is like Store.Version, but first writes the version's content row if the version
// has an id and lacks that row.
func (s Store) WithContentRow(ctx context.Context, at Location, name record.VersionName) (*Found, error) {
	f, err := s.Version(ctx, at, name)
	if err != nil || !f.Latest || !f.Named || f.Marker || !mayBeRestored(&f.ObjectHead) {
		return f, err
	}

	_, err = s.Update(ctx, at, func(c *Change) error {
		if c.exists && c.object.Name() == name {
			c.setApart()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s.Version(ctx, at, name)
}

// eachVersion visits all versions of the object, newest first, until visit returns false.
func (c *Change) eachVersion(visit func(*record.ObjectHead) bool) error {
	more := c.exists && visit(c.Latest())
	all := func(list []record.ObjectHead) {
		for i := 0; more && i < len(list); i++ {
			more = visit(&list[i])
		}
	}
	all(c.object.Recent)
	for i := 0; more && i < len(c.older); i++ {
		if err := c.eachPage(c.older[i], func(p *page) { all(p.versions) }); err != nil {
			return err
		}
	}
	return nil
}

// newest returns the newest version that satisfies the given predicate, or nil if no version does.
func (c *Change) newest(matches func(*record.ObjectHead) bool) (found *record.ObjectHead, err error) {
	err = c.eachVersion(func(h *record.ObjectHead) bool {
		if matches(h) {
			found = h
		}
		return found == nil
	})
	return found, err
}

// PageCache caches the content ids on the pages of version histories. Pages are immutable, so a
// cache entry is never stale. PageCache is safe for concurrent use.
type PageCache = lru.Cache[record.PageID, pageIndex]

// pageIndex lists the content ids on a page, or the ids of its child pages.
type pageIndex struct {
	contents []object.VersionID
	pages    []record.PageID
}

// cachedPages is the capacity of a PageCache. A full cache covers about 400,000 versions in 8 MiB.
const cachedPages = 8192

// NewPageCache returns an empty cache.
func NewPageCache() *PageCache {
	cache, _ := lru.New[record.PageID, pageIndex](cachedPages) // fails only for a size below 1
	return cache
}

// eachContentID visits the content id of each version, in no particular order.
func (c *Change) eachContentID(visit func(object.VersionID)) error {
	if c.exists {
		visit(c.object.Version)
	}

	for i := range c.object.Recent {
		visit(c.object.Recent[i].Version)
	}
	for level := slices.Concat(c.older...); len(level) > 0; {
		var below, unread []*page
		for _, p := range level {
			index, cached := pageIndex{}, false
			if c.s.Pages != nil && !p.loaded {
				index, cached = c.s.Pages.Get(p.ID)
			}
			if !cached {
				unread = append(unread, p)
			}

			for _, id := range index.contents {
				visit(id)
			}
			for _, id := range index.pages {
				below = append(below, &page{PageRef: record.PageRef{ID: id}})
			}
		}

		for chunk := range slices.Chunk(unread, maxParallel) {
			children, err := c.visitPages(chunk, visit)
			if err != nil {
				return err
			}
			below = append(below, children...)
		}
		level = below
	}
	return nil
}

// visitPages visits the content ids on some pages, and returns their children. It loads copies of the
// pages, so that a long history is never in memory as a whole.
func (c *Change) visitPages(pages []*page, visit func(object.VersionID)) (children []*page, err error) {
	copies := make([]*page, len(pages))
	for i, p := range pages {
		copies[i] = new(*p)
	}

	s := c.s
	s.prepared = nil
	if err := s.load(c.ctx, c.at, copies...); err != nil {
		return nil, err
	}

	for _, p := range copies {
		for _, id := range s.index(p).contents {
			visit(id)
		}
		children = append(children, p.pages...)
	}
	return children, nil
}

// index returns the content ids or child page ids of a loaded history page, and caches the result
// unless the page was changed.
func (s Store) index(p *page) (index pageIndex) {
	for i := range p.versions {
		index.contents = append(index.contents, p.versions[i].Version)
	}
	for _, below := range p.pages {
		index.pages = append(index.pages, below.ID)
	}
	if s.Pages != nil && !p.changed {
		s.Pages.Add(p.ID, index)
	}
	return index
}
