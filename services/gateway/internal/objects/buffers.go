package objects

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/patience"
)

// tokens bound how many blocks are in memory at once, over all requests.
type tokens struct {
	held  chan struct{}
	freed atomic.Int64 // when one was last given back, in nanoseconds since the epoch
}

func newTokens(memory, blockBytes int64) *tokens {
	return &tokens{held: make(chan struct{}, max(1, memory/blockBytes))}
}

// memoryWait bounds the wait for a token while nobody gives one back: clients that stop
// with their bytes hold tokens, and must not make others hang with them. On slow lines
// tokens come back slowly, and everybody's turn comes.
const memoryWait = 30 * time.Second

// acquire waits for a token. Who waits must not hold one, or two waiters could
// wait for each other.
func (t *tokens) acquire(ctx context.Context) error {
	if t.try() {
		return nil
	}
	ctx, cancel := patience.While(ctx, memoryWait, func() bool { return time.Since(time.Unix(0, t.freed.Load())) < memoryWait })
	defer cancel()
	select {
	case t.held <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fault.Wrap(fault.Overloaded, ctx.Err(), "no memory for another block in time")
	}
}

func (t *tokens) try() bool {
	select {
	case t.held <- struct{}{}:
		return true
	default:
		return false
	}
}

func (t *tokens) release() {
	t.freed.Store(time.Now().UnixNano())
	<-t.held
}

// buffers are blocks being filled or on their way: so many at once, in memory of the store.
type buffers struct {
	*tokens
	blocks     blockapi.Store
	blockBytes int
	// extra has a place for each block that is on its way beside another block of its stream.
	extra chan struct{}
}

// extraPerProcessor sizes buffers.extra. One upload needs several blocks on their way to keep
// the disks busy. Many uploads keep the disks busy together: more blocks would only wait in
// memory, here and in each node, and fall out of the processors' caches.
const extraPerProcessor = 4

func newBuffers(blocks blockapi.Store, memory, blockBytes int64) *buffers {
	return &buffers{newTokens(memory, blockBytes), blocks, int(blockBytes), make(chan struct{}, extraPerProcessor*max(runtime.GOMAXPROCS(0), 2))}
}

// get waits for a buffer. A writer may hold others meanwhile as long as those
// come back without its doing, as blocks on their way do.
func (b *buffers) get(ctx context.Context) ([]byte, error) {
	if err := b.acquire(ctx); err != nil {
		return nil, err
	}
	return b.blocks.Buffer(b.blockBytes), nil
}

// put takes back a buffer that was not written.
func (b *buffers) put(buf []byte) {
	b.blocks.Recycle(buf)
	b.release()
}
