package rpc

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/span"
)

// timed is ask, and adds the wait for each node to the span.Timing of ctx, if it has one.
func (c *Conn) timed(ctx context.Context, t Target, m Message, each func(Answer) bool) error {
	timing := span.TimingOf(ctx)
	if timing == nil {
		return c.ask(ctx, t, m, each)
	}

	service, operation := splitSubject(t.Subject)
	began := timing.BeginCall()
	now := began
	add := func(n span.NodeTime, took time.Duration) {
		n.Service, n.Operation = service, operation
		n.Calls, n.Total, n.Longest = 1, took, took
		timing.Add(&n)
	}

	var room [8]object.NodeID
	answered := room[:0]
	err := c.ask(ctx, t, m, func(a Answer) bool {
		now = timing.Elapsed()
		answered = append(answered, a.From)
		n := span.NodeTime{Node: a.From}
		if isFailure(a.Err) {
			n.Failed = 1
		}
		add(n, t.spares.waitFor(a.From, now-began))
		return each(a)
	})

	if err != nil {
		now = timing.Elapsed()
	}
	for _, node := range t.spares.asked(t.Nodes) {
		if !slices.Contains(answered, node) {
			add(span.NodeTime{Node: node, Unanswered: 1}, t.spares.waitFor(node, now-began))
		}
	}
	timing.EndCall(now)
	return err
}

// isFailure reports whether an error is more than a healthy node's negative answer.
func isFailure(err error) bool {
	return err != nil && !errors.Is(err, context.Canceled) && !span.Routine(fault.KindOf(err))
}

// splitSubject returns the service and the operation of a subject.
func splitSubject(subject string) (service, operation string) {
	_, rest, _ := strings.Cut(subject, ".")
	service, rest, _ = strings.Cut(rest, ".")
	_, rest, _ = strings.Cut(rest, ".")
	operation, _, _ = strings.Cut(rest, ".")
	return service, operation
}
