package bare

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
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

// writeBatched writes data to w, which leads to conn.
func writeBatched(conn net.Conn, w io.Writer, data []byte) error {
	batch, ok := connlimit.Find[*tlsbatch.Conn](conn)
	if !ok {
		_, err := w.Write(data)
		return err
	}
	batch.Out.Announce(len(data))
	_, err := w.Write(data)
	return errors.Join(err, batch.Out.Flush())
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
	raw, err := new(net.Dialer).DialContext(context.Background(), "tcp", addr)
	if err != nil {
		return
	}
	server := tls.Client(tlsbatch.Wrap(raw), conf)
	defer server.Close()
	if server.HandshakeContext(context.Background()) != nil { // a batched write would hold the handshake back
		return
	}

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
