package blockrpc

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// The bounds of the exponential backoff between attempts. Each delay has jitter.
const minRetry, maxRetry = 10 * time.Millisecond, time.Second

// Put implements blockapi.Store.
func (c *Client) Put(ctx context.Context, owner blockapi.Owner, plain []byte) (h object.Hash, err error) {
	if err := checkSize(plain); err != nil {
		return h, err
	}
	err = c.Write(ctx, owner, c.copied(plain), func(named object.Hash) { h = named })
	if err != nil {
		return object.Hash{}, err
	}
	return h, nil
}

func checkSize(plain []byte) error {
	if len(plain) == 0 || len(plain) > blockapi.MaxBlockBytes {
		return fault.New(fault.Invalid, "block of %d bytes: want 1 to %d", len(plain), blockapi.MaxBlockBytes)
	}
	return nil
}

func (c *Client) copied(plain []byte) []byte { return append(c.Buffer(len(plain))[:0], plain...) }

// Buffer implements blockapi.Store.
func (c *Client) Buffer(n int) []byte { return c.opts.Buffers.Get(n) }

// Write implements blockapi.Store. The client takes ownership of buf, so that it can keep sending
// the block to slow replicas after a quorum has answered and Write has returned.
func (c *Client) Write(ctx context.Context, owner blockapi.Owner, buf []byte, named func(object.Hash)) error {
	return (&write{client: c, owner: owner}).store(ctx, buf, named)
}

// store encodes the block, and sends it until a quorum has acknowledged it.
func (w *write) store(ctx context.Context, buf []byte, named func(object.Hash)) error {
	c := w.client
	err := checkSize(buf)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		c.Recycle(buf)
		return err
	}

	plainSum := xxh3.Hash(buf) // computed before the block hash, so that a bit flip in between fails the checksum
	b, own := c.codec.Encode(buf)
	if !own && len(buf) <= cap(buf)/2 {
		b.Data, own = c.copied(buf), true // do not pin a large buffer for an object's short last block
	}
	if own {
		c.Recycle(buf)
	}
	if b.Encoding == blockapi.Plain {
		b.DataSum = plainSum // a node in this process stores it with the block
	}

	named(b.Hash)
	w.what, w.block = "store block", b
	w.checksum = sync.OnceValue(func() *uint64 { return c.verifiedSum(b, plainSum) })
	if err := w.address(); err != nil {
		w.release()
		return err
	}
	if len(w.quorum.nodes) > 1 {
		return w.start(ctx)
	}

	ctx, cancel := patience.While(ctx, c.opts.WriteTimeout, w.progressing)
	defer cancel()
	w.run(ctx, func(verdict error) { err = verdict })
	return err
}

// write is the state of storing one block on its replicas.
type write struct {
	client *Client
	what   string
	owner  blockapi.Owner
	block  blockapi.Block // release() recycles the block's data
	upload *upload        // nil for a separate write
	// checksum verifies the encoded block once for all replicas: see putRequest.
	checksum func() *uint64
	// The field `held` is the number of bytes reserved from the client's memory limit, to keep the
	// block for replicas slower than the quorum.
	held int64

	// The method address derives these fields from the current ring.
	place  place
	quorum *quorum
	// The first attempt under each ring sets these fields. staged is nil if the nodes sync the block.
	message rpc.Message
	staged  *stagedBlock
	// crossOnce is true if the last attempt skipped remote nodes, which must be asked to fetch the
	// block from a replica.
	crossOnce bool

	// attempts counts the attempts so far. quorumCopy is the latest copy of the quorum state, which
	// progressing() reads from another goroutine.
	attempts   atomic.Int64
	quorumCopy atomic.Pointer[quorum]
}

// maxAttempts is the number of attempts during which progress extends the write's timeout. Without
// this limit, a replica that keeps receiving and rejecting a block would count as progress forever.
const maxAttempts = 8

// progressing reports whether the write may still succeed. Success requires that enough of the
// missing replicas have recently accepted bytes, either of this block or of earlier blocks.
func (w *write) progressing() bool {
	c := w.client
	return w.attempts.Load() <= maxAttempts && c.open.Err() == nil && c.health.moving(w.quorumCopy.Load(), c.opts.WriteTimeout)
}

// recordOutcome adds one node's result to the quorum.
func (w *write) recordOutcome(o outcome) {
	w.quorum.note(o)
	w.quorumCopy.Store(w.quorum.copied())
}

// address selects the replicas from the current ring, and starts counting a new quorum.
// Acknowledgements under an older ring do not count, because members of the older ring may have
// left since.
func (w *write) address() error {
	at, err := w.client.place(w.block.Hash)
	if err != nil {
		return err
	}
	w.place, w.message, w.staged, w.quorum = at, rpc.Message{}, nil, newQuorum(at.sets, w.client.opts.WriteOne())
	w.quorum.standby = at.standby
	w.quorumCopy.Store(w.quorum.copied())
	return nil
}

// prepare builds the request. A block that crosses a slow link is not staged, because the other
// remote nodes fetch it from the receiver at once.
func (w *write) prepare() {
	var stage uint32
	if w.upload != nil && !w.crossOnce {
		stage = uint32(w.quorum.need(w.place.sets[0]))
		w.staged = &stagedBlock{place: w.place, hash: w.block.Hash, need: stage}
	}
	w.message.Decoded = &putRequest{epoch: w.place.epoch, owner: w.owner, block: w.block, stage: stage, checksum: w.checksum}
}

// start runs the write in a goroutine, and returns once a quorum has acknowledged the block or
// cannot be reached. The goroutine keeps sending to the slower replicas, and finally releases the
// block.
func (w *write) start(ctx context.Context) error {
	c := w.client
	sendCtx, cancel := patience.While(context.WithoutCancel(ctx), c.opts.WriteTimeout, w.progressing)
	detach := context.AfterFunc(ctx, cancel)
	verdict := make(chan error, 1)
	c.sends.Go(func() {
		defer cancel()
		w.run(sendCtx, func(err error) {
			// After a quorum, cancelling the caller's context no longer stops the write.
			detach()
			verdict <- err
		})
	})

	err := <-verdict
	if err != nil && ctx.Err() != nil {
		return fault.Wrap(fault.KindOf(ctx.Err()), ctx.Err(), "%s", w.what)
	}
	return err
}

// run sends the block until a quorum has the block, a quorum is impossible, or ctx ends. Replicas
// that fail are retried, and the write starts over if the ring changes. The callback is called
// exactly once, with the result.
//
// After a quorum, run keeps sending to the slower replicas while the memory limit allows. Replicas
// that never receive the block are notified of the missed write, and repair it themselves.
func (w *write) run(ctx context.Context, decided func(error)) {
	c := w.client
	defer w.release()

	retry := patience.NewBackoff(minRetry, maxRetry)
	for {
		asked, err := w.attempt(ctx, decided)
		q := w.quorum
		if w.crossOnce && w.staged == nil && q.reached() {
			w.sendFetchNotices(ctx)
		}

		switch {
		case q.reached():
			// Stop also if the ring has changed, because acknowledgements under an older ring do not
			// count.
			if open := q.open(); asked == 0 || c.health.absent(open) || !w.holdForStragglers() || patience.SleepAbout(ctx, retry.Next()) != nil || c.moved(w.place.epoch) {
				c.reportMissed(open)
				if w.staged != nil {
					w.upload.recordMissed(open)
				}
				return
			}
		case err != nil:
			decided(err)
			return
		case q.hopeless() || c.health.quorumUnreachable(q) || patience.SleepAbout(ctx, retry.Next()) != nil:
			decided(q.err(w.what))
			return
		case c.moved(w.place.epoch):
			if w.address() != nil {
				decided(q.err(w.what))
				return
			}
			retry.Reset()
		}
	}
}

// holdForStragglers reserves memory to keep the block for replicas slower than the quorum. The
// result is false if the memory limit is reached.
func (w *write) holdForStragglers() bool {
	if w.held == 0 && w.client.stragglers.TryAcquire(int64(len(w.block.Data))) {
		w.held = int64(len(w.block.Data))
	}
	return w.held > 0
}

func (w *write) release() {
	w.client.stragglers.Release(w.held)
	w.client.Recycle(w.block.Data)
}

// outcome is the result of a request to one node.
type outcome struct {
	node object.NodeID
	err  error
}

// attempt sends the block once to the replicas that choose() selects, and returns the number of
// selected replicas. The callback is called when the quorum is first reached.
//
// attempt returns when all selected replicas have answered, or earlier if waiting is pointless.
// Before a quorum, waiting ends when the transfers have stalled and other replicas can be tried.
// After a quorum, waiting ends when the remaining transfers have stalled or exceed the memory
// limit.
func (w *write) attempt(ctx context.Context, decided func(error)) (asked int, err error) {
	c, q, before := w.client, w.quorum, w.quorum.reached()
	to, err := c.choose(ctx, q, int64(len(w.block.Data)))
	if err != nil {
		return 0, err
	}

	nodes := to.nodes
	w.crossOnce = to.crossOnce
	if w.message.Decoded == nil {
		w.prepare()
	}

	w.attempts.Add(1)
	if len(nodes) == 1 && len(q.open()) == 1 {
		w.recordOutcome(w.send(ctx, nodes[0]))
		if !before && q.reached() {
			decided(nil)
		}
		return 1, nil
	}

	outcomes := make(chan outcome, len(nodes))
	var sending sync.WaitGroup
	defer sending.Wait() // the senders read the block until they return

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	for _, node := range nodes {
		sending.Go(func() { outcomes <- w.send(ctx, node) })
	}
	began := time.Now()
	recheck := time.NewTicker(silence / 2)
	defer recheck.Stop()

	for flying := slices.Clone(nodes); len(flying) > 0; {
		select {
		case o := <-outcomes:
			w.recordOutcome(o)
			flying = slices.DeleteFunc(flying, func(n object.NodeID) bool { return n == o.node })
		case <-recheck.C:
		case <-to.lost:
			to.lost = nil
		}

		if !q.reached() {
			if w.shouldAbandon(flying, time.Since(began)) || c.health.quorumUnreachable(q) {
				break
			}
			continue
		}

		// Reserve the memory before the caller continues. Otherwise its next write could take that
		// memory, and this write would have to cancel a transfer that is already running.
		held := len(flying) > 0 && w.holdForStragglers()
		if !before {
			before = true
			decided(nil)
		}
		if !held || !to.probing && c.health.stalled(flying, flying, w.block, to.crossOnce) {
			break
		}
	}
	return len(nodes), nil
}

// shouldAbandon reports whether to cancel the running transfers of an attempt without a quorum, so that
// the next attempt can try the other replicas.
//
// If this write has already found all of those down, slow transfers are its best chance, and each
// attempt gives them more time. Otherwise a node that refuses at once would end every attempt before
// the slow nodes could answer, and they would count as stalled forever.
func (w *write) shouldAbandon(flying []object.NodeID, elapsed time.Duration) bool {
	c, q := w.client, w.quorum
	if len(flying) == 0 || len(q.open()) <= len(flying) || !c.health.stalled(flying, q.open(), w.block, w.crossOnce) {
		return false
	}

	others := slices.DeleteFunc(q.open(), func(n object.NodeID) bool { return slices.Contains(flying, n) })
	untried := slices.ContainsFunc(others, func(n object.NodeID) bool { return q.failed[n] == nil })
	if untried || !c.health.absent(others) {
		return true
	}
	return elapsed >= min(time.Duration(w.attempts.Load())*silence, c.opts.AttemptTimeout)
}

// send sends the block to one replica.
func (w *write) send(ctx context.Context, node object.NodeID) outcome {
	c := w.client
	t := c.health.beginTransfer(node, int64(len(w.block.Data)))
	to := c.bulk(opPut, node)
	to.Silence, to.Moves = c.opts.WriteTimeout, func() { c.health.moved(node) }
	answer, err := c.caller.Call(ctx, to, w.message)
	if err == nil && w.staged != nil {
		w.upload.recordAck(w.staged, node, stages(w.staged.need, answer.Near))
	}
	if err != nil && ctx.Err() != nil { // whatever the error, the wait was cancelled
		err = fault.Wrap(fault.Indeterminate, err, "no answer in time")
	}

	heard := c.health.endTransfer(t, err)
	if fault.Is(err, fault.Indeterminate) {
		kind := fault.Unavailable
		if heard {
			kind = fault.Overloaded // the node is answering other requests
		}
		err = fault.Wrap(kind, err, "node %s did not answer", node)
	}
	return outcome{node, err}
}
