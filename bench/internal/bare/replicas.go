package bare

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"

	"hangar.example/hangar.git/internal/tlsbatch"
)

// Replicas is the Storage of a gateway. It writes to all nodes, reads content from one and metadata
// from a majority. Concurrent requests do not share messages or syncs. After an error it leaks
// connections, because the benchmark ends then.
type Replicas struct {
	// Nodes has the addresses of the processes that run ServeNode.
	Nodes []string
	TLS   *tls.Config

	mu   sync.Mutex
	idle []*session // guarded by mu
}

// session is a connection to each node, for one request at a time.
type session struct {
	owner *Replicas
	conns []*tls.Conn
}

func (r *Replicas) acquire() (*session, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last := len(r.idle) - 1; last >= 0 {
		s := r.idle[last]
		r.idle = r.idle[:last]
		return s, nil
	}

	s := &session{owner: r}
	for _, addr := range r.Nodes {
		conn, err := dialTLS(addr, r.TLS)
		if err != nil {
			return nil, err
		}
		s.conns = append(s.conns, conn)
	}
	return s, nil
}

// dialTLS opens a TLS connection that supports writeBatched.
func dialTLS(addr string, conf *tls.Config) (*tls.Conn, error) {
	raw, err := new(net.Dialer).DialContext(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(tlsbatch.Wrap(raw), conf)
	if err := conn.HandshakeContext(context.Background()); err != nil { // a batched write would hold the handshake back
		return nil, errors.Join(err, raw.Close())
	}
	return conn, nil
}

// finish sends a request to some nodes, reads each response into the buffer, and releases the session.
func (s *session) finish(nodes int, q request, response []byte) error {
	for _, conn := range s.conns[:nodes] {
		if err := q.send(conn, nil); err != nil {
			return err
		}
	}
	for _, conn := range s.conns[:nodes] {
		if _, err := io.ReadFull(conn, response); err != nil {
			return err
		}
	}

	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	s.owner.idle = append(s.owner.idle, s)
	return nil
}

// Lookup implements Storage.
func (r *Replicas) Lookup() error {
	s, err := r.acquire()
	if err != nil {
		return err
	}
	return s.finish(len(r.Nodes)/2+1, request{op: opLookup}, make([]byte, rowBytes))
}

// Read implements Storage.
func (r *Replicas) Read(p []byte, offset int64) error {
	s, err := r.acquire()
	if err != nil {
		return err
	}
	return s.finish(1, request{opRead, len(p), offset}, p)
}

// NewWriter implements Storage.
func (r *Replicas) NewWriter() (Writer, error) { return r.acquire() }

// Write implements Writer.
func (s *session) Write(p []byte, offset int64) error {
	for _, conn := range s.conns {
		if err := (request{opWrite, len(p), offset}).send(conn, p); err != nil {
			return err
		}
	}
	return nil
}

// Commit implements Writer.
func (s *session) Commit() error {
	return s.finish(len(s.conns), request{op: opCommit}, make([]byte, rowBytes))
}
