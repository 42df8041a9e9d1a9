package metaclient

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/outage"
)

// Index implements metaapi.ItemRows: the figures of a Key are those of that one of its
// old members, of a majority of them, which has most entries, as in Counters.
func (c *Client) Index(ctx context.Context, r metaapi.IndexRange) (page metaapi.IndexPage, err error) {
	if r.Limit < 1 || r.Limit > metaapi.MaxScanLimit {
		return page, fault.New(fault.Invalid, "an index of %d keys", r.Limit)
	}
	low, high, some := halfOpen(r.Prefix, r.From, r.To, r.Reverse)
	if !some {
		return page, nil
	}
	one := c.readOne()
	a, err := admit(ctx)
	if err != nil {
		return page, err
	}
	err = c.askNodes(ctx, (*placement).all, one, &a, func(ctx context.Context, p *placement, nodes []object.NodeID) error {
		m := indexMerge{c: c, p: p, r: &r, one: one, admitted: a.revision}
		page, err = m.page(ctx, nodes, low, high)
		return err
	})
	if out := staleReadOutage(ctx, err); out != nil {
		return c.indexAtHand(ctx, &r, low, high, out)
	}
	return page, err
}

// indexAtHand is listAtHand for an index.
func (c *Client) indexAtHand(ctx context.Context, r *metaapi.IndexRange, low, high string, out *outage.Outage) (page metaapi.IndexPage, err error) {
	err = c.askReachable(ctx, (*placement).all, out, func(ctx context.Context, p *placement, nodes []object.NodeID, a *admitted, partial bool) error {
		m := indexMerge{c: c, p: p, r: r, stale: true, admitted: a.revision}
		if page, err = m.page(ctx, nodes, low, high); err == nil && partial {
			page.More, err = true, partialPageError(len(page.Entries), out)
		}
		return err
	})
	return page, err
}

// indexMerge turns the indexes of several nodes into one.
type indexMerge struct {
	c        *Client
	p        *placement
	r        *metaapi.IndexRange
	one      bool // one replica's word is enough
	stale    bool // the runs are all that can be asked
	admitted uint64
	runs     []*indexRun
}

// indexRun is what one node has of the range, in order.
type indexRun struct {
	node        object.NodeID
	rows        []metaapi.IndexEntry // not yet merged
	sent        int                  // rows received so far
	limit       int                  // rows of the next request
	from, until string               // of the next page
	exhausted   bool
}

// page merges the indexes of the given nodes in the key range [low, high) into one page.
func (m *indexMerge) page(ctx context.Context, nodes []object.NodeID, low, high string) (page metaapi.IndexPage, err error) {
	for _, n := range nodes {
		m.runs = append(m.runs, &indexRun{node: n, from: low, until: high})
	}
	for {
		if err := m.fill(ctx, len(page.Entries)); err != nil {
			return metaapi.IndexPage{}, err
		}
		key, some := m.first()
		if !some {
			return page, nil
		}
		entry := m.take(key)
		if entry.Entries == 0 {
			continue
		}
		if len(page.Entries) == m.r.Limit {
			page.More = true
			return page, nil
		}
		page.Entries = append(page.Entries, entry)
	}
}

// first is the first Key that a run stands at.
func (m *indexMerge) first() (key string, some bool) {
	for _, r := range m.runs {
		if len(r.rows) > 0 && (!some || metaapi.Compare(r.rows[0].Key, "", key, "", m.r.Reverse) < 0) {
			key, some = r.rows[0].Key, true
		}
	}
	return key, some
}

// take moves the runs behind a Key and returns its figures, of which those of
// nodes that are no members of its partition, or are still being filled, are
// none.
func (m *indexMerge) take(key string) metaapi.IndexEntry {
	most := metaapi.IndexEntry{Key: key}
	set := m.p.ring.Sets(layout.OfRow(m.r.Bucket, key, m.p.ring.Bits))[0]
	for _, r := range m.runs {
		if len(r.rows) == 0 || r.rows[0].Key != key {
			continue
		}
		if e := r.rows[0]; set.Has(r.node) && (e.Entries > most.Entries || e.Entries == most.Entries && e.Values > most.Values) {
			most = e
		}
		r.rows = r.rows[1:]
	}
	return most
}

// fill is merge.fill for an index page that has the given number of entries.
func (m *indexMerge) fill(ctx context.Context, found int) error {
	empty := slices.IndexFunc(m.runs, func(r *indexRun) bool { return len(r.rows) == 0 && !r.exhausted })
	if empty < 0 {
		return nil
	}

	m.setLimits(found)
	q := hedgedQuery[*indexRun]{
		c: m.c, p: m.p, parts: (*placement).all, one: m.one, ask: m.fetch,
		node: func(r *indexRun) object.NodeID { return r.node },
	}
	if !m.stale {
		at := *m.runs[empty]
		q.substitute = func(n object.NodeID) *indexRun {
			return &indexRun{node: n, limit: m.rowsWanted(n, 0, found), from: at.from, until: at.until}
		}
	}

	var short, kept []*indexRun
	for _, r := range m.runs {
		if !r.exhausted && r.limit > 0 {
			short = append(short, r)
		} else {
			kept = append(kept, r)
			q.heard = append(q.heard, r.node)
		}
	}

	came, err := q.run(ctx, short)
	m.runs = append(kept, came...)
	return err
}

// setLimits decides how many more rows to fetch for each run.
func (m *indexMerge) setLimits(found int) {
	buffered := make([][]position, len(m.runs))
	for i, r := range m.runs {
		for _, row := range r.rows {
			buffered[i] = append(buffered[i], position{key: row.Key})
		}
	}

	for i, ahead := range entriesReached(buffered, m.r.Reverse) {
		r := m.runs[i]
		r.limit = m.rowsWanted(r.node, r.sent, found+ahead)
	}
}

// rowsWanted returns how many rows to fetch from node n: see demand.
func (m *indexMerge) rowsWanted(n object.NodeID, sent, reached int) int {
	d := demand{share: m.p.shares[m.p.numbers[n]], sent: sent, reached: reached, limit: m.r.Limit}
	return min(d.rows(), m.r.Limit+1, metaapi.MaxScanLimit)
}

// fetch appends a node's next rows to its run.
func (m *indexMerge) fetch(ctx context.Context, r *indexRun) error {
	q := metaapi.IndexRequest{
		Epoch: m.p.epoch(), Admitted: m.admitted, Stale: m.stale, Table: m.r.Table, Bucket: m.r.Bucket,
		From: r.from, Until: r.until, Reverse: m.r.Reverse, Limit: r.limit,
	}
	var reply metaapi.IndexReply
	err := m.c.askPage(ctx, r.node, func(ctx context.Context, _ int) (_ int, err error) {
		reply, err = metarpc.At(m.c.caller, r.node).Index(ctx, &q)
		return 0, err
	})
	if err := unserved(r.node, err, reply.Old, reply.Epoch, reply.Behind); err != nil {
		return err
	}
	r.sent += len(reply.Rows)
	r.rows = slices.Concat(r.rows, reply.Rows)
	r.exhausted = reply.Exhausted
	if n := len(r.rows); n > 0 && m.r.Reverse {
		r.until = r.rows[n-1].Key
	} else if n > 0 {
		r.from = r.rows[n-1].Key + "\x00"
	}
	return nil
}
