// Package rpc carries requests between services over NATS: to one node, or to
// all replicas of a partition at once, with a deadline, the caller's trace and
// errors that keep their kind. A process that holds both ends of a request
// skips the broker (the in-process lane); the contract is the same.
package rpc

import (
	"context"
	"os"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Message is a request or an answer.
type Message struct {
	// Head is an encoded, small message, usually protobuf.
	Head []byte
	// Decoded, unless nil, is what Head and Payload would hold, which are empty
	// then. It is encoded when the message leaves the process, and handed over as
	// it is to a receiver within: so a receiver has to take either form. Nobody
	// changes what it points to before the handlers of a request, or the receiver
	// of an answer, are through.
	Decoded Encoder
	// Payload is bulk that is not worth copying through an encoder. The
	// receiver of a request must not keep it after its handler returned; the
	// receiver of an answer owns it.
	Payload []byte
	// File, unless nil, holds the payload of an answer, which is empty then. Only who
	// TakesFiles gets one: a request that came from the same machine past NATS. Who
	// receives the answer has a Payload again.
	File       *Extent
	TakesFiles bool
	// Near says of a received message that it never left the process: its
	// bytes are the sender's own. Senders leave it alone.
	Near bool
	// FromFile says of a received answer that its Payload was read in this process,
	// from a File of a process of the same user.
	FromFile bool
}

// Extent is a piece of a file, which is closed once it was sent.
type Extent struct {
	File          *os.File
	Offset, Bytes int64
}

// Encoder is a message that need not be encoded as long as it stays in the
// process.
type Encoder interface {
	// Encode returns the Head and Payload that say the same.
	Encode() (Message, error)
}

// Encoded returns m in the form that leaves the process. Errors: Internal.
func (m Message) Encoded() (Message, error) {
	if m.Decoded == nil {
		return m, nil
	}
	encoded, err := m.Decoded.Encode()
	return encoded, fault.Wrap(fault.Internal, err, "encoding %T", m.Decoded)
}

// Handler answers a request. ctx ends when the caller's deadline passes, less a
// margin where the answer has to travel. It runs on one of a bounded number of
// workers.
type Handler func(ctx context.Context, m Message) (Message, error)

// Answer is what one node said.
type Answer struct {
	From object.NodeID
	Message
	// Err is a *fault.Error when the node, or the way to it, failed.
	Err error
	// Again says that the request was sent a second time, after one whose answer was lost:
	// even if nothing came of this one, that may have been done.
	Again bool
}

// Target is where a request goes.
type Target struct {
	// Subject that all Nodes listen on.
	Subject string
	// Nodes expected to answer.
	Nodes []object.NodeID
	// Bulk, unless 0, says that the request or its answer is large, and may be done
	// twice. To a single node it goes past NATS then, on a connection of its own,
	// where that is possible. Over NATS, which may lose it, the answer is waited for
	// no longer than this.
	Bulk time.Duration
	// Silence, unless 0, is for requests with Bulk whose ctx has no deadline: how long a
	// node may neither take anything of one nor answer. As long as bytes arrive there, the
	// request lives, however slow the line. Moves, unless nil, is called now and then while
	// they do, and when the node accepts a connection for the request. It must not block.
	// Without Bulk, Silence bounds the time that nodes are given for the request once it has
	// arrived, however long the caller waits.
	Silence time.Duration
	Moves   func()
	// Direct, unless 0, keeps a request with Bulk off NATS. It is how long to wait for a way
	// past NATS; without one the answer is ErrNoWay.
	Direct time.Duration
	// Doors, unless nil, has for each of Nodes a subject on which that node serves the
	// same. Small requests that may be done twice have it: they go past NATS, on idle
	// connections, if there is one to every node.
	Doors []string
	// Enough, unless 0, is how many answers usually end a request with Doors. The request may go to
	// only that many nodes at first, including Needed unless that is zero. The others get it as soon
	// as these are late, fail, or have all answered without ending it.
	Enough int
	Needed object.NodeID
	// spares is set by gather if Enough is.
	spares *spares
}

// moved tells the caller of a sign of life from the target's node.
func (t Target) moved() {
	if t.Moves != nil {
		t.Moves()
	}
}

// Caller sends requests. Safe for concurrent use.
type Caller interface {
	// Gather sends m to a target and calls each for every answer, one at a
	// time, on the caller's goroutine, until each returns true, all Nodes have
	// answered, or ctx ends. Answers of nodes not in Nodes are dropped. It
	// returns an error only when nothing was sent (Unavailable: not
	// connected), ctx.Err() when ctx ended first, else nil.
	Gather(ctx context.Context, t Target, m Message, each func(Answer) (done bool)) error
	// Call sends m to one node and returns its answer. Errors: those of the
	// handler; Unavailable when nothing was sent or nobody listens;
	// Indeterminate when no answer came in time.
	Call(ctx context.Context, t Target, m Message) (Message, error)
	// Publish sends m and expects nothing: a hint that may be lost.
	Publish(ctx context.Context, subject string, m Message)
}

// Server receives requests. Safe for concurrent use.
//
// Subjects have no wildcards. A handler may run many times at once, on a
// bounded number of workers; a request that finds neither a worker nor room to
// wait is answered Overloaded, and one whose deadline passed while it waited is
// dropped. A panic in a handler answers Internal.
type Server interface {
	// Handle serves requests sent to subject until stop is called. Every
	// server of the subject gets each request.
	Handle(subject string, h Handler) (stop func(), err error)
	// HandleAll is Handle for many subjects, by subject, all or none. It takes few ways to
	// the broker and back.
	HandleAll(handlers map[string]Handler) (stops map[string]func(), err error)
	// HandleQueue is Handle for AnySubject: one of the subject's servers gets
	// each request.
	HandleQueue(subject string, h Handler) (stop func(), err error)
}
