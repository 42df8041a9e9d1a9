package metafar

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Writes wait in a queue at the sender instead of in the link's buffers. In the link's buffers,
// writes would time out and delay all other requests.

const (
	// The congestion window limits the bytes of writes in flight. The window grows while writes
	// finish within fastTransfer, and is halved when a write takes longer than slowTransfer.
	minWindow, maxWindow       = 48 << 10, 256 << 20
	fastTransfer, slowTransfer = time.Second, 2 * time.Second
	// minInFlight is the number of writes that may be in flight regardless of their size, so that the
	// link never idles.
	minInFlight = 3
	// writeOverhead is the number of bytes that a write sends in addition to its content.
	writeOverhead = 1 << 10
)

// queue admits writes in FIFO order within a congestion window. It is guarded by Lines.mu.
type queue struct {
	window, bytes, writes int // the fields `bytes` and `writes` count only the writes in flight
	narrowed              time.Time
	waiting               []*ticket
}

type ticket struct {
	in       *queue
	bytes    int
	began    time.Time     // zero while the write is queued
	admitted chan struct{} // closed when the write may begin
}

// Turn implements metaapi.Queued.Turn for a row that is stored on the given nodes. It keeps waiting
// for as long as one of the nodes in other zones answers or accepts bytes.
func (l *Lines) Turn(ctx context.Context, nodes []object.NodeID, bytes int) (done func(), err error) {
	far := l.farOf(nodes)
	if !l.mayBeSlow(far) {
		return func() {}, nil
	}

	t := &ticket{in: &l.small, bytes: bytes + writeOverhead, admitted: make(chan struct{})}
	if bytes >= largeRequest {
		t.in = &l.large
	}

	l.mu.Lock()
	t.in.waiting = append(t.in.waiting, t)
	t.in.admit()
	l.mu.Unlock()

	waiting, stop := l.While(ctx, far, silenceTimeout)
	defer stop()

	select {
	case <-t.admitted:
		return func() { l.leave(t, far) }, nil
	case <-waiting.Done():
	}

	l.leave(t, nil)
	if err := ctx.Err(); err != nil {
		return nil, fault.Wrap(fault.KindOf(err), err, "before anything was sent")
	}
	return nil, fault.New(fault.Unavailable, "the other zones do not answer; nothing was sent")
}

// While returns a context that ends once none of the given nodes has answered or accepted bytes for
// the duration `limit`. The context always lasts at least for that duration.
func (l *Lines) While(ctx context.Context, far []object.NodeID, limit time.Duration) (context.Context, context.CancelFunc) {
	return patience.While(ctx, limit, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.progressedSince(far, time.Now().Add(-limit))
	})
}

// progressedSince reports whether any of the given nodes has answered or accepted bytes after the
// given time. The caller holds mu.
func (l *Lines) progressedSince(nodes []object.NodeID, at time.Time) bool {
	return slices.ContainsFunc(nodes, func(n object.NodeID) bool { return l.node(n).LastHeard().After(at) })
}

// leave ends a write to the given remote nodes and adjusts the congestion window. If the write is
// still queued, leave removes it from the queue.
func (l *Lines) leave(t *ticket, far []object.NodeID) {
	l.mu.Lock()
	defer l.mu.Unlock()

	q := t.in
	defer q.admit()

	if t.began.IsZero() {
		q.waiting = slices.DeleteFunc(q.waiting, func(other *ticket) bool { return other == t })
		return
	}

	q.bytes, q.writes = q.bytes-t.bytes, q.writes-1
	switch took := time.Since(t.began); {
	case took < fastTransfer && len(q.waiting) > 0 && l.progressedSince(far, t.began):
		q.window = min(q.window+t.bytes, maxWindow)
	case took > slowTransfer && t.began.After(q.narrowed):
		q.window = max(q.window/2, minWindow)
		q.narrowed = time.Now()
	}
}

// admit starts queued writes in order, for as long as the congestion window has room.
func (q *queue) admit() {
	for len(q.waiting) > 0 && (q.writes < minInFlight || q.bytes+q.waiting[0].bytes <= q.window) {
		t := q.waiting[0]
		q.waiting, q.bytes, q.writes = q.waiting[1:], q.bytes+t.bytes, q.writes+1
		t.began = time.Now()
		close(t.admitted)
	}
}
