// Package gate admits the requests of a block node, times them, and waits for them when the node
// stops.
package gate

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

// Gate counts the requests under way, so that the store is closed after the
// last of them: an endpoint that has stopped listening may still be answering.
type Gate struct {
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
	_ blockapi.Node = (*Gate)(nil)
	_ blockapi.Peer = (*Gate)(nil)

	_ blockapi.Opener    = (*Gate)(nil)
	_ blockapi.RangeNode = (*Gate)(nil)
	_ blockapi.Stager    = (*Gate)(nil)

	_ nodeapi.Transferer = (*Gate)(nil)
)

// New returns an open gate in front of a store and its mover.
func New(s *store.Store, m nodeapi.Transferer, f *work.Foreground) *Gate {
	return &Gate{node: s, move: m, foreground: f, idle: make(chan struct{})}
}

// Enter admits a request, which must call Leave. Errors: Unavailable while the node stops.
func (g *Gate) Enter() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return fault.New(fault.Unavailable, "the node is stopping")
	}
	g.open++
	return nil
}

// Leave ends a request that Enter has admitted.
func (g *Gate) Leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open--
	if g.closed && g.open == 0 {
		close(g.idle)
	}
}

// gated runs a request and counts it as in progress, unless the node is stopping.
func gated[T any](g *Gate, request func() (T, error)) (none T, _ error) {
	if err := g.Enter(); err != nil {
		return none, err
	}
	defer g.Leave()
	return request()
}

// Drain lets nobody in and waits for those inside.
func (g *Gate) Drain(ctx context.Context) error {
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
func (g *Gate) observe(op string, size int, began time.Time) {
	if size >= 64<<10 {
		op += " large"
	}
	g.foreground.Observe(op, time.Since(began))
}

// Put implements blockapi.Node.
func (g *Gate) Put(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) error {
	if err := g.Enter(); err != nil {
		return err
	}
	defer g.Leave()
	began, size := time.Now(), len(b.Data)
	err := g.node.Put(ctx, epoch, owner, b)
	g.observe("put", size, began)
	return err
}

// Stage implements blockapi.Stager.
func (g *Gate) Stage(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) error {
	if err := g.Enter(); err != nil {
		return err
	}
	defer g.Leave()
	defer g.observe("stage", len(b.Data), time.Now())
	return g.node.Stager.Stage(ctx, epoch, owner, b)
}

// Commit implements blockapi.Stager.
func (g *Gate) Commit(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) ([]object.Hash, error) {
	return gated(g, func() ([]object.Hash, error) { return g.node.Stager.Commit(ctx, epoch, owner, hashes) })
}

// Get implements blockapi.Node.
func (g *Gate) Get(ctx context.Context, h object.Hash) (blockapi.Block, error) {
	if err := g.Enter(); err != nil {
		return blockapi.Block{}, err
	}
	defer g.Leave()
	began := time.Now()
	b, err := g.node.Get(ctx, h)
	g.observe("get", len(b.Data), began)
	return b, err
}

// GetRange implements blockapi.RangeNode.
func (g *Gate) GetRange(ctx context.Context, h object.Hash, r blockapi.Range) (blockapi.Block, bool, error) {
	if err := g.Enter(); err != nil {
		return blockapi.Block{}, false, err
	}
	defer g.Leave()

	began := time.Now()
	b, partial, err := g.node.GetRange(ctx, h, r)
	g.observe("range", int(b.PlainBytes), began)
	return b, partial, err
}

// Open implements blockapi.Opener.
func (g *Gate) Open(ctx context.Context, h object.Hash) (blockapi.Stored, error) {
	return gated(g, func() (blockapi.Stored, error) { return g.node.Reader.Open(ctx, h) })
}

// Epoch implements blockapi.Node.
func (g *Gate) Epoch() uint64 { return g.node.Epoch() }

// Reference implements blockapi.Node.
func (g *Gate) Reference(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) ([]object.Hash, error) {
	return gated(g, func() ([]object.Hash, error) { return g.node.Reference(ctx, epoch, owner, hashes) })
}

// Fetch implements blockapi.Node.
func (g *Gate) Fetch(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash, from object.NodeID) error {
	if err := g.Enter(); err != nil {
		return err
	}
	defer g.Leave()
	return g.node.Fetch(ctx, epoch, owner, hashes, from)
}

// Release implements blockapi.Node.
func (g *Gate) Release(ctx context.Context, r blockapi.Released) {
	if g.Enter() != nil {
		return
	}
	defer g.Leave()
	g.node.Release(ctx, r)
}

// Reading implements blockapi.Node.
func (g *Gate) Reading(ctx context.Context, versions []object.VersionID) {
	if g.Enter() != nil {
		return
	}
	defer g.Leave()
	g.node.Reading(ctx, versions)
}

// Missed implements blockapi.Node.
func (g *Gate) Missed(ctx context.Context) {
	if g.Enter() != nil {
		return
	}
	defer g.Leave()
	g.node.Missed(ctx)
}

// List implements blockapi.Peer.
func (g *Gate) List(ctx context.Context, l blockapi.Listing) (blockapi.Page, error) {
	return gated(g, func() (blockapi.Page, error) { return g.node.Peer.List(ctx, l) })
}

// Digests implements blockapi.Peer.
func (g *Gate) Digests(ctx context.Context, p layout.Partition, s blockapi.Span, known blockapi.Digest) (blockapi.Digests, error) {
	return gated(g, func() (blockapi.Digests, error) { return g.node.Peer.Digests(ctx, p, s, known) })
}

// Sum implements blockapi.Peer.
func (g *Gate) Sum(ctx context.Context, of blockapi.Partitions) (blockapi.Digest, error) {
	return gated(g, func() (blockapi.Digest, error) { return g.node.Peer.Sum(ctx, of) })
}

// Confirm implements blockapi.Peer.
func (g *Gate) Confirm(ctx context.Context, epoch uint64, from object.NodeID, entries []blockapi.Entry) ([]int, error) {
	return gated(g, func() ([]int, error) { return g.node.Peer.Confirm(ctx, epoch, from, entries) })
}

// Transfer implements nodeapi.Transferer.
func (g *Gate) Transfer(ctx context.Context, t nodeapi.Transfer) (nodeapi.Progress, error) {
	return gated(g, func() (nodeapi.Progress, error) { return g.move.Transfer(ctx, t) })
}

// Adopt implements nodeapi.Transferer.
func (g *Gate) Adopt(ctx context.Context, epoch uint64) (nodeapi.Adopted, error) {
	return gated(g, func() (nodeapi.Adopted, error) { return g.move.Adopt(ctx, epoch) })
}
