package metafar

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// maxForwardBytes bounds the total size of the requests being forwarded, and forwardTimeout
	// bounds the time to forward each request. A write that exceeds either limit is left to
	// anti-entropy.
	maxForwardBytes = 32 << 20
	forwardTimeout  = 15 * time.Minute
)

// errOtherNode is the answer to a relayed request that is addressed to another node. Over NATS, all
// replicas of a partition receive a request that is addressed to only one of them.
var errOtherNode = fault.New(fault.Unavailable, "the request is for another node")

// Server is an rpc.Server that lets handlers registered with HandleAll accept requests in the relay
// format (envelopes) as well as plain requests.
type Server struct {
	rpc.Server
	self   object.NodeID
	caller rpc.Caller
	log    *slog.Logger
	budget *semaphore.Weighted

	ctx        context.Context // context of forwarded requests; canceled by Close
	cancel     context.CancelFunc
	mu         sync.Mutex // keeps new forwarding from starting concurrently with the cancellation of ctx
	forwarding sync.WaitGroup
}

// NewServer returns a Server for the given node. Forwarded requests use the values of ctx. The
// caller must call Close.
func NewServer(ctx context.Context, srv rpc.Server, caller rpc.Caller, self object.NodeID, log *slog.Logger) *Server {
	s := &Server{Server: srv, self: self, caller: caller, log: log, budget: semaphore.NewWeighted(maxForwardBytes)}
	s.ctx, s.cancel = context.WithCancel(ctx)
	return s
}

// Close cancels the requests that are still being forwarded, and waits for them to end.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.forwarding.Wait()
}

// HandleAll implements rpc.Server.
func (s *Server) HandleAll(handlers map[string]rpc.Handler) (stops map[string]func(), err error) {
	opening := make(map[string]rpc.Handler, len(handlers))
	for subject, h := range handlers {
		opening[subject] = func(ctx context.Context, m rpc.Message) (rpc.Message, error) {
			if !isEnvelope(m) {
				return h(ctx, m)
			}
			return s.handle(ctx, subject, h, m)
		}
	}
	return s.Server.HandleAll(opening)
}

// handle unpacks a relayed request, passes it to h, and forwards it unless h fails. Senders rely on
// an error to mean that this node has forwarded the request to no other node.
func (s *Server) handle(ctx context.Context, subject string, h rpc.Handler, m rpc.Message) (rpc.Message, error) {
	p, to, onward, err := readEnvelope(m)
	if err != nil {
		return rpc.Message{}, err
	}
	if to != s.self {
		return rpc.Message{}, errOtherNode
	}

	for _, a := range onward {
		// A sender must not make this node send a request that the sender could not have sent itself.
		if operation(a.subject) != operation(subject) {
			return rpc.Message{}, fault.New(fault.Denied, "a request to %s may not be forwarded to %q", subject, a.subject)
		}
	}

	request, err := p.unwrap()
	if err != nil {
		return rpc.Message{}, err
	}

	answer, err := h(ctx, request)
	if err == nil && len(onward) > 0 {
		p.payload = bytes.Clone(p.payload)
		for _, a := range onward {
			s.forward(p, a)
		}
	}
	return answer, err
}

// operation returns a partition's subject without the partition number.
func operation(subject string) string { return strings.TrimRight(subject, "0123456789") }

// forward relays a request to a node in the background. It drops the request if maxForwardBytes
// would be exceeded.
func (s *Server) forward(p envelope, to address) {
	size := int64(max(len(p.payload), largeRequest))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil || !s.budget.TryAcquire(size) {
		return
	}

	s.forwarding.Go(func() {
		defer s.budget.Release(size)
		ctx, cancel := context.WithCancel(s.ctx) // without a deadline, the request lives as long as it makes progress
		defer cancel()
		defer time.AfterFunc(forwardTimeout, cancel).Stop()
		if err := s.deliver(ctx, p, to); err != nil {
			s.log.DebugContext(ctx, "could not forward a row; anti-entropy will repair it", "to", to.node, "error", err)
		}
	})
}

// deliver sends a request to a node in the relay format (envelope).
func (s *Server) deliver(ctx context.Context, p envelope, to address) error {
	t := rpc.Target{Subject: to.subject, Nodes: []object.NodeID{to.node}, Bulk: silenceTimeout, Silence: silenceTimeout, Direct: stallTimeout}
	_, err := s.caller.Call(ctx, t, p.message(to.node, nil))
	if errors.Is(err, rpc.ErrNoWay) && s.respondsOverNATS(ctx, to) {
		t.Direct = 0
		_, err = s.caller.Call(ctx, t, p.message(to.node, nil))
	}
	return err
}

// respondsOverNATS probes a node over NATS with an empty relay message that has no recipient. Every
// replica of the partition receives a NATS message, so relaying large requests to a hung node would
// fill the link in vain.
func (s *Server) respondsOverNATS(ctx context.Context, to address) (is bool) {
	ctx, cancel := context.WithTimeout(ctx, silenceTimeout)
	defer cancel()
	t := rpc.Target{Subject: to.subject, Nodes: []object.NodeID{to.node}}
	err := s.caller.Gather(ctx, t, envelope{}.message(object.NodeID{}, nil), func(rpc.Answer) bool {
		is = true
		return true
	})
	return err == nil && is
}
