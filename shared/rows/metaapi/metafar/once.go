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
	// doubt is how long far nodes may take nothing before another one is asked as well: full
	// lines are often silent for a second. After silence a node is given up.
	doubt, silence = 2 * time.Second, 10 * time.Second
	// stays is for how long after a parcel the next goes to the same node.
	stays = 30 * time.Second
	// lookEvery is how often a round looks for that.
	lookEvery = 250 * time.Millisecond
	// A request of worthWaiting bytes waits up to doubt for a direct connection. A smaller one
	// is there sooner by the way of all others.
	worthWaiting = 60 << 10
)

// errNoWay says that a request has to be sent to all nodes in the usual way.
var errNoWay = errors.New("no direct way")

// once is a round whose request goes to the nodes of the own zone, and to as few others as it takes.
type once struct {
	*Lines
	round  Round
	parcel parcel
	near   []address
	far    []address // those that were not asked yet, the best first

	outcomes  chan rpc.Answer
	sending   sync.WaitGroup
	flying    []object.NodeID
	sent      time.Time       // when a node was last asked
	told      []object.NodeID // whose answers were handed on
	unreached []object.NodeID // far nodes to which no direct way leads
	// touched are the nodes that may have got the request, and passers those that may have
	// passed it on.
	touched, passers []object.NodeID
}

func (l *Lines) newOnce(r Round, far []object.NodeID) (*once, error) {
	p, err := wrap(r.Message)
	if err != nil {
		return nil, err
	}
	o := &once{Lines: l, round: r, parcel: p, outcomes: make(chan rpc.Answer, len(r.Target.Nodes))}
	for i, door := range r.Doors() {
		if a := (address{r.Target.Nodes[i], door}); slices.Contains(far, a.node) {
			o.far = append(o.far, a)
		} else {
			o.near = append(o.near, a)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	// Rounds end with a quorum, so the node that was heard last is the quickest that is there. But
	// parcels stay with a node that takes them: parcels to two zones would share the line, and each
	// zone would be taken for as slow as its share.
	rank := func(id object.NodeID) time.Time {
		n := l.node(id)
		if time.Since(n.given) < stays && time.Since(n.moved) < doubt {
			return n.given.Add(2 * stays)
		}
		return n.heard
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
		l.node(o.far[0].node).given = time.Now()
	}
	return o, nil
}

// gather is Lines.Gather, or errNoWay.
func (o *once) gather(caller context.Context, each func(rpc.Answer) bool) error {
	// Without a deadline, rpc lets a request live for as long as it moves.
	ctx, cancel := context.WithCancel(context.WithoutCancel(caller))
	defer o.sending.Wait()
	defer cancel()
	o.begin(ctx)
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for len(o.flying) > 0 {
		select {
		case a := <-o.outcomes:
			o.flying = without(o.flying, a.From)
			if done, err := o.hear(a, each); done {
				return err
			}
			if a.Err != nil && o.Far(a.From) || len(o.flying) == 0 {
				o.next(ctx, 1)
			}
		case <-look.C:
			switch quiet := o.quiet(); {
			case quiet > silence:
				return context.DeadlineExceeded
			case quiet > doubt:
				o.next(ctx, 1)
			}
		case <-caller.Done():
			return caller.Err()
		}
	}
	if len(o.unreached) > 0 && !slices.ContainsFunc(o.told, o.Far) {
		return errNoWay
	}
	for _, n := range o.unreached {
		if each(rpc.Answer{From: n, Err: rpc.ErrNoWay}) {
			break
		}
	}
	return nil
}

// begin asks the first nodes.
func (o *once) begin(ctx context.Context) {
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

// next asks up to n more far nodes. The first passes the request on to those that are left.
func (o *once) next(ctx context.Context, n int) {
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

func (o *once) send(ctx context.Context, to address, onward []address) {
	o.flying, o.sent = append(o.flying, to.node), time.Now()
	sent, passed := o.sent, len(o.passers) > 0
	o.touched = append(o.touched, to.node)
	if len(onward) > 0 {
		o.passers = append(o.passers, to.node)
	}
	t := rpc.Target{Subject: to.door, Nodes: []object.NodeID{to.node}, Bulk: silence, Silence: silence, Direct: time.Nanosecond}
	if o.round.Bytes >= worthWaiting || o.round.Fetches {
		t.Direct = doubt
	}
	t.Moves = func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.node(to.node).moved = time.Now()
	}
	o.sending.Go(func() {
		a := rpc.Answer{From: to.node}
		err := o.caller.Gather(ctx, t, o.parcel.message(to.node, onward), func(got rpc.Answer) bool {
			a = got
			return true
		})
		if err != nil {
			a.Err = fault.Wrap(fault.Indeterminate, err, "no answer came")
		}
		if o.Far(to.node) {
			o.mu.Lock()
			if a.Err == nil {
				o.answered(to.node, sent)
			} else {
				o.node(to.node).given = time.Time{}
			}
			o.mu.Unlock()
		}
		a.Again = a.Again || passed
		o.outcomes <- a
	})
}

// hear takes what came of asking a node, and reports whether gather ends with err.
func (o *once) hear(a rpc.Answer, each func(rpc.Answer) bool) (done bool, err error) {
	if a.Err != nil && !a.Again && (errors.Is(a.Err, rpc.ErrNoWay) || !fault.Is(a.Err, fault.Indeterminate)) {
		o.touched, o.passers = without(o.touched, a.From), without(o.passers, a.From)
	}
	switch {
	case errors.Is(a.Err, rpc.ErrNoWay) && o.Far(a.From):
		o.unreached = append(o.unreached, a.From)
		return false, nil
	case errors.Is(a.Err, rpc.ErrNoWay):
		return true, errNoWay
	case fault.Is(a.Err, fault.Invalid):
		o.mu.Lock()
		defer o.mu.Unlock()
		o.node(a.From).earlier = time.Now()
		return true, errNoWay
	}
	o.told = append(o.told, a.From)
	return each(a), nil
}

// quiet is for how long none of the nodes that are asked has taken anything, of this request or
// of those that it waits behind.
func (o *once) quiet() time.Duration {
	o.mu.Lock()
	moved := o.sent
	for _, id := range o.flying {
		if at := o.node(id).moved; at.After(moved) {
			moved = at
		}
	}
	o.mu.Unlock()
	if moved.After(o.sent) && time.Since(moved) < doubt {
		o.round.Moves()
	}
	return time.Since(moved)
}

// afterwards is each for when the request is sent once more, to all.
func (o *once) afterwards(each func(rpc.Answer) bool) func(rpc.Answer) bool {
	return func(a rpc.Answer) bool {
		a.Again = a.Again || o.mayHave(a.From)
		return !slices.Contains(o.told, a.From) && each(a)
	}
}

// mayHave reports whether a node may have got the request already.
func (o *once) mayHave(n object.NodeID) bool {
	return len(o.passers) > 0 || slices.Contains(o.touched, n)
}

func without(nodes []object.NodeID, n object.NodeID) []object.NodeID {
	return slices.DeleteFunc(nodes, func(other object.NodeID) bool { return other == n })
}
