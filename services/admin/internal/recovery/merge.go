package recovery

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// pageTimeout ends a page that is still fetching content. The caller then repeats the page.
const pageTimeout = time.Minute

// cursor is the position of a merge. It first dates the forks, then compares the tables, and then checks
// the content of all versions.
type cursor struct {
	// Survey identifies the sources and the layout, which must not change during a merge.
	Survey string `json:"survey"`
	// Sources has an element for each source.
	Sources []sourceState `json:"sources"`
	// Dating is set during the first scan of the rows, which only finds the forks.
	Dating bool `json:"dating,omitempty"`
	// After is the last compared row. Its table is 0 during the check, which has reached Content.
	After   salvage.Key `json:"after"`
	Content string      `json:"content,omitempty"`
	// Skipped is set if a conflict is open, or a version is unreadable. Incomplete is set if given-up
	// nodes are missing.
	Skipped    bool `json:"skipped,omitempty"`
	Incomplete bool `json:"incomplete,omitempty"`
}

// sourceState holds the results of the scans of a source.
type sourceState struct {
	// Common is fork.common.
	Common  int64 `json:"common,omitempty"`
	Damaged bool  `json:"damaged,omitempty"`
}

// merge is the work on one page.
type merge struct {
	*Ops
	adminv2.MergeOrder
	at      cursor
	layout  *catalog.Layout
	sources []salvage.Source
	// readable are the sources with rows that have answered the scan, and scanned has their indexes.
	readable []salvage.Source
	scanned  map[int]bool
	// discarding demands proof for each version of an outdated source, because the store may have lost
	// rows in ways that leave no record, such as a restored snapshot.
	discarding bool

	reviving iolock.Mutex // serializes the creation of buckets
	mu       sync.Mutex   // guards page and the flags of at
	page     adminv2.MergePage
}

// Merge compares a page of the sources with the store, and with q.Apply takes over the missed writes.
// Every page can be repeated. Errors: Invalid; Conflict if the layout or the sources change.
func (o *Ops) Merge(ctx context.Context, q adminv2.MergeOrder) (adminv2.MergePage, error) {
	return o.mergePage(ctx, q, false)
}

func (o *Ops) mergePage(ctx context.Context, q adminv2.MergeOrder, discarding bool) (adminv2.MergePage, error) {
	m, err := o.resumeMerge(ctx, q, discarding)
	if err != nil {
		return adminv2.MergePage{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	progress := o.Loss.Progress()
	done, err := m.step(ctx)
	if err != nil && ctx.Err() != nil && o.Loss.Progress() > progress {
		m.page.Items = slices.DeleteFunc(m.page.Items, skipped) // the repetition reports them
	} else if err != nil || done {
		return m.page, err
	}

	text, err := json.Marshal(m.at)
	m.page.Next = base64.RawURLEncoding.EncodeToString(text)
	return m.page, err
}

func (o *Ops) resumeMerge(ctx context.Context, q adminv2.MergeOrder, discarding bool) (m *merge, err error) {
	if err := cmp.Or(ops.NeedRows(o.Loss.Rows), o.Fresh(ctx)); err != nil {
		return nil, err
	}
	slices.Sort(q.Confirmed)
	m = &merge{Ops: o, MergeOrder: q, layout: o.View().Layout, discarding: discarding, scanned: map[int]bool{}}
	if m.layout == nil || m.layout.Change != nil {
		return nil, fault.New(fault.Conflict, "the layout is not in place yet: run hangar recover again")
	}
	if m.sources, err = o.Loss.Sources(ctx); err != nil {
		return nil, err
	}
	m.sources = slices.DeleteFunc(slices.Clone(m.sources), func(s salvage.Source) bool { return s.State == salvage.InUse })

	found := fingerprint(m.layout.Version, m.layout.Loss, m.sources)
	if q.Cursor == "" {
		m.at = cursor{Survey: found, Sources: make([]sourceState, len(m.sources)), After: salvage.Key{Table: metaapi.Objects}}
		m.at.Dating = slices.ContainsFunc(m.sources, func(s salvage.Source) bool { return s.HasRows && !m.storeHadAll(s) })
		return m, nil
	}

	text, err := base64.RawURLEncoding.DecodeString(q.Cursor)
	if err != nil || json.Unmarshal(text, &m.at) != nil || !slices.Contains(tableOrder, m.at.After.Table) {
		return nil, fault.New(fault.Invalid, "the cursor is malformed")
	}
	if m.at.Survey != found || len(m.at.Sources) != len(m.sources) {
		return nil, fault.New(fault.Conflict, "disks or machines have come or gone during the merge: run hangar recover again")
	}
	return m, nil
}

// step processes one page, and advances the cursor if it succeeds.
func (m *merge) step(ctx context.Context) (done bool, err error) {
	if m.at.After.Table != 0 {
		return false, m.compareRows(ctx)
	}
	if !m.Apply {
		return true, nil
	}

	if len(m.sources) > 0 || m.layout.SuspectsLoss() {
		next, err := m.Loss.RestorePage(ctx, m.at.Content)
		if err != nil {
			return false, err
		}
		if next != "" {
			m.at.Content = next
			return false, nil
		}
	}
	if err := m.finish(ctx); err != nil {
		return true, err
	}
	return true, m.recordUnmerged(ctx)
}

// finish records that nothing is left to get back, if that is so or the operator accepts the rest.
func (m *merge) finish(ctx context.Context) error {
	if (m.at.Skipped || m.at.Incomplete) && !m.AcceptLoss {
		return nil
	}
	if !m.AcceptLoss { // the held jobs would delete by outdated settings, and a source may hold the only newer ones
		unmerged, err := m.ControlUnmerged(ctx)
		if err != nil || unmerged {
			return err
		}
	}

	for _, source := range m.sources {
		if m.settled(source) {
			continue
		}
		if err := source.MarkMerged(ctx); err != nil {
			return err
		}
	}
	if m.layout.Loss == nil {
		return nil
	}
	return layoutWrite.Do(ctx, func() error { return m.Layouts.SetLoss(ctx, m.layout.Version, nil) })
}

// inLoss reports whether a source is one of the nodes of the recorded loss.
func (m *merge) inLoss(s salvage.Source) bool {
	_, listed := cmp.Or(m.layout.Loss, new(catalog.Loss)).Nodes[s.Node.String()]
	return listed
}

// settled reports whether the store is known to have received all acknowledged writes of a source.
func (m *merge) settled(s salvage.Source) bool {
	return s.State == salvage.Merged || s.State == salvage.Outdated && !m.discarding && !m.inLoss(s) && !slices.Contains(m.layout.GivenUp, s.Node)
}

func skipped(item adminv2.MergeItem) bool {
	return item.Action == adminv2.MergeConflict || item.Action == adminv2.MergeUnreadable
}

func (m *merge) report(item adminv2.MergeItem) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.page.Items = append(m.page.Items, item)
	m.at.Skipped = m.at.Skipped || skipped(item)
}

// DiscardOutdated deletes the outdated sources that a block node offers, to make room on its disk. It
// first checks that the store has, or provably has deleted, each of their versions, and that the whole
// store is readable without them.
func (o *Ops) DiscardOutdated(ctx context.Context, host object.NodeID) error {
	o.Fleet.Refresh(ctx, 0)
	sources, err := o.Loss.Sources(ctx)
	if err != nil {
		return err
	}
	sources = slices.DeleteFunc(slices.Clone(sources), func(s salvage.Source) bool { return s.Host.ID != host || s.State != salvage.Outdated })
	atRisk := func() bool { return len(o.View().Layout.GivenUp) > 0 || o.View().Layout.Loss != nil }
	if len(sources) == 0 || atRisk() {
		return nil
	}

	var page adminv2.MergePage
	for more := true; more; more = page.Next != "" {
		page, err = o.mergePage(ctx, adminv2.MergeOrder{Cursor: page.Next}, true)
		if err != nil || len(page.Items) > 0 {
			return err
		}
	}
	if err := o.Loss.ReadAll(ctx); err != nil || atRisk() {
		return err
	}

	for _, source := range sources {
		if err := source.Discard(ctx); err != nil {
			return err
		}
		o.Log.WarnContext(ctx, "deleted a disk's outdated data to make room, after reading every object from the other disks", "dir", source.Path)
	}
	return nil
}
