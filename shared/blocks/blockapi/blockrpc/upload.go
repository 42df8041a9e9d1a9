package blockrpc

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// A long upload commits at these intervals, which bound the blocks to copy after a replica fails.
const commitBlocks, commitInterval = 256, 10 * time.Second

// stages reports whether a node stages a block that needs so many acknowledgements. The writer does
// not keep staged blocks, so another replica must have them if a node in another process crashes.
func stages(quorum uint32, inProcess bool) bool { return quorum > 1 || quorum == 1 && inProcess }

// upload implements blockapi.Upload. See docs/adr/0059.
type upload struct {
	client *Client
	owner  blockapi.Owner

	mu     sync.Mutex // guards the rest, and each stagedBlock until it is committing
	blocks []*stagedBlock
	since  time.Time // of blocks[0]
	missed map[object.NodeID]bool
}

// stagedBlock is a block, and the nodes that have acknowledged it under one ring.
type stagedBlock struct {
	place
	hash               object.Hash
	need               uint32 // acknowledgements
	nodes              []object.NodeID
	staged, committing bool
	durable            *quorum // counts the nodes that have committed it
}

// NewUpload implements blockapi.Uploader.
func (c *Client) NewUpload(owner blockapi.Owner) blockapi.Upload {
	return &upload{client: c, owner: owner, missed: make(map[object.NodeID]bool)}
}

func (u *upload) Write(ctx context.Context, buf []byte, named func(object.Hash)) error {
	w := &write{client: u.client, owner: u.owner, upload: u}
	if err := w.store(ctx, buf, named); err != nil || w.staged == nil {
		return err
	}

	u.mu.Lock()
	if len(u.blocks) == 0 {
		u.since = time.Now()
	}

	u.blocks = append(u.blocks, w.staged)
	due := len(u.blocks) >= commitBlocks || time.Since(u.since) >= commitInterval
	u.mu.Unlock()
	if due {
		return u.Commit(ctx)
	}
	return nil
}

// recordAck adds a node to the block's commit. If that has begun, the node gets a commit of its own.
func (u *upload) recordAck(b *stagedBlock, node object.NodeID, staged bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !b.committing {
		b.nodes = append(b.nodes, node)
		b.staged = b.staged || staged
	} else if staged {
		u.client.sends.Go(func() { _, _ = u.commitAt(context.Background(), node, []*stagedBlock{b}) }) // it reports a failure as a missed write
	}
}

// recordMissed remembers nodes that a write skipped. They cannot fetch the block before its commit,
// so they are notified again then.
func (u *upload) recordMissed(nodes []object.NodeID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, n := range nodes {
		u.missed[n] = true
	}
}

func (u *upload) Commit(ctx context.Context) error {
	u.mu.Lock()
	for _, b := range u.blocks {
		b.committing, b.durable = true, newQuorum(b.sets, u.client.opts.WriteOne())
	}

	blocks := slices.DeleteFunc(u.blocks, func(b *stagedBlock) bool { return !b.staged })
	u.blocks = nil
	u.mu.Unlock()

	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(4 * rewriteConcurrency)
	for _, b := range u.commitAll(ctx, blocks) {
		g.Go(func() error { return u.rewrite(ctx, b) })
	}

	err := g.Wait()
	u.mu.Lock()
	defer u.mu.Unlock()
	u.client.reportMissed(slices.Collect(maps.Keys(u.missed)))
	return err
}

// commitAll commits blocks on their nodes in parallel, and returns the blocks without a quorum. After
// AttemptTimeout, it no longer waits for a node whose blocks can be copied from other nodes.
func (u *upload) commitAll(ctx context.Context, blocks []*stagedBlock) []*stagedBlock {
	type destination struct {
		node  object.NodeID
		epoch uint64
	}
	type answer struct {
		destination
		missing []object.Hash
		err     error
	}
	requests := make(map[destination][]*stagedBlock)
	for _, b := range blocks {
		for _, n := range b.nodes {
			requests[destination{n, b.epoch}] = append(requests[destination{n, b.epoch}], b)
		}
	}
	answers := make(chan answer, len(requests))
	for to, some := range requests {
		u.client.sends.Go(func() {
			missing, err := u.commitAt(context.WithoutCancel(ctx), to.node, some)
			answers <- answer{to, missing, err}
		})
	}

	// A request to a node in this process is a function call, which outlasts its deadline if the disk
	// hangs. Only this timer ends the wait then.
	timeout := time.After(u.commitTimeout())
	slow := time.After(u.client.opts.AttemptTimeout)
	mustWait := func(b *stagedBlock) bool { return slow != nil || len(b.durable.acked) == 0 }
	for open := len(requests); open > 0 && slices.ContainsFunc(blocks, mustWait); {
		select {
		case a := <-answers:
			open--
			for _, b := range requests[a.destination] {
				if !slices.Contains(a.missing, b.hash) {
					b.durable.note(outcome{a.node, a.err})
				}
			}
			blocks = slices.DeleteFunc(blocks, func(b *stagedBlock) bool { return b.durable.reached() })
		case <-slow:
			slow = nil
		case <-timeout:
			return blocks
		case <-ctx.Done():
			return blocks
		}
	}
	return blocks
}

// commitTimeout bounds a commit, whose sync may wait behind the staged blocks of all other uploads.
func (u *upload) commitTimeout() time.Duration { return 3 * u.client.opts.WriteTimeout }

// commitAt commits blocks of one epoch on a node, and returns the blocks that the node has lost.
func (u *upload) commitAt(ctx context.Context, node object.NodeID, blocks []*stagedBlock) ([]object.Hash, error) {
	c := u.client
	ctx, cancel := context.WithTimeout(ctx, u.commitTimeout())
	defer cancel()
	defer context.AfterFunc(c.open, func() { time.AfterFunc(silence, cancel) })() // Close waits only briefly

	request := &blockpb.ReferenceRequest{Owner: ownerToWire(u.owner), Epoch: blocks[0].epoch, Commit: true}
	for _, b := range blocks {
		request.Hashes = append(request.Hashes, b.hash[:]...)
	}

	head, err := marshal(request)
	if err != nil {
		return nil, err
	}

	to := c.bulk(opReference, node)
	m := rpc.Message{Head: head}
	retry := patience.Retry{Delay: minRetry, MaxDelay: maxRetry, Jitter: true, If: func(err error) bool {
		return fault.Is(err, fault.Indeterminate) || fault.Is(err, fault.Overloaded)
	}}
	answer, err := patience.RetryValue(ctx, retry, func() (rpc.Message, error) { return c.caller.Call(ctx, to, m) })
	missing, err := missingFromWire(answer, err)
	if err != nil || len(missing) > 0 {
		c.reportMissed([]object.NodeID{node})
	}
	return missing, err
}

// rewrite reads a block back and stores it durably, after a replica failed or the layout changed.
func (u *upload) rewrite(ctx context.Context, b *stagedBlock) error {
	c, holders := u.client, b.durable.acked
	if len(holders) == 0 {
		holders = b.nodes // a node that refuses an old epoch has still stored the block
	}
	got, errs := c.getAt(ctx, members([]layout.ReplicaSet{holders}), getRequest{epoch: b.epoch, hash: b.hash})
	plain := got.plain
	if len(errs) > 0 { // the nodes may have handed the block over
		var err error
		if plain, err = c.Get(ctx, b.hash); err != nil {
			return b.durable.err("replicas failed during the upload, so it must be sent again")
		}
	}
	return c.Write(ctx, u.owner, plain, func(object.Hash) {})
}
