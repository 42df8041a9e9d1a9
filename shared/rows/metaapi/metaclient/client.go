// Package metaclient is the replicated table as its callers see it: a coordinator
// that runs in the caller's process, asks the metadata nodes that the layout names,
// and makes one answer of many. Rows go through the protocol of package register;
// listings are merged from nodes that hold a quorum of every partition.
package metaclient

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/internal/lazytimeout"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metafar"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/outage"
	"hangar.example/hangar.git/shared/wire/peer"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// operationTimeout is the deadline of operations whose ctx has none.
	operationTimeout = 10 * time.Second
	// resendPause is how long to wait when a request could not leave.
	resendPause = 50 * time.Millisecond
	// shunTime is how long a member that was late with a body is not asked
	// for bodies.
	shunTime = time.Second
)

// Options tune a Client. The zero value is good.
type Options struct {
	// Near reports whether a node is to be preferred for what one node can
	// answer: it is in this process or zone. Nil means that none is.
	Near func(object.NodeID) bool
	// Timing of the protocol; register.DefaultTiming when zero.
	Timing register.Timing
	// ReadOne and WriteOne are asked at each operation whether it does with one
	// replica's word: see register.Config, and Client. Nil says no.
	ReadOne, WriteOne func() bool
	// Zones says where nodes stand.
	Zones Zones
	// Far reports whether a node stands in another zone, behind a line that may be slow. Nil
	// leaves that to Zones.
	Far func(object.NodeID) bool
	// Outboxes returns the tables that can hold the outbox records of an object's writes. Nil means
	// that no object has consumers.
	Outboxes func(bucket object.BucketID, key string) []metaapi.Table
}

// Client implements metaapi.Rows: it runs the protocol of package register over rpc.
// Safe for concurrent use.
//
// While Options.ReadOne says so, Get takes one replica's answer and Scan one of
// each partition: they may miss writes, also the caller's own. While WriteOne
// says so, Put is durable at one replica of each set when it returns. Update
// always waits for quorums.
//
// Operations whose Scope has an Admission fail with its error once it holds no
// more; what a write then did is Indeterminate if some replicas took it.
type Client struct {
	caller rpc.Caller
	rings  Rings
	clock  *register.Clock
	near   func(object.NodeID) bool
	timing register.Timing
	// readOne and writeOne are those of the Options.
	readOne, writeOne func() bool
	outboxes          func(object.BucketID, string) []metaapi.Table

	placed     atomic.Pointer[placement]
	peers      peer.Table // shared with links
	shuns      atomic.Int64
	lastAbsent sync.Map // object.NodeID → time.Time at which it last failed a scan of all replicas
	writers    rowLocks
	latencies  latencyTracker

	zone    func(object.NodeID) string
	outages *outage.Watch  // nil: all nodes are in one zone
	links   *metafar.Lines // nil: the same
}

var _ metaapi.Rows = (*Client)(nil)

// New returns the replicated table that the nodes of rings make up. One
// process has one clock.
func New(caller rpc.Caller, rings Rings, clock *register.Clock, o Options) *Client {
	if o.Timing == (register.Timing{}) {
		o.Timing = register.DefaultTiming()
	}
	if o.Near == nil {
		o.Near = func(object.NodeID) bool { return false }
	}
	c := &Client{caller: caller, rings: rings, clock: clock, near: o.Near, timing: o.Timing, readOne: o.ReadOne, writeOne: o.WriteOne, outboxes: o.Outboxes}
	for _, one := range []*func() bool{&c.readOne, &c.writeOne} {
		if *one == nil {
			*one = func() bool { return false }
		}
	}
	c.latencies.budget.Burst = maxHedgeBurst
	c.watchZones(o.Zones)
	if o.Far == nil && o.Zones.Home != "" {
		o.Far = o.Zones.far
	}
	if o.Far != nil {
		c.links = metafar.New(caller, &c.peers, o.Far)
	}
	return c
}

// Get implements metaapi.Rows.
func (c *Client) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	o := &operation{Client: c, key: &key, co: c.newRead(ctx), quorum: metaapi.NeedsQuorum(ctx), plainRead: true}
	res, err := o.run(ctx)
	o.co.Release()
	if out := staleReadOutage(ctx, err); out != nil {
		got := c.getStale(ctx, []metaapi.RowKey{key}, out)[0]
		return got.Row, got.Err
	}
	return rowOf(&res), err
}

// newRead returns the coordinator of a read.
func (c *Client) newRead(ctx context.Context) *register.Coordinator {
	if metaapi.AcceptsSummaries(ctx) {
		return register.NewSummaryGet(c.clock, c.timing)
	}
	return register.NewGet(c.clock, c.timing)
}

// rowOf returns the row that a read has found.
func rowOf(res *register.Result) metaapi.Row {
	v := res.Row.Value
	if v != nil && res.Summary != nil {
		v = &metaapi.Value{Head: v.Head, Body: res.Summary, Count: v.Count, Bytes: v.Bytes}
	}
	return metaapi.Row{Tag: res.Row.Tag, Op: res.Row.Op, Value: v}
}

// Put implements metaapi.Rows.
func (c *Client) Put(ctx context.Context, key metaapi.RowKey, value *metaapi.Value) (metaapi.Written, error) {
	res, err := c.write(ctx, &key, register.NewPut(c.clock, c.timing, value))
	return metaapi.Written{Tag: res.Row.Tag, Replaced: res.Replaced, Settled: res.Settled}, err
}

// Update implements metaapi.Rows.
func (c *Client) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	res, err := c.write(ctx, &key, c.update(decide))
	return metaapi.Written{Tag: res.Row.Tag, Replaced: res.Replaced, Settled: res.Settled}, err
}

// update is the coordinator of a conditional write.
func (c *Client) update(decide metaapi.Update) *register.Coordinator {
	return register.NewUpdate(c.clock, c.timing, func(r register.Row) (*metaapi.Value, error) {
		return decide(metaapi.Row{Tag: r.Tag, Op: r.Op, Value: r.Value, Blind: r.Tag == r.Op})
	})
}

// Recommit writes a row again, as it is, to a quorum of every replica set of
// the ring in force: how rows reach new members.
func (c *Client) Recommit(ctx context.Context, key metaapi.RowKey) error {
	start := register.NewRecommit
	if key.Table.IsOutbox() { // committing the row as empty would erase a record that only a minority has
		start = register.NewCopy
	}
	o := &operation{Client: c, key: &key, co: start(c.clock, c.timing), quorum: metaapi.NeedsQuorum(ctx)}
	_, err := o.run(ctx)
	return err
}

// Repaired says what a Repair found.
type Repaired struct {
	// Tag of the row, zero when nobody ever wrote it.
	Tag register.Tag
	// Both says that the row was brought to both nodes that it was to be
	// brought to, or was there.
	Both bool
	// Carried says that the repair wrote the row to some members.
	Carried bool
}

// Repair brings a row, whatever it is, to two members of its partition that
// differ, and sends it to the others too: see register.NewRepair. from is that
// of the two which is thought to hold it. It waits for quorums whatever the
// Options say. Errors are those of Get; what was carried stays then, and is
// right.
func (c *Client) Repair(ctx context.Context, key metaapi.RowKey, from, with object.NodeID) (Repaired, error) {
	o := &operation{Client: c, key: &key, co: register.NewRepair(c.clock, c.timing), from: from, with: with}
	res, err := o.run(ctx)
	if err != nil {
		return Repaired{}, err
	}
	wanted := o.slot.set(from) | o.slot.set(with)
	return Repaired{Tag: res.Row.Tag, Both: wanted.Len() == 2 && wanted&^res.Holders == 0, Carried: res.Carried}, nil
}

// ReplicateFully implements metaapi.Rows.
func (c *Client) ReplicateFully(ctx context.Context, key metaapi.RowKey) error {
	o := &operation{Client: c, key: &key, co: register.NewRepair(c.clock, c.timing)}
	res, err := o.run(ctx)
	if err != nil {
		return err
	}

	for i, node := range o.slot.target.Nodes {
		if !res.Holders.Has(i) {
			return fault.New(fault.Unavailable, "metadata node %s has not confirmed that it stores the row", node)
		}
	}
	return nil
}

// place returns what follows from the ring in force. It never goes back to an
// older ring: an operation that was sent in one epoch must not be judged by the
// members of the one before.
func (c *Client) place() *placement {
	for {
		ring, p := c.rings.Ring(), c.placed.Load()
		if p != nil && (p.ring == ring || epochOf(ring) < epochOf(p.ring)) {
			return p
		}
		if next := newPlacement(ring, p, c.near); c.placed.CompareAndSwap(p, next) {
			return next
		}
	}
}

// operation is one run of a Coordinator.
type operation struct {
	*Client
	key      *metaapi.RowKey
	co       *register.Coordinator
	deadline *opDeadline
	slot     *slot
	err      error // the last that a member gave
	admitted admitted
	// authorized skips the admission, for the outbox records of a write that is already committed.
	authorized bool
	// answered holds the members whose latest reply was no error, and that have not timed out since.
	// inRound holds the members that replied in the current round.
	answered, inRound register.Set
	// notes are left beside the row; nil for none.
	notes metaapi.Notes
	// scoped is set for a metaapi.Change with its own Scope.
	scoped bool
	// unlock releases the row lock of such a change, and is idempotent. It is nil for other operations.
	unlock func()
	// quorum says that a read never takes the first answer.
	quorum bool
	// plainRead is set for Get.
	plainRead bool
	// from and with are whom a repair is for; zero otherwise.
	from, with object.NodeID
	// without is the outage in which a read does with the members at hand; nil for none.
	without *outage.Outage

	// The exchange under way.
	sent      register.Effect
	next      register.Effect
	bodyCame  bool // from the member that was asked for it
	began     time.Time
	straggler *time.Timer
	cancel    context.CancelFunc

	// Of operations that share their rounds: what the coordinator wants,
	// whether it has what it needs and waits for what would save a round, and
	// how it ended.
	want    register.Effect
	hurried bool
	result  register.Result
	failed  error
}

// write runs an operation that changes a row. This process runs one at a time for each row.
func (c *Client) write(ctx context.Context, key *metaapi.RowKey, co *register.Coordinator) (register.Result, error) {
	if metaapi.StaleOf(ctx) != nil {
		return register.Result{}, errStaleWrite
	}
	leave, err := c.writers.lock(ctx, key)
	if err != nil {
		return register.Result{}, err
	}
	defer leave()
	o := &operation{Client: c, key: key, co: co}
	if key.Table == metaapi.Objects {
		o.notes = metaapi.NotesOf(ctx)
	}
	res, err := o.run(ctx)
	if err == nil && o.notes != nil && !res.Direct {
		err = c.writeNotes(ctx, key, &res.Row, o.notes)
	}
	return res, err
}

// run carries the operation to its end.
func (o *operation) run(ctx context.Context) (register.Result, error) {
	if err := o.begin(ctx); err != nil {
		return register.Result{}, err
	}
	if err := o.outages.Check(o.lacksQuorum); err != nil {
		return register.Result{}, err
	}
	return o.carry(ctx, o.co.Start(o.locate()))
}

// begin has the operation admitted and bounds it in time.
func (o *operation) begin(ctx context.Context) (err error) {
	if err := ctx.Err(); err != nil {
		return fault.Wrap(fault.KindOf(err), err, "before anything was sent")
	}
	if !o.authorized {
		if o.admitted, err = admit(ctx); err != nil {
			return err
		}
	}
	o.deadline = newOpDeadline(ctx, o.key.Table)
	return nil
}

// carry does what the coordinator wants, from e on, until its end.
func (o *operation) carry(ctx context.Context, e register.Effect) (register.Result, error) {
	if o.links.Cross(o.slot.target.Nodes) { // a server that is alone pays nothing for the watch
		var done func()
		ctx, done = o.outages.While(ctx, o.lacksQuorum)
		defer done()
	}
	co := o.co
	for e.Do != register.Finish {
		switch {
		case o.over(ctx):
			e = co.Expire()
		case e.Do == register.Send:
			e = o.round(ctx, e)
		case e.Do == register.Pause:
			o.pause(ctx, e, o.began)
			if err := o.renew(ctx); err != nil {
				return register.Result{}, o.denied(err)
			}
			e = co.Resume(o.locate())
		default:
			return register.Result{}, fault.New(fault.Internal, "the coordinator waits for nothing")
		}
	}
	res := co.Result()
	return res, o.outcome(ctx, res)
}

// renew asks for admission anew if a member wants that. When there is no time
// for it the operation is over.
func (o *operation) renew(ctx context.Context) error {
	ctx, cancel := o.within(ctx, operationTimeout)
	defer cancel()
	err := o.admitted.renew(ctx)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// denied ends the operation of somebody who is not admitted any more.
func (o *operation) denied(err error) error {
	o.co.Expire()
	if o.co.Result().Status == register.Indeterminate {
		// The cause is for people only: it says nothing of what happened.
		return fault.New(fault.Indeterminate, "whether the row was written is not known; it may not be tried again: %v", err)
	}
	return err
}

// over reports whether the caller waits no longer.
func (o *operation) over(ctx context.Context) bool {
	return ctx.Err() != nil || o.deadline.left() <= 0
}

// within bounds ctx by d and by the operation's deadline.
func (o *operation) within(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return lazytimeout.With(ctx, min(d, o.deadline.left()))
}

// locate looks the row up in the ring in force.
func (o *operation) locate() register.Config { return o.locateIn(o.place()) }

// locateIn looks the row up in a ring.
func (o *operation) locateIn(p *placement) register.Config {
	o.slot = p.slot(o.key)
	cfg := o.slot.config
	cfg.Near = o.pickNear(p, o.slot.target.Nodes)
	if i := o.slot.index(o.from); i >= 0 {
		cfg.Near = i
	}
	cfg.Wanted = o.slot.set(o.from) | o.slot.set(o.with)
	cfg.ReadOne, cfg.WriteOne = o.readOne() && !o.quorum, o.writeOne()
	if o.without != nil {
		cfg.AtHand = (1<<cfg.Members - 1) &^ o.silent(o.slot, o.without)
	}
	return cfg
}

// pickNear chooses who is asked for bodies: a near node if one is a member,
// else any that was not late of late.
func (c *Client) pickNear(p *placement, nodes []object.NodeID) int {
	if len(nodes) < 2 {
		return 0
	}
	start := rand.IntN(len(nodes))
	for i, n := range nodes {
		if p.near[n] {
			start = i
		}
	}
	for i := range nodes {
		i = (start + i) % len(nodes)
		if !c.peers.Of(nodes[i]).FailedWithin(shunTime) {
			return i
		}
	}
	return start
}

// shun lets others than n be asked for a while.
func (c *Client) shun(n object.NodeID) {
	c.peers.Of(n).RecordFailure()
	c.shuns.Add(1)
}

// down returns the nodes that are shunned now.
func (c *Client) down() map[object.NodeID]bool {
	down := map[object.NodeID]bool{}
	for n, l := range c.peers.All() {
		if l.FailedWithin(shunTime) {
			down[n] = true
		}
	}
	return down
}

// nodeTimeout is how long one node may take for a page or its counters.
func (c *Client) nodeTimeout() time.Duration { return 2 * c.timing.Round }

// pause does what a Pause says after a round that began at some time.
func (o *operation) pause(ctx context.Context, e register.Effect, began time.Time) {
	if e.Within == 0 {
		return
	}
	longest := o.timing.Pause(e, time.Since(began))
	ctx, cancel := o.within(ctx, longest)
	defer cancel()
	if e.Epoch > 0 {
		o.rings.Await(ctx, e.Epoch)
		return
	}
	_ = patience.Sleep(ctx, rand.N(longest)) // the next step looks at the context
}

// round sends one request to all members and hands in their answers until the
// coordinator wants something else.
func (o *operation) round(ctx context.Context, e register.Effect) register.Effect {
	if err := o.copyNotes(ctx, e); err != nil {
		return o.skipWriteBack(e, err)
	}

	a := o.asked(e)
	m := a.Message()
	err := o.gather(ctx, e, m)
	for stayed(err) && fault.Is(err, fault.Unavailable) && !o.over(ctx) {
		o.err = err                          // it did not leave: the same round may be tried again
		_ = patience.Sleep(ctx, resendPause) // the next step looks at the context
		err = o.gather(ctx, e, m)
	}
	switch {
	case o.next.Do != register.Wait:
		return o.next
	case stayed(err):
		return o.unsent(e, err)
	case o.over(ctx):
		return o.co.Expire()
	}
	if e.BodyFrom >= 0 && !o.bodyCame {
		o.shun(a.BodyFrom.Node)
	}
	o.answered &= o.inRound
	return o.co.Timeout(e.Round)
}

// asked is the request of an effect, and who is to answer it with the body.
func (o *operation) asked(e register.Effect) metarpc.Asked {
	e.Request.Admitted = o.admitted.revision
	a := metarpc.Asked{Key: o.key, Request: *e.Request}
	a.Request.Stale = o.without != nil
	if e.Request.Own && o.notes != nil {
		a.Request.Notes = o.notes(e.Request.Row.Value)
	}
	switch e.BodyFrom {
	case register.Everybody:
		a.BodyFrom.All = true
	case register.Nobody:
	default:
		a.BodyFrom.Node = o.slot.target.Nodes[e.BodyFrom]
	}
	return a
}

// stayed reports that an error of Gather means that nothing was sent, rather
// than that time was up.
func stayed(err error) bool {
	return err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded)
}

// gather is one exchange; o.next is what the coordinator wants after it.
func (o *operation) gather(ctx context.Context, e register.Effect, m rpc.Message) error {
	o.sent, o.next, o.bodyCame, o.straggler = e, register.Effect{}, false, nil
	o.began, o.inRound = time.Now(), 0
	err := o.exchange(ctx, exchange{o.targetOf(e), m, valueBytes(e.Request), e.Within, &o.cancel, o.hear, nil})
	if o.straggler != nil {
		o.straggler.Stop()
	}
	return err
}

// targetOf returns the replicas for a request. A read needs only a majority if that agrees, so it spares
// the others. A repair needs all, a layout change two majorities, and over slow links the fastest should win.
func (o *operation) targetOf(e register.Effect) rpc.Target {
	t := o.slot.target
	firstRead := o.plainRead && e.Request.Kind == register.Read && e.BodyFrom != register.Everybody
	if !firstRead || len(o.slot.sets) > 1 || o.without != nil || !o.links.AllFast(t.Nodes) {
		return t
	}
	t.Enough = o.slot.sets[0].Majority()
	if e.BodyFrom >= 0 {
		t.Needed = t.Nodes[e.BodyFrom]
	}
	return t
}

// hear takes one answer, and reports whether the exchange is over.
func (o *operation) hear(a rpc.Answer) (done bool) {
	i := o.slot.index(a.From)
	o.bodyCame = o.bodyCame || i == o.sent.BodyFrom
	o.next = o.answer(o.sent.Round, i, a)
	if o.next.Do == register.Wait && o.next.Within > 0 {
		// What it would save is a round: of the quorum's time, half is well
		// spent where the way is long and no two answers take the same time.
		o.straggler = time.AfterFunc(max(o.next.Within, time.Since(o.began)/2), o.cancel)
	}
	return o.next.Do != register.Wait
}

// answer hands in what one member said.
func (o *operation) answer(round, member int, a rpc.Answer) register.Effect {
	var reply register.Reply
	if a.Err == nil {
		if err := metarpc.DecodeRow(a.Message, &reply); err != nil {
			o.err = err
			return o.co.Fail(round, member, register.Silent)
		}
	}
	return o.reply(round, member, &reply, a.Err, a.Again)
}

// reply hands in the reply of one member, or its error. One that was asked again may have
// done before what it refuses now.
func (o *operation) reply(round, member int, reply *register.Reply, err error, again bool) register.Effect {
	why := register.Absent
	if member >= 0 {
		o.inRound |= 1 << member
		if o.answered &^= 1 << member; err == nil {
			o.answered |= 1 << member
		}
	}
	switch {
	case err != nil:
		o.err, why = err, failure(err)
	case reply.Code == register.Behind:
		o.admitted.behind(reply.Revision)
		o.err = errBehind
	case reply.Code == register.Refused && again:
		refusal := *reply
		refusal.Resent = true
		return o.co.Answer(round, member, &refusal)
	default:
		return o.co.Answer(round, member, reply)
	}
	if again {
		why = register.Silent
	}
	return o.co.Fail(round, member, why)
}

// failure says what follows for a row from a member's error. One that has lost the row
// cannot do anything with it.
func failure(err error) register.Failure {
	switch fault.KindOf(err) {
	case fault.Unavailable:
		return register.Absent
	case fault.Overloaded, fault.StorageFull, fault.Invalid, fault.Denied, fault.NotImplemented, fault.Corrupt:
		return register.Refusing
	default:
		return register.Silent
	}
}

// unsent ends a round that could not be sent at all, and never will be.
func (o *operation) unsent(e register.Effect, err error) register.Effect {
	o.err = err
	next := register.Effect{}
	for i := range o.slot.target.Nodes {
		if next = o.co.Fail(e.Round, i, register.Refusing); next.Do != register.Wait {
			break
		}
	}
	return next
}

// outcome turns the end of an operation into an error.
func (o *operation) outcome(ctx context.Context, res register.Result) error {
	cause, canceled := o.err, errors.Is(ctx.Err(), context.Canceled)
	if canceled {
		cause = context.Cause(ctx)
		canceled = outage.Of(cause) == nil
	}
	switch res.Status {
	case register.OK:
		return nil
	case register.Declined:
		return res.Err
	case register.Rejected:
		return o.withFailedNodes(fault.Wrap(fault.KindOf(o.err), o.err, "too many metadata nodes refused"), o.inRound)
	case register.Indeterminate:
		return o.withFailedNodes(lost(fault.Indeterminate, cause, "whether the row was written is not known"), ^register.Set(0))
	default:
		if canceled {
			return fault.Wrap(fault.Canceled, ctx.Err(), "waiting for metadata nodes")
		}
		return o.withFailedNodes(lost(fault.Unavailable, cause, "too few metadata nodes answered in time"), ^register.Set(0))
	}
}

// withFailedNodes records in err which of the given members failed or did not answer.
func (o *operation) withFailedNodes(err error, among register.Set) error {
	return failednodes.Wrap(err, slices.DeleteFunc(slices.Clone(o.slot.target.Nodes), func(n object.NodeID) bool {
		return o.slot.set(n)&among&^o.answered == 0
	})...)
}

// lost makes an error of kind k with a cause, if one is known.
func lost(k fault.Kind, cause error, msg string) error {
	if cause == nil {
		return fault.New(k, "%s", msg)
	}
	return fault.Wrap(k, cause, "%s", msg)
}
