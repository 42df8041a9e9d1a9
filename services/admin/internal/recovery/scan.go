package recovery

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// rowConcurrency is the number of rows that are merged at the same time.
const rowConcurrency = 8

// tableOrder lists the tables that a merge scans. The final 0 ends the scan.
var tableOrder = []metaapi.Table{metaapi.Objects, metaapi.Items, metaapi.Uploads, 0}

// sourceEntry is a row in the scan of the source with the given index.
type sourceEntry struct {
	salvage.Entry
	source int
}

// compareRows compares the next rows of the sources with the store.
func (m *merge) compareRows(ctx context.Context) error {
	entries, next, err := m.scan(ctx)
	if err != nil {
		return err
	}

	var names []metaapi.RowKey
	byKey := map[metaapi.RowKey][]sourceEntry{}
	for _, e := range entries {
		key := e.Key.Row()
		if byKey[key] == nil {
			names = append(names, key)
		}
		byKey[key] = append(byKey[key], e)
	}

	differing := map[metaapi.RowKey]metaapi.Got{}
	for i, stored := range m.Loss.Rows.GetMany(ctx, names) {
		key := names[i]
		differs := func(e sourceEntry) bool { return e.Op != stored.Op && (e.Live || stored.Value != nil) }
		switch {
		case m.at.Dating:
			m.noteCommonWrites(byKey[key], stored)
		case key.Table == metaapi.Uploads:
			m.reportMissedUpload(byKey[key], stored)
		case stored.Err != nil || slices.ContainsFunc(byKey[key], differs):
			differing[key] = stored
		}
	}
	if err := m.mergeRows(ctx, differing); err != nil {
		return err
	}

	m.page.Compared = len(names)
	m.at.After = next
	if m.at.Dating && next.Table == metaapi.Uploads {
		m.at.Dating = false
		m.at.After = salvage.Key{Table: metaapi.Objects}
	}
	return nil
}

// reportMissedUpload lists an unfinished upload that the store has never received. It is not restored,
// because its client has been told since that it does not exist.
func (m *merge) reportMissedUpload(entries []sourceEntry, stored metaapi.Got) {
	endedOrReceived := func(e sourceEntry) bool { return !e.Live || e.Op.Time <= m.forkOf(e.source).common }
	if stored.Op.IsZero() && !slices.ContainsFunc(entries, endedOrReceived) {
		key := entries[0].Key
		m.report(adminv2.MergeItem{Action: adminv2.MergeOmitted, Reason: adminv2.OmittedUpload, Bucket: m.View().BucketLabel(key.Bucket), Key: string(key.Key)})
	}
}

// mergeRows reads the low marks after the rows, so they cover any tombstone that the rows no longer show.
func (m *merge) mergeRows(ctx context.Context, rows map[metaapi.RowKey]metaapi.Got) error {
	if len(rows) == 0 {
		return nil
	}
	lows, err := m.lowMarks(ctx)
	if err != nil {
		return err
	}

	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(rowConcurrency)
	byName := func(a, b metaapi.RowKey) int { return salvage.KeyOf(a).Compare(salvage.KeyOf(b)) }
	for _, key := range slices.SortedFunc(maps.Keys(rows), byName) {
		g.Go(func() error { return m.mergeRow(ctx, key, rows[key], lows) })
	}
	return g.Wait()
}

// scan returns the entries of all sources from the cursor up to the end of the shortest page.
func (m *merge) scan(ctx context.Context) (entries []sourceEntry, next salvage.Key, err error) {
	var ends []salvage.Key
	var intact []salvage.Source
	for i, source := range m.sources {
		if !source.HasRows {
			continue
		}
		page, err := source.Scan(ctx, m.at.After)
		if fault.Is(err, fault.Corrupt) {
			if m.Cursor == "" && !m.settled(source) {
				m.report(adminv2.MergeItem{Action: adminv2.MergeUnreadable, Key: err.Error()})
			}
			m.at.Skipped = m.at.Skipped || !m.settled(source)
			continue
		}
		if err != nil {
			return nil, next, err
		}

		m.readable = append(m.readable, source)
		m.scanned[i] = true
		for _, e := range page.Entries {
			entries = append(entries, sourceEntry{e, i})
		}
		if !page.Damaged {
			intact = append(intact, source)
		} else if !m.settled(source) && !m.at.Sources[i].Damaged {
			m.at.Sources[i].Damaged = true
			m.report(adminv2.MergeItem{Action: adminv2.MergeOmitted, Reason: adminv2.OmittedCorruptRows, Key: source.String()})
		}
		if len(page.Entries) == salvage.PageRows {
			ends = append(ends, page.Entries[salvage.PageRows-1].Key)
		}
	}
	m.at.Incomplete = m.at.Incomplete || !coversLoss(m.layout, intact)

	if len(ends) > 0 {
		next = slices.MinFunc(ends, salvage.Key.Compare)
		entries = slices.DeleteFunc(entries, func(e sourceEntry) bool { return e.Key.Compare(next) > 0 })
	} else {
		next.Table = tableOrder[slices.Index(tableOrder, m.at.After.Table)+1]
	}
	return entries, next, nil
}

// coversLoss reports whether every quorum from before the loss has a member in the store or among the
// sources. Only then is each acknowledged write and deletion known.
func coversLoss(l *catalog.Layout, intact []salvage.Source) bool {
	if l.Loss == nil {
		return true
	}

	missing := maps.Clone(l.Loss.Nodes)
	for _, id := range l.Meta.Nodes { // it came back before the rebuild began
		if !slices.Contains(l.GivenUp, id) {
			delete(missing, id.String())
		}
	}
	for _, source := range intact {
		id := source.Node.String()
		rolledBack := source.State == salvage.Outdated || source.Age.Before(missing[id])
		if !rolledBack {
			delete(missing, id)
		}
	}
	return len(missing) <= l.Loss.Tolerated
}

// lowMarks returns the time of each partition's low mark in the store. A tombstone was on all replicas
// before any collected it, so a majority has either the tombstone or the mark.
func (m *merge) lowMarks(ctx context.Context) ([]int64, error) {
	ring := &m.layout.Meta
	up := m.Fleet.Cached().Up()
	lows := make([]int64, len(ring.Assign))
	answers := make([]int, len(ring.Assign))
	for _, node := range ring.Nodes {
		if !up[node] {
			continue
		}
		adopted, err := nodeapi.AskAdopt(ctx, m.Caller, ops.ServiceMeta, node, ring.Epoch)
		if err != nil {
			return nil, err
		}
		for p, mark := range adopted.Marks {
			var low register.Tag
			if int(p) >= len(lows) || json.Unmarshal(mark, &low) != nil {
				return nil, fault.New(fault.Conflict, "node %s follows another layout: run hangar recover again", node)
			}
			lows[p] = max(lows[p], low.Time)
			answers[p]++
		}
	}

	for p, n := range answers {
		if n < ring.Sets(layout.Partition(p))[0].Majority() {
			return nil, fault.New(fault.Unavailable, "too few metadata nodes answer: run hangar recover again")
		}
	}
	return lows, nil
}
