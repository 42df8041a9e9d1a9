package machines

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// link is the long-lived connection between two machines. A link carries updates of the machine
// list, pings, and requests to dial back.
type link struct {
	conn     *tls.Conn
	ended    chan struct{} // closed when the link has ended
	mu       sync.Mutex    // serializes writes
	runID    string        // the run id of the other process
	outgoing bool          // the local machine has dialed the link
	pings    sync.Map      // pendingPing by token
}

// abort closes the link without waiting for the other machine.
func (l *link) abort() { l.conn.NetConn().Close() }

func (l *link) send(msg message) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.conn.SetWriteDeadline(time.Now().Add(helloTimeout)); err != nil {
		return err
	}
	return send(l.conn, msg)
}

// The backoff between attempts to dial a missing link.
const firstRedial, longestRedial = time.Second, 20 * time.Second

// maintainLink keeps a link to a machine open until ctx ends or the machine is removed.
// maintainLink does not dial while a link that the other machine has dialed is open.
func (n *Network) maintainLink(ctx context.Context, id ID) {
	redial := patience.NewBackoff(firstRedial, longestRedial)
	if !n.expectsLink(id) {
		n.staggerDial(ctx, id)
	}
	for ctx.Err() == nil {
		n.mu.Lock()
		m := n.state.member(id)
		current := n.links[id]
		changed := n.changed
		retry := n.retry
		n.mu.Unlock()

		if m == nil {
			return
		}

		if current != nil {
			select {
			case <-current.ended:
			case <-ctx.Done():
			}
			redial.Reset()
			n.staggerDial(ctx, id)
			continue
		}

		c, r, err := greet(ctx, n.dialDirect, id, hello{Link: true, RunID: n.runID})
		if err == nil {
			redial.Reset()
			n.serveLink(ctx, id, r.RunID, c, true)
			continue
		}
		if errors.Is(err, ErrClone) {
			n.markCloned()
			return
		}
		if errors.Is(err, ErrRemoved) {
			n.markSelfRemoved(ctx, m.Name)
			return
		}

		n.o.Log.DebugContext(ctx, "cannot open a link to a machine", "machine", m.Name, "error", err)
		select {
		case <-changed: // the machine may have a new address
		case <-retry:
		case <-time.After(redial.Next()):
		case <-ctx.Done():
		}
	}
}

// staggerDial delays the machine with the higher id, so that two machines rarely dial each other at
// once.
func (n *Network) staggerDial(ctx context.Context, to ID) {
	if n.self.String() > to.String() {
		_ = patience.Sleep(ctx, firstRedial) // the caller checks ctx
	}
}

// serveLink uses a connection as the link to a machine until the connection ends.
func (n *Network) serveLink(ctx context.Context, id ID, runID string, c *tls.Conn, outgoing bool) {
	defer context.AfterFunc(ctx, func() { c.Close() })()
	defer c.Close()

	l := &link{conn: c, runID: runID, outgoing: outgoing, ended: make(chan struct{})}
	defer close(l.ended)

	n.mu.Lock()
	replaced := n.links[id]
	n.links[id] = l
	n.closeRelayed(id)
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.links[id] == l {
			delete(n.links, id)
		}
		// If both machines dialed at once, the remote machine may regard the replaced connection as the
		// link. Neither machine would dial again while the replaced connection is open.
		if replaced != nil {
			replaced.abort()
		}
	}()

	n.running.Go(func() { n.sendUpdates(l, id) })
	for {
		var msg message
		if err := receive(c, &msg, maxFrameBytes); err != nil {
			return
		}
		if n.snapshot().member(id) == nil {
			continue // sendUpdates announces the removal to the machine, and closes the connection
		}
		if len(msg.Machines) > 0 {
			n.confirmLink(id) // each end sends its list as soon as it uses the link
			if err := n.applyUpdate(id, msg); err != nil {
				n.o.Log.WarnContext(ctx, "cannot record another machine's update of the machine list", "error", err)
			}
		}

		switch {
		case msg.DialBack != "":
			n.running.Go(func() { n.dialBack(ctx, id, msg.DialBack) })
		case msg.Ping != "":
			n.running.Go(func() { n.answerPing(ctx, l, msg) })
		case msg.Pong != "":
			l.receivePong(msg)
		}
	}
}

// sendUpdates sends the machine list and the control group over a link, now and after every change.
// If the remote machine is removed, sendUpdates announces the removal and then closes the link.
func (n *Network) sendUpdates(l *link, to ID) {
	var last []Machine
	var group Group
	for {
		n.mu.Lock()
		all, control, changed := n.state.Machines, n.state.Control, n.changed
		removed := n.state.member(to) == nil
		n.mu.Unlock()

		if control.supersedes(group) || !slices.EqualFunc(all, last, func(a, b Machine) bool { return a.ID == b.ID && a.Edition == b.Edition && a.Removed == b.Removed }) {
			if l.send(message{Machines: all, Control: control}) != nil {
				l.conn.Close()
				return
			}
			last, group = all, control
		}

		if removed {
			l.conn.Close()
			return
		}

		select {
		case <-changed:
		case <-l.ended:
			return
		}
	}
}

var errUnchanged = errors.New("known")

func (n *Network) applyUpdate(from ID, msg message) error {
	return n.updateIfChanged(func(s *state) bool { return s.mergeFrom(from, msg) })
}

// updateIfChanged is like Network.update, but writes nothing if the callback reports no change.
func (n *Network) updateIfChanged(do func(*state) (changed bool)) error {
	err := n.update(func(s *state) error {
		if !do(s) {
			return errUnchanged
		}
		return nil
	})
	if errors.Is(err, errUnchanged) {
		return nil
	}
	return err
}

// requestDialBack asks a machine over its link to connect to the local machine, and returns the new
// connection.
func (n *Network) requestDialBack(ctx context.Context, id ID) (*tls.Conn, error) {
	name := rand.Text()
	answered := make(chan *tls.Conn)
	n.mu.Lock()
	l := n.links[id]
	if l != nil {
		n.dialBacks[name] = answered
	}
	n.mu.Unlock()
	if l == nil {
		return nil, errUnreachable
	}
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.dialBacks, name)
	}()

	if err := l.send(message{DialBack: name}); err != nil {
		l.conn.Close()
		return nil, err
	}

	select {
	case c := <-answered:
		return c, nil
	case <-l.ended:
		return nil, errUnreachable
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// dialBack connects to a machine that has requested a dial-back, and then serves the request that
// the machine sends on the new connection.
func (n *Network) dialBack(ctx context.Context, id ID, call string) {
	dial, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	c, _, err := greet(dial, n.dialDirect, id, hello{DialBack: call})
	if err != nil {
		n.o.Log.DebugContext(ctx, "cannot dial back to a machine", "error", err)
		return
	}
	n.serveConn(ctx, id, c)
}

// errUnreachable means that there is currently no route to a machine.
var errUnreachable = errors.New("the machine is unreachable")
