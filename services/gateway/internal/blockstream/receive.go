package blockstream

import (
	"context"
	"io"
	"sync"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/spool"
)

const (
	// receivePoll is the interval at which an incomplete block checks whether its memory is needed.
	receivePoll = 250 * time.Millisecond
	// pieceBytes is the memory that an upload needs while it waits for its client.
	pieceBytes = 64 << 10
	// fastBytesPerSecond is the speed from which an upload is read directly into its blocks.
	fastBytesPerSecond = 1 << 20
)

var pieces = sync.Pool{New: func() any { return new([pieceBytes]byte) }}

// sender is the content of an upload.
type sender struct {
	io.Reader
	fast bool // in the last call of fill
}

// fill is Fill, and measures the speed.
func (s *sender) fill(p []byte) (n int, ended bool, err error) {
	began := time.Now()
	n, ended, err = Fill(s.Reader, p)
	s.fast = float64(n) >= time.Since(began).Seconds()*fastBytesPerSecond
	return n, ended, err
}

// partialBlock is a block that is being received. Its bytes are either in buf or in file.
type partialBlock struct {
	p   *Pipeline
	ctx context.Context

	mu    sync.Mutex // guards the fields below
	buf   []byte
	file  *spool.File
	n     int
	timer *time.Timer // calls evict; nil once the block must stay where it is
}

// receive waits for a buffer, and reads size bytes into it, or fewer if r ends. If r is slow and
// memory is scarce, the block is collected in the spool instead. A blocked read cannot be
// interrupted, so only a limited number of fast uploads read directly into their buffers. Errors
// of r are returned unchanged.
func (p *Pipeline) receive(ctx context.Context, r *sender, size int) (buf []byte, n int, ended bool, err error) {
	b := &partialBlock{p: p, ctx: ctx}
	if err := b.load(); err != nil {
		return nil, 0, false, err
	}

	b.mu.Lock()
	b.timer = time.AfterFunc(receivePoll, b.evict)
	b.mu.Unlock()

	for n < size && !ended && err == nil {
		var m int
		if r.fast && b.pin() {
			m, ended, err = r.fill(b.buf[n:size])
			<-p.buffers.pinned
		} else {
			m, ended, err = b.receivePiece(r, size-n)
		}
		n += m
	}
	buf, err = b.finish(err)
	return buf, n, ended, err
}

// pin keeps the block in its buffer, if it is there and not too many blocks are pinned. The caller
// must then receive from buffers.pinned.
func (b *partialBlock) pin() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.buf == nil {
		return false
	}
	select {
	case b.p.buffers.pinned <- struct{}{}:
		b.stopEviction()
		return true
	default:
		return false
	}
}

// stopEviction ends the calls of evict. The caller holds mu.
func (b *partialBlock) stopEviction() {
	if b.timer != nil {
		b.timer.Stop()
		b.timer = nil
	}
}

// receivePiece appends up to pieceBytes, without holding the buffer while it waits.
func (b *partialBlock) receivePiece(r *sender, room int) (n int, ended bool, err error) {
	piece := pieces.Get().(*[pieceBytes]byte)
	defer pieces.Put(piece)
	n, ended, err = r.fill(piece[:min(pieceBytes, room)])
	if err != nil {
		return n, ended, err
	}
	return n, ended, b.append(piece[:n])
}

func (b *partialBlock) append(data []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.file == nil || !b.file.Append(data) {
		if err := b.load(); err != nil {
			return err
		}
		copy(b.buf[b.n:], data)
	}
	b.n += len(data)
	return nil
}

// evict moves the block to the spool if memory is scarce, and otherwise checks again later.
func (b *partialBlock) evict() {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.timer == nil {
		return
	}
	switch file, _ := b.p.overflow(b.p.buffers.tokens); {
	case file == nil:
		b.timer.Reset(receivePoll)
	case file.Append(b.buf[:b.n]):
		b.p.buffers.recycle(b.ctx, b.buf)
		b.buf, b.file = nil, file
	default:
		file.Close()
	}
}

// load waits for a buffer unless the block has one, and moves spooled bytes into it.
func (b *partialBlock) load() (err error) {
	if b.buf != nil {
		return nil
	}
	if b.buf, err = b.p.buffers.get(b.ctx); err != nil || b.file == nil {
		return err
	}
	_, err = io.ReadFull(b.file, b.buf[:b.n])
	b.file.Close()
	b.file = nil
	return err
}

// finish returns the block in a buffer, or releases everything if err is not nil.
func (b *partialBlock) finish(err error) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.stopEviction()
	if err == nil {
		err = b.load()
	}

	switch {
	case err == nil:
		return b.buf, nil
	case b.file != nil:
		b.file.Close()
	default:
		b.p.buffers.recycle(b.ctx, b.buf)
	}
	return nil, err
}
