// Package table is one node's part of the replicated table: it runs the row
// protocol (package register) on an ordered store. It implements
// metaapi.Replica and knows nothing of the network or of other nodes.
//
// Crash story: everything a request changes (record, counters, digest, low
// mark, adopted epoch, list of vacant rows) is one update of the store's
// committer, which is durable before the reply leaves and never there in part.
// A body that is kept apart becomes durable together with that update: see
// packages journal and bodies.
package table

import (
	"context"
	"errors"
	"hash/maphash"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/services/meta/internal/bodies"
	"hangar.example/hangar.git/services/meta/internal/listindex"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/span"
)

// Table holds rows in a store. All methods are safe for concurrent use.
type Table struct {
	store     kv.Store
	writer    *kv.Committer
	bodies    *bodies.Log
	listIndex *listindex.Index   // of the rows that listings show
	vacant    kv.Seen[time.Time] // the newest row without a value
	// division is as it is on stable storage.
	division atomic.Pointer[record.Division]
	// incarnation tells this store from every other that the node had or will
	// have: numbers of changes are its own.
	incarnation uint64

	// adopted is the epoch on stable storage; fence is at least that, raised
	// already when an adoption is on its way there. What is older than fence is
	// refused, which needs no durability; what is newer than adopted has to be
	// adopted first.
	adopted, fence atomic.Uint64
	// lows are the low marks by slice, nil for zero: those of its partition, and of
	// what that was a part of. Like fence they are raised before they are durable,
	// which only refuses more. Only the committer's goroutine stores.
	lows [1 << record.SliceBits]atomic.Pointer[register.Tag]
	// promises are those that are not in the store; see promise.go.
	promises  *register.Promises
	seed      maphash.Seed // numbers the rows for them
	extending iolock.Mutex

	// using is read-held by every call that touches the store, so that Close
	// can wait for them.
	using  iolock.RWMutex
	closed bool // guarded by using

	// listIndexOff makes listings read the rows instead of the listing index.
	listIndexOff atomic.Bool

	totals     totals
	recounting iolock.Mutex // serializes recounts
	// uncounted says that counters are not to be relied on.
	uncounted atomic.Bool
}

var _ metaapi.Replica = (*Table)(nil)

// Open returns the table in store, whose one writer is writer and whose large
// bodies are in log. A new store takes the number of partition bits that the cluster
// was born with for ever; any other is Invalid.
// The writer need not run yet. incarnation is a number that no other store of
// this node ever had, also if it began as a copy of this one.
func Open(store kv.Store, writer *kv.Committer, log *bodies.Log, bits uint8, incarnation uint64) (*Table, error) {
	if bits == 0 || bits > layout.MaxBits {
		return nil, fault.New(fault.Invalid, "%d partition bits", bits)
	}
	t := &Table{store: store, writer: writer, bodies: log, listIndex: listindex.New(store.MaxBatchBytes(), listindex.DefaultSizes), incarnation: incarnation,
		promises: register.NewPromises(0), seed: maphash.MakeSeed(), totals: totals{computing: make(chan struct{}, 1)}}
	t.division.Store(new(record.Undivided(bits)))
	fresh := false
	err := store.View(func(r kv.Reader) error {
		b, found, err := r.Get(record.BitsKey())
		if err != nil {
			return err
		}
		if fresh = !found; fresh {
			return nil
		}
		d, err := record.DecodeDivision(b)
		if err != nil {
			return err
		}
		if d.Born != bits {
			return fault.New(fault.Invalid, "the store belongs to a cluster created with %d partition bits, but this cluster was created with %d", d.Born, bits)
		}
		t.division.Store(&d)
		return t.load(r)
	})
	if err != nil {
		return nil, err
	}
	if fresh {
		var b kv.Batch
		b.Set(record.BitsKey(), record.EncodeDivision(record.Undivided(bits)))
		listindex.Init(&b)
		b.Set(record.MembersKey(), record.EncodeMembers(make([]record.Holding, 1<<bits)))
		if err := store.Commit(&b); err != nil {
			return nil, err
		}
		t.totals.begin(0, false)
		t.totals.end(nil)
	}
	return t, nil
}

// load reads what is kept in memory.
func (t *Table) load(r kv.Reader) error {
	epoch, err := get(r, record.EpochKey(), record.DecodeEpoch)
	if err != nil {
		return err
	}
	t.adopted.Store(epoch)
	t.fence.Store(epoch)
	if err := t.loadPromises(r); err != nil {
		return err
	}
	d := t.division.Load()
	if err := t.loadLows(r, d.Born); err != nil || d.Bits == d.Born {
		return err
	}
	return t.loadLows(r, d.Bits)
}

// Close waits for calls that are under way; later ones fail as Unavailable. It
// closes neither the writer, which must still run, nor the store and the log of
// bodies.
func (t *Table) Close() {
	t.using.Lock()
	defer t.using.Unlock()
	t.closed = true
}

// enter begins a call; leave must follow unless it fails.
func (t *Table) enter() error {
	t.using.RLock()
	if t.closed {
		t.using.RUnlock()
		return fault.New(fault.Unavailable, "the metadata node is stopping")
	}
	return nil
}

func (t *Table) leave() { t.using.RUnlock() }

// updateIfOpen commits an update that changes no counters, unless the table is closed.
func (t *Table) updateIfOpen(ctx context.Context, apply func(*kv.Tx) error) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.leave()
	return t.writer.Update(ctx, apply)
}

// Epoch is the layout epoch that this node has durably adopted.
func (t *Table) Epoch() uint64 { return t.adopted.Load() }

// Writable is nil while rows of any size are taken. While it is not, rows may
// still be deleted.
func (t *Table) Writable() error {
	if err := t.store.Writable(); err != nil {
		return err
	}
	return t.bodies.Writable()
}

// DiskBytes is about how much space the table takes.
func (t *Table) DiskBytes() int64 { return t.store.DiskBytes() + t.bodies.DiskBytes() }

// Handle implements metaapi.Replica.
func (t *Table) Handle(ctx context.Context, key metaapi.RowKey, q register.Request) (register.Reply, error) {
	if err := t.enter(); err != nil {
		return register.Reply{}, err
	}
	defer t.leave()
	return t.handleEntered(ctx, key, q)
}

// handleEntered is Handle for a caller that has called enter. Entering twice could deadlock with Close.
func (t *Table) handleEntered(ctx context.Context, key metaapi.RowKey, q register.Request) (register.Reply, error) {
	if err := checkRow(&key, &q); err != nil {
		return register.Reply{}, err
	}
	if fence, old := t.superseded(q.Epoch); old {
		return register.Reply{Code: register.Old, Epoch: fence}, nil
	}
	// A compaction may move the body between the look-up and the read, but
	// hardly again and again. Every request may be handled twice.
	for range 10 {
		reply, err := t.handle(ctx, key, q)
		if !errors.Is(err, segment.ErrGone) {
			return reply, err
		}
	}
	return register.Reply{}, fault.New(fault.Corrupt, "a row's body is in a segment that is missing")
}

// checkRow refuses what is no row. Errors: Invalid.
func checkRow(key *metaapi.RowKey, q *register.Request) error {
	if key.Key == "" || len(key.Key) > object.MaxKeyBytes || len(key.Sub) > object.MaxKeyBytes {
		return fault.New(fault.Invalid, "row of key %d and sub %d bytes", len(key.Key), len(key.Sub))
	}
	if err := checkItem(key, q); err != nil {
		return err
	}
	return checkPast(key, q)
}

// handle is one attempt at Handle. Errors: segment.ErrGone, and Handle's.
func (t *Table) handle(ctx context.Context, key metaapi.RowKey, q register.Request) (reply register.Reply, err error) {
	c := change{key: key, row: record.RowKey(key), slice: record.Slice(key.Bucket, key.Key), q: q}
	var held *record.Row
	if q.Kind == register.Read && q.Epoch == t.adopted.Load() {
		_, s := span.Start(ctx, "badger.get")
		reply, held, err = t.read(t.writer, c)
		s.End(err)
	} else {
		reply, held, err = t.write(ctx, c)
	}
	if err != nil || held == nil {
		return reply, err
	}
	reply.Row.Value.Body, err = t.bodies.Read(ctx, c.row, held.Place, held.BodyBytes)
	return reply, err
}

// write runs a request through the committer. The row is that whose body the
// reply still lacks, else nil.
func (t *Table) write(ctx context.Context, c change) (reply register.Reply, held *record.Row, err error) {
	if err := t.mayPromise(ctx, &c.q); err != nil {
		return reply, nil, err
	}
	apart, err := t.apart(ctx, &c)
	if err != nil {
		return reply, nil, err
	}
	if apart {
		settle, err := t.keepBodies(ctx, &c)
		defer settle()
		if err != nil {
			return reply, nil, err
		}
	}
	err = t.commit(ctx, func(tx *ledger) (err error) {
		reply, held, err = t.update(tx, c)
		return err
	})
	if err != nil {
		return register.Reply{}, nil, err
	}
	if reply.Code != register.Old {
		raise(&t.adopted, c.q.Epoch)
	}
	return reply, held, nil
}

// update is change, once the epoch is checked. Runs on the committer's goroutine.
func (t *Table) update(tx *ledger, c change) (reply register.Reply, held *record.Row, err error) {
	if fence, old := t.superseded(c.q.Epoch); old {
		return register.Reply{Code: register.Old, Epoch: fence}, nil, nil
	}
	t.adoptIn(tx.Tx, c.q.Epoch)
	reply, held, err = t.change(tx, c)
	if err == nil && reply.Code == register.Done && len(c.q.Notes) > 0 {
		reply, err = t.storeNotes(tx, c, reply)
	}
	return reply, held, err
}

// storeNotes stores the outbox records of an accepted write, and returns the write's reply unless one
// of them is refused. Runs on the committer's goroutine.
func (t *Table) storeNotes(tx *ledger, c change, reply register.Reply) (register.Reply, error) {
	for _, n := range metaapi.Noted(c.key, &c.q) {
		stored, _, err := t.change(tx, change{key: n.Key, row: record.RowKey(n.Key), slice: c.slice, q: n.Request})
		if err != nil {
			return register.Reply{}, err
		}
		if stored.Code != register.Done {
			reply = metaapi.NoteRefused(&c.q)
		}
	}
	return reply, nil
}

// adoptIn makes a newer epoch part of the update. Runs on the committer's
// goroutine.
func (t *Table) adoptIn(tx *kv.Tx, epoch uint64) {
	raise(&t.fence, epoch)
	if epoch > t.adopted.Load() {
		tx.Set(record.EpochKey(), record.EncodeEpoch(epoch))
	}
}

// superseded reports whether a request of an epoch comes too late, and the
// epoch it should be of.
func (t *Table) superseded(epoch uint64) (newest uint64, old bool) {
	newest = t.fence.Load()
	return newest, epoch < newest && fenced
}

// adopt returns once epoch, or a newer one, is durably adopted: nothing older
// is served from then on. The caller has called enter.
func (t *Table) adopt(ctx context.Context, epoch uint64) error {
	if epoch <= t.adopted.Load() {
		return nil
	}
	var newest uint64
	err := t.writer.Update(ctx, func(tx *kv.Tx) error {
		newest = max(epoch, t.fence.Load())
		t.adoptIn(tx, newest)
		return nil
	})
	if err == nil {
		raise(&t.adopted, newest)
	}
	return err
}

// raise makes a at least v.
func raise(a *atomic.Uint64, v uint64) {
	for old := a.Load(); old < v && !a.CompareAndSwap(old, v); old = a.Load() {
		continue
	}
}

// read answers a Read by what r has. The epoch is checked after that was looked
// up, so that no newer epoch was adopted before it. The row is that whose body the
// reply still lacks, else nil.
func (t *Table) read(r kv.Getter, c change) (reply register.Reply, held *record.Row, err error) {
	row, err := load(r, c.row)
	if err != nil {
		return reply, nil, err
	}
	if fence, old := t.superseded(c.q.Epoch); old {
		return register.Reply{Code: register.Old, Epoch: fence}, nil, nil
	}
	reply, _, _ = t.promises.Handle(t.number(c.row), &row.State, t.low(c.slice), c.q)
	held = finish(&reply, row, c.q.OmitBody)
	return reply, held, nil
}

// load reads a row, the zero Row when there is none. It aliases the store's memory.
func load(r kv.Getter, rk []byte) (*record.Row, error) {
	b, found, err := r.Get(rk)
	if err != nil {
		return nil, err
	}
	if !found {
		return new(record.Row), nil
	}
	return record.Decode(b)
}

// get reads and decodes the value under a key. A missing key yields the zero value.
func get[T any](r kv.Getter, key []byte, decode func([]byte) (T, error)) (zero T, err error) {
	b, found, err := r.Get(key)
	if err != nil || !found {
		return zero, err
	}
	return decode(b)
}

// valueAt decodes the iterator's current value.
func valueAt[T any](it kv.Iterator, decode func([]byte) (T, error)) (zero T, err error) {
	b, err := it.Value()
	if err != nil {
		return zero, err
	}
	return decode(b)
}

// finish gives a reply that carries the row memory of its own, with the body
// unless that is apart: then it returns the row.
func finish(reply *register.Reply, row *record.Row, omit bool) (held *record.Row) {
	reply.Replaced = clone(reply.Replaced)
	v := reply.Row.Value
	if v == nil {
		return nil
	}
	own := &register.Value{Head: clone(v.Head), Count: v.Count, Bytes: v.Bytes}
	reply.Row.Value = own
	switch {
	case row.BodyBytes == 0:
	case omit:
		reply.BodyOmitted = true
	case row.BodyApart():
		return row
	default:
		own.Body = clone(v.Body)
	}
	return nil
}

// clone copies b; empty becomes nil, which is what the stored format knows.
func clone(b []byte) []byte { return append([]byte(nil), b...) }
