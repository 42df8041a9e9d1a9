package rpc

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"sync"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Lane joins the connections of one process: a request whose target is served
// in the process is a call of the handler, by the same rules (deadline, bound
// on workers, spans, errors that have a kind), without encoding or copies.
//
// A handler gets the caller's own bytes. Gather and Call therefore return only
// when every handler they started has: the caller may then reuse its buffers.
// Handlers stop when the caller's ctx ends. Options.Detached lifts these rules.
// A nil Lane is empty.
type Lane struct {
	mu       sync.RWMutex
	subjects map[string][]*endpoint // guarded by mu; slices are replaced, not changed
}

// NewLane returns an empty lane.
func NewLane() *Lane { return &Lane{subjects: make(map[string][]*endpoint)} }

func (l *Lane) add(e *endpoint) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	old := l.subjects[e.subject]
	l.subjects[e.subject] = append(old[:len(old):len(old)], e)
}

func (l *Lane) remove(e *endpoint) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	rest := slices.DeleteFunc(slices.Clone(l.subjects[e.subject]), func(other *endpoint) bool { return other == e })
	if len(rest) == 0 {
		delete(l.subjects, e.subject)
		return
	}
	l.subjects[e.subject] = rest
}

// find appends to room the endpoints of all nodes of t, or nothing when one of
// them is elsewhere. A target without nodes finds any one.
func (l *Lane) find(t Target, room []*endpoint) []*endpoint {
	if l == nil {
		return nil
	}
	l.mu.RLock()
	here := l.subjects[t.Subject]
	l.mu.RUnlock()
	if len(here) < len(t.Nodes) || len(here) == 0 {
		return nil
	}
	if len(t.Nodes) == 0 {
		return append(room, here[rand.IntN(len(here))])
	}
	for _, n := range t.Nodes {
		i := slices.IndexFunc(here, func(e *endpoint) bool { return e.conn.node == n })
		if i < 0 {
			return nil
		}
		room = append(room, here[i])
	}
	return room
}

// gatherNear is gather within the process.
func gatherNear(ctx context.Context, near []*endpoint, m Message, each func(Answer) bool) error {
	if slices.ContainsFunc(near, func(e *endpoint) bool { return e.conn.detached }) {
		return gatherDetached(ctx, near, m, each)
	}
	if len(near) == 1 {
		a, began := near[0].call(ctx, m)
		if !began || ctx.Err() != nil {
			return ctx.Err()
		}
		each(a)
		return nil
	}
	answers := make(chan Answer, len(near))
	var running sync.WaitGroup
	for _, e := range near {
		running.Go(func() {
			if a, began := e.call(ctx, m); began {
				answers <- a
			}
		})
	}
	defer running.Wait()
	return awaitAnswers(ctx, answers, len(near), each)
}

// awaitAnswers passes up to n answers to each.
func awaitAnswers(ctx context.Context, answers <-chan Answer, n int, each func(Answer) bool) error {
	for range n {
		select {
		case a := <-answers:
			if each(a) {
				return nil
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// call runs e's handler on the caller's goroutine, for as long as the caller
// waits: the answer has no way to go. It reports false when ctx ended before
// there was a worker.
func (e *endpoint) call(ctx context.Context, m Message) (a Answer, began bool) {
	if err := e.conn.work.admit(0); err != nil {
		return Answer{From: e.conn.node, Err: err}, true
	}
	defer e.conn.work.done(0)
	return e.serveNear(ctx, m)
}

// serveNear is serve for an admitted request from within the process.
func (e *endpoint) serveNear(ctx context.Context, m Message) (a Answer, began bool) {
	m.Near = true
	a, began = e.serve(ctx, m)
	a.Near = true
	if a.Err != nil {
		a.Err = asFault(a.Err)
	}
	if n := len(a.Head) + len(a.Payload); n > MaxMessageBytes {
		a = Answer{From: a.From, Err: fault.New(fault.Internal, "an answer of %d bytes is too large", n)}
	}
	return a, began
}

// errBacklog is not Overloaded, for which writers would wait: the node's disk may hang.
var errBacklog = fault.New(fault.Unavailable, "the node is stopping, or has too many unfinished requests")

// gatherDetached is gatherNear for nodes with Options.Detached. It waits for answers, not for
// handlers.
func gatherDetached(ctx context.Context, near []*endpoint, m Message, each func(Answer) bool) error {
	m, err := m.Encoded()
	if err != nil {
		return err
	}
	m.Head = bytes.Clone(m.Head)
	answers := make(chan Answer, len(near))
	for _, e := range near {
		e.start(ctx, m, answers)
	}
	return awaitAnswers(ctx, answers, len(near), each)
}

// start runs the handler on its own goroutine and copy of the payload. As over NATS, the handler
// may go on until the deadline, so a replica that is slower than the quorum still gets the write.
func (e *endpoint) start(ctx context.Context, m Message, answers chan<- Answer) {
	c, size := e.conn, len(m.Payload)
	if c.work.admit(int64(size)) != nil {
		answers <- Answer{From: c.node, Err: errBacklog}
		return
	}
	var buf []byte
	if size >= largePayloadBytes {
		buf = c.buffers.Get(size)[:0]
	}
	m.Payload = append(buf, m.Payload...)
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	go func() {
		defer c.work.done(int64(size))
		defer cancel()
		a, began := e.serveNear(ctx, m)
		if buf != nil && a.Payload == nil && a.Decoded == nil { // else the answer may point into it
			c.buffers.Put(buf)
		}
		if began && ctx.Err() == nil {
			answers <- a
		}
	}()
}
