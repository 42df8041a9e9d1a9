package blocks

import (
	"context"
	"sync"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

// gate counts the requests under way, so that the store is closed after the
// last of them: an endpoint that has stopped listening may still be answering.
type gate struct {
	node *store.Store
	move nodeapi.Transferer
	// foreground is told how long reads and writes take.
	foreground *work.Foreground

	mu     sync.Mutex
	open   int
	closed bool
	idle   chan struct{} // closed when closed and open is 0
}

var (
	_ blockapi.Node = (*gate)(nil)
	_ blockapi.Peer = (*gate)(nil)

	_ blockapi.Opener    = (*gate)(nil)
	_ blockapi.RangeNode = (*gate)(nil)
	_ blockapi.Stager    = (*gate)(nil)

	_ nodeapi.Transferer = (*gate)(nil)
)

func newGate(s *store.Store, m nodeapi.Transferer, f *work.Foreground) *gate {
	return &gate{node: s, move: m, foreground: f, idle: make(chan struct{})}
}

func (g *gate) enter() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return fault.New(fault.Unavailable, "the node is stopping")
	}
	g.open++
	return nil
}

func (g *gate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open--
	if g.closed && g.open == 0 {
		close(g.idle)
	}
}

// gated runs a request and counts it as in progress, unless the node is stopping.
func gated[T any](g *gate, request func() (T, error)) (none T, _ error) {
	if err := g.enter(); err != nil {
		return none, err
	}
	defer g.leave()
	return request()
}

// drain lets nobody in and waits for those inside.
func (g *gate) drain(ctx context.Context) error {
	g.mu.Lock()
	g.closed = true
	if g.open == 0 {
		close(g.idle)
	}
	g.mu.Unlock()
	select {
	case <-g.idle:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// observe tells background work how long a request took. Small and large ones
// are kept apart: they take different times.
func (g *gate) observe(op string, size int, began time.Time) {
	if size >= 64<<10 {
		op += " large"
	}
	g.foreground.Observe(op, time.Since(began))
}

func (g *gate) Put(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) error {
	if err := g.enter(); err != nil {
		return err
	}
	defer g.leave()
	began, size := time.Now(), len(b.Data)
	err := g.node.Put(ctx, epoch, owner, b)
	g.observe("put", size, began)
	return err
}

func (g *gate) Stage(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) error {
	if err := g.enter(); err != nil {
		return err
	}
	defer g.leave()
	defer g.observe("stage", len(b.Data), time.Now())
	return g.node.Stager.Stage(ctx, epoch, owner, b)
}

func (g *gate) Commit(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) ([]object.Hash, error) {
	return gated(g, func() ([]object.Hash, error) { return g.node.Stager.Commit(ctx, epoch, owner, hashes) })
}

func (g *gate) Get(ctx context.Context, h object.Hash) (blockapi.Block, error) {
	if err := g.enter(); err != nil {
		return blockapi.Block{}, err
	}
	defer g.leave()
	began := time.Now()
	b, err := g.node.Get(ctx, h)
	g.observe("get", len(b.Data), began)
	return b, err
}

func (g *gate) GetRange(ctx context.Context, h object.Hash, r blockapi.Range) (blockapi.Block, bool, error) {
	if err := g.enter(); err != nil {
		return blockapi.Block{}, false, err
	}
	defer g.leave()

	began := time.Now()
	b, partial, err := g.node.GetRange(ctx, h, r)
	g.observe("range", int(b.PlainBytes), began)
	return b, partial, err
}

func (g *gate) Open(ctx context.Context, h object.Hash) (blockapi.Stored, error) {
	return gated(g, func() (blockapi.Stored, error) { return g.node.Reader.Open(ctx, h) })
}

func (g *gate) Epoch() uint64 { return g.node.Epoch() }

func (g *gate) Reference(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) ([]object.Hash, error) {
	return gated(g, func() ([]object.Hash, error) { return g.node.Reference(ctx, epoch, owner, hashes) })
}

func (g *gate) Fetch(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash, from object.NodeID) error {
	if err := g.enter(); err != nil {
		return err
	}
	defer g.leave()
	return g.node.Fetch(ctx, epoch, owner, hashes, from)
}

func (g *gate) Release(ctx context.Context, r blockapi.Released) {
	if g.enter() != nil {
		return
	}
	defer g.leave()
	g.node.Release(ctx, r)
}

func (g *gate) Reading(ctx context.Context, versions []object.VersionID) {
	if g.enter() != nil {
		return
	}
	defer g.leave()
	g.node.Reading(ctx, versions)
}

func (g *gate) Missed(ctx context.Context) {
	if g.enter() != nil {
		return
	}
	defer g.leave()
	g.node.Missed(ctx)
}

func (g *gate) List(ctx context.Context, l blockapi.Listing) (blockapi.Page, error) {
	return gated(g, func() (blockapi.Page, error) { return g.node.Peer.List(ctx, l) })
}

func (g *gate) Digests(ctx context.Context, p layout.Partition, s blockapi.Span, known blockapi.Digest) (blockapi.Digests, error) {
	return gated(g, func() (blockapi.Digests, error) { return g.node.Peer.Digests(ctx, p, s, known) })
}

func (g *gate) Sum(ctx context.Context, of blockapi.Partitions) (blockapi.Digest, error) {
	return gated(g, func() (blockapi.Digest, error) { return g.node.Peer.Sum(ctx, of) })
}

func (g *gate) Confirm(ctx context.Context, epoch uint64, from object.NodeID, entries []blockapi.Entry) ([]int, error) {
	return gated(g, func() ([]int, error) { return g.node.Peer.Confirm(ctx, epoch, from, entries) })
}

func (g *gate) Transfer(ctx context.Context, t nodeapi.Transfer) (nodeapi.Progress, error) {
	return gated(g, func() (nodeapi.Progress, error) { return g.move.Transfer(ctx, t) })
}

func (g *gate) Adopt(ctx context.Context, epoch uint64) (nodeapi.Adopted, error) {
	return gated(g, func() (nodeapi.Adopted, error) { return g.move.Adopt(ctx, epoch) })
}
