package blockrpc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// maxRings is how many rings a read looks through while the layout changes.
	maxRings = 4
	// ringPoll is how often a read looks for the ring that a node spoke of.
	ringPoll = 10 * time.Millisecond
	// fetchHedge is how long Fetch waits for a node before it also asks the next one. No client
	// waits for a repair or a move, and each hedge may transfer the block again.
	fetchHedge = 5 * time.Second
)

// errAllAway means that no replica of a block was asked, because Options.Away ruled out all of them.
var errAllAway = errors.New("no replica is reachable")

// Get implements blockapi.Store. Replicas are asked best first; the next one
// is asked when one fails or takes unusually long, and the first good answer
// wins. A read that finds nothing looks again when the ring changed meanwhile:
// the block may have moved.
func (c *Client) Get(ctx context.Context, h object.Hash) ([]byte, error) {
	got, err := c.get(ctx, h, blockapi.Range{})
	return got.plain, err
}

var _ blockapi.RangeStore = (*Client)(nil)

// GetRange implements blockapi.RangeStore. It chooses replicas as Get does.
func (c *Client) GetRange(ctx context.Context, h object.Hash, r blockapi.Range) ([]byte, int64, error) {
	got, err := c.get(ctx, h, r)
	if err != nil {
		return nil, 0, err
	}

	size := got.block.PlainBytes
	if !r.Within(size) {
		c.Recycle(got.plain)
		return nil, 0, fault.New(fault.Corrupt, "block %s has %d bytes: cannot read %d at offset %d", h, size, r.Length, r.Offset)
	}
	if !got.partial {
		copy(got.plain[:r.Length], got.plain[r.Offset:]) // Recycle needs the start of the buffer
	}
	return got.plain[:r.Length], size, nil
}

// getRequest asks a node for a block. If the range is not empty, the node may send only that range.
type getRequest struct {
	epoch uint64
	hash  object.Hash
	blockapi.Range
}

// get reads a block. A NATS failover of the reader or of a replica can lose a request. In that case get
// starts new attempts until twice AttemptTimeout has passed: a replica may fail over later than the reader,
// so a repeated request can be lost too, and that costs a whole AttemptTimeout. The attempts end early
// once every replica is known to be in an unreachable zone.
func (c *Client) get(ctx context.Context, h object.Hash, r blockapi.Range) (fetched, error) {
	lost := false
	retry := patience.Retry{Delay: minRetry, MaxDelay: maxRetry, Jitter: true, Within: 2 * c.opts.AttemptTimeout, If: func(err error) bool {
		lost = lost || rpc.MayBeLost(err)
		return lost && fault.Is(err, fault.Unavailable) && !errors.Is(err, errAllAway)
	}}
	return patience.RetryValue(ctx, retry, func() (fetched, error) { return c.getFromRing(ctx, h, r) })
}

// getFromRing reads from the replicas of the current ring, and follows layout changes.
func (c *Client) getFromRing(ctx context.Context, h object.Hash, r blockapi.Range) (fetched, error) {
	for rings := 1; ; rings++ {
		at, err := c.place(h)
		if err != nil {
			return fetched{}, err
		}
		got, errs := c.getAt(ctx, members(at.sets), getRequest{at.epoch, h, r})
		if len(errs) == 0 {
			return got, nil
		}
		if rings == maxRings || !c.movesOn(ctx, at.epoch, errs) {
			return fetched{}, failednodes.Wrap(combine(h, errs), members(at.sets)...)
		}
	}
}

// getAt is like fetch, but keeps only the decoded content.
func (c *Client) getAt(ctx context.Context, nodes []object.NodeID, req getRequest) (fetched, []error) {
	got, errs := c.fetch(ctx, nodes, req, minHedge)
	if got.own {
		c.opts.Buffers.Put(got.block.Data)
	}
	got.block.Data = nil
	return got, errs
}

// movesOn reports whether another ring than that of epoch is worth a look. One
// that a node has adopted already is waited for.
func (c *Client) movesOn(ctx context.Context, epoch uint64, errs []error) bool {
	behind := slices.ContainsFunc(errs, func(err error) bool { return fault.Is(err, fault.OldEpoch) })
	for deadline := time.Now().Add(c.opts.AttemptTimeout); behind && time.Now().Before(deadline) && !c.moved(epoch); {
		if patience.SleepAbout(ctx, ringPoll) != nil {
			return false
		}
	}
	return c.moved(epoch) && ctx.Err() == nil
}

// Fetch reads a block from one of nodes as it is stored there, verified against
// its hash. The caller owns the Data; Recycle takes it. Errors are those of
// blockapi.Store.Get.
func (c *Client) Fetch(ctx context.Context, epoch uint64, nodes []object.NodeID, h object.Hash) (blockapi.Block, error) {
	if len(nodes) == 0 {
		return blockapi.Block{}, fault.New(fault.Unavailable, "block %s: no node to ask", h)
	}
	req := getRequest{epoch: epoch, hash: h}
	var got fetched
	var errs []error
	if c.opts.Turns != nil && c.opts.Turns.Limited(nodes) {
		got, errs = c.fetchThrottled(ctx, slices.Clone(nodes), req)
	} else {
		got, errs = c.fetch(ctx, slices.Clone(nodes), req, fetchHedge)
	}
	if len(errs) > 0 {
		return blockapi.Block{}, combine(h, errs)
	}
	if got.own {
		c.opts.Buffers.Put(got.plain)
	}
	got.block.Hashed = true
	return got.block, nil
}

// fetched is a block and its content; own says that they are two buffers.
type fetched struct {
	block blockapi.Block
	plain []byte
	own   bool
	// partial means that plain holds only the requested range.
	partial bool
}

// fetch reads a block from the best of nodes, which it reorders. Unless that node is absent, it
// waits at least hedgeAfter before it also asks the next one. It has succeeded if it returns no errors.
func (c *Client) fetch(ctx context.Context, nodes []object.NodeID, req getRequest, hedgeAfter time.Duration) (fetched, []error) {
	nodes, away := c.present(nodes)
	if len(nodes) == 0 {
		return fetched{}, []error{fmt.Errorf("%w: %w", errAllAway, away)}
	}
	got, errs := c.ask(ctx, nodes, req, hedgeAfter)
	if len(errs) > 0 && away != nil {
		errs = append(errs, away) // who may have it
	}
	return got, errs
}

// present returns those of nodes that can be asked, and why the others cannot be, if any.
func (c *Client) present(nodes []object.NodeID) (there []object.NodeID, away error) {
	if c.opts.Away == nil {
		return nodes, nil
	}
	for _, n := range nodes {
		if err := c.opts.Away(n); err != nil {
			away = err
		} else {
			there = append(there, n)
		}
	}
	return there, away
}

// ask asks nodes that are there.
func (c *Client) ask(ctx context.Context, nodes []object.NodeID, req getRequest, hedgeAfter time.Duration) (fetched, []error) {
	hedge := c.health.order(nodes, c.witnesses(req.hash)...)
	if hedge < hedgeAfter && !c.health.absent(nodes[:1]) {
		hedge = hedgeAfter
	}
	if len(nodes) == 1 {
		got, err := c.getFrom(ctx, nodes[0], req)
		if err != nil {
			return fetched{}, []error{err}
		}
		return got, nil
	}
	return c.race(ctx, req, nodes, hedge)
}

// race asks nodes in order until one answers well.
func (c *Client) race(ctx context.Context, req getRequest, nodes []object.NodeID, hedge time.Duration) (fetched, []error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type outcome struct {
		got fetched
		err error
	}
	outcomes := make(chan outcome, len(nodes))
	asked := 0
	ask := func() {
		node := nodes[asked]
		asked++
		c.sends.Go(func() {
			got, err := c.getFrom(ctx, node, req)
			outcomes <- outcome{got, err}
		})
	}
	ask()
	timer := time.NewTimer(hedge)
	defer timer.Stop()
	var errs []error
	for len(errs) < asked {
		select {
		case o := <-outcomes:
			if o.err == nil {
				return o.got, nil
			}
			errs = append(errs, o.err)
			if ctx.Err() == nil && asked < len(nodes) {
				ask()
			}
		case <-timer.C:
			if asked < len(nodes) && (c.health.absent(nodes[:asked]) || c.health.mayHedge(nodes[asked])) {
				ask()
			}
			timer.Reset(hedge)
		case <-ctx.Done():
			return fetched{}, []error{ctx.Err()}
		}
	}
	return fetched{}, errs
}

// getFrom asks one node and verifies what it says.
func (c *Client) getFrom(ctx context.Context, node object.NodeID, req getRequest) (fetched, error) {
	m, err := toMessage(&blockpb.GetRequest{Hash: req.hash[:], Epoch: req.epoch, Offset: req.Offset, Length: req.Length})
	if err != nil {
		return fetched{}, err
	}

	from := c.bulk(opGet, node)
	from.Silence = c.opts.ReadTimeout
	start := time.Now()
	c.health.asked(node)
	answer, err := c.caller.Call(ctx, from, m)
	if err != nil {
		switch fault.KindOf(err) {
		case fault.NotFound, fault.Corrupt, fault.OldEpoch:
			c.health.answered(node, time.Since(start))
		default:
			if ctx.Err() == nil { // else the caller stopped waiting
				c.health.failed(node)
			}
		}
		return fetched{}, err
	}
	c.health.answered(node, time.Since(start))
	got, err := c.decode(req, answer)
	if err == nil || answer.Near {
		return got, fault.Wrap(fault.Corrupt, err, "node %s", node)
	}
	// It was damaged on its way, or on the disk. Over NATS the node looks at what it
	// sends, and sees to a bad copy.
	attempt, cancel := context.WithTimeout(ctx, c.opts.ReadTimeout)
	defer cancel()
	if answer, err = c.caller.Call(attempt, target(opGet, 0, []object.NodeID{node}), m); err != nil {
		return fetched{}, err
	}
	got, err = c.decode(req, answer)
	return got, fault.Wrap(fault.Corrupt, err, "node %s", node)
}

// decode verifies an answer: a whole block against its hash, and a range against the node's checksum.
func (c *Client) decode(req getRequest, answer rpc.Message) (got fetched, err error) {
	got.block, got.partial, err = gotFromWire(req, answer)
	got.plain = got.block.Data
	if err == nil && !got.partial {
		got.plain, got.own, err = c.codec.Decode(got.block)
	}
	if err != nil {
		c.opts.Buffers.Put(answer.Payload)
		return fetched{}, err
	}
	return got, nil
}

// gotFromWire decodes the answer to req. If partial is true, the block's Data is the verified range.
func gotFromWire(req getRequest, m rpc.Message) (b blockapi.Block, partial bool, err error) {
	var w blockpb.GetAnswer
	if err := unmarshal(m.Head, &w); err != nil {
		return b, false, err
	}
	b, err = blockFromWire(req.hash[:], w.GetPlainBytes(), w.GetEncoding(), m.Payload)
	if err != nil {
		return b, false, err
	}

	if w.RangeChecksum == nil {
		// For a node on this machine, the stored checksum replaces the hash, at a tenth of the cost.
		b.Hashed = m.Near || m.FromFile && w.Checksum != nil && xxh3.Hash(m.Payload) == w.GetChecksum()
		return b, false, nil
	}
	if !req.Within(b.PlainBytes) || int64(len(b.Data)) != req.Length || w.GetRangeChecksum() != rangeSum(b, req.Range) {
		return b, false, fault.New(fault.Invalid, "the answer is not the requested range of block %s", req.hash)
	}
	return b, true, nil
}

// rangeSum returns the checksum that protects a range in transit. The block's Data is that range.
func rangeSum(b blockapi.Block, r blockapi.Range) uint64 {
	return bindSum(xxh3.Hash(b.Data), b.Hash, r.Offset, b.PlainBytes)
}

// combine makes one error of those of all replicas. A block is only NotFound
// when every replica said so.
func combine(h object.Hash, errs []error) error {
	all := errors.Join(errs...)
	kind := fault.NotFound
	for _, err := range errs {
		switch fault.KindOf(err) {
		case fault.NotFound:
		case fault.Corrupt:
			if kind == fault.NotFound {
				kind = fault.Corrupt
			}
		case fault.Canceled:
			return err
		default:
			kind = fault.Unavailable
		}
	}
	return fault.Wrap(kind, all, "block %s: no good answer from %d replicas", h, len(errs))
}
