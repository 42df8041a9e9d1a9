package rpc

import (
	"bytes"
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
)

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
