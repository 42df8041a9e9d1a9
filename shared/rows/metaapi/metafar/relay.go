package metafar

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// stallTimeout is how long the asked nodes in other zones may make no progress before another
	// node is asked as well; congested links often stall for a second. After silenceTimeout without
	// progress, the request fails.
	stallTimeout, silenceTimeout = 2 * time.Second, 10 * time.Second
	// stickyFor is how long a node that was chosen to relay a request stays the preferred relay for
	// further requests.
	stickyFor = 30 * time.Second
	// stallPoll is the interval at which a relayed request is checked for a stall.
	stallPoll = 250 * time.Millisecond
	// A request of at least directWaitBytes waits up to stallTimeout for a direct connection. A
	// smaller request arrives sooner over NATS.
	directWaitBytes = 60 << 10
)

// errNoWay means that a request cannot be relayed, and must be sent to each node in the usual way.
var errNoWay = errors.New("no direct connection")

// relayRound sends a request to all replicas in the local zone, and to as few replicas in other
// zones as necessary. One remote replica forwards the request to the remaining remote replicas.
type relayRound struct {
	*Lines
	round    Round
	envelope envelope
	near     []address
	far      []address // remote nodes not yet asked, best first

	outcomes  chan rpc.Answer
	sending   sync.WaitGroup
	inFlight  []object.NodeID
	sent      time.Time       // when the last request was sent
	reported  []object.NodeID // nodes with an answer that was passed to the caller
	unreached []object.NodeID // remote nodes without a direct connection
	// held has the failures of local nodes until a remote node has answered. If none does, the request
	// is resent, and a node that has failed may accept it then.
	held []rpc.Answer
	// maybeReceived lists the nodes that may have received the request. forwarders lists the nodes
	// that may have forwarded the request.
	maybeReceived, forwarders []object.NodeID
}

func (l *Lines) newRelayRound(r Round, far []object.NodeID) (*relayRound, error) {
	p, err := wrap(r.Message)
	if err != nil {
		return nil, err
	}

	o := &relayRound{Lines: l, round: r, envelope: p, outcomes: make(chan rpc.Answer, len(r.Target.Nodes))}
	for i, door := range r.Doors() {
		if a := (address{r.Target.Nodes[i], door}); slices.Contains(far, a.node) {
			o.far = append(o.far, a)
		} else {
			o.near = append(o.near, a)
		}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	// A request ends once a quorum has answered, so the node with the most recent answer is the
	// fastest reachable node. But a node that is already accepting relayed requests stays preferred:
	// requests to two zones would share the uplink, and each zone would appear only as fast as its
	// share.
	rank := func(id object.NodeID) time.Time {
		n := l.node(id)
		if time.Since(n.lastChosen) < stickyFor && time.Since(n.LastHeard()) < stallTimeout {
			return n.lastChosen.Add(2 * stickyFor)
		}
		return n.LastAnswer()
	}

	slices.SortStableFunc(o.far, func(a, b address) int {
		switch first := slices.Contains(r.For, a.node); {
		case first == slices.Contains(r.For, b.node):
			return rank(b.node).Compare(rank(a.node))
		case first:
			return -1
		}
		return 1
	})

	if len(o.far) > 0 && r.For == nil {
		l.node(o.far[0].node).lastChosen = time.Now()
	}
	return o, nil
}

// gather implements Lines.Gather for a relayed request. It returns errNoWay if the request cannot
// be relayed.
func (o *relayRound) gather(caller context.Context, each func(rpc.Answer) bool) error {
	// Without a deadline, rpc keeps a request alive for as long as it makes progress.
	ctx, cancel := context.WithCancel(context.WithoutCancel(caller))
	defer o.sending.Wait()
	defer cancel()

	o.begin(ctx)
	poll := time.NewTicker(stallPoll)
	defer poll.Stop()

	for len(o.inFlight) > 0 {
		select {
		case a := <-o.outcomes:
			o.inFlight = without(o.inFlight, a.From)
			if done, err := o.handleAnswer(a, each); done {
				return err
			}
			if a.Err != nil && o.Far(a.From) || len(o.inFlight) == 0 {
				o.next(ctx, 1)
			}
		case <-poll.C:
			switch quiet := o.stalledFor(); {
			case quiet > silenceTimeout:
				return o.giveUp(each, context.DeadlineExceeded)
			case quiet > stallTimeout:
				o.next(ctx, 1)
			}
		case <-caller.Done():
			return o.giveUp(each, caller.Err())
		}
	}

	if len(o.unreached) > 0 && !slices.ContainsFunc(o.reported, o.Far) {
		return errNoWay
	}
	if o.reportHeld(each) {
		return nil
	}
	for _, n := range o.unreached {
		if each(rpc.Answer{From: n, Err: rpc.ErrNoWay}) {
			break
		}
	}
	return nil
}

// begin sends the request to all local nodes, and to as many nodes in other zones as the request
// needs.
func (o *relayRound) begin(ctx context.Context) {
	for _, a := range o.near {
		o.send(ctx, a, nil)
	}
	wanted := 0
	for _, a := range o.far {
		if slices.Contains(o.round.For, a.node) {
			wanted++
		}
	}
	o.next(ctx, max(o.round.Need-len(o.near), wanted, 1))
}

// next sends the request to up to n more nodes in other zones. The first of the chosen nodes
// forwards the request to the remote nodes that have not been asked.
func (o *relayRound) next(ctx context.Context, n int) {
	n = min(n, len(o.far))
	now, onward := o.far[:n], o.far[n:]
	o.far = onward
	for _, a := range now {
		if len(o.round.For) > 0 {
			onward = nil
		}
		o.send(ctx, a, onward)
		onward = nil
	}
}

func (o *relayRound) send(ctx context.Context, to address, onward []address) {
	o.inFlight = append(o.inFlight, to.node)
	o.sent = time.Now()
	sent, passed := o.sent, len(o.forwarders) > 0
	o.maybeReceived = append(o.maybeReceived, to.node)
	if len(onward) > 0 {
		o.forwarders = append(o.forwarders, to.node)
	}

	t := rpc.Target{Subject: to.subject, Nodes: []object.NodeID{to.node}, Bulk: silenceTimeout, Silence: silenceTimeout, Direct: time.Nanosecond}
	if o.round.Bytes >= directWaitBytes || o.round.Fetches {
		t.Direct = stallTimeout
	}

	t.Moves = func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.node(to.node).RecordProgress()
	}

	o.sending.Go(func() {
		a := rpc.Answer{From: to.node}
		err := o.caller.Gather(ctx, t, o.envelope.message(to.node, onward), func(got rpc.Answer) bool {
			a = got
			return true
		})
		if err != nil {
			a.Err = fault.Wrap(fault.Indeterminate, err, "no response")
		}

		if o.Far(to.node) {
			o.mu.Lock()
			if a.Err == nil {
				o.recordAnswer(to.node, sent)
			} else {
				o.node(to.node).lastChosen = time.Time{}
			}
			o.mu.Unlock()
		}
		a.Again = a.Again || passed
		o.outcomes <- a
	})
}

// handleAnswer processes one node's answer or error. If the result `done` is true,
// relayRound.gather returns the result err.
func (o *relayRound) handleAnswer(a rpc.Answer, each func(rpc.Answer) bool) (done bool, err error) {
	if a.Err != nil && !a.Again && (errors.Is(a.Err, rpc.ErrNoWay) || !fault.Is(a.Err, fault.Indeterminate)) {
		o.maybeReceived, o.forwarders = without(o.maybeReceived, a.From), without(o.forwarders, a.From)
	}

	switch {
	case errors.Is(a.Err, rpc.ErrNoWay) && o.Far(a.From):
		o.unreached = append(o.unreached, a.From)
		return false, nil
	case errors.Is(a.Err, rpc.ErrNoWay):
		return true, errNoWay
	case o.Far(a.From):
		return o.report(each, a) || o.reportHeld(each), nil
	case !slices.ContainsFunc(o.reported, o.Far) && o.round.failed(a):
		o.held = append(o.held, a)
		return false, nil
	}
	return o.report(each, a), nil
}

// report passes answers to the caller until it has enough.
func (o *relayRound) report(each func(rpc.Answer) bool, answers ...rpc.Answer) (done bool) {
	for _, a := range answers {
		o.reported = append(o.reported, a.From)
		if each(a) {
			return true
		}
	}
	return false
}

func (o *relayRound) reportHeld(each func(rpc.Answer) bool) (done bool) {
	held := o.held
	o.held = nil
	return o.report(each, held...)
}

// giveUp ends a round without a resend, so the held answers stand. The other rows of a partly failed
// batch may have their quorum with them.
func (o *relayRound) giveUp(each func(rpc.Answer) bool, err error) error {
	if o.reportHeld(each) {
		return nil
	}
	return err
}

// stalledFor returns how long none of the nodes with an outstanding request has made progress,
// either on this request or on the requests queued before it.
func (o *relayRound) stalledFor() time.Duration {
	o.mu.Lock()
	moved := o.sent
	for _, id := range o.inFlight {
		if at := o.node(id).LastHeard(); at.After(moved) {
			moved = at
		}
	}
	o.mu.Unlock()
	if moved.After(o.sent) && time.Since(moved) < stallTimeout {
		o.round.Moves()
	}
	return time.Since(moved)
}

// resend is the fallback that sends the request again, to all nodes. A coordinator concludes that a
// write has not happened if every node has done nothing, or if Gather could not send it. So resend
// reports neither once a node may have the request.
func (o *relayRound) resend(ctx context.Context, far []object.NodeID, transit time.Duration, each func(rpc.Answer) bool) error {
	// The caller takes one answer per node, so it would miss that a remote node has failed first and
	// accepts this copy. The remaining answers must then leave the outcome open.
	remoteAnswered := slices.ContainsFunc(o.reported, o.Far)
	report := func(a rpc.Answer) bool {
		a.Again = a.Again || remoteAnswered || o.mayHave(a.From)
		return !slices.Contains(o.reported, a.From) && each(a)
	}

	err := o.toAll(ctx, o.round, far, transit, report)
	sent := err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	if sent || len(o.maybeReceived) == 0 && !remoteAnswered {
		return err
	}

	for _, n := range o.round.Target.Nodes {
		if report(rpc.Answer{From: n, Err: err}) {
			break
		}
	}
	return nil
}

// mayHave reports whether node n may already have received the request.
func (o *relayRound) mayHave(n object.NodeID) bool {
	return len(o.forwarders) > 0 || slices.Contains(o.maybeReceived, n)
}

func without(nodes []object.NodeID, n object.NodeID) []object.NodeID {
	return slices.DeleteFunc(nodes, func(other object.NodeID) bool { return other == n })
}
