package metaclient

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// hedgedQuery is a query to a set of nodes that together cover a quorum of each queried partition.
// R holds the request to one node and its response. A query runs once.
type hedgedQuery[R any] struct {
	c     *Client
	p     *placement
	parts func(*placement) []layout.Partition
	one   bool
	// heard lists the nodes that have already answered and need not be asked.
	heard []object.NodeID
	node  func(R) object.NodeID
	ask   func(context.Context, R) error
	// substitute creates the request for a node that is asked in place of a slow or failed node. If
	// the function is nil, the query is not hedged.
	substitute func(object.NodeID) R

	// The remaining fields belong to the goroutine of run.
	results chan queryResult[R]
	states  []requestState // by the node's number in the ring
	votes   *choice        // of the nodes that have answered; nil until a node is slow or fails
	hedged  bool           // spare nodes were asked because of a delay
	failure error          // of the first original request that failed
}

// requestState is the progress of a query at one node.
type requestState uint8

const (
	unasked requestState = iota
	pending
	answered
	failed
)

// queryResult is the outcome of the request to one node.
type queryResult[R any] struct {
	of     R
	err    error
	hedged bool
}

// run sends all requests concurrently. If a node fails, or no answer arrives for the hedge delay, it
// also asks the other replicas of the partitions that lack a quorum. It returns the responses as soon
// as they cover every partition. The other requests may still be running, and must not be accessed.
// If no cover is possible, run returns the error of an original request.
func (q *hedgedQuery[R]) run(ctx context.Context, all []R) ([]R, error) {
	if q.substitute == nil || len(q.p.ring.Nodes) == 1 {
		return all, together(all, func(_ int, r R) error { return q.ask(ctx, r) })
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	began := time.Now()
	q.start(ctx, all)
	delay := q.c.latencies.beginQuery()
	silence := time.NewTimer(delay)
	defer silence.Stop()

	var originals, substitutes []R
	for len(originals) < len(all) && (q.votes == nil || !q.votes.complete()) {
		select {
		case <-silence.C:
			q.hedge(ctx)
		case result := <-q.results:
			if err := q.receive(ctx, result); err != nil {
				return nil, err
			}

			switch {
			case result.err != nil:
			case result.hedged:
				substitutes = append(substitutes, result.of)
			default:
				originals = append(originals, result.of)
				silence.Reset(delay) // many answers take longer to arrive than few
			}
		}
	}

	if len(originals) == len(all) {
		if q.hedged {
			q.c.latencies.recordFutileHedge()
		}
		return originals, nil
	}

	for _, r := range all {
		if n := q.node(r); q.states[q.p.numbers[n]] == pending {
			q.c.latencies.recordUnanswered(n, time.Since(began))
			q.c.shun(n)
		}
	}
	return append(originals, substitutes...), nil
}

// start sends the original requests.
func (q *hedgedQuery[R]) start(ctx context.Context, all []R) {
	q.results = make(chan queryResult[R], len(q.p.ring.Nodes)) // each node is asked at most once
	q.states = make([]requestState, len(q.p.ring.Nodes))
	for _, n := range q.heard {
		q.states[q.p.numbers[n]] = answered
	}
	for _, r := range all {
		q.send(ctx, r, false)
	}
}

// send starts one request.
func (q *hedgedQuery[R]) send(ctx context.Context, r R, hedged bool) {
	n := q.node(r)
	q.states[q.p.numbers[n]] = pending
	go func() {
		began := time.Now()
		err := q.ask(ctx, r)
		if err == nil {
			q.c.latencies.record(n, time.Since(began))
		}
		q.results <- queryResult[R]{r, err, hedged}
	}()
}

// receive counts the vote of a node, or replaces the node if it has failed. An error ends the query.
func (q *hedgedQuery[R]) receive(ctx context.Context, result queryResult[R]) error {
	n := q.node(result.of)
	number := q.p.numbers[n]
	if result.err == nil {
		q.states[number] = answered
		if q.votes != nil {
			q.votes.take(number)
		}
		return nil
	}

	if ctx.Err() != nil {
		return result.err
	}
	q.states[number] = failed
	if !result.hedged {
		if _, lost := errors.AsType[*lostNode](result.err); !lost {
			return result.err // the ring or the admission is outdated
		}
		q.failure = cmp.Or(q.failure, result.err)
		q.c.shun(n)
	}

	if q.votes == nil {
		q.votes = q.count(answered)
	}
	expected := q.count(answered, pending)
	for _, spare := range q.askSpares(ctx, expected) {
		expected.take(spare)
	}
	if !expected.complete() {
		return cmp.Or(q.failure, result.err)
	}
	return nil
}

// hedge asks the nodes that could replace any of the pending ones.
func (q *hedgedQuery[R]) hedge(ctx context.Context) {
	if q.votes == nil {
		q.votes = q.count(answered)
	}
	if len(q.askSpares(ctx, q.votes)) > 0 {
		q.hedged = true
	}
}

// askSpares asks the remaining replicas of the sets that lack votes, and returns their numbers.
func (q *hedgedQuery[R]) askSpares(ctx context.Context, votes *choice) (spares []int) {
	for number, n := range q.p.ring.Nodes {
		if q.states[number] == unasked && votes.useful(number) {
			q.send(ctx, q.substitute(n), true)
			spares = append(spares, number)
		}
	}
	return spares
}

// count returns the votes of the nodes that are in one of the given states.
func (q *hedgedQuery[R]) count(states ...requestState) *choice {
	votes := newChoice(q.p.ring, q.parts(q.p), q.one)
	for number, state := range q.states {
		if slices.Contains(states, state) {
			votes.take(number)
		}
	}
	return votes
}
