package rpc

import (
	"context"
	"encoding/binary"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/stream"
)

// A small request uses direct connections if every target node has a usable multiplexed connection
// (a pipeline). If any node lacks such a connection, a single NATS message reaches all nodes.
//
// The message is packed into the head of a frame, so that the frame's checksum covers the message.
// The encoding is the length of Message.Head as a uvarint, then Message.Head, then the payload. If
// an answer does not fit into a frame head, the node sends an empty answer, and the caller retries
// over NATS.

// maxSmallBytes is the size limit of a packed message. The limit leaves room for the trace context
// in the frame.
const maxSmallBytes = stream.MaxHeadBytes - 4<<10

var (
	errConnClosed = fault.New(fault.Indeterminate, "the connection was lost before a response arrived")
	errTooLong    = fault.New(fault.Invalid, "the answer does not fit into a frame")
)

// askSmall sends a request on multiplexed direct connections, to the per-node subjects in
// Target.Doors. The first result is false if the request has to use NATS instead.
func (c *Conn) askSmall(ctx context.Context, t Target, m Message, each func(Answer) bool) (done bool, err error) {
	if len(t.Doors) != len(t.Nodes) || idBytes+packedBytes(m) > maxSmallBytes {
		return false, nil
	}

	var room [4]*pipeline
	all := room[:0]
	for i, n := range t.Nodes {
		p := c.outletFor(n, t.Doors[i], forPipeline).pipeline()
		if p == nil {
			return false, nil
		}
		all = append(all, p)
	}

	f := stream.Frame{Trace: trail(ctx), Budget: allowed(ctx, t)}
	f.Head = appendPacked(make([]byte, idBytes, idBytes+packedBytes(m)), m)
	return true, (&fanOut{conn: c, target: t, frame: f}).run(ctx, all, each)
}

// retryOverNATS repeats a request over NATS after the direct connection to one node has failed. The
// other nodes on the subject receive the request a second time, which is harmless because small
// requests are idempotent.
func (c *Conn) retryOverNATS(ctx context.Context, t Target, node object.NodeID, packed []byte) Answer {
	a := Answer{From: node, Err: errConnClosed, Again: true}
	m, err := unpack(packed)
	if err != nil || ctx.Err() != nil {
		return a
	}

	err = c.overNATS(ctx, Target{Subject: t.Subject, Nodes: []object.NodeID{node}, Silence: t.Silence}, m, func(got Answer) bool {
		a = got
		return true
	})
	if err != nil {
		a.Err = err
	}
	a.From, a.Again = node, true
	return a
}

// pipeline returns the multiplexed connection to the endpoint, or nil if no such connection is
// usable now. A missing connection is opened in the background.
func (o *outlet) pipeline() *pipeline {
	if !o.usable() {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.pipe != nil && o.pipe.usable() {
		return o.pipe
	}
	return nil
}

// startPipeline makes s the multiplexed connection to the endpoint. The previous connection stays
// open until its credential (invitation) expires. The caller holds mu, and runs in a goroutine that
// Close waits for.
func (o *outlet) startPipeline(s *stream.Conn) {
	p := newPipeline(s)
	o.pipe = p
	o.conn.running.Go(func() { o.runPipeline(p) })
}

// runPipeline receives the answers on a multiplexed connection. If the connection ends, its
// credential (invitation) is discarded, because the node may have restarted.
func (o *outlet) runPipeline(p *pipeline) {
	closing := context.AfterFunc(o.conn.ctx, p.out.to.Abort)
	defer closing()
	err := p.receive()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.pipe != p {
		return
	}
	if p.hasAnswered() {
		o.failures = 0
	}
	o.pipe = nil
	if o.failures == 0 {
		err = nil // the next request reconnects at once, so there is no fallback to report yet
	}
	o.fallBack(err)
}

// smallAnswer converts an answer to the status and message of a frame.
func smallAnswer(a Answer) (status byte, m Message) {
	m, err := a.Encoded()
	if err != nil {
		a.Err = err
	}
	if a.Err != nil {
		return describe(a.Err)
	}
	return 0, m
}

// unpackAnswer decodes an answer from the status and head of a frame.
func unpackAnswer(status byte, head []byte) (a Answer, err error) {
	if len(head) == 0 {
		return a, errTooLong
	}
	if a.Message, err = unpack(head); err == nil && status != 0 {
		a.Message, a.Err = Message{}, told(status, a.Message)
	}
	return a, err
}

// packedBytes returns an upper bound on the packed size of m.
func packedBytes(m Message) int { return binary.MaxVarintLen32 + len(m.Head) + len(m.Payload) }

// appendPacked appends m in the encoding that is used in the head of a frame.
func appendPacked(b []byte, m Message) []byte {
	b = binary.AppendUvarint(b, uint64(len(m.Head)))
	return append(append(b, m.Head...), m.Payload...)
}

// unpack is the inverse of appendPacked. Empty parts become nil.
func unpack(b []byte) (m Message, err error) {
	n, w := binary.Uvarint(b)
	if w <= 0 {
		return m, errMalformed
	}
	return splitMessage(b[w:], n)
}
