package metaclient

import (
	"context"
	"slices"
	"sync"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Scan implements metaapi.Rows.
func (c *Client) Scan(ctx context.Context, r metaapi.Range) (page metaapi.Page, err error) {
	if r.Limit < 1 || r.Limit > metaapi.MaxScanLimit {
		return metaapi.Page{}, fault.New(fault.Invalid, "a scan of %d entries", r.Limit)
	}
	fromKey, fromSub, ok := r.Start()
	if !ok {
		return metaapi.Page{}, nil
	}
	return c.list(ctx, &listing{Range: r, live: true}, fromKey, fromSub)
}

// maxKeyPage is about how many bytes of heads a page of one Key has at most:
// items have their values there.
const maxKeyPage = 4 << 20

// maxItemRepairs ends a page of K2V items after about that many rows on which the replicas differ. Each
// costs a read and a write within the timeout of the page, and a new replica lacks every tombstone.
const maxItemRepairs = 64

// maxBodyAlong is the longest body that comes along with a row of one Key. Longer
// ones are sooner read on their own, all at once, than page by page.
const maxBodyAlong = 4 << 10

// ScanKey implements metaapi.ItemRows.
func (c *Client) ScanKey(ctx context.Context, r metaapi.KeyRange) (metaapi.Page, error) {
	if r.Limit < 1 || r.Limit > metaapi.MaxScanLimit || r.Key == "" {
		return metaapi.Page{}, fault.New(fault.Invalid, "a scan of %d entries of the key %q", r.Limit, r.Key)
	}
	low, high, some := halfOpen(r.Prefix, r.From, r.To, r.Reverse)
	if !some {
		return metaapi.Page{}, nil
	}
	l := &listing{
		Range:    metaapi.Range{Table: r.Table, Bucket: r.Bucket, Key: r.Key, Limit: r.Limit},
		untilSub: high, reverse: r.Reverse, bodies: r.Bodies, maxBytes: maxKeyPage,
		maySkipDeleted: r.SkipDeleted && r.Table == metaapi.Items,
	}
	return c.list(ctx, l, r.Key, low)
}

// listing is what a merge lists: a Range or, of one Key, part of its rows.
type listing struct {
	metaapi.Range
	// untilSub, unless empty, is the first Sub that is not listed any more.
	untilSub string
	reverse  bool
	// live asks for what is not deleted only.
	live bool
	// maySkipDeleted allows the omission of deleted K2V items.
	maySkipDeleted bool
	// changes asks for what changed only, where the nodes know that.
	changes bool
	// bodies asks one node for small bodies too.
	bodies bool
	// maxBytes is about how many bytes of heads and bodies a page has; 0: any
	// number.
	maxBytes int
}

// parts are the partitions that have what is listed.
func (l *listing) parts() func(*placement) []layout.Partition {
	if l.Key == "" {
		return (*placement).all
	}
	return func(p *placement) []layout.Partition {
		return []layout.Partition{layout.OfRow(l.Bucket, l.Key, p.ring.Bits)}
	}
}

// list merges what nodes enough have from a position on.
func (c *Client) list(ctx context.Context, l *listing, fromKey, fromSub string) (page metaapi.Page, err error) {
	one := c.readOne()
	a, err := admit(ctx)
	if err != nil {
		return metaapi.Page{}, err
	}
	err = c.askNodes(ctx, l.parts(), one, &a, func(ctx context.Context, p *placement, nodes []object.NodeID) error {
		m := newMerge(c, p, l, nodes, fromKey, fromSub)
		m.one, m.admitted = one, a.revision
		if l.maySkipDeleted {
			page, err = m.pageOfLiveItems(ctx)
		} else {
			page, err = m.page(ctx)
		}
		return err
	})
	if out := staleReadOutage(ctx, err); out != nil {
		return c.listStale(ctx, l, fromKey, fromSub, out)
	}
	return page, err
}

// merge turns the runs of several nodes into one listing.
type merge struct {
	c   *Client
	p   *placement
	r   *listing
	one bool // one replica's word settles a row
	// stale says that the runs are all that can be asked: a row is settled if those that
	// hold its partition agree.
	stale bool
	// skipDeleted lets the nodes omit deleted K2V items: see pageOfLiveItems.
	skipDeleted bool
	// admitted is what requests are admitted by.
	admitted uint64
	runs     []*run
	current  []*run // the runs whose first row is the one being merged
	found    []candidate
	bytes    int // of heads and bodies in found
	repairs  int // rows that were unsettled
	// lastSlot caches the replicas of lastKey.
	lastKey  string
	lastSlot *slot
}

// run is what one node holds of the range, in order.
type run struct {
	node             object.NodeID
	rows             []metaapi.ScanRow // not yet merged
	sent             int               // rows received so far
	limit            int               // rows of the next request
	fromKey, fromSub string            // where the next page starts
	untilSub         string            // where it ends, if that is not empty
	exhausted        bool              // there is no next page
	bodies           bool              // the node is asked for bodies too

	// Of a listing of changes: those wanted are behind a number of an incarnation
	// of the node's store. Of the first page: its incarnation, the last number
	// there was, and the lowest that must be listed again, 0 for none.
	incarnation, after uint64
	began              bool
	now, last, again   uint64
}

// candidate is an entry that stands, or that a read has yet to confirm.
type candidate struct {
	metaapi.Entry
	unsettled bool
	// reports are what the nodes said of an unsettled row in a listing of changes.
	reports []report
}

// report is what one node said of a row.
type report struct {
	run    *run
	tag    register.Tag
	change uint64
}

func newMerge(c *Client, p *placement, r *listing, nodes []object.NodeID, fromKey, fromSub string) *merge {
	m := &merge{c: c, p: p, r: r}
	for _, n := range nodes {
		m.runs = append(m.runs, &run{node: n, fromKey: fromKey, fromSub: fromSub, untilSub: r.untilSub})
	}
	if r.bodies { // one node is enough, best a near one
		asked := max(0, slices.IndexFunc(nodes, func(n object.NodeID) bool { return p.near[n] }))
		m.runs[asked].bodies = true
	}
	return m
}

// full reports whether there are entries enough for a page, and one more.
func (m *merge) full() bool {
	n := len(m.found)
	if m.r.Table == metaapi.Items && m.r.maxBytes > 0 && !m.r.changes && min(n, m.repairs) > maxItemRepairs {
		return true
	}
	return n > m.r.Limit || n > 1 && m.r.maxBytes > 0 && m.bytes > m.r.maxBytes
}

// page merges until there is one entry more than a page has, or no more.
func (m *merge) page(ctx context.Context) (metaapi.Page, error) {
	for {
		end, err := m.collect(ctx)
		if err != nil {
			return metaapi.Page{}, err
		}
		if err := m.settle(ctx); err != nil {
			return metaapi.Page{}, err
		}
		if end || m.full() {
			break
		}
	}
	page := metaapi.Page{More: m.full()}
	n := min(len(m.found), m.r.Limit)
	if page.More {
		n = min(len(m.found)-1, m.r.Limit)
	}
	page.Entries = make([]metaapi.Entry, n)
	for i := range page.Entries {
		page.Entries[i] = m.found[i].Entry
	}
	return page, nil
}

// collect takes the lowest position of all runs, again and again, until there
// are candidates enough or all runs have ended. Since every run stands at or
// behind that position, none can add to it later.
func (m *merge) collect(ctx context.Context) (end bool, err error) {
	for !m.full() {
		if err := m.fill(ctx); err != nil {
			return false, err
		}
		low := m.lowest()
		if low == nil {
			return true, nil
		}
		key, sub := low.Key, low.Sub
		prefix, folds := metaapi.CommonPrefix(key, m.r.Prefix, m.r.Delimiter)
		row, settled := m.judge(key)
		switch {
		case row == nil || row.Deleted && m.r.live && !m.shown():
			m.pass(key, sub)
		case folds:
			live := !row.Deleted
			if !settled {
				if live, err = m.live(ctx, key, sub); err != nil {
					return false, err
				}
			}
			if !live {
				m.pass(key, sub)
				break
			}
			m.found = append(m.found, candidate{Entry: metaapi.Entry{Key: prefix, Prefix: true}})
			m.passPrefix(prefix)
		default:
			settled = settled || m.skipDeleted && !m.hasLiveItem()
			if !settled {
				m.repairs++
			}
			if !settled || !row.Deleted {
				e := metaapi.Entry{Key: key, Sub: sub, Head: row.Head, Body: m.body(row)}
				m.found = append(m.found, candidate{Entry: e, unsettled: !settled, reports: m.reports(settled)})
				m.bytes += len(e.Head) + len(e.Body)
			}
			m.pass(key, sub)
		}
	}
	return false, nil
}

// body is that of a row if a run that stands at it has it.
func (m *merge) body(row *metaapi.ScanRow) []byte {
	for _, r := range m.current {
		if r.rows[0].Tag == row.Tag && r.rows[0].Body != nil {
			return r.rows[0].Body
		}
	}
	return nil
}

// reports gathers what may have to be listed again.
func (m *merge) reports(settled bool) (all []report) {
	if settled || !m.r.changes {
		return nil
	}
	for _, r := range m.current {
		all = append(all, report{r, r.rows[0].Tag, r.rows[0].Change})
	}
	return all
}

// lowest returns the next row to merge, or nil if all runs have ended. It sets m.current.
func (m *merge) lowest() (low *metaapi.ScanRow) {
	for _, r := range m.runs {
		if len(r.rows) == 0 {
			continue
		}

		order := -1
		if low != nil {
			order = metaapi.Compare(r.rows[0].Key, r.rows[0].Sub, low.Key, low.Sub, m.r.reverse)
		}
		if order < 0 {
			low = &r.rows[0]
			m.current = m.current[:0]
		}
		if order <= 0 {
			m.current = append(m.current, r)
		}
	}
	return low
}

// judge weighs what the runs that stand at a row say of it, and returns the
// newest; settled means that a quorum of the row's replicas agree on it. Nodes
// that are no members of the row's partition have no say: nil means that there
// were no others.
func (m *merge) judge(key string) (row *metaapi.ScanRow, settled bool) {
	s := m.slotOf(key)
	for _, r := range m.current {
		if s.index(r.node) >= 0 && (row == nil || row.Tag.Less(r.rows[0].Tag)) {
			row = &r.rows[0]
		}
	}
	if row == nil {
		return nil, false
	}
	for i, set := range s.sets {
		agree := 0
		for _, r := range m.current {
			if set.Has(r.node) && r.rows[0].Tag == row.Tag {
				agree++
			}
		}
		wanted := need(i, set, m.one)
		if m.stale {
			wanted = runsIn(set, m.runs) * need(i, set, true)
		}
		if agree < wanted {
			return row, false
		}
	}
	return row, true
}

// slotOf returns the replicas of a key. It hashes the key only once for all its rows, and not at all
// if every partition has the same replicas.
func (m *merge) slotOf(key string) *slot {
	if m.lastSlot == nil || key != m.lastKey && !m.p.uniform() {
		m.lastKey = key
		m.lastSlot = m.p.slot(&metaapi.RowKey{Bucket: m.r.Bucket, Key: key})
	}
	return m.lastSlot
}

// shown reports whether a run stands at a row that it has not as deleted. Without one
// there is nothing to list: a write that was acknowledged is known to one of the runs.
func (m *merge) shown() bool {
	return slices.ContainsFunc(m.current, func(r *run) bool { return !r.rows[0].Deleted })
}

// runsIn counts the runs that come from members of a replica set.
func runsIn(set layout.ReplicaSet, runs []*run) (n int) {
	for _, r := range runs {
		if set.Has(r.node) {
			n++
		}
	}
	return n
}

// pass moves the runs behind a row. A run that folded behind it has left out
// what now must be seen.
func (m *merge) pass(key, sub string) {
	for _, r := range m.current {
		if r.rows[0].Folded {
			r.sent -= len(r.rows) // these rows say nothing about the demand
			r.rows, r.exhausted = nil, false
			r.fromKey, r.fromSub = key, sub+"\x00"
			continue
		}
		r.rows = r.rows[1:]
	}
}

// passPrefix moves the runs behind all rows under a prefix.
func (m *merge) passPrefix(prefix string) {
	behind, ok := metaapi.After(prefix)
	for _, r := range m.runs {
		for len(r.rows) > 0 && (!ok || r.rows[0].Key < behind) {
			r.rows = r.rows[1:]
		}
		switch {
		case !ok:
			r.exhausted = true
		case r.fromKey < behind:
			r.fromKey, r.fromSub = behind, ""
		}
	}
}

// live reads a row at a quorum.
func (m *merge) live(ctx context.Context, key, sub string) (bool, error) {
	row, err := m.read(ctx, key, sub)
	return m.listed(row.Value), err
}

// listed reports whether a row that was read belongs into the listing.
func (m *merge) listed(v *metaapi.Value) bool {
	return v != nil && !(m.r.Current && metaapi.Hides(m.r.Table, v.Head))
}

func (m *merge) read(ctx context.Context, key, sub string) (metaapi.Row, error) {
	return m.c.Get(ctx, metaapi.RowKey{Table: m.r.Table, Bucket: m.r.Bucket, Key: key, Sub: sub})
}

// settleAtOnce is how many rows of a page are read at the same time.
const settleAtOnce = 16

// settle reads the rows on which the nodes differ, which also repairs them,
// and drops those that do not exist.
func (m *merge) settle(ctx context.Context) error {
	if !slices.ContainsFunc(m.found, func(c candidate) bool { return c.unsettled }) {
		return nil
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	rows := make([]metaapi.Row, len(m.found))
	room := make(chan struct{}, settleAtOnce)
	var reading sync.WaitGroup
	for i := range m.found {
		if !m.found[i].unsettled {
			continue
		}
		room <- struct{}{}
		reading.Go(func() {
			defer func() { <-room }()
			row, err := m.read(ctx, m.found[i].Key, m.found[i].Sub)
			if err != nil {
				cancel(err)
			}
			if v := row.Value; v != nil && (!m.r.bodies || len(v.Body) > maxBodyAlong) {
				row.Value = &metaapi.Value{Head: v.Head} // many large ones would be too much
			}
			rows[i] = row
		})
	}
	reading.Wait()
	if err := context.Cause(ctx); err != nil {
		return err
	}
	kept := m.found[:0]
	for i, f := range m.found {
		if f.unsettled {
			for _, said := range f.reports {
				said.run.repeat(&said, rows[i].Tag)
			}
			if !m.listed(rows[i].Value) {
				continue
			}
			f.Head, f.Body, f.unsettled, f.reports = rows[i].Value.Head, rows[i].Value.Body, false, nil
		}
		kept = append(kept, f)
	}
	m.found = kept
	return nil
}

// fill fetches more rows if any run has none left. Other runs that end within the page are
// refilled in the same round trip.
func (m *merge) fill(ctx context.Context) error {
	empty := slices.IndexFunc(m.runs, func(r *run) bool { return len(r.rows) == 0 && !r.exhausted })
	if empty < 0 {
		return nil
	}

	m.setLimits()
	q := hedgedQuery[*run]{
		c: m.c, p: m.p, parts: m.r.parts(), one: m.one, ask: m.fetch,
		node: func(r *run) object.NodeID { return r.node },
	}
	if !m.r.changes && !m.stale && (m.one || !m.skipDeleted) { // else no node can replace another
		at := *m.runs[empty] // only an empty run continues at the position of the merge
		q.substitute = func(n object.NodeID) *run {
			limit := m.rowsWanted(n, 0, 0)
			return &run{node: n, limit: limit, fromKey: at.fromKey, fromSub: at.fromSub, untilSub: at.untilSub, bodies: m.r.bodies}
		}
	}

	var short, kept []*run
	for _, r := range m.runs {
		if r.limit > 0 {
			short = append(short, r)
		} else {
			kept = append(kept, r)
			q.heard = append(q.heard, r.node)
		}
	}

	came, err := q.run(ctx, short)
	m.runs = append(kept, came...)
	m.reserve()
	return err
}

// reserve makes room for the entries that the fetched rows can add to the page.
func (m *merge) reserve() {
	fetched := 0
	for _, r := range m.runs {
		fetched += len(r.rows)
	}
	m.found = slices.Grow(m.found, min(fetched, m.r.Limit+1-len(m.found)))
}

// setLimits decides how many more rows to fetch for each run. A page of one key may be bounded in
// bytes and end at any row, so its runs are refilled only when empty.
func (m *merge) setLimits() {
	buffered := make([][]position, len(m.runs))
	for i, r := range m.runs {
		for _, row := range r.rows {
			entry := position{row.Key, row.Sub}
			if prefix, folds := metaapi.CommonPrefix(row.Key, m.r.Prefix, m.r.Delimiter); folds {
				entry = position{key: prefix}
			}
			buffered[i] = append(buffered[i], entry)
		}
	}

	for i, ahead := range entriesReached(buffered, m.r.reverse) {
		r := m.runs[i]
		r.limit = 0
		if !r.exhausted && (len(r.rows) == 0 || m.r.Key == "") {
			r.limit = m.rowsWanted(r.node, r.sent, ahead)
		}
	}
}

// rowsWanted returns how many rows to fetch from node n, whose rows so far reach the given number of
// entries ahead of the merge.
func (m *merge) rowsWanted(n object.NodeID, sent, ahead int) int {
	d := demand{share: 1, sent: sent, reached: len(m.found) + ahead, limit: m.r.Limit}
	if m.r.Key == "" {
		d.share = m.p.shares[m.p.numbers[n]]
	}
	return d.rows()
}

// fetch appends a node's next rows to its run.
func (m *merge) fetch(ctx context.Context, r *run) error {
	q := metaapi.ScanRequest{
		Epoch: m.p.epoch(), Admitted: m.admitted, Stale: m.stale, Table: m.r.Table, Bucket: m.r.Bucket,
		Prefix: m.r.Prefix, Key: m.r.Key, Delimiter: m.r.Delimiter,
		FromKey: r.fromKey, FromSub: r.fromSub, UntilSub: r.untilSub, Reverse: m.r.reverse,
		Live: m.r.live, Current: m.r.Current, Changes: m.r.changes, Incarnation: r.incarnation, After: r.after,
		Limit: r.limit, SkipDeleted: m.skipDeleted,
	}
	if r.bodies {
		q.BodyBytes = maxBodyAlong
	}
	reply, err := m.c.scanAt(ctx, r.node, &q)
	if err := unserved(r.node, err, reply.Old, reply.Epoch, reply.Behind); err != nil {
		return err
	}
	if r.began && reply.Incarnation != r.now {
		return &lostNode{r.node, fault.New(fault.Unavailable, "the node's store was replaced meanwhile")}
	}
	if !r.began {
		r.began, r.now, r.last = true, reply.Incarnation, reply.Last
	}
	r.sent += len(reply.Rows)
	if len(r.rows) > 0 {
		reply.Rows = slices.Concat(r.rows, reply.Rows)
	}
	r.rows, r.exhausted = reply.Rows, reply.Exhausted
	if len(r.rows) > 0 {
		r.setNext(m.r)
	}
	return nil
}

// repeat has a change listed again the next time that a read which found a row
// under a lower tag did not account for.
func (r *run) repeat(said *report, found register.Tag) {
	if found.Less(said.tag) && (r.again == 0 || said.change < r.again) {
		r.again = said.change
	}
}

// setNext works out where the page behind r.rows starts.
func (r *run) setNext(q *listing) {
	last := &r.rows[len(r.rows)-1]
	if q.reverse {
		r.untilSub = last.Sub
		r.exhausted = r.exhausted || last.Sub == ""
		return
	}
	r.fromKey, r.fromSub = last.Key, last.Sub+"\x00"
	if !last.Folded {
		return
	}
	if prefix, folds := metaapi.CommonPrefix(last.Key, q.Prefix, q.Delimiter); folds {
		if behind, ok := metaapi.After(prefix); ok {
			r.fromKey, r.fromSub = behind, ""
		} else {
			r.exhausted = true
		}
	}
}
