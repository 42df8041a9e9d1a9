package machines

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

// ErrRemoved means that this machine was removed from its cluster.
var ErrRemoved = errors.New("this machine was removed from its cluster: the others refuse its connections. It cannot tell whether they have all of its data, so keep its disks unless hangar machine remove said that it is no longer needed (see docs/reference/erasing.md). To join again, run hangar invite on one of them, and hangar join LINE here with an empty directory")

// selfRemoved reports whether the machine list marks this machine as removed.
func (s *state) selfRemoved() bool {
	id, _, err := tlsConfig(s.Key)
	m := s.find(id)
	return err == nil && m != nil && m.Removed
}

// Remove removes a machine permanently. Each member closes its connections to the removed machine,
// and refuses new connections from it. Remove returns the members that could not be notified, which
// learn of the removal when they reconnect. Removing a machine again repeats the notification.
func (n *Network) Remove(ctx context.Context, id ID) (unreached []Machine, err error) {
	if err := n.LockOut(id); err != nil {
		return nil, err
	}

	var mu sync.Mutex // guards unreached
	var notifying sync.WaitGroup
	for _, m := range n.Machines() {
		if m.ID == n.self {
			continue
		}
		notifying.Go(func() {
			if err := n.pushUpdate(ctx, m.ID); err != nil {
				n.o.Log.InfoContext(ctx, "cannot notify a machine of a removal", "machine", m.Name, "error", err)
				mu.Lock()
				defer mu.Unlock()
				unreached = append(unreached, m)
			}
		})
	}
	notifying.Wait()
	slices.SortFunc(unreached, func(a, b Machine) int { return cmp.Compare(a.Name, b.Name) })
	return unreached, nil
}

// LockOut is like Remove, but does not wait for other machines.
func (n *Network) LockOut(id ID) error {
	return n.update(func(s *state) error {
		m := s.find(id)
		if m == nil || id == n.self {
			return errNotMember
		}
		m.markRemoved()
		return nil
	})
}

// ErrIfRemoved returns ErrRemoved if this machine was removed from the cluster.
func (n *Network) ErrIfRemoved() error {
	if s := n.snapshot(); s != nil && s.member(n.self) == nil {
		return ErrRemoved
	}
	return nil
}

// updateService names the service that receives updates of the machine list. Unlike a link, the
// service acknowledges each update.
const updateService = "news"

// pushUpdate sends the machine list to a machine, and returns once that machine has stored it.
func (n *Network) pushUpdate(ctx context.Context, id ID) error {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()

	c, err := n.Dial(ctx, id, updateService)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()

	s := n.snapshot()
	if err := send(c, message{Machines: s.Machines, Control: s.Control}); err != nil {
		return err
	}

	var r reply
	if err := receive(c, &r, maxHelloBytes); err != nil {
		return err
	}
	if r.Error != "" {
		return refusal(r.Error)
	}
	return nil
}

// serveUpdate receives the machine list that pushUpdate sends.
func (n *Network) serveUpdate(_ context.Context, c net.Conn) {
	defer c.Close()
	var msg message
	if c.SetDeadline(time.Now().Add(helloTimeout)) != nil || receive(c, &msg, maxFrameBytes) != nil {
		return
	}
	var r reply
	from, _ := Caller(c) // no machine pushes to itself
	if err := n.applyUpdate(from, msg); err != nil {
		r.Error = err.Error()
	}
	_ = send(c, r) // a caller that has disconnected retries
}

// markSelfRemoved records that this machine was removed. The parameter `by` names the machine that
// reported the removal.
func (n *Network) markSelfRemoved(ctx context.Context, by string) {
	n.o.Log.WarnContext(ctx, "this machine was removed from the cluster", "says", by)
	err := n.update(func(s *state) error {
		if m := s.find(n.self); m != nil {
			m.Removed = true
		}
		return nil
	})
	if err != nil {
		n.o.Log.ErrorContext(ctx, "cannot record that this machine was removed", "error", err)
	}
}

// trackConn records a connection, so that the connection is closed if its peer is removed. The
// result reports whether the peer is a member.
func (n *Network) trackConn(id ID, c *tls.Conn) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == nil || n.state.member(id) == nil {
		return false
	}
	n.conns[id] = appendWeak(n.conns[id], c)
	return true
}

// closeRemoved closes the connections to removed machines. Links stay open until sendUpdates has
// announced the removal. The caller holds mu.
func (n *Network) closeRemoved() {
	for id, open := range n.conns {
		if n.state.member(id) != nil || id == n.self {
			continue
		}
		delete(n.conns, id)
		l := n.links[id]
		for _, p := range open {
			if c := p.Value(); c != nil && (l == nil || l.conn != c) {
				go c.NetConn().Close() // closing a relayed connection may block
			}
		}
	}
}
