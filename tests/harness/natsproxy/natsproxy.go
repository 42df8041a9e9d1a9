// Package natsproxy stands between one process and its NATS server and can hold
// back what they say to each other on some subjects, as a network does in which
// one stream of messages is behind the others: a process can be kept from hearing
// of changes while all else reaches it.
package natsproxy

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Prefixes of the subjects on which a process can be held up.
const (
	// Changed is how it hears that the control state has changed, and asks how
	// far that goes.
	Changed = "hangar.control."
	// Read is how it asks for the records of the control state.
	Read = "$JS.API.DIRECT.GET."
	// Presence is who asks whether it is there: it counts as gone.
	Presence = "$SRV."
)

// Proxy forwards connections. It ends with the test.
type Proxy struct {
	addr  string
	to    string
	ln    net.Listener
	ended sync.WaitGroup

	mu    sync.Mutex
	held  []string       // prefixes of subjects; guarded by mu
	conns map[*conn]bool // guarded by mu
	over  bool           // guarded by mu
}

// conn is a client's connection, both ways.
type conn struct{ toClient, toServer *way }

// way is one direction of a connection, and what is held back on it.
type way struct {
	from, to net.Conn
	held     bytes.Buffer // guarded by Proxy.mu
}

func (c *conn) close() { _, _ = c.toClient.to.Close(), c.toServer.to.Close() }

// Start forwards to the server at url, "nats://host:port".
func Start(t testing.TB, url string) *Proxy {
	t.Helper()
	ln, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{
		addr: ln.Addr().String(), to: strings.TrimPrefix(url, "nats://"), ln: ln,
		conns: map[*conn]bool{},
	}
	p.ended.Go(func() { p.accept(t.Context()) })
	t.Cleanup(p.stop)
	return p
}

// URL is where a client connects.
func (p *Proxy) URL() string { return "nats://" + p.addr }

// Hold keeps messages back, from now on, whose subject begins with one of some
// prefixes.
func (p *Proxy) Hold(prefixes ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = prefixes
}

// Release delivers what was held back, in order, and holds nothing more.
func (p *Proxy) Release() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = nil
	for c := range p.conns {
		for _, w := range []*way{c.toClient, c.toServer} {
			if _, err := w.held.WriteTo(w.to); err != nil {
				return err
			}
		}
	}
	return nil
}

// Disconnect closes all connections. Clients may connect again.
func (p *Proxy) Disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		c.close()
	}
}

func (p *Proxy) stop() {
	_ = p.ln.Close() // which ends accept
	p.mu.Lock()
	p.over = true
	p.mu.Unlock()
	p.Disconnect()
	p.ended.Wait()
}

func (p *Proxy) accept(ctx context.Context) {
	for {
		client, err := p.ln.Accept()
		if err != nil {
			return
		}
		server, err := (&net.Dialer{}).DialContext(ctx, "tcp", p.to)
		if err != nil {
			_ = client.Close() // the client tries again
			continue
		}
		p.serve(&conn{toClient: &way{from: server, to: client}, toServer: &way{from: client, to: server}})
	}
}

// serve forwards both ways; the end of either is the end of both.
func (p *Proxy) serve(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.over {
		c.close()
		return
	}
	p.conns[c] = true
	for _, w := range []*way{c.toClient, c.toServer} {
		p.ended.Go(func() {
			defer c.close()
			_ = p.deliver(w)
			p.mu.Lock()
			defer p.mu.Unlock()
			delete(p.conns, c)
		})
	}
}

// deliver passes on what one of them says until one of them ends.
func (p *Proxy) deliver(w *way) error {
	from := bufio.NewReader(w.from)
	for {
		line, err := from.ReadBytes('\n')
		if err != nil {
			return err
		}
		subject, size, err := message(line)
		if err != nil {
			return err
		}
		frame := line
		if subject != "" {
			frame = append(line, make([]byte, size+2)...)
			if _, err := io.ReadFull(from, frame[len(line):]); err != nil {
				return err
			}
		}
		if err := p.pass(w, subject, frame); err != nil {
			return err
		}
	}
}

func (p *Proxy) pass(w *way, subject string, frame []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, prefix := range p.held {
		if strings.HasPrefix(subject, prefix) {
			w.held.Write(frame)
			return nil
		}
	}
	_, err := w.to.Write(frame)
	return err
}

// message reads the first line of a message: "MSG subject sid [reply] bytes" or
// "HMSG subject sid [reply] header-bytes bytes" of a server, the same with PUB and
// HPUB and without sid of a client. Other lines have no subject.
func message(line []byte) (subject string, size int, err error) {
	f := strings.Fields(string(line))
	if len(f) == 0 || !slices.Contains([]string{"MSG", "HMSG", "PUB", "HPUB"}, f[0]) {
		return "", 0, nil
	}
	if len(f) < 3 {
		return "", 0, fmt.Errorf("a message begins %q", line)
	}
	size, err = strconv.Atoi(f[len(f)-1])
	return f[1], size, err
}
