package rpc

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/stream"
)

const (
	// defaultHedgeAfter is how long a request waits for the first Target.Enough nodes before it goes to the others.
	defaultHedgeAfter = 20 * time.Millisecond
	// lateMemory is how long requests go to all their nodes at once after one of them was late. So a slow
	// node delays only the requests that were sent before it was noticed.
	lateMemory = time.Second
)

// spares are the nodes that a request has skipped at first. Traces and timings count them only from the
// time at which they were asked. A nil *spares has no nodes.
type spares struct {
	nodes   []object.NodeID
	askedAt time.Time // zero if they were never asked
}

// asked returns a target's nodes, without the spare nodes that never got the request.
func (s *spares) asked(nodes []object.NodeID) []object.NodeID {
	if s == nil || len(s.nodes) == 0 || !s.askedAt.IsZero() {
		return nodes
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(n object.NodeID) bool { return slices.Contains(s.nodes, n) })
}

// waitFor returns how much of the request's duration so far was spent waiting for node n.
func (s *spares) waitFor(n object.NodeID, total time.Duration) time.Duration {
	if s == nil || !slices.Contains(s.nodes, n) {
		return total
	}
	return min(total, time.Since(s.askedAt))
}

// fanOut is a small request on the multiplexed connections to its nodes.
type fanOut struct {
	conn    *Conn
	target  Target
	frame   stream.Frame
	answers chan Answer
}

// run sends the request, and passes every answer to each. pipelines has an element for each node.
func (f *fanOut) run(ctx context.Context, pipelines []*pipeline, each func(Answer) bool) error {
	f.answers = make(chan Answer, len(pipelines))
	var room [8]int
	order, first := f.order(pipelines, room[:0])
	for _, i := range order[:first] {
		f.send(ctx, i, pipelines[i])
	}

	unanswered := len(order)
	if first < len(order) {
		for _, i := range order[first:] {
			f.target.spares.nodes = append(f.target.spares.nodes, f.target.Nodes[i])
		}
		answered, done, err := f.awaitFirst(ctx, pipelines, order[:first], each)
		if done || err != nil {
			return err
		}
		unanswered -= answered
		f.target.spares.askedAt = time.Now()
		for _, i := range order[first:] {
			f.send(ctx, i, pipelines[i])
		}
	}
	return awaitAnswers(ctx, f.answers, unanswered, each)
}

// order appends the indexes of the nodes, of which the first ones are asked at once: Target.Needed, and
// the nodes with the fewest unanswered requests.
func (f *fanOut) order(pipelines []*pipeline, order []int) (_ []int, first int) {
	for i := range pipelines {
		order = append(order, i)
	}
	if f.target.Enough == 0 || f.target.Enough >= len(order) {
		return order, len(order)
	}

	var room [8]int
	load := room[:0]
	for i, p := range pipelines {
		pending, late := p.backlog()
		if late {
			return order, len(order)
		}
		if f.target.Nodes[i] == f.target.Needed {
			pending = -1
		}
		load = append(load, pending)
	}
	rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	slices.SortStableFunc(order, func(a, b int) int { return load[a] - load[b] })
	return order, f.target.Enough
}

// awaitFirst passes on the answers of the nodes that were asked first, until one fails or is late. It
// reorders asked.
func (f *fanOut) awaitFirst(ctx context.Context, pipelines []*pipeline, asked []int, each func(Answer) bool) (answered int, done bool, err error) {
	hedge := time.NewTimer(f.conn.hedgeAfter)
	defer hedge.Stop()
	for len(asked) > 0 {
		select {
		case a := <-f.answers:
			answered++
			done = each(a)
			if done || a.Err != nil {
				return answered, done, nil
			}
			asked = slices.DeleteFunc(asked, func(i int) bool { return f.target.Nodes[i] == a.From })
		case <-hedge.C:
			for _, i := range asked {
				pipelines[i].recordLate()
			}
			return answered, false, nil
		case <-ctx.Done():
			return answered, false, ctx.Err()
		}
	}
	return answered, false, nil
}

// send asks node i of the target. If its connection fails, the node is asked over NATS.
func (f *fanOut) send(ctx context.Context, i int, p *pipeline) {
	node := f.target.Nodes[i]
	sent := time.Now()
	p.send(f.frame, func(a Answer, err error) {
		if f.target.Enough > 0 && time.Since(sent) > f.conn.hedgeAfter {
			p.recordLate()
		}
		a.From = node
		if err != nil {
			a = Answer{From: node, Err: errConnClosed, Again: true}
			if f.conn.background(func() { f.answers <- f.conn.retryOverNATS(ctx, f.target, node, f.frame.Head[idBytes:]) }) {
				return
			}
		}
		f.answers <- a
	})
}
