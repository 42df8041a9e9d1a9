package relay

import (
	"bufio"
	"bytes"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// A NATS route begins with three lines, each a keyword and a JSON object: the dialer's CONNECT, the
// other server's INFO, and the dialer's INFO. A relay adds quietField to the INFO of its server,
// and NATS ignores that field. If both INFO lines have quietField, the rest of the connection
// consists of relay frames.

const (
	quietField = "hangar_quiet"
	// handshakeTimeout bounds the TLS handshake, and separately the exchange of the CONNECT and INFO
	// lines.
	handshakeTimeout = 5 * time.Second
)

// refusal is a failure to set up a route that is worth logging as an error.
type refusal struct{ error }

var errSecret = refusal{errors.New("the caller does not know HANGAR_NATS_CLUSTER_SECRET")}

// fields are the JSON object of an INFO or a CONNECT.
type fields map[string]any

func parseFields(line []byte, word string) (f fields, ok bool) {
	object, ok := bytes.CutPrefix(line, []byte(word+" "))
	d := json.NewDecoder(bytes.NewReader(object))
	d.UseNumber()
	if !ok || d.Decode(&f) != nil {
		return nil, false
	}
	return f, f != nil
}

func (f fields) text(name string) string {
	s, _ := f[name].(string)
	return s
}

func (f fields) line(word string) []byte {
	object, _ := json.Marshal(f) // f came from JSON
	return fmt.Appendf(nil, "%s %s\r\n", word, object)
}

// hasPassword reports whether a CONNECT carries the given password.
func (f fields) hasPassword(password string) bool {
	return subtle.ConstantTimeCompare([]byte(f.text("pass")), []byte(password)) == 1
}

// handshakeConn is a buffered connection of a route, to the local or to the remote server.
type handshakeConn struct {
	net.Conn
	in *bufio.Reader
}

func newHandshakeConn(c net.Conn) *handshakeConn {
	_ = c.SetDeadline(time.Now().Add(handshakeTimeout)) // fails only if c is closed, as the first read will
	return &handshakeConn{c, bufio.NewReaderSize(c, maxLineBytes)}
}

// Read implements io.Reader.
func (e *handshakeConn) Read(p []byte) (int, error) { return e.in.Read(p) }

// expect reads the handshake line that begins with the given keyword. Pings are skipped, because
// they need no answer yet.
func (e *handshakeConn) expect(word string) (fields, error) {
	for {
		line, err := e.in.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
		if f, ok := parseFields(line, word); ok {
			return f, nil
		}
		if why, ok := bytes.CutPrefix(line, []byte("-ERR ")); ok {
			return nil, refusal{fmt.Errorf("the server replied %.200q", bytes.TrimSpace(why))}
		}
		if !bytes.Equal(line, []byte("PING\r\n")) {
			return nil, refusal{fmt.Errorf("did not receive %s: the peer is not a NATS server, or only one side has HANGAR_NATS_CLUSTER_CA", word)}
		}
	}
}

func (e *handshakeConn) send(word string, f fields) error {
	_, err := e.Write(f.line(word))
	return err
}

// handshake holds the two connections of a route while it is being set up.
type handshake struct {
	*Relay
	local, remote *handshakeConn
	ours, theirs  fields // the INFO of the local server and of the other server
}

// forwardLocalInfo sends the INFO of the local server to the remote server, with the relay's
// address.
func (m *handshake) forwardLocalInfo() (err error) {
	if m.ours, err = m.local.expect("INFO"); err != nil {
		return err
	}
	at := m.address()
	m.ours["host"], m.ours["port"], m.ours[quietField] = at.IP.String(), at.Port, true
	m.ours["auth_required"], m.ours["tls_required"], m.ours["tls_verify"] = m.secret != nil, m.tls != nil, m.tls != nil
	return m.remote.send("INFO", m.ours)
}

// forwardRemoteInfo sends the INFO of the remote server to the local server. The relay adds the
// remote address, which the local server cannot see.
func (m *handshake) forwardRemoteInfo() (err error) {
	if m.theirs, err = m.remote.expect("INFO"); err != nil {
		return err
	}
	if host, _, err := net.SplitHostPort(m.remote.RemoteAddr().String()); err == nil && m.theirs.text("ip") == "" {
		m.theirs["ip"] = routeURL(net.JoinHostPort(host, fmt.Sprint(m.theirs["port"])))
	}
	return m.local.send("INFO", m.theirs)
}

func routeURL(addr string) string { return "nats-route://" + addr + "/" }

// serveInbound authenticates a connection from another server, and forwards it to the local server
// until the route ends.
func (r *Relay) serveInbound(remote net.Conn, local net.Addr) error {
	if r.tls != nil {
		ctx, cancel := context.WithTimeout(r.ctx, handshakeTimeout)
		defer cancel()
		secure := tls.Server(remote, r.tls)
		if err := secure.HandshakeContext(ctx); err != nil {
			return refusal{err}
		}
		remote = secure
	}

	m := &handshake{Relay: r, remote: newHandshakeConn(remote)}
	login, err := m.remote.expect("CONNECT")
	if err != nil {
		return err
	}
	if secret, needed := r.secret.Password(); needed && !login.hasPassword(secret) {
		_, _ = io.WriteString(remote, "-ERR 'Authorization Violation'\r\n") // the caller may be gone
		return errSecret
	}

	c, err := new(net.Dialer).DialContext(r.ctx, "tcp", local.String())
	if err != nil {
		return err
	}
	defer c.Close()

	m.local = newHandshakeConn(c)
	if err := m.forwardLocalInfo(); err != nil {
		return err
	}

	login["user"], login["pass"] = natsd.ClusterUser, r.password
	if err := m.local.send("CONNECT", login); err != nil {
		return err
	}
	if err := m.forwardRemoteInfo(); err != nil {
		return err
	}
	return m.carry(false)
}

// serveOutbound forwards a connection from the local server to another server, until the route
// ends.
func (r *Relay) serveOutbound(local net.Conn, to *target) error {
	m := &handshake{Relay: r, local: newHandshakeConn(local)}
	login, err := m.local.expect("CONNECT")
	if err != nil || !login.hasPassword(r.password) {
		return errors.Join(err, errors.New("the caller is not the local server"))
	}
	if err := patience.Sleep(r.ctx, time.Duration(to.dialDelay.Load())); err != nil {
		return err
	}

	began := time.Now()
	remote, err := r.dial(to.url)
	if err != nil {
		return refusal{err}
	}
	defer remote.Close()
	defer context.AfterFunc(r.ctx, func() { remote.Close() })()

	login["user"], login["tls_required"] = to.url.User.Username(), r.tls != nil
	login["pass"], _ = to.url.User.Password()
	m.remote = newHandshakeConn(remote)
	if err := m.remote.send("CONNECT", login); err != nil {
		return err
	}
	if err := m.forwardRemoteInfo(); err != nil {
		return refusal{err}
	}
	if m.theirs.text("server_name") < r.name {
		to.setDialDelay(time.Since(began))
	}

	if err := m.forwardLocalInfo(); err != nil {
		return err
	}
	to.reported.Store(false)
	return m.carry(true)
}

// carry forwards the traffic after the handshake: in frames if the other server has a relay, and
// unfiltered otherwise.
func (m *handshake) carry(dialed bool) error {
	if err := errors.Join(m.local.SetDeadline(time.Time{}), m.remote.SetDeadline(time.Time{})); err != nil {
		return err
	}

	caller := m.theirs
	if dialed {
		caller = m.ours
	}

	local := gossipRewriter{m.local, m}
	if m.theirs[quietField] == true {
		return m.peer(m.theirs.text("server_name")).carry(m.ctx, local, m.remote, dialed, caller.line("INFO"))
	}

	var copying sync.WaitGroup
	defer copying.Wait()
	defer m.remote.Close()
	defer m.local.Close()

	copying.Go(func() {
		_, _ = m.local.in.WriteTo(m.remote.Conn) // the loop below returns why the route has ended
		m.remote.Close()
	})
	unpinned := new(atomic.Bool)

	for { // subjects are not inspected here
		message, err := readMessage(m.remote.in, unpinned)
		if err == nil {
			_, err = local.Write(message.raw)
		}
		if err != nil {
			return err
		}
	}
}

// gossipRewriter wraps the connection to the local server. When the remote server announces a third
// server, gossipRewriter replaces the third server's address with the address of a loopback
// listener that forwards to it.
type gossipRewriter struct {
	net.Conn
	m *handshake
}

// Write implements io.Writer. The argument must consist of whole messages.
func (n gossipRewriter) Write(raw []byte) (int, error) {
	if !bytes.HasPrefix(raw, []byte("INFO ")) {
		return n.Conn.Write(raw)
	}

	info, _ := parseFields(raw, "INFO")
	third, err := url.Parse(info.text("ip"))
	if err != nil || third.Port() == "" || info.text("server_id") == n.m.theirs.text("server_id") {
		return n.Conn.Write(raw)
	}

	third.User = n.m.secret
	at, err := n.m.forwarder(third)
	if err != nil {
		n.m.log.WarnContext(n.m.ctx, "not connecting to a NATS server that is not in HANGAR_NATS_ROUTES", "server", third.Host, "reason", err)
		return len(raw), nil
	}

	_, port, _ := strings.Cut(at, ":")
	info["ip"], info["port"], info["auth_required"] = routeURL(at), json.Number(port), true
	_, err = n.Conn.Write(info.line("INFO"))
	return len(raw), err
}
