package versions

import (
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Change is one attempt to modify an object's versions within Store.Update. It is not safe for
// concurrent use.
type Change struct {
	s   Store
	ctx context.Context
	at  Location
	// Row is the object's row before the change.
	Row metaapi.Row

	exists bool // the object has at least one version
	object record.Object
	older  [][]*page // working copy of object.Older; flushPages writes it back
	// lacking is the content id of the latest version in Row if that lacks its content, or zero.
	lacking object.VersionID

	// The field `made` is the version that Put or Insert added, and the field `content` is that
	// version's content. The field `altered` is the last version that Alter changed.
	made, altered *record.ObjectHead
	content       []byte
	replicated    bool

	removed  []record.ObjectHead
	merges   GapMerges
	released []object.VersionID // content ids of removed versions: see releaseContent
	unproven []unprovenContent  // see setApart
	obsolete []metaapi.RowKey
	writes   []newRow
	pages    []metaapi.RowKey // keys of the new history pages
}

// newRow is a row with a version's content or with a page of the version history, which must be
// written before the object's row.
type newRow struct {
	key   metaapi.RowKey
	value *metaapi.Value
	page  record.PageID // zero for a content row
}

// read fetches the object's row, and returns a Change for inspecting its versions.
func (s Store) read(ctx context.Context, at Location) (*Change, error) {
	row, err := s.Rows.Get(ctx, at.row())
	if err != nil {
		return nil, err
	}
	return s.begin(ctx, at, row)
}

func (s Store) begin(ctx context.Context, at Location, row metaapi.Row) (c *Change, err error) {
	c = &Change{s: s, ctx: ctx, at: at, Row: row, exists: row.Value != nil}
	if !c.exists {
		return c, nil
	}
	if c.object, err = record.DecodeObject(row.Value); err != nil {
		return nil, err
	}
	if c.object.LacksContent() {
		c.lacking = c.object.Version
	}
	if len(c.object.Older) > 0 {
		c.older = make([][]*page, len(c.object.Older))
		for i, list := range c.object.Older {
			c.older[i] = pagesOf(list)
		}
	}
	return c, nil
}

// Latest returns the latest version, or nil if the object has no versions.
func (c *Change) Latest() *record.ObjectHead {
	if !c.exists {
		return nil
	}
	return &c.object.ObjectHead
}

// Current returns the version that clients see as the object, which is the latest version. It
// returns nil if the latest version is a delete marker or the object has no versions.
func (c *Change) Current() *record.ObjectHead {
	if h := c.Latest(); h != nil && !h.Marker {
		return h
	}
	return nil
}

// Find returns the version with the given id. The caller must not modify the result. Errors:
// ErrNoSuchVersion.
func (c *Change) Find(n record.VersionName) (*record.ObjectHead, error) {
	h, err := c.find(n)
	if own, ok := n.Unhyphenated(); ok && errors.Is(err, ErrNoSuchVersion) {
		return c.find(own)
	}
	return h, err
}

func (c *Change) find(n record.VersionName) (*record.ObjectHead, error) {
	if h := c.Latest(); h != nil && h.Name() == n {
		return h, nil
	}
	if i := indexOf(c.object.Recent, n); i >= 0 {
		return &c.object.Recent[i], nil
	}

	for _, list := range c.older {
		path, err := c.search(list, n)
		if err != nil {
			return nil, err
		}
		if path != nil {
			leaf := path[len(path)-1]
			return &leaf.versions[indexOf(leaf.versions, n)], nil
		}
	}
	return nil, noSuchVersion(n)
}

func indexOf(all []record.ObjectHead, n record.VersionName) int {
	return slices.IndexFunc(all, func(h record.ObjectHead) bool { return h.Name() == n })
}

// Put adds a version as the object's latest version. A null version replaces the existing null
// version. If head.Apart is set, the caller must already have stored the content with
// Store.ContentRow. Errors: ErrLocked.
func (c *Change) Put(head record.ObjectHead, content []byte) error {
	now := uint64(max(c.s.Now().UnixMicro(), 1))
	head.Serial = now
	if newest := c.Latest(); newest != nil {
		head.Serial = max(head.Serial, newest.Serial+1)
	}
	if head.Serial > now && head.Named && !c.s.Unversioned {
		head.Arrived = now // the serial orders this version, but does not date it
	}
	if !head.Named {
		if _, err := c.Remove(record.VersionName{}, false); err != nil && !errors.Is(err, ErrNoSuchVersion) {
			return err
		}
	}
	c.putLatest(head, content)
	return nil
}

func (c *Change) putLatest(head record.ObjectHead, content []byte) {
	c.demoteLatest()
	c.exists, c.object.ObjectHead, c.object.Content = true, head, content
	c.made, c.content = &head, content
}

// Made reports whether the change adds a version. If the new version replaces a null version,
// Removed lists the replaced version.
func (c *Change) Made() bool { return c.made != nil }

// New returns the added version and its content, or nil if no version was added. The added version
// is the latest version, unless it was replicated from another store.
func (c *Change) New() (*record.ObjectHead, []byte) { return c.made, c.content }

// Altered returns the last version that had its attributes changed, or nil if there is none.
func (c *Change) Altered() *record.ObjectHead { return c.altered }

// Removed returns the versions that the change deletes permanently.
func (c *Change) Removed() []record.ObjectHead { return c.removed }

// Content returns the content of the latest version, encoded as in record.Object. It returns nil if
// the content has not been loaded.
func (c *Change) Content() []byte { return c.object.Content }

// Mark adds a delete marker.
func (c *Change) Mark(named bool) error {
	return c.Put(record.ObjectHead{
		Version: object.NewVersionID(), Modified: c.s.Now().Truncate(time.Millisecond).UTC(),
		Attributes: record.Attributes{Named: named, Marker: true},
	}, nil)
}

// demoteLatest moves the latest version into the version history, and stores the version's content
// in a separate row.
func (c *Change) demoteLatest() {
	if !c.exists {
		return
	}
	c.setApart()
	c.object.Recent = append([]record.ObjectHead{c.object.ObjectHead}, c.object.Recent...)
	c.exists = false
}

// setApart ensures that the latest version's content will be stored in a separate row.
func (c *Change) setApart() {
	h := c.Latest()
	if h == nil || h.Marker {
		return
	}
	mayBeLost := h.Apart && (c.s.Complete == nil || !c.s.Complete())
	switch {
	case c.object.Content != nil && (mayBeLost || mayBeRestored(h)):
		c.unproven = append(c.unproven, unprovenContent{*h, c.object.Content})
	case c.object.Content != nil && !h.Apart:
		c.writeContent(h, c.object.Content)
	}
	h.Apart = true
}

// ContentRow writes the separate content row of a new version that will have the attribute Apart.
func (s Store) ContentRow(ctx context.Context, at Location, h *record.ObjectHead, content []byte) error {
	_, err := s.Rows.Put(ctx, record.ContentOf(at.Bucket, at.Key, h.Version), record.NewContent(s.Now(), h, content))
	return err
}

// DropContentRow deletes the content row of a version that was never committed.
func (s Store) DropContentRow(ctx context.Context, at Location, h *record.ObjectHead) error {
	_, err := s.Rows.Put(ctx, record.ContentOf(at.Bucket, at.Key, h.Version), nil)
	return err
}

// Remove permanently deletes a version and returns its metadata. If the latest version is deleted,
// the next older version becomes the latest. Errors: ErrNoSuchVersion, ErrLocked.
func (c *Change) Remove(n record.VersionName, bypass bool) (record.ObjectHead, error) {
	found, err := c.Find(n)
	if err != nil {
		return record.ObjectHead{}, err
	}

	gone := *found
	if err := checkLock(&gone, c.RetentionTime(gone.Retention), bypass); err != nil {
		return gone, err
	}

	c.removed = append(c.removed, gone)
	if !c.s.Unversioned {
		now := c.s.Now()
		c.addGap(record.Gap{Oldest: gone.HistoryMicros(now), Newest: gone.WrittenMicros(), Deleted: uint64(now.UnixMicro())})
	}
	if gone.Apart || gone.Named && !gone.Marker {
		c.released = append(c.released, gone.Version)
	}
	return gone, c.detach(gone.Name())
}

// detach removes a version from the object's version list, but does not mark the version's content
// row for deletion.
func (c *Change) detach(n record.VersionName) error {
	if c.exists && c.object.Name() == n {
		c.exists, c.object.Content = false, nil
		return c.promote()
	}
	if i := indexOf(c.object.Recent, n); i >= 0 {
		c.object.Recent = slices.Delete(c.object.Recent, i, i+1)
		return nil
	}
	return c.editPage(n, func(leaf *page, i int) { leaf.versions = slices.Delete(leaf.versions, i, i+1) })
}

// Alter lets f change a version's tags, locks and ACL, and the timestamps of these attributes.
// Changes to the attributes that describe the version's identity, order and storage are ignored.
// Errors: ErrNoSuchVersion, and the errors of f.
func (c *Change) Alter(n record.VersionName, f func(*record.Attributes) error) error {
	found, err := c.Find(n)
	if err != nil {
		return err
	}

	now := found.Attributes
	if err := f(&now); err != nil {
		return err
	}

	now.Serial = found.Serial
	now.Named = found.Named
	now.Marker = found.Marker
	now.Apart = found.Apart
	now.Replica, now.Given, now.Arrived = found.Replica, found.Given, found.Arrived
	now.ByArrival = found.ByArrival
	now.Rewind = found.Rewind
	n = found.Name()
	c.altered = new(*found)
	c.altered.Attributes = now
	if found == c.Latest() || indexOf(c.object.Recent, n) >= 0 {
		found.Attributes = now
		return nil
	}
	return c.editPage(n, func(leaf *page, i int) { leaf.versions[i].Attributes = now })
}

// Recast replaces the stored form of a version's content, for example with an encrypted form. The
// version keeps its id, time and attributes. If the content id stays the same, the caller is
// responsible for replacing the content row. Errors: ErrNoSuchVersion.
func (c *Change) Recast(n record.VersionName, head record.ObjectHead, content []byte) error {
	found, err := c.Find(n)
	if err != nil {
		return err
	}

	n = found.Name()
	head.Attributes = found.Attributes
	head.Modified = found.Modified
	if head.Name() != n { // the version id was derived from the old content id
		head.Given = n
	}
	if found.Apart && head.Version != found.Version {
		c.writeContent(&head, content)
		c.released = append(c.released, found.Version)
	}

	if found == c.Latest() {
		c.object.Content = content
	}
	if found == c.Latest() || indexOf(c.object.Recent, n) >= 0 {
		*found = head
		return nil
	}
	return c.editPage(n, func(leaf *page, i int) { leaf.versions[i] = head })
}

// promote makes the newest noncurrent version the object's latest version.
func (c *Change) promote() error {
	if err := c.refillRecent(); err != nil || len(c.object.Recent) == 0 {
		return err
	}
	next := c.object.Recent[0]
	c.object.Recent = slices.Delete(c.object.Recent, 0, 1)
	c.exists, c.object.ObjectHead, c.object.Content = true, next, nil
	return nil
}

// finish writes the content rows and history pages that the object's row will reference, and
// returns the new value of the object's row.
func (c *Change) finish() (*metaapi.Value, error) {
	if err := c.releaseContent(); err != nil || !c.exists {
		return nil, err
	}

	err := c.proveContent()
	if err == nil {
		err = c.loadLatestContent()
	}
	if err != nil {
		return nil, err
	}

	c.flushPages()
	err = each(c.writes, func(w *newRow) error {
		_, err := c.s.Rows.Put(c.ctx, w.key, w.value)
		return err
	})
	if err != nil {
		return nil, err
	}

	c.s.prepared.remember(c.writes)
	return c.object.Value(), nil
}
