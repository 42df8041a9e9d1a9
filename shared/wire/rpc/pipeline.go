package rpc

import (
	"cmp"
	"encoding/binary"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc/stream"
)

const (
	// idBytes is the length of the request id at the start of each frame head on a multiplexed
	// connection.
	idBytes = 4
	// maxPending limits the unanswered requests on a multiplexed connection. maxQueuedBytes limits
	// the bytes that wait to be written to such a connection.
	maxPending     = 1024
	maxQueuedBytes = 4 << 20
	// If the node has not answered for the duration bypassAfter, new requests use NATS. If the node
	// has not answered for the duration abortAfter, the connection is closed.
	bypassAfter, abortAfter = time.Second, inviteTimeout
	// idleSocketBytes fit into the buffer of any idle socket, so writing them never blocks.
	idleSocketBytes = 8 << 10
)

var errFull = errors.New("the other side does not read")

// frameWriter sends the frames of many goroutines, and batches concurrent frames into one system
// call.
type frameWriter struct {
	to *stream.Conn

	mu      sync.Mutex
	queued  []byte // guarded by mu
	spare   []byte // guarded by mu
	writing bool   // a goroutine writes the queue; guarded by mu
	err     error  // guarded by mu
}

// send queues a frame without waiting for the write. If no other frame is likely to follow (alone), it
// writes the frame itself, which saves waking a thread. A write error is returned by later calls.
func (w *frameWriter) send(f stream.Frame, alone bool) error {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.err == nil && len(w.queued) > maxQueuedBytes {
		w.err = errFull
		w.to.Abort()
	}
	if w.err != nil {
		return w.err
	}

	var err error
	if w.queued, err = stream.Append(w.queued, f); err != nil {
		return err
	}
	if w.writing {
		return nil
	}

	w.writing = true
	if alone {
		w.writeQueued()
		w.writing = len(w.queued) > 0
	}
	if w.writing {
		go w.drain()
	}
	return nil
}

// drain writes queued frames until the queue is empty.
func (w *frameWriter) drain() {
	runtime.Gosched() // let other senders add their frames to this batch
	w.mu.Lock()
	defer w.mu.Unlock()

	for len(w.queued) > 0 && w.err == nil {
		w.writeQueued()
	}
	w.writing = false
}

// writeQueued writes the frames that are queued now. The caller holds mu, which is released meanwhile.
func (w *frameWriter) writeQueued() {
	batch := w.queued
	w.queued = w.spare[:0]
	w.mu.Unlock()
	_, err := w.to.Write(batch)
	w.mu.Lock()
	w.spare = batch
	w.err = cmp.Or(w.err, err)
}

// pipeline multiplexes small requests to a node on one connection. Answers arrive in any order.
type pipeline struct {
	out frameWriter

	mu          sync.Mutex
	waiting     map[uint32]func(Answer, error) // by request id, nil once the connection is closed; guarded by mu
	last        uint32                         // the last request id; guarded by mu
	silentSince time.Time                      // time of the last answer, or of the first request after an idle period; guarded by mu
	lateAt      time.Time                      // when a request was last found to take longer than hedgeAfter; guarded by mu
	answered    bool                           // at least one answer has arrived; guarded by mu
}

func newPipeline(to *stream.Conn) *pipeline {
	return &pipeline{out: frameWriter{to: to}, waiting: make(map[uint32]func(Answer, error))}
}

// usable reports whether another request is likely to be answered soon. If the node has not
// answered for the duration abortAfter, the connection is closed.
func (p *pipeline) usable() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting == nil || time.Until(p.out.to.Until) < inviteTimeout {
		return false
	}
	if len(p.waiting) == 0 {
		return true
	}
	silent := time.Since(p.silentSince)
	if silent > abortAfter {
		p.out.to.Abort()
	}
	return silent < bypassAfter && len(p.waiting) < maxPending
}

// send sends a request. The callback is called once, with the node's answer or a connection error,
// and must not block.
func (p *pipeline) send(f stream.Frame, done func(Answer, error)) {
	p.mu.Lock()
	if p.waiting == nil {
		p.mu.Unlock()
		done(Answer{}, errConnClosed)
		return
	}
	idle := len(p.waiting) == 0
	if idle {
		p.silentSince = time.Now()
	}

	p.last++
	id := p.last
	p.waiting[id] = done
	p.mu.Unlock()

	binary.BigEndian.PutUint32(f.Head, id)
	if err := p.out.send(f, idle && len(f.Head) <= idleSocketBytes); err != nil {
		p.abort(err)
	}
}

// backlog returns the number of unanswered requests, and whether one was late recently.
func (p *pipeline) backlog() (pending int, late bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.waiting), !p.lateAt.IsZero() && time.Since(p.lateAt) < lateMemory
}

func (p *pipeline) recordLate() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lateAt = time.Now()
}

// takeCallback records that an answer has arrived, and removes and returns the callback of the
// matching request. The result is nil if the request is not pending.
func (p *pipeline) takeCallback(id uint32) func(Answer, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	done := p.waiting[id]
	delete(p.waiting, id)
	p.silentSince = time.Now()
	p.answered = true
	return done
}

// receive passes answers to their callbacks until the connection ends.
func (p *pipeline) receive() error {
	for {
		f, n, err := p.out.to.Receive()
		if err == nil && (n > 0 || len(f.Head) < idBytes) {
			err = stream.ErrDamaged
		}
		if err != nil {
			p.abort(err)
			return err
		}
		if done := p.takeCallback(binary.BigEndian.Uint32(f.Head)); done != nil {
			done(unpackAnswer(f.Status, f.Head[idBytes:]))
		}
	}
}

// hasAnswered reports whether the node has ever answered on this connection.
func (p *pipeline) hasAnswered() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.answered
}

// abort closes the connection and fails all pending requests with err.
func (p *pipeline) abort(err error) {
	p.out.to.Abort()
	p.mu.Lock()
	open := p.waiting
	p.waiting = nil
	p.mu.Unlock()
	for _, done := range open {
		done(Answer{}, err)
	}
}

// servePipeline runs the small requests of a connection concurrently, and answers each request as
// soon as it finishes. The result is the error that ended the connection.
func (in *inlet) servePipeline(e *endpoint, s *stream.Conn) error {
	c := e.conn
	if err := s.SetDeadline(s.Until); err != nil {
		return err
	}

	w := &frameWriter{to: s}
	workers := make(workerPool)
	defer close(workers)
	var running atomic.Int64

	for {
		f, _, err := s.Receive()
		if err != nil {
			return err
		}

		received := time.Now()
		if len(f.Head) < idBytes {
			return stream.ErrDamaged
		}

		m, err := unpack(f.Head[idBytes:])
		if err != nil {
			return err
		}
		if !c.serves(e) {
			return errNobody
		}

		id, size := f.Head[:idBytes:idBytes], int64(len(f.Head))
		if err := c.work.admit(size); err != nil {
			if err := w.answer(id, Answer{Err: err}, false); err != nil {
				return err
			}
			continue
		}

		running.Add(1)
		workers.run(func() {
			defer c.work.done(size)
			ctx := newRequestContext(c.ctx, received, f.Budget)
			defer ctx.end()
			a, began := e.serve(extract(ctx, f.Trace), m)
			if !began {
				a.Err = fault.New(fault.Indeterminate, "the request timed out while waiting for a worker")
			}
			if w.answer(id, a, running.Add(-1) == 0) != nil {
				s.Abort()
			}
		})
	}
}

// workerPool reuses goroutines for the requests of a connection, because a new goroutine would have
// to grow its stack for each request. Closing the channel stops the goroutines.
type workerPool chan func()

// run runs f at once, on an idle goroutine or a new goroutine.
func (c workerPool) run(f func()) {
	select {
	case c <- f: // an idle goroutine took f
	default:
		go func() {
			for ok := true; ok; f, ok = <-c {
				f()
			}
		}()
	}
}

func (w *frameWriter) answer(id []byte, a Answer, alone bool) error {
	status, m := smallAnswer(a)
	n := idBytes + packedBytes(m)
	if n > maxSmallBytes {
		return w.send(stream.Frame{Head: id}, alone) // the empty answer makes the caller retry over NATS
	}
	return withBuffer(n, func(b []byte) error {
		return w.send(stream.Frame{Status: status, Head: appendPacked(append(b, id...), m)}, alone)
	})
}
