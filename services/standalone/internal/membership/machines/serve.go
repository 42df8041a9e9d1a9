package machines

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/tlsbatch"
)

func (n *Network) accept(ctx context.Context) {
	for {
		c, err := n.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // out of file descriptors, or the caller has disconnected
			time.Sleep(10 * time.Millisecond)
			continue
		}

		select {
		case n.unauthenticated <- struct{}{}:
			n.running.Go(func() { n.authenticate(ctx, c) })
		default:
			c.Close()
		}
	}
}

// authenticate identifies the peer of an inbound connection and serves the connection. An unknown
// peer can only present an invitation, and learns nothing else. The caller has taken a slot of
// n.unauthenticated, which authenticate releases.
func (n *Network) authenticate(ctx context.Context, raw net.Conn) {
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	release := sync.OnceFunc(func() { <-n.unauthenticated })
	defer release()

	c := tls.Server(tlsbatch.Wrap(raw), n.tls)
	id := ID{}
	err := raw.SetDeadline(time.Now().Add(helloTimeout))
	if err == nil {
		err = c.HandshakeContext(ctx)
	}
	if err == nil {
		id, err = peerID(c.ConnectionState())
	}
	if err != nil {
		raw.Close()
		return
	}

	if !n.trackConn(id, c) {
		defer c.Close()
		var h hello
		switch m := n.snapshot().find(id); {
		case receive(c, &h, maxHelloBytes) != nil:
		case h.Join != nil && !n.awaitReady(ctx):
		case h.Join != nil:
			_ = send(c, n.admit(ctx, id, *h.Join)) // a caller that has disconnected retries
		case m != nil: // a removed machine
			_ = send(c, reply{Error: ErrRemoved.Error(), Removed: true})
		}
		return
	}
	release()
	n.serveConn(ctx, id, c)
}

// serveConn reads the hello message of a member and serves the request in that message.
func (n *Network) serveConn(ctx context.Context, id ID, c *tls.Conn) {
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()

	var h hello
	err := c.SetDeadline(time.Now().Add(helloTimeout))
	if err == nil {
		err = receive(c, &h, maxHelloBytes)
	}
	if err != nil || h.Join != nil && !n.awaitReady(ctx) {
		c.Close()
		return
	}
	if n.isClone(ctx, id, h.RunID) {
		n.o.Log.WarnContext(ctx, "a copy of a running machine was refused", "machine", id, "from", c.RemoteAddr().String())
		_ = send(c, reply{Error: ErrClone.Error(), Clone: true}) // the clone asks again if this is lost
		c.Close()
		return
	}

	do, r := n.dispatch(id, h)
	if send(c, r) != nil || c.SetDeadline(time.Time{}) != nil || do == nil {
		c.Close()
		return
	}
	do(ctx, c)
}

// awaitReady waits for Options.Ready to be closed. The result is false if the wait takes so long
// that a joining machine would give up and retry.
func (n *Network) awaitReady(ctx context.Context) bool {
	if n.o.Ready == nil {
		return true
	}
	select {
	case <-n.o.Ready:
		return true
	case <-time.After(helloTimeout):
	case <-ctx.Done():
	}
	return false
}

// dispatch returns the reply to a hello message, and the function that takes over the connection
// after the reply. The function is nil if the connection is to be closed.
func (n *Network) dispatch(id ID, h hello) (do func(context.Context, *tls.Conn), r reply) {
	n.mu.Lock()
	defer n.mu.Unlock()

	switch {
	case h.Join != nil: // the machine has missed the response to its join
		return nil, n.joinReply()
	case h.Link:
		return func(ctx context.Context, c *tls.Conn) { n.serveLink(ctx, id, h.RunID, c, false) }, reply{RunID: n.runID}
	case h.RunID != "":
		return nil, reply{Update: &message{Machines: n.state.Machines, Control: n.state.Control}}
	case h.DialBack != "":
		if to := n.dialBacks[h.DialBack]; to != nil {
			delete(n.dialBacks, h.DialBack)
			return func(ctx context.Context, c *tls.Conn) {
				select {
				case to <- c:
				case <-time.After(helloTimeout): // the requester has given up
					c.Close()
				case <-ctx.Done():
					c.Close()
				}
			}, r
		}
		return nil, reply{Error: "no dial-back with this token is pending"}
	case h.Relay != nil:
		return func(ctx context.Context, c *tls.Conn) { n.relay(ctx, *h.Relay, c) }, r
	case h.Relayed:
		return func(ctx context.Context, c *tls.Conn) {
			select {
			case n.unauthenticated <- struct{}{}:
				n.authenticate(ctx, c)
			default:
				c.Close()
			}
		}, r
	}

	if serve := n.handlers[h.Open]; serve != nil {
		return func(ctx context.Context, c *tls.Conn) { serve(ctx, c) }, r
	}
	return nil, reply{Error: "the machine is starting"}
}

// relay connects the caller to the given machine, and copies bytes in both directions.
func (n *Network) relay(ctx context.Context, to ID, from *tls.Conn) {
	dial, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	c, _, err := greet(dial, n.dialLinked, to, hello{Relayed: true}) // never through another relay, which could loop forever
	if err != nil {
		from.Close()
		return
	}
	Splice(ctx, from, c)
}

// admit adds a machine with a valid invitation to the machine list, and returns the reply to its
// join.
func (n *Network) admit(ctx context.Context, id ID, a joinRequest) reply {
	const maxNameBytes = 100
	if len(a.Name) > maxNameBytes || len(a.Zone) > maxNameBytes {
		return reply{Error: "the name of the machine or its zone is too long"}
	}

	err := n.update(func(s *state) (err error) {
		var services []string
		if n.o.JoinServer {
			if err := s.checkGuest(a); err != nil {
				return err
			}
			services = Part{Services: a.Services}.serviceList()
		} else if a.Cluster != "" {
			return errOtherCluster
		}

		if s.Invitations, err = redeem(s.Invitations, a.Secret, id, n.o.Now()); err != nil {
			return err
		}
		switch m := s.find(id); {
		case m != nil && m.Removed:
			return errors.New("this machine was removed from the cluster: to join again, start with an empty directory")
		case m != nil: // two concurrent requests of the same machine
			return nil
		}

		zone := cmp.Or(a.Zone, s.unusedZone(strings.ToLower(a.Name)))
		s.merge([]Machine{{ID: id, Name: a.Name, Zone: zone, Services: services, Edition: 1}}, s.Control)
		return nil
	})
	if err != nil {
		return reply{Error: err.Error()}
	}

	n.o.Log.InfoContext(ctx, "a machine has joined the cluster", "machine", a.Name)
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.joinReply()
}

// joinReply returns the reply to a successful join. The caller holds mu.
func (n *Network) joinReply() reply {
	return reply{Joined: &joinResponse{Cluster: n.state.Cluster, Control: n.state.Control, Machines: n.state.Machines, Access: n.o.Access()}}
}
