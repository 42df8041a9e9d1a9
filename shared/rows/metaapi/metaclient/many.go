package metaclient

import (
	"context"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/outage"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// manyAtOnce is how many messages about rows are on their way at once for one
// GetMany or UpdateMany, and how many rows are finished on their own.
const manyAtOnce = 32

// roundPerRow is how much longer than for one row a round may take for each.
const roundPerRow = 10 * time.Millisecond

var _ metaapi.ItemRows = (*Client)(nil)

// GetMany implements metaapi.Rows.
func (c *Client) GetMany(ctx context.Context, keys []metaapi.RowKey) []metaapi.Got {
	ops := make([]*operation, len(keys))
	for i := range keys {
		ops[i] = &operation{Client: c, key: &keys[i], co: c.newRead(ctx), quorum: metaapi.NeedsQuorum(ctx)}
	}
	c.runMany(ctx, ops)
	got := make([]metaapi.Got, len(ops))
	for i, o := range ops {
		got[i] = metaapi.Got{Row: rowOf(&o.result), Err: o.failed}
	}
	return c.pardonMany(ctx, keys, got)
}

// pardonMany reads those rows again that may be stale.
func (c *Client) pardonMany(ctx context.Context, keys []metaapi.RowKey, got []metaapi.Got) []metaapi.Got {
	var failed []int
	var again []metaapi.RowKey
	var out *outage.Outage
	for i := range got {
		if o := staleReadOutage(ctx, got[i].Err); o != nil {
			failed, again, out = append(failed, i), append(again, keys[i]), o
		}
	}
	if out != nil {
		for i, g := range c.getStale(ctx, again, out) {
			got[failed[i]] = g
		}
	}
	return got
}

// runMany carries operations to their ends and sets result and failed of each.
// Those on rows that the same nodes hold go through their rounds together, as long
// as they have rounds in common; what is left of one then is done on its own.
func (c *Client) runMany(ctx context.Context, ops []*operation) {
	if len(ops) == 0 {
		return
	}
	common := operation{key: ops[0].key}
	if err := common.begin(ctx); err != nil {
		for _, o := range ops {
			o.failed = err
		}
		return
	}
	p := c.place()
	groups := map[string][]*operation{}
	var alone []*operation
	for _, o := range ops {
		if o.failed = o.outages.Check(o.lacksQuorum); o.failed != nil {
			continue
		}
		o.deadline = common.deadline
		if !o.scoped {
			o.admitted = common.admitted
		}
		if o.want = o.co.Start(o.locateIn(p)); o.want.Do == register.Send {
			groups[o.slot.team] = append(groups[o.slot.team], o)
		} else {
			alone = append(alone, o)
		}
	}
	c.runGroups(ctx, groups, alone)
}

// runGroups runs each group of operations in batches, and the others one by one. An operation that
// leaves its batch does not wait for other batches: one without a quorum uses up the whole deadline.
func (c *Client) runGroups(ctx context.Context, groups map[string][]*operation, alone []*operation) {
	var running sync.WaitGroup
	singles := make(chan struct{}, manyAtOnce)
	startEach := func(ops []*operation) {
		for _, o := range ops {
			singles <- struct{}{}
			running.Go(func() {
				defer func() { <-singles }()
				o.result, o.failed = o.carry(ctx, o.want)
				o.unlockIfDone()
			})
		}
	}

	batches := make(chan struct{}, manyAtOnce)
	for _, group := range groups {
		for chunk := range slices.Chunk(group, metaapi.MaxBatchRows) {
			b := &batch{Client: c, slot: chunk[0].slot, ops: chunk}
			batches <- struct{}{}
			running.Go(func() {
				left := b.run(ctx)
				<-batches
				for _, o := range chunk {
					o.unlockIfDone()
				}
				startEach(left)
			})
		}
	}
	startEach(alone)
	running.Wait()
}

// batch is operations on rows of one team that share their messages.
type batch struct {
	*Client
	// slot is that of one of them: its partition's subject reaches all members.
	slot *slot
	ops  []*operation

	// The exchange under way.
	sent      []*operation
	began     time.Time
	heard     register.Set
	straggler *time.Timer
	cancel    context.CancelFunc
}

// run goes through rounds while operations have them in common, and returns the
// operations that have not come to their end.
func (b *batch) run(ctx context.Context) (left []*operation) {
	if len(b.ops) == 1 { // unlike a batch, a single row can use the direct connections
		o := b.ops[0]
		o.result, o.failed = o.carry(ctx, o.want)
		return nil
	}

	ctx, done := b.outages.While(ctx, b.ops[0].lacksQuorum) // as all of one team do
	defer done()
	var beaten []*operation
	for len(b.ops) > 0 {
		if b.ops[0].over(ctx) {
			return append(append(left, b.ops...), beaten...)
		}
		var next []*operation
		for rest := b.ops; len(rest) > 0; {
			b.sent, rest = take(rest)
			if !b.exchange(ctx) {
				left = append(left, b.sent...)
				continue
			}
			for _, o := range b.sent {
				switch o.want.Do {
				case register.Send:
					if len(o.outboxesToCopy(o.want)) > 0 {
						left = append(left, o)
					} else {
						next = append(next, o)
					}
				case register.Finish:
					o.result = o.co.Result()
					o.failed = o.outcome(ctx, o.result)
				case register.Pause:
					beaten = append(beaten, o)
				default:
					left = append(left, o)
				}
			}
		}
		if b.ops = next; len(next) == 0 && len(beaten) > 1 {
			b.ops, beaten = b.again(ctx, beaten)
			left, beaten = append(left, beaten...), nil
		}
	}
	return append(left, beaten...)
}

// again has operations that others got ahead of pause together and begin anew:
// who races for many rows wins or loses them in few messages. Those that wait
// for more than that are left.
func (b *batch) again(ctx context.Context, beaten []*operation) (ops, left []*operation) {
	var longest register.Effect
	for _, o := range beaten {
		if o.want.Epoch > 0 || o.admitted.outdated() {
			left = append(left, o)
			continue
		}
		ops = append(ops, o)
		if o.want.Within >= longest.Within {
			longest = o.want
		}
	}
	if len(ops) == 0 {
		return nil, left
	}
	ops[0].pause(ctx, longest, b.began)
	p, same := b.place(), ops[:0]
	for _, o := range ops {
		if o.want = o.co.Resume(o.locateIn(p)); o.want.Do == register.Send && o.slot.team == b.slot.team {
			same = append(same, o)
		} else {
			left = append(left, o)
		}
	}
	return same, left
}

// take splits off as many operations as one message may carry requests.
func take(ops []*operation) (now, later []*operation) {
	size := 0
	for i, o := range ops {
		size += valueBytes(o.want.Request)
		if i > 0 && size > metarpc.MaxBatchBytes {
			return ops[:i], ops[i:]
		}
	}
	return ops, nil
}

// exchange is one round trip: each operation then wants something else. It
// reports whether the message left; if not the operations want it still.
func (b *batch) exchange(ctx context.Context) bool {
	within, bytes := b.sent[0].want.Within+time.Duration(len(b.sent))*roundPerRow, 0
	for _, o := range b.sent {
		bytes += valueBytes(o.want.Request)
		o.sent, o.next, o.hurried, o.inRound = o.want, register.Effect{}, false, 0
	}
	b.began, b.heard, b.straggler = time.Now(), 0, nil
	target := rpc.Target{Subject: metarpc.RowsSubject(b.slot.name), Nodes: b.slot.target.Nodes}
	err := b.sent[0].exchange(ctx, exchange{target, b.message(), bytes, within, &b.cancel, b.hear, b})
	if b.straggler != nil {
		b.straggler.Stop()
	}
	if stayed(err) && b.heard == 0 {
		for _, o := range b.sent {
			o.err = err
		}
		return false
	}
	for _, o := range b.sent {
		if o.next.Do == register.Wait {
			if from := o.sent.BodyFrom; from >= 0 {
				if n := o.slot.target.Nodes[from]; b.heard&b.slot.set(n) == 0 {
					b.shun(n)
				}
			}
			o.answered &= o.inRound
			o.next = o.co.Timeout(o.sent.Round)
		}
		o.want = o.next
	}
	return true
}

// message makes one of the requests.
func (b *batch) message() rpc.Message {
	asked := make([]metarpc.Asked, len(b.sent))
	for i, o := range b.sent {
		asked[i] = o.asked(o.want)
	}
	return metarpc.RowsMessage(asked)
}

// hear takes the answer of one member, and reports whether the exchange is over.
func (b *batch) hear(a rpc.Answer) (done bool) {
	from := b.slot.set(a.From)
	if from == 0 {
		return false
	}
	b.heard |= from
	var rows []metaapi.RowReply
	err := a.Err
	if err == nil {
		if rows, err = metarpc.DecodeRows(a.Message, len(b.sent)); err != nil {
			err = fault.Wrap(fault.Internal, err, "the answer of node %v", a.From) // it may have done all
		}
	}
	effects := b.deliver(a, rows, err)
	done, late := true, true
	var patience time.Duration
	for i, o := range b.sent {
		if o.next.Do != register.Wait {
			continue
		}
		e := effects[i]
		if e.Do != register.Wait {
			o.next = e
			continue
		}
		done = false
		o.hurried = o.hurried || e.Within > 0
		patience = max(patience, e.Within)
		late = late && o.hurried
	}
	if !done && late && b.straggler == nil {
		// As for one row; those that wait have what they need.
		b.straggler = time.AfterFunc(max(patience, time.Since(b.began)/2), b.cancel)
	}
	return done
}

// partlyFailed reports whether a node's answer is unreadable, or has an error for some row.
func (b *batch) partlyFailed(answer rpc.Message) bool {
	rows, err := metarpc.DecodeRows(answer, len(b.sent))
	return err != nil || slices.ContainsFunc(rows, func(r metaapi.RowReply) bool { return r.Err != nil })
}

// deliver passes a node's replies, or its error, to the operations that still wait, and returns
// their next steps. A reply can trigger a Decide that reads or writes other rows, so scoped
// changes get theirs concurrently.
func (b *batch) deliver(a rpc.Answer, rows []metaapi.RowReply, err error) []register.Effect {
	effects := make([]register.Effect, len(b.sent))
	deliver := func(i int) {
		o := b.sent[i]
		member := o.slot.index(a.From)
		if err != nil {
			effects[i] = o.reply(o.sent.Round, member, nil, err, a.Again)
		} else {
			effects[i] = o.reply(o.sent.Round, member, &rows[i].Reply, rows[i].Err, a.Again)
		}
	}

	var deciding []int
	for i, o := range b.sent {
		switch {
		case o.next.Do != register.Wait:
		case o.scoped && !o.sent.Request.Own:
			deciding = append(deciding, i)
		default:
			deliver(i)
		}
	}
	parallel.For(manyAtOnce, len(deciding), func(n int) { deliver(deciding[n]) })
	return effects
}
