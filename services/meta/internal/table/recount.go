package table

import (
	"bytes"
	"context"
	"math"
	"time"

	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Rest waits after work that took so long, to let requests go first. Its error
// ends the work.
type Rest func(ctx context.Context, took time.Duration) error

const (
	// recountLooks is how many rows are counted between two rests.
	recountLooks = 4096
	// recountGroup is how many sums are corrected in one commit.
	recountGroup = 64
)

// Derived says which sums are meant.
type Derived int

// The sums that the table derives from its rows.
const (
	// Sums are the counters of tables, buckets and partitions.
	Sums Derived = iota
	// Digests are those of slices.
	Digests
	// index is that of items, which goes with Sums.
	index
	// usage is what lives in each segment of the log of bodies, which goes with
	// Digests.
	usage
)

// Recount adds the rows up anew and corrects the sums that are wrong, of which
// it returns the number. Writes go on meanwhile: what is wrong is found in one
// picture of the store, as a difference, and writes change sums by differences
// too. Errors: Corrupt (a row), those of the store, of ctx and of rest.
func (t *Table) Recount(ctx context.Context, what Derived, rest Rest) (corrected int, err error) {
	if corrected, err = t.RecountIn(ctx, t.store.View, what, rest); err != nil {
		return corrected, err
	}
	return corrected, t.Total(ctx, rest)
}

// RecountIn is Recount of what view shows of the store.
func (t *Table) RecountIn(ctx context.Context, view func(func(kv.Reader) error) error, what Derived, rest Rest) (corrected int, err error) {
	if err := t.enter(); err != nil {
		return 0, err
	}
	defer t.leave()
	// Two at once would both correct what one of them has.
	t.recounting.Lock()
	defer t.recounting.Unlock()
	d := *t.division.Load()
	if err := t.flush(ctx); err != nil { // all who write from now on know this division
		return 0, err
	}
	if what != Sums {
		return t.recountPart(ctx, view, what, d, 0, rest)
	}
	// There may be a counter for each bucket and partition: too many to hold at once.
	for part := range countingParts {
		wrong, err := t.recountPart(ctx, view, what, d, byte(part), rest)
		if corrected += wrong; err != nil {
			return corrected, err
		}
	}
	return corrected, t.finishRecount(ctx, d, rest)
}

// countingParts are into how many parts buckets are divided, by the first byte of their
// ids, to be counted one after the other.
const countingParts = 256

func (t *Table) recountPart(ctx context.Context, view func(func(kv.Reader) error) error, what Derived, d record.Division, part byte, rest Rest) (corrected int, err error) {
	n := recount{t: t, what: what, division: d, part: part, sums: map[string]metaapi.Counters{}, usage: map[segment.ID]record.Usage{}}
	err = view(func(r kv.Reader) error {
		if err := n.add(ctx, r, rest); err != nil {
			return err
		}
		if err := n.compare(r); err != nil || what != Sums {
			return err
		}
		return n.compareIndex(ctx, r, rest)
	})
	for at := 0; err == nil && at < len(n.wrong); at += recountGroup {
		group := n.wrong[at:min(at+recountGroup, len(n.wrong))]
		err = t.writer.Update(ctx, func(tx *kv.Tx) error {
			for _, c := range group {
				if err := c.apply(tx); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if len(n.wrong) > 0 {
		t.totals.invalidate() // they are of what was wrong
	}
	return len(n.wrong), err
}

// Uncounted says whether counters are to be refused, until they are added up anew.
func (t *Table) Uncounted(are bool) {
	t.totals.invalidate()
	t.uncounted.Store(are)
}

// recount is what rows add up to in one picture of the store.
type recount struct {
	t        *Table
	what     Derived
	division record.Division
	part     byte                        // of Sums: see countingParts
	sums     map[string]metaapi.Counters // by CounterKey
	usage    map[segment.ID]record.Usage // without End
	digests  [1 << record.SliceBits]record.Digest
	wrong    []correction
}

// iterate walks the keys under a prefix that are to be counted.
func (n *recount) iterate(r kv.Reader, prefix []byte) kv.Iterator {
	if n.what != Sums {
		return r.Iterate(prefix)
	}
	return &partIterator{r.Iterate(prefix), n.part}
}

// partIterator walks the keys of buckets whose ids begin with a byte. All keys begin with
// what they are of, a table and a bucket.
type partIterator struct {
	kv.Iterator
	part byte
}

func (i *partIterator) Next() bool {
	for more := i.Iterator.Next(); more; {
		switch key := i.Key(); {
		case key[2] == i.part:
			return true
		case key[2] < i.part:
			more = i.Seek([]byte{key[0], key[1], i.part})
		case key[1] == math.MaxUint8:
			return false
		default:
			more = i.Seek([]byte{key[0], key[1] + 1, i.part})
		}
	}
	return false
}

// correction is what is to be added to one sum.
type correction struct {
	key    []byte
	sum    metaapi.Counters
	digest record.Digest
	items  metaapi.ItemCounters
	usage  record.Usage
	stored bool // usage: whether anything was
	what   Derived
}

func (c *correction) apply(tx *kv.Tx) error {
	switch c.what {
	case index:
		return addItems(tx, c.key, c.items)
	case usage:
		return c.applyUsage(tx)
	case Digests:
		d, err := get(tx.Sums(), c.key, record.DecodeDigest)
		tx.Set(c.key, record.EncodeDigest(d.Plus(c.digest)))
		return err
	}
	s, err := get(tx.Sums(), c.key, record.DecodeCounters)
	tx.Set(c.key, record.EncodeCounters(metaapi.Counters{Count: s.Count + c.sum.Count, Bytes: s.Bytes + c.sum.Bytes}))
	return err
}

// applyUsage leaves a segment alone that was given up since.
func (c *correction) applyUsage(tx *kv.Tx) error {
	b, found, err := tx.Sums().Get(c.key)
	if err != nil || c.stored && !found {
		return err
	}
	var u record.Usage
	if found {
		if u, err = record.DecodeUsage(b); err != nil {
			return err
		}
	}
	u.LiveBytes += c.usage.LiveBytes
	u.LiveBodies += c.usage.LiveBodies
	tx.Set(c.key, record.EncodeUsage(u))
	return nil
}

// eachRow decodes and visits the rows under a prefix that are to be counted.
func (n *recount) eachRow(ctx context.Context, r kv.Reader, prefix []byte, rest Rest, visit func(rk []byte, key metaapi.RowKey, row *record.Row) error) error {
	return each(ctx, n.iterate(r, prefix), recountLooks, rest, func(it kv.Iterator) error {
		key, err := record.ParseRowKey(it.Key())
		if err != nil {
			return err
		}
		row, err := valueAt(it, record.Decode)
		if err != nil {
			return err
		}
		return visit(it.Key(), key, row)
	})
}

// add adds up all rows.
func (n *recount) add(ctx context.Context, r kv.Reader, rest Rest) error {
	return n.eachRow(ctx, r, record.RowPrefix(), rest, func(rk []byte, key metaapi.RowKey, row *record.Row) error {
		slice := record.Slice(key.Bucket, key.Key)
		switch {
		case n.what == Digests:
			n.digests[slice] = n.digests[slice].Plus(record.DigestOf(rk, row.Tag))
			if row.BodyApart() {
				u := n.usage[row.Place.Segment]
				u.LiveBytes += row.Place.RecordBytes()
				u.LiveBodies++
				n.usage[row.Place.Segment] = u
			}
		case row.Value != nil:
			past, err := pastOf(&key, row)
			if err != nil {
				return err
			}
			n.count(&key, key.Table, slice, metaapi.Counters{Count: row.Value.Count, Bytes: row.Value.Bytes})
			n.count(&key, metaapi.Versions, slice, past)
		}
		return nil
	})
}

// count adds what a row adds to the counters of a table.
func (n *recount) count(key *metaapi.RowKey, of metaapi.Table, slice uint16, c metaapi.Counters) {
	if c != (metaapi.Counters{}) {
		k := string(record.CounterKey(of, key.Bucket, n.division.Name(slice, n.division.Bits)))
		n.sums[k] = n.sums[k].Plus(c)
	}
}

// compare finds what is wrong.
func (n *recount) compare(r kv.Reader) error {
	if n.what == Digests {
		for slice, want := range n.digests {
			key := record.DigestKey(uint16(slice))
			have, err := get(r, key, record.DecodeDigest)
			if err != nil {
				return err
			}
			if have != want {
				n.wrong = append(n.wrong, correction{key: key, digest: want.Minus(have), what: Digests})
			}
		}
		return n.compareUsage(r)
	}
	it := n.iterate(r, record.CounterPrefix())
	defer it.Close()
	for it.Next() {
		_, name, err := record.ParseCounterKey(it.Key())
		if err != nil {
			return err
		}
		if !n.division.Has(name, n.division.Bits) {
			continue // of before a split
		}
		have, err := valueAt(it, record.DecodeCounters)
		if err != nil {
			return err
		}
		n.expect(bytes.Clone(it.Key()), have)
	}
	for key := range n.sums { // of which nothing is stored
		n.expect([]byte(key), metaapi.Counters{})
	}
	return it.Err()
}

// compareUsage finds what is wrong of segments.
func (n *recount) compareUsage(r kv.Reader) error {
	stored, err := journal.UsageIn(r)
	if err != nil {
		return err
	}
	for id, have := range stored {
		n.expectUsage(id, have, true)
	}
	for id := range n.usage {
		n.expectUsage(id, record.Usage{}, false)
	}
	return nil
}

func (n *recount) expectUsage(id segment.ID, have record.Usage, stored bool) {
	want := n.usage[id]
	delete(n.usage, id)
	diff := record.Usage{LiveBytes: want.LiveBytes - have.LiveBytes, LiveBodies: want.LiveBodies - have.LiveBodies}
	if diff != (record.Usage{}) {
		n.wrong = append(n.wrong, correction{key: record.UsageKey(id), usage: diff, stored: stored, what: usage})
	}
}

// expect compares the counters under key with what was added up.
func (n *recount) expect(key []byte, have metaapi.Counters) {
	want := n.sums[string(key)]
	delete(n.sums, string(key))
	if have != want {
		diff := metaapi.Counters{Count: want.Count - have.Count, Bytes: want.Bytes - have.Bytes}
		n.wrong = append(n.wrong, correction{key: key, sum: diff, what: Sums})
	}
}

// compareIndex goes through items and index side by side, which are in the same
// order, and finds where they differ.
func (n *recount) compareIndex(ctx context.Context, r kv.Reader, rest Rest) error {
	stored := n.iterate(r, record.AllItems())
	defer stored.Close()
	more := stored.Next()
	check := func(key []byte, want metaapi.ItemCounters) error {
		for ; more && (key == nil || bytes.Compare(stored.Key(), key) <= 0); more = stored.Next() {
			have, err := valueAt(stored, record.DecodeItems)
			if err != nil {
				return err
			}
			if bytes.Equal(stored.Key(), key) {
				want = want.Minus(have)
				continue
			}
			n.correct(bytes.Clone(stored.Key()), metaapi.ItemCounters{}.Minus(have))
		}
		n.correct(key, want)
		return stored.Err()
	}
	var at []byte // the key of the index that is being added up
	var sum metaapi.ItemCounters
	err := n.eachRow(ctx, r, record.TablePrefix(metaapi.Items), rest, func(_ []byte, row metaapi.RowKey, held *record.Row) error {
		adds, err := itemCounters(held)
		if err != nil {
			return err
		}
		if key := record.ItemsKey(row.Table, row.Bucket, row.Key); !bytes.Equal(key, at) {
			if at != nil {
				if err := check(at, sum); err != nil {
					return err
				}
			}
			at, sum = key, metaapi.ItemCounters{}
		}
		sum = sum.Plus(adds)
		return nil
	})
	if err != nil {
		return err
	}
	if at != nil {
		if err := check(at, sum); err != nil {
			return err
		}
	}
	return check(nil, metaapi.ItemCounters{})
}

// correct notes what is to be added to a Key's figures.
func (n *recount) correct(key []byte, diff metaapi.ItemCounters) {
	if diff != (metaapi.ItemCounters{}) {
		n.wrong = append(n.wrong, correction{key: key, items: diff, what: index})
	}
}
