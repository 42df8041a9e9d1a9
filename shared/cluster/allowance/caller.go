package allowance

import (
	"context"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Caller returns an rpc.Caller for background work. The caller counts requests and responses
// against the bandwidth limits, but never delays a message.
func (m *Meter) Caller() rpc.Caller { return caller{m} }

type caller struct{ meter *Meter }

// Gather implements rpc.Caller.
func (c caller) Gather(ctx context.Context, t rpc.Target, message rpc.Message, each func(rpc.Answer) bool) error {
	at, message, err := c.chargeRequest(ctx, t.Nodes, message)
	if err != nil || at == nil {
		if err == nil {
			err = c.meter.o.Caller.Gather(ctx, t, message, each)
		}
		return err
	}
	return c.meter.o.Caller.Gather(ctx, t, message, func(a rpc.Answer) bool {
		c.chargeResponse(at, a.From, a.Message)
		return each(a)
	})
}

// Call implements rpc.Caller.
func (c caller) Call(ctx context.Context, t rpc.Target, message rpc.Message) (rpc.Message, error) {
	at, message, err := c.chargeRequest(ctx, t.Nodes, message)
	if err != nil {
		return rpc.Message{}, err
	}
	answer, err := c.meter.o.Caller.Call(ctx, t, message)
	if at != nil && len(t.Nodes) == 1 {
		c.chargeResponse(at, t.Nodes[0], answer)
	}
	return answer, err
}

// Publish implements rpc.Caller. Published messages are small, and do not count against the
// bandwidth limits.
func (c caller) Publish(ctx context.Context, subject string, message rpc.Message) {
	c.meter.o.Caller.Publish(ctx, subject, message)
}

// chargeRequest counts a request to the given nodes against the bandwidth limits. It returns a nil
// Map if none of the nodes has a limit in either direction. chargeRequest may encode the message to
// measure its size, which costs nothing extra because the message must be encoded for sending
// anyway.
func (c caller) chargeRequest(ctx context.Context, nodes []object.NodeID, message rpc.Message) (at *Map, _ rpc.Message, err error) {
	m := c.meter
	if isClientWork(ctx) {
		return nil, message, nil
	}

	all := m.o.Map()
	for _, n := range nodes {
		to, back := len(all.directions(m.o.Self, n)) > 0, len(all.directions(n, m.o.Self)) > 0
		if !to && !back {
			continue
		}
		at = all
		if !to {
			continue
		}
		if message, err = message.Encoded(); err != nil {
			return nil, message, err
		}
		m.charge(at, m.o.Self, n, int64(len(message.Head)+len(message.Payload)))
	}
	return at, message, nil
}

func (c caller) chargeResponse(at *Map, from object.NodeID, message rpc.Message) {
	if !message.Near && message.Decoded == nil {
		c.meter.charge(at, from, c.meter.o.Self, int64(len(message.Head)+len(message.Payload)))
	}
}

// clientKey is the context key that ForClient sets.
type clientKey struct{}

// ForClient returns a context for work that belongs to a client request, such as writing the last
// replica of a new block. Work for a client is exempt from the bandwidth limits.
func ForClient(ctx context.Context) context.Context { return context.WithValue(ctx, clientKey{}, true) }

func isClientWork(ctx context.Context) bool { return ctx.Value(clientKey{}) != nil }
