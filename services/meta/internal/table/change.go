package table

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/meta/internal/bodies"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/span"
)

// change is one request that may write.
type change struct {
	key   metaapi.RowKey
	row   []byte // its RowKey
	slice uint16
	q     register.Request
	// place of the body that q brings, zero when it was not stored.
	place segment.Location
	// storedAs, unless zero, is a tag under which this replica stores the value of q.
	storedAs register.Tag
}

// apart reports whether the body that a request brings is to be stored apart
// before the request is run: a large one, unless it is already known that the row
// will not be taken. New values of any size are refused when the log has no room.
func (t *Table) apart(ctx context.Context, c *change) (bool, error) {
	v := c.q.Row.Value
	switch {
	case !c.q.Kind.Writes() || v == nil:
		return false, nil
	case len(v.Body) > bodies.MaxBytes:
		return false, fault.New(fault.Invalid, "body of %d bytes is larger than %d", len(v.Body), bodies.MaxBytes)
	case c.q.Carried && t.bodies.RoomFor(len(v.Body)) != nil:
		return t.apartInReserve(ctx, c)
	case len(v.Body) <= record.MaxInlineBody:
		return false, t.checkRoom(c)
	case isNew(c.q.Row.Tag):
		return true, t.checkRoom(c)
	}

	taken, err := t.taken(c)
	if err != nil || !taken {
		return false, err
	}
	return true, t.checkRoom(c)
}

// apartInReserve is apart for a write-back to a full disk. A value that is here already needs no space,
// even if a layout change gives it a new tag.
func (t *Table) apartInReserve(ctx context.Context, c *change) (bool, error) {
	if taken, err := t.taken(c); !taken || err != nil {
		return false, err
	}

	v := c.q.Row.Value
	c.storedAs = t.tagOfSameValue(ctx, c)
	if !c.storedAs.IsZero() {
		return false, t.bodies.AdmitRetag(len(c.row) + len(v.Head) + min(len(v.Body), record.MaxInlineBody))
	}

	large := len(v.Body) > record.MaxInlineBody
	if t.bodies.Borrow(len(c.row) + len(v.Head) + len(v.Body)) {
		return large, nil
	}
	return large, t.checkRoom(c)
}

// tagOfSameValue returns the tag of the stored row if its body is intact and equals that of a request.
// Otherwise it returns zero, and the body is written again.
func (t *Table) tagOfSameValue(ctx context.Context, c *change) register.Tag {
	var row *record.Row
	var body []byte
	err := t.store.View(func(r kv.Reader) (err error) {
		row, err = load(r, c.row)
		if err == nil && row.Value != nil {
			body = slices.Clone(row.Value.Body)
		}
		return err
	})
	if err != nil || row.Value == nil || row.Op != c.q.Row.Op {
		return register.Tag{}
	}

	if row.BodyApart() {
		body, err = t.bodies.ReadUncached(ctx, c.row, row.Place, row.BodyBytes)
	}
	if err != nil || !slices.Equal(body, c.q.Row.Value.Body) {
		return register.Tag{}
	}
	return row.Tag
}

// keepBodies stores the bodies of requests, all or none, and sets their places.
// settle is to be called once the requests have ended.
func (t *Table) keepBodies(ctx context.Context, changes ...*change) (settle func(), err error) {
	all, bytes := make([]bodies.Body, len(changes)), 0
	for i, c := range changes {
		all[i] = bodies.Body{Row: c.row, Data: c.q.Row.Value.Body}
		bytes += len(all[i].Data)
	}
	_, s := span.Start(ctx, "segment.append")
	s.Int("hangar.bytes", int64(bytes))
	places, err := t.bodies.Append(all)
	if fault.Is(err, fault.StorageFull) && slices.ContainsFunc(changes, mayUseReserve) {
		places, err = t.bodies.AppendUrgent(all) // the other changes have passed checkRoom
	}
	if fault.Is(err, fault.StorageFull) && slices.ContainsFunc(changes, func(c *change) bool { return c.q.Carried }) {
		places, err = t.bodies.AppendBorrowed(all)
	}
	s.End(err)
	for i, at := range places {
		changes[i].place = at
	}
	return func() {
		for _, at := range places {
			t.bodies.Settle(at)
		}
	}, err
}

// isNew guesses whether a row is written for the first time rather than brought
// to where it is missing. A wrong guess costs a look or the space of a body.
func isNew(tag register.Tag) bool { return simtime.Since(time.UnixMicro(tag.Time)) < time.Second }

// taken reports whether the row of an Apply would be taken now: what stands in its
// way does so for ever.
func (t *Table) taken(c *change) (taken bool, err error) {
	err = t.store.View(func(r kv.Reader) error {
		row, err := load(r, c.row)
		if c.q.Chosen && fault.Is(err, fault.Corrupt) {
			taken = true // see change
			return nil
		}
		if err != nil {
			return err
		}
		taken = t.promises.Takes(t.number(c.row), &row.State, t.low(c.slice), c.q)
		return nil
	})
	return taken, err
}

// change runs a request in an update. The row is that whose body the reply still
// lacks, else nil. Runs on the committer's goroutine.
func (t *Table) change(tx *ledger, c change) (reply register.Reply, held *record.Row, err error) {
	low := t.low(c.slice)
	row, err := load(tx, c.row)
	if c.q.Refill && fault.Is(err, fault.Corrupt) {
		// Most old rows are below the low mark. This one cannot be a resurrection: the other replicas
		// still had it after the loss, and no collection of its tombstone starts while a replica has lost it.
		low = register.Tag{}
	}
	if c.q.Chosen && fault.Is(err, fault.Corrupt) {
		// A quorum has accepted this value, so it may replace the lost one. The row's history is lost too:
		// all operations below the value or the low mark count as possibly seen.
		row, err = &record.Row{State: register.State{Floor: c.q.Row.Tag.Max(t.low(c.slice))}}, nil
	}
	if err != nil {
		return reply, nil, err
	}
	before := *row
	reply, what, newLow := t.promises.Handle(t.number(c.row), &row.State, low, c.q)
	switch what {
	case register.Unchanged:
	case register.PromiseOnly:
		tx.Set(c.row, record.Encode(row))
	case register.RowReplaced:
		row.BodyBytes, row.Place = 0, c.place
		if row.Value != nil {
			row.BodyBytes = len(row.Value.Body)
		}
		if !c.storedAs.IsZero() && c.storedAs == before.Tag {
			row.Place = before.Place
		}
		if row.BodyApart() && row.Place == (segment.Location{}) {
			return reply, nil, fault.New(fault.Unavailable, "the row has changed meanwhile: try again")
		}
		if row.Change, err = numbered(tx.Tx, c.key.Table); err != nil {
			return reply, nil, err
		}
		tx.Set(c.row, record.Encode(row))
	case register.Forgotten:
		row.BodyBytes, row.Change = 0, 0
		tx.Delete(c.row)
		t.raiseLow(tx.Tx, t.partition(c.slice), t.division.Load().Bits, newLow)
	default:
		return reply, nil, fault.New(fault.Internal, "unknown change %d of a row", what)
	}
	if what != register.Unchanged {
		listVacant(tx, &c, &before, row)
	}
	if what == register.RowReplaced || what == register.Forgotten {
		if err := t.account(tx, c, &before, row); err != nil {
			return reply, nil, err
		}
	}
	held = finish(&reply, row, c.q.OmitBody)
	return reply, held, nil
}

// account updates the data that is derived from a changed row: listing index, segment usage, K2V
// index, counters and digest.
func (t *Table) account(tx *ledger, c change, before, after *record.Row) error {
	if err := t.updateIndexEntry(tx.Tx, c.key.Table, c.row, before, after); err != nil {
		return err
	}
	if err := t.bodies.Account(tx.Tx, before, after); err != nil {
		return err
	}
	if err := indexed(tx.Tx, &c.key, before, after); err != nil {
		return err
	}
	var diff metaapi.Counters
	if v := before.Value; v != nil {
		diff.Count, diff.Bytes = -v.Count, -v.Bytes
	}
	if v := after.Value; v != nil {
		diff.Count, diff.Bytes = diff.Count+v.Count, diff.Bytes+v.Bytes
	}
	if err := t.count(tx, c, c.key.Table, diff); err != nil {
		return err
	}
	past, err := pastDiff(&c.key, before, after)
	if err == nil {
		err = t.count(tx, c, metaapi.Versions, past)
	}
	if err != nil {
		return err
	}
	key := record.DigestKey(c.slice)
	sum, err := get(tx.Sums(), key, record.DecodeDigest)
	if err != nil {
		return err
	}
	was, is := record.DigestOf(c.row, before.Tag), record.DigestOf(c.row, after.Tag)
	tx.Set(key, record.EncodeDigest(sum.Minus(was).Plus(is)))
	if was.Rows != is.Rows {
		tx.move(totalKey{name: digested}, metaapi.Counters{Count: int64(is.Rows) - int64(was.Rows)})
	}
	return nil
}

// count adds to the counters of a table: since a split to those of two numbers of
// partitions, until one is complete.
func (t *Table) count(tx *ledger, c change, of metaapi.Table, diff metaapi.Counters) error {
	if diff == (metaapi.Counters{}) {
		return nil
	}
	d := t.division.Load()
	for _, bits := range [...]uint8{d.Bits, d.Counted} {
		name := d.Name(c.slice, bits)
		key := record.CounterKey(of, c.key.Bucket, name)
		sum, err := get(tx.Sums(), key, record.DecodeCounters)
		if err != nil {
			return err
		}
		tx.Set(key, record.EncodeCounters(sum.Plus(diff)))
		tx.move(totalKey{of, name}, diff)
		if d.Counted == d.Bits {
			break
		}
	}
	return nil
}

// vacantSince is the time under which a row without a value is listed: that of
// its delete marker or, when nothing was ever written, of its promise.
func vacantSince(r *record.Row) (micros int64, vacant bool) {
	switch {
	case r.Value != nil || r.IsZero():
		return 0, false
	case r.Tag.IsZero():
		return r.Promised.Time, true
	default:
		return r.Tag.Time, true
	}
}

// listVacant keeps the list of rows without a value.
func listVacant(tx *ledger, c *change, before, after *record.Row) {
	was, wasVacant := vacantSince(before)
	is, isVacant := vacantSince(after)
	if was == is && wasVacant == isVacant {
		return
	}
	if wasVacant {
		tx.Delete(record.VacantKey(was, c.row))
		tx.move(totalKey{c.key.Table, vacant}, metaapi.Counters{Count: -1})
	}
	if isVacant {
		tx.Set(record.VacantKey(is, c.row), nil)
		tx.move(totalKey{c.key.Table, vacant}, metaapi.Counters{Count: 1})
	}
}
