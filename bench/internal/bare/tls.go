package bare

import (
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"

	"hangar.example/hangar.git/internal/connlimit"
	"hangar.example/hangar.git/internal/tlsbatch"
)

// batchingListener lets TLS write many records in one system call.
type batchingListener struct{ net.Listener }

// Accept implements net.Listener.
func (l batchingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return tlsbatch.Wrap(c), err
}

// writeBatched writes some slices to w, which leads to conn.
func writeBatched(conn net.Conn, w io.Writer, data ...[]byte) (err error) {
	if batch, ok := connlimit.Find[*tlsbatch.Conn](conn); ok {
		batch.Out.Announce(math.MaxInt)
		defer func() { err = errors.Join(err, batch.Out.Flush()) }()
	}
	for _, p := range data {
		if _, err := w.Write(p); err != nil {
			return err
		}
	}
	return nil
}

// Balance is the cheapest load balancer: it passes each plain connection to the next of some TLS
// servers, without parsing HTTP.
func Balance(ln net.Listener, conf *tls.Config, servers []string) error {
	for i := 0; ; i++ {
		client, err := ln.Accept()
		if err != nil {
			return err
		}
		go relay(client, conf, servers[i%len(servers)])
	}
}

// relay ends at the first error, which the client sees as a closed connection.
func relay(client net.Conn, conf *tls.Config, addr string) {
	defer client.Close()
	server, err := dialTLS(addr, conf)
	if err != nil {
		return
	}
	defer server.Close()

	go func() {
		defer server.Close()
		pump(server, client)
	}()
	pump(client, server)
}

func pump(to, from net.Conn) {
	buf := make([]byte, pieceBytes)
	for {
		n, err := from.Read(buf)
		if errors.Join(writeBatched(to, to, buf[:n]), err) != nil {
			return
		}
	}
}
