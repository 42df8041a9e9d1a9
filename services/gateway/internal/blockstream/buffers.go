package blockstream

import (
	"context"
	"runtime"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/gateway/internal/fairshare"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

// tokens is a semaphore that bounds the number of blocks in memory across all requests. Each token
// is charged to the tenant (access key) in a context, and must be released with a context of the
// same tenant.
type tokens struct {
	pool     *fairshare.Pool
	capacity int64
}

func newTokens(memory, blockBytes int64) *tokens {
	capacity := max(1, memory/blockBytes)
	return &tokens{fairshare.New(capacity), capacity}
}

// memoryWait is how long a request waits for a memory token while no token is released. Without a
// spool, stalled clients hold tokens, and must not make other clients hang. On slow links tokens
// are released slowly, and every waiter gets its turn.
const memoryWait = 30 * time.Second

// acquire waits for a token. The caller must not already hold a token, or two callers could wait
// for each other.
func (t *tokens) acquire(ctx context.Context) error {
	tenant := fairshare.TenantOf(ctx)
	if t.pool.Try(tenant, 1) {
		return nil
	}
	ctx, cancel := patience.While(ctx, memoryWait, func() bool { return time.Since(t.pool.LastProgress(tenant)) < memoryWait })
	defer cancel()
	return fault.Wrap(fault.Overloaded, t.pool.Acquire(ctx, tenant, 1), "timed out waiting for memory for a block")
}

func (t *tokens) try(ctx context.Context) bool { return t.pool.Try(fairshare.TenantOf(ctx), 1) }

func (t *tokens) release(ctx context.Context) { t.pool.Release(fairshare.TenantOf(ctx), 1) }

// buffers bounds the number of blocks that writers are filling or sending. The block store
// allocates the memory for the blocks.
type buffers struct {
	*tokens
	blocks     blockapi.Store
	blockBytes int
	// extra is a semaphore for the blocks in flight, not counting the first block of each writer.
	extra chan struct{}
	// pinned is a semaphore for the blocks that wait for a client and cannot move to the spool. They
	// may take half of one access key's share.
	pinned chan struct{}
}

// extraPerProcessor is the capacity of the semaphore buffers.extra per CPU. A single upload needs
// several blocks in flight to keep the disks busy, but many concurrent uploads need only one block
// each. More blocks would only wait in the memory of the gateway and the nodes, and drop out of the
// CPU caches.
const extraPerProcessor = 4

func newBuffers(blocks blockapi.Store, memory, blockBytes int64) *buffers {
	all := newTokens(memory, blockBytes)
	return &buffers{
		tokens: all, blocks: blocks, blockBytes: int(blockBytes),
		extra:  make(chan struct{}, extraPerProcessor*max(runtime.GOMAXPROCS(0), 2)),
		pinned: make(chan struct{}, all.capacity*3/8),
	}
}

// get waits for a buffer. The caller may hold other buffers only if other goroutines release them,
// as happens for blocks in flight.
func (b *buffers) get(ctx context.Context) ([]byte, error) {
	if err := b.acquire(ctx); err != nil {
		return nil, err
	}
	return b.blocks.Buffer(b.blockBytes), nil
}

// recycle releases a buffer that was not written to the block store.
func (b *buffers) recycle(ctx context.Context, buf []byte) {
	b.blocks.Recycle(buf)
	b.release(ctx)
}
