package table

import (
	"context"
	"strings"

	"hangar.example/hangar.git/services/meta/internal/listindex"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/span"
)

// Scan implements metaapi.Replica. Rows that nobody ever wrote (only promised)
// are not listed: there is nothing to say about them.
func (t *Table) Scan(ctx context.Context, q metaapi.ScanRequest) (metaapi.ScanReply, error) {
	return t.ScanWithout(ctx, q, nil)
}

// ScanWithout is Scan, except that rows in the hidden slices are as good as not
// there. Nil hides nothing.
func (t *Table) ScanWithout(ctx context.Context, q metaapi.ScanRequest, hidden *metaapi.Slices) (reply metaapi.ScanReply, err error) {
	if err := q.Check(); err != nil {
		return reply, err
	}
	if err := t.enter(); err != nil {
		return reply, err
	}
	defer t.leave()
	if err := t.adopt(ctx, q.Epoch); err != nil {
		return reply, err
	}
	ctx, read := span.Start(ctx, "badger.scan")
	defer func() {
		read.Int("hangar.rows", int64(len(reply.Rows)))
		read.End(err)
	}()
	s := scanner{q: q, reply: &reply, hidden: hidden, useIndex: benefitsFromIndex(&q) && !t.listIndexOff.Load() && !t.listIndex.Invalid()}
	err = t.scan(ctx, &s)
	if s.useIndex && fault.Is(err, fault.Corrupt) { // the rows themselves may be whole
		t.listIndex.Invalidate()
		reply = metaapi.ScanReply{}
		s = scanner{q: q, reply: &reply, hidden: hidden}
		err = t.scan(ctx, &s)
	}
	if err == nil {
		t.addBodies(ctx, &s)
	}
	return reply, err
}

// benefitsFromIndex reports whether the listing index can speed up a scan.
func benefitsFromIndex(q *metaapi.ScanRequest) bool {
	if q.Table == metaapi.Items {
		return q.SkipDeleted && q.Key != "" && q.Delimiter == "" && !q.Live && !q.Changes
	}
	return q.Live
}

// scan fills a page.
func (t *Table) scan(ctx context.Context, s *scanner) error {
	return t.store.View(func(r kv.Reader) error {
		if fence, old := t.superseded(s.q.Epoch); old {
			*s.reply = metaapi.ScanReply{Old: true, Epoch: fence}
			return nil
		}
		if s.q.Key != "" && s.q.Delimiter == "" && !s.q.Live {
			return t.scanKey(ctx, r, s)
		}
		return s.run(ctx, r)
	})
}

// addBodies reads the bodies that are kept apart. Those that cannot be read, or
// have moved meanwhile, are left out.
func (t *Table) addBodies(ctx context.Context, s *scanner) {
	for _, b := range s.apart {
		row := &s.reply.Rows[b.row]
		key := metaapi.RowKey{Table: s.q.Table, Bucket: s.q.Bucket, Key: row.Key, Sub: row.Sub}
		if body, err := t.bodies.Read(ctx, record.RowKey(key), b.place, b.bytes); err == nil {
			row.Body = body
		}
	}
}

// scanner fills one page.
type scanner struct {
	q        metaapi.ScanRequest
	reply    *metaapi.ScanReply
	hidden   *metaapi.Slices // nil for none
	useIndex bool            // read the listing index, if there is one
	bytes    int
	heads    []byte // memory that heads are copied to
	apart    []apart
	// keyPrefix is the length of a stored key up to its Sub, if all rows have the same Key. Otherwise it is 0.
	keyPrefix int
}

// apart is the body that a row of the page still lacks.
type apart struct {
	row, bytes int
	place      segment.Location
}

// checkEvery is how many rows are passed between looks at the context.
const checkEvery = 512

// passedAtOnce is how many deleted rows in a row are left out of a page at most. The next
// one ends it, so that each page comes to an end soon.
const passedAtOnce = 16 << 10

func (s *scanner) run(ctx context.Context, r kv.Reader) error {
	q := &s.q
	prefix := record.ScanPrefix(q.Table, q.Bucket, q.Prefix)
	if q.Key != "" {
		prefix = record.KeyPrefix(q.Table, q.Bucket, q.Key)
	}
	it, err := s.rows(r, prefix)
	if err != nil {
		return err
	}
	defer it.Close()
	passed := 0
	more := it.Seek(record.RowKey(metaapi.RowKey{Table: q.Table, Bucket: q.Bucket, Key: q.FromKey, Sub: q.FromSub}))
	for n := 1; more; n++ {
		if n%checkEvery == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		row, known, err := s.row(it)
		if err != nil {
			return err
		}
		if passed++; !known || q.Live && row.Deleted && passed < passedAtOnce {
			more = it.Next()
			continue
		}
		folded, isFolded := s.fold(&row)
		if !s.room(&row, 0) {
			return nil
		}
		if q.Live && row.Deleted {
			s.appendRow(&row)
			return nil
		}
		passed = 0
		s.appendRow(&row)
		if !isFolded {
			more = it.Next()
			continue
		}
		next, ok := metaapi.After(folded)
		more = ok && it.Seek(record.ScanPrefix(q.Table, q.Bucket, next))
	}
	s.reply.Exhausted = true
	return it.Err()
}

// rows are where what is listed stands: in the listing index or, while that is being filled and
// where deleted rows are wanted too, with all others.
func (s *scanner) rows(r kv.Reader, prefix []byte) (kv.Iterator, error) {
	if s.useIndex {
		lists := []record.List{record.Shown}
		if s.q.Table == metaapi.Objects && !s.q.Current {
			lists = append(lists, record.Hidden)
		}
		if it, complete, err := listindex.Iterate(r, prefix, lists...); err != nil || complete {
			return it, err
		}
	}
	return r.Iterate(prefix), nil
}

// room takes a row's place in the page, if it has one, with so many bytes of body.
func (s *scanner) room(row *metaapi.ScanRow, body int) bool {
	size := len(row.Key) + len(row.Sub) + len(row.Head) + body
	if n := len(s.reply.Rows); n == s.q.Limit || n > 0 && s.bytes+size > s.q.MaxBytes {
		return false
	}
	s.bytes += size
	return true
}

// A page starts with room for firstRows rows, and grows by the factor rowGrowth. Its memory thus
// follows the result, and a full page is copied only twice.
const firstRows, rowGrowth = 16, 8

// expectedRows returns the capacity that the page has after its next row.
func (s *scanner) expectedRows() int {
	rows := s.reply.Rows
	if len(rows) < cap(rows) {
		return cap(rows)
	}
	if grown := max(firstRows, rowGrowth*len(rows)); 2*grown < s.q.Limit {
		return grown
	}
	return s.q.Limit
}

func (s *scanner) appendRow(row *metaapi.ScanRow) {
	rows := s.reply.Rows
	if len(rows) == cap(rows) {
		rows = append(make([]metaapi.ScanRow, 0, s.expectedRows()), rows...)
	}
	s.reply.Rows = append(rows, *row)
}

// scanKey fills a page of rows of one Key.
func (t *Table) scanKey(ctx context.Context, r kv.Reader, s *scanner) (err error) {
	q := &s.q
	if !strings.HasPrefix(q.Key, q.Prefix) || q.FromKey > q.Key {
		s.reply.Exhausted = true
		return nil
	}
	if q.FromKey < q.Key {
		q.FromSub = ""
	}
	if q.Changes {
		s.reply.Incarnation = t.incarnation
		if s.reply.Last, err = get(r, record.NumberKey(), record.DecodeNumber); err != nil {
			return err
		}
		if q.Incarnation != t.incarnation {
			q.After = 0
		}
		if q.After > 0 {
			subs, few, err := changed(ctx, r, q)
			if err != nil {
				return err
			}
			if few {
				return s.lookUp(r, subs)
			}
		}
	}
	name := metaapi.RowKey{Table: q.Table, Bucket: q.Bucket, Key: q.Key, Sub: q.FromSub}
	w := walk{low: record.RowKey(name), reverse: q.Reverse}
	if name.Sub = q.UntilSub; name.Sub != "" {
		w.high = record.RowKey(name)
	}
	prefix := record.KeyPrefix(q.Table, q.Bucket, q.Key)
	s.keyPrefix = len(prefix)
	if s.useIndex {
		finder, indexed, err := listindex.FindItems(r, prefix)
		if err != nil {
			return err
		}
		if indexed {
			defer finder.Close()
			r = liveItemReader{r, finder}
		}
	}
	s.reply.Exhausted, err = w.run(ctx, r, prefix, func(it kv.Iterator) (bool, error) {
		b, err := it.Value()
		if err != nil {
			return false, err
		}
		return s.add(it.Key(), b)
	})
	return err
}

// lookUp fills a page of some rows.
func (s *scanner) lookUp(r kv.Reader, subs []string) error {
	for _, sub := range subs {
		key := record.RowKey(metaapi.RowKey{Table: s.q.Table, Bucket: s.q.Bucket, Key: s.q.Key, Sub: sub})
		b, found, err := r.Get(key)
		if err != nil {
			return err
		}
		if !found {
			return fault.New(fault.Corrupt, "a change is listed of a row that is not there")
		}
		if more, err := s.add(key, b); err != nil || !more {
			return err
		}
	}
	s.reply.Exhausted = true
	return nil
}

// add adds a row to the page if it is to be in it, and reports whether there was
// room.
func (s *scanner) add(key, value []byte) (more bool, err error) {
	row, known, err := s.parse(key, value)
	if err != nil || !known || s.q.Changes && row.Change <= s.q.After {
		return true, err
	}
	missing, err := s.body(&row, value)
	if err != nil {
		return true, err
	}
	if !s.room(&row, len(row.Body)+missing.bytes) {
		return false, nil
	}
	if missing.bytes > 0 {
		missing.row = len(s.reply.Rows)
		s.apart = append(s.apart, missing)
	}
	s.appendRow(&row)
	return true, nil
}

// body adds the body to a row if it is short enough to come along, or says where
// it is.
func (s *scanner) body(row *metaapi.ScanRow, value []byte) (missing apart, err error) {
	if s.q.BodyBytes == 0 || row.Deleted {
		return missing, nil
	}
	body, err := record.DecodeBody(value)
	switch {
	case err != nil || body.Bytes > s.q.BodyBytes:
	case body.Bytes > record.MaxInlineBody:
		missing.place, missing.bytes = body.Place, body.Bytes
	default:
		row.Body = clone(body.Inline)
	}
	return missing, err
}

// row reads the row that the iterator stands at; unknown when it was never
// written, or is hidden.
func (s *scanner) row(it kv.Iterator) (row metaapi.ScanRow, known bool, err error) {
	b, err := it.Value()
	if err != nil {
		return row, false, err
	}
	return s.parse(it.Key(), b)
}

// parse is row for a key and value.
func (s *scanner) parse(key, value []byte) (row metaapi.ScanRow, known bool, err error) {
	peek, err := record.DecodePeek(value)
	if err != nil || peek.Tag.IsZero() {
		return row, false, err
	}
	peek.Live = peek.Live && !(s.q.Current && metaapi.Hides(s.q.Table, peek.Head))
	row = metaapi.ScanRow{Tag: peek.Tag, Deleted: !peek.Live}
	if s.q.Changes {
		row.Change = peek.Change
	}
	if s.keyPrefix > 0 {
		row.Key, row.Sub = s.q.Key, string(key[s.keyPrefix:])
	} else if row.Key, row.Sub, err = record.ParseNames(key); err != nil {
		return row, false, err
	}
	if s.hidden != nil && s.hidden.Has(record.Slice(s.q.Bucket, row.Key)) {
		return row, false, nil
	}
	if peek.Live {
		row.Head = s.keep(peek.Head)
	}
	return row, true, nil
}

// fold flags a row that witnesses a common prefix and returns the prefix.
func (s *scanner) fold(row *metaapi.ScanRow) (prefix string, folded bool) {
	if row.Deleted {
		return "", false
	}
	prefix, row.Folded = metaapi.CommonPrefix(row.Key, s.q.Prefix, s.q.Delimiter)
	if row.Folded {
		row.Head = nil // every node may send a row for this prefix, and no release reads its head
	}
	return prefix, row.Folded
}

// headsChunk is the most memory that is allocated at once for several heads.
const headsChunk = 64 << 10

// keep copies a head out of the store's memory.
func (s *scanner) keep(head []byte) []byte {
	if len(head) > cap(s.heads)-len(s.heads) {
		expected := len(head) * (s.expectedRows() - len(s.reply.Rows) + 1)
		s.heads = make([]byte, 0, max(min(expected, headsChunk), len(head)))
	}
	start := len(s.heads)
	s.heads = append(s.heads, head...)
	return s.heads[start:len(s.heads):len(s.heads)]
}

// Counters implements metaapi.Replica.
func (t *Table) Counters(ctx context.Context, table metaapi.Table, b object.BucketID) (sums metaapi.PartitionCounters, err error) {
	if err := t.enter(); err != nil {
		return nil, err
	}
	defer t.leave()
	if t.uncounted.Load() {
		return nil, fault.New(fault.Unavailable, "rows are being recounted, because some were lost")
	}
	if b.IsZero() {
		return t.allCounters(ctx, table)
	}
	d := t.division.Load()
	err = t.store.View(func(r kv.Reader) error {
		if used, err := hasCounters(r, table, b); err != nil || !used {
			return err
		}
		for p := range layout.Partition(1) << d.Counted {
			if err := ctx.Err(); err != nil {
				return err
			}
			// One look-up each: a walk would pass every version that a busy
			// counter left behind.
			name := p.Name(d.Counted, d.Born)
			c, err := get(r, record.CounterKey(table, b, uint16(name)), record.DecodeCounters)
			if err != nil {
				return err
			}
			if c != (metaapi.Counters{}) {
				sums = append(sums, metaapi.PartitionCounter{Partition: name, Counters: c})
			}
		}
		return nil
	})
	return sums, err
}

// hasCounters reports whether a bucket has ever had rows in a table. Most use few of the tables.
func hasCounters(r kv.Reader, table metaapi.Table, b object.BucketID) (bool, error) {
	it := r.Iterate(record.BucketCounterPrefix(table, b))
	defer it.Close()
	found := it.Next()
	return found, it.Err()
}
