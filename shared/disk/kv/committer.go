package kv

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/span"
)

// The bounds of a Committer.
const (
	// DefaultGroup is the most updates that share a commit.
	DefaultGroup = 256
	// DefaultQueue is the most updates that wait.
	DefaultQueue = 1024
	// maxLinger is the longest wait for more updates.
	maxLinger = time.Millisecond
	// A commit that takes slowCommit or more has probably waited for a hard disk.
	slowCommit = 4 * time.Millisecond
)

// Committer is the one writer of a Store. Synced commits are slow and serial,
// so it runs many callers' updates one after the other against one snapshot
// plus what the updates before them changed, and commits them together. Each
// update is atomic by itself and sees every update before it.
//
// Crash story: an update's caller hears nil only after Commit returned, so
// what was acknowledged is durable; a group is one Commit, so no update is ever
// half there.
type Committer struct {
	store Store
	group int
	// updateBytes is the most that one update may write; the rest of a batch is for the
	// updates before it in its group.
	updateBytes int
	queue       chan *update
	// stopped is closed when Run has ended.
	stopped chan struct{}
	stats   Stats
	recent  *recent

	// Run's own, kept from one commit to the next for their memory.
	tx    Tx
	batch Batch

	// What Run expects after the last commit: so many updates, and how long it
	// waits for them at most.
	expected int
	patience time.Duration
	// wanted is how long the queue must be for Run to go on before its patience
	// ends, 0 while it does not wait; enough tells it that the queue is.
	wanted atomic.Int64
	enough chan struct{}
}

// Stats counts what a Committer did; read with atomic loads.
type Stats struct {
	Updates, Commits, Failures atomic.Int64
}

// NewCommitter returns the writer of s. Nothing else may call s.Commit while
// it runs. Run must be called for updates to make progress. One update may write
// half of a batch.
func NewCommitter(s Store) *Committer { return NewCommitterFor(s, 0) }

// NewCommitterFor is NewCommitter for updates of up to updateBytes, where that is more than
// half of a batch: groups are smaller then. updateBytes must be less than a batch.
func NewCommitterFor(s Store, updateBytes int) *Committer {
	return &Committer{
		store:       s,
		updateBytes: max(updateBytes, s.MaxBatchBytes()/2),
		group:       DefaultGroup,
		queue:       make(chan *update, DefaultQueue),
		stopped:     make(chan struct{}),
		enough:      make(chan struct{}, 1),
		recent:      newRecent(),
		tx:          Tx{sums: make(sums), group: make(map[string]Op)},
	}
}

// Stats returns the live counters.
func (c *Committer) Stats() *Stats { return &c.stats }

// Queued is the number of updates that wait.
func (c *Committer) Queued() int { return len(c.queue) }

// update is one caller's work: one update or several. Its state says who owns
// it: the caller until the committer claims it, the committer from then until
// done is closed.
type update struct {
	apply func(i int, tx *Tx) error
	// errs has room for what became of each; the first ran were run.
	errs  []error
	ran   int
	state atomic.Int32
	done  chan struct{}
	// traced has how the group fared kept in shared.
	traced bool
	shared shared
}

// shared is what an update's trace tells of its group.
type shared struct {
	began time.Time // when the updates of the group were run
	group int
	steps []Step
}

const (
	queued int32 = iota
	claimed
	abandoned
)

// Update runs apply on the committer's goroutine and returns once what it
// wrote is durable. An error of apply undoes its writes and comes back as it
// is. apply must not block, nor call Update. Errors besides apply's: Overloaded
// (the queue is full), Canceled or Unavailable (ctx ended before it was begun),
// StorageFull, and Invalid (it wrote too much): nothing happened; Internal: it
// may have happened. Once begun it is waited for whatever ctx says, so that
// apply may use the caller's buffers.
func (c *Committer) Update(ctx context.Context, apply func(*Tx) error) error {
	var room [1]error
	c.update(ctx, room[:], func(_ int, tx *Tx) error { return apply(tx) })
	return room[0]
}

// UpdateMany runs n updates, in order: apply with the number of each. Each is
// atomic by itself and has an error of its own, as from Update, but they wait in
// the queue as one and share a commit as long as it has room.
func (c *Committer) UpdateMany(ctx context.Context, n int, apply func(i int, tx *Tx) error) []error {
	errs := make([]error, n)
	for from := 0; from < n; {
		if errs[from] = ctx.Err(); errs[from] != nil { // once queued, it could be begun
			from++
			continue
		}
		from += c.update(ctx, errs[from:], func(i int, tx *Tx) error { return apply(from+i, tx) })
	}
	return errs
}

// update has as many updates run as fit in a commit, at least one, sets what
// became of them, and returns how many they are.
func (c *Committer) update(ctx context.Context, errs []error, apply func(int, *Tx) error) int {
	ctx, s := span.Start(ctx, "kv.commit")
	u := &update{apply: apply, errs: errs, done: make(chan struct{}), traced: s.Recording()}
	var queued time.Time
	if u.traced {
		queued = time.Now()
	}
	if err := c.enqueue(ctx, u); err != nil {
		for i := range errs {
			errs[i] = err
		}
		u.ran = len(errs)
	}
	if u.traced {
		u.describe(ctx, s, queued)
	}
	s.End(u.errs[0])
	return u.ran
}

// describe adds to a trace what the update's group did. Updates of one group
// show the same steps, each in its own trace.
func (u *update) describe(ctx context.Context, s span.Span, queued time.Time) {
	if u.shared.group == 0 {
		return // it was never begun
	}
	s.Int("hangar.commit.group_updates", int64(u.shared.group))
	s.Int("hangar.commit.wait_us", u.shared.began.Sub(queued).Microseconds())
	for _, step := range u.shared.steps {
		span.Past(ctx, step.Name, step.Began, step.Ended)
	}
}

// enqueue queues u and waits for it. An error says that nothing of it was run.
func (c *Committer) enqueue(ctx context.Context, u *update) error {
	select {
	case c.queue <- u:
		c.arrived()
	default:
		return fault.New(fault.Overloaded, "the store's write queue is full")
	}
	var gone error
	select {
	case <-u.done:
		return nil
	case <-ctx.Done():
		gone = ctx.Err()
	case <-c.stopped:
		gone = fault.New(fault.Unavailable, "the store is closing")
	}
	if u.state.CompareAndSwap(queued, abandoned) {
		return gone
	}
	<-u.done
	return nil
}

// Run commits until ctx ends. What is queued then, or comes later, fails with
// Unavailable. It is called once.
func (c *Committer) Run(ctx context.Context) error {
	defer close(c.stopped)
	for {
		select {
		case <-ctx.Done():
			return nil
		case u := <-c.queue:
			c.linger()
			began := time.Now()
			writers := c.commit(u)
			c.expect(writers, time.Since(began))
		}
	}
}

// expect sets the size of the next group, given the number of active writers and the duration of the
// last commit. On a fast disk, half of the writers prepare their updates while the others are synced
// (ADR 10). On a hard disk, a second sync costs more than waiting for all of them.
func (c *Committer) expect(writers int, took time.Duration) {
	if took < slowCommit {
		c.expected, c.patience = (writers+1)/2, min(took/2, maxLinger)
	} else {
		c.expected, c.patience = writers, min(took/4, slowCommit)
	}
}

// linger waits briefly for the expected number of updates.
func (c *Committer) linger() {
	wanted := c.expected - 1 // one has been taken from the queue
	if len(c.queue) >= wanted {
		return
	}
	select {
	case <-c.enough: // of an earlier wait
	default:
	}
	c.wanted.Store(int64(wanted))
	if len(c.queue) < wanted {
		patience := time.NewTimer(c.patience)
		select {
		case <-c.enough:
		case <-patience.C:
		}
		patience.Stop()
	}
	c.wanted.Store(0)
}

// arrived is called when an update has been queued.
func (c *Committer) arrived() {
	if n := c.wanted.Load(); n > 0 && int64(len(c.queue)) >= n {
		select {
		case c.enough <- struct{}{}:
		default: // it knows
		}
	}
}

// commit gathers a group that begins with first, commits it and wakes its callers. It returns the number
// of active writers: the group's size plus the queue's length.
func (c *Committer) commit(first *update) (writers int) {
	var (
		group  []*update
		before []func() error
		batch  = &c.batch
	)
	batch.Reset()
	began := time.Now()
	// A full disk must not cost the work of running the group.
	err := c.store.Writable()
	if err == nil {
		err = c.store.View(func(r Reader) error {
			group, before = c.gather(first, r, batch)
			return nil
		})
		if err != nil {
			clear(c.tx.sums) // what was read may be wrong
		}
	}
	if err != nil && len(group) == 0 && first.state.CompareAndSwap(queued, claimed) {
		first.ran = len(first.errs)
		group = append(group, first) // it is told why nothing was run
	}
	for _, f := range before {
		if err == nil {
			err = f()
		}
	}
	for _, u := range group {
		batch.watched = batch.watched || u.traced
	}
	if err == nil && len(batch.ops) > 0 {
		c.recent.begin(batch)
		err = c.store.Commit(batch)
		c.recent.end()
		if err == nil {
			c.tx.sums.follow(batch)
		} else {
			clear(c.tx.sums) // nobody knows what is in the store
		}
	}
	c.stats.Commits.Add(1)
	if err != nil {
		c.stats.Failures.Add(1)
	}
	writers = len(group) + len(c.queue) // a caller that has been woken may queue again, and would count twice
	for _, u := range group {
		c.stats.Updates.Add(int64(u.ran))
		for i := range u.errs[:u.ran] {
			if u.errs[i] == nil {
				u.errs[i] = err
			}
		}
		if u.traced {
			u.shared = shared{began, len(group), batch.steps}
		}
		close(u.done)
	}
	return writers
}

// gather runs queued updates against r until the group or the batch is full or
// nothing waits. Updates that fail by themselves change nothing but still wait
// for the commit, since they may have failed because of one that is in it.
func (c *Committer) gather(first *update, r Reader, batch *Batch) ([]*update, []func() error) {
	soft := c.store.MaxBatchBytes() - c.updateBytes
	tx := &c.tx
	tx.begin(r)
	var group []*update
	for u := first; u != nil; u = c.next(len(group), tx.bytes, soft) {
		if !u.state.CompareAndSwap(queued, claimed) {
			continue // its caller has gone
		}
		group = append(group, u)
		for u.ran < len(u.errs) && (u.ran == 0 || tx.bytes < soft) {
			u.errs[u.ran] = tx.run(u, c.updateBytes)
			u.ran++
		}
	}
	for _, op := range tx.group {
		batch.Add(op)
	}
	batch.replayable = !tx.unlogged
	before := tx.before
	tx.begin(nil)
	return group, before
}

// next takes one more update for the group, nil when it is full or none waits.
func (c *Committer) next(n, bytes, soft int) *update {
	if n >= c.group || bytes >= soft {
		return nil
	}
	select {
	case u := <-c.queue:
		return u
	default:
		return nil
	}
}

// Tx is what one update sees and changes: the snapshot, the updates of its
// group that ran before it, and its own writes.
type Tx struct {
	base  Reader
	sums  sums
	group map[string]Op // of the updates before this one
	bytes int           // of group, at least
	own   []Op          // of this update, oldest first

	before, ownBefore []func() error // likewise

	ownLogged int  // the number of replayable changes in own
	unlogged  bool // group has a change that is not replayable
}

// begin makes t that of a new group, which reads from base.
func (t *Tx) begin(base Reader) {
	t.unlogged = false
	clear(t.group)
	clear(t.own[:cap(t.own)])
	t.base, t.bytes, t.own, t.before, t.ownBefore = base, 0, t.own[:0], nil, nil
}

// Get returns the value of key, to be used only until apply returns and never
// changed.
func (t *Tx) Get(key []byte) (value []byte, found bool, err error) {
	if op := t.written(key); op != nil {
		return op.Value, !op.Delete, nil
	}
	return t.base.Get(key)
}

// written is the last change of key by this update or one before it in its
// group, nil when there is none.
func (t *Tx) written(key []byte) *Op {
	for i := len(t.own) - 1; i >= 0; i-- {
		if string(t.own[i].Key) == string(key) {
			return &t.own[i]
		}
	}
	if op, ok := t.group[string(key)]; ok {
		return &op
	}
	return nil
}

// Walk visits what the update sees from one key on and before another, in order,
// until visit returns false. Both begin with prefix. A key and its value are valid
// until visit returns; what visit writes is not visited.
func (t *Tx) Walk(prefix, from, to []byte, visit func(key, value []byte) (more bool, err error)) error {
	changed := t.changed(from, to)
	it := t.base.Iterate(prefix)
	defer it.Close()
	for more, stored := true, it.Seek(from); more; {
		if stored = stored && bytes.Compare(it.Key(), to) < 0; !stored && len(changed) == 0 {
			return it.Err()
		}
		var err error
		if order := compareNext(it, stored, changed); order < 0 {
			var value []byte
			if value, err = it.Value(); err == nil {
				more, err = visit(it.Key(), value)
			}
			stored = it.Next()
		} else {
			if order == 0 {
				stored = it.Next()
			}
			if op := changed[0]; !op.Delete {
				more, err = visit(op.Key, op.Value)
			}
			changed = changed[1:]
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// compareNext is below 0 when the next key is one that is stored and not changed,
// above 0 when it is one that was changed and is not stored.
func compareNext(it Iterator, stored bool, changed []Op) int {
	switch {
	case len(changed) == 0:
		return -1
	case !stored:
		return 1
	}
	return bytes.Compare(it.Key(), changed[0].Key)
}

// changed are the last changes of keys from one on and before another, by this update
// or one before it in its group, in the order of the keys.
func (t *Tx) changed(from, to []byte) []Op {
	last := map[string]Op{}
	keep := func(op Op) {
		if bytes.Compare(op.Key, from) >= 0 && bytes.Compare(op.Key, to) < 0 {
			last[string(op.Key)] = op
		}
	}
	for _, op := range t.group {
		keep(op)
	}
	for _, op := range t.own {
		keep(op)
	}
	return slices.SortedFunc(maps.Values(last), func(a, b Op) int { return bytes.Compare(a.Key, b.Key) })
}

// Sums is t for keys with small values that nearly every update reads and
// changes, as counters are: the committer remembers the last of them. One that the
// store has lost counts as never written: who derives sums adds them up anew then.
func (t *Tx) Sums() SumReader { return SumReader{t} }

// SumReader reads what Tx.Sums says.
type SumReader struct{ tx *Tx }

// Get is Tx.Get.
func (r SumReader) Get(key []byte) (value []byte, found bool, err error) {
	if op := r.tx.written(key); op != nil {
		return op.Value, !op.Delete, nil
	}
	if v, ok := r.tx.sums[string(key)]; ok {
		return v, v != nil, nil
	}
	value, found, err = r.tx.base.Get(key)
	if fault.Is(err, fault.Corrupt) {
		value, found, err = nil, false, nil
	}
	if err == nil {
		r.tx.sums.keep(key, value, found)
	}
	return value, found, err
}

// sums are values as they are in the store, nil for keys that are not there.
// They belong to the committer, whose store nobody else writes to.
type sums map[string][]byte

// maxSums is how many are remembered; all are forgotten when there are more.
const maxSums = 8192

func (s sums) keep(key, value []byte, found bool) {
	if len(s) >= maxSums {
		clear(s)
	}
	if !found {
		s[string(key)] = nil
		return
	}
	s[string(key)] = append(make([]byte, 0, len(value)+1), value...)
}

// follow brings them up to date with a batch that was committed.
func (s sums) follow(b *Batch) {
	for _, op := range b.ops {
		if v, ok := s[string(op.Key)]; ok {
			s[string(op.Key)] = refill(v, op)
		}
	}
}

// refill is the value that op leaves, in the memory of v if it fits.
func refill(v []byte, op Op) []byte {
	switch {
	case op.Delete:
		return nil
	case v == nil:
		v = make([]byte, 0, len(op.Value)+1) // not nil for an empty value
	}
	return append(v[:0], op.Value...)
}

// Set stores value under key. Both slices are kept until Update returns.
func (t *Tx) Set(key, value []byte) { t.own = append(t.own, Op{Key: key, Value: value}) }

// Delete removes key.
func (t *Tx) Delete(key []byte) { t.own = append(t.own, Op{Key: key, Delete: true}) }

// Before has f run before the group is committed. When it fails nothing of the
// group is committed, and all its updates fail with f's error. It is for what
// the update refers to outside the store, which must be on stable storage
// first: so a group shares that sync too.
func (t *Tx) Before(f func() error) { t.ownBefore = append(t.ownBefore, f) }

// run runs the next of u's updates and keeps what it wrote, unless it fails.
func (t *Tx) run(u *update, limit int) error {
	t.own, t.ownBefore = t.own[:0], t.ownBefore[:0]
	t.ownLogged = 0
	err := u.apply(u.ran, t)
	if err == nil {
		err = t.check(limit)
	}
	if err == nil {
		t.keep()
	}
	return err
}

// check refuses an update that would make the group's commit fail.
func (t *Tx) check(limit int) error {
	n := 0
	for i := range t.own {
		if err := t.own[i].Check(); err != nil {
			return err
		}
		n += opBytes(t.own[i])
	}
	if n > limit {
		return fault.New(fault.Invalid, "update of %d bytes is larger than %d", n, limit)
	}
	return nil
}

// keep makes the update's writes part of the group.
func (t *Tx) keep() {
	t.unlogged = t.unlogged || len(t.own) > t.ownLogged
	for _, op := range t.own {
		t.group[string(op.Key)] = op
		t.bytes += opBytes(op)
	}
	t.before = append(t.before, t.ownBefore...)
}
