package certificate

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"html"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// PlainHTTPMessage begins the response to a plain HTTP request on an HTTPS port.
const PlainHTTPMessage = "This port serves HTTPS, but the request was plain HTTP."

const (
	// plainTimeout bounds the time spent on a plain HTTP request.
	plainTimeout = 5 * time.Second
	// plainHeaderBytes and plainBodyBytes bound how much of a plain HTTP request is read.
	plainHeaderBytes, plainBodyBytes = 64 << 10, 64 << 20
)

// Listener is like tls.NewListener, but answers a plain HTTP request with status 400 and
// PlainHTTPMessage.
func Listener(l net.Listener, conf *tls.Config) net.Listener {
	return tls.NewListener(sniffingListener{l}, conf)
}

type sniffingListener struct{ net.Listener }

// Accept implements net.Listener.
func (l sniffingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &sniffingConn{Conn: c}, nil
}

// sniffingConn checks the first byte that a client sends.
type sniffingConn struct {
	net.Conn
	sniffed bool // tls.Conn serializes its reads
}

// NetConn returns the wrapped connection.
func (c *sniffingConn) NetConn() net.Conn { return c.Conn }

// Read implements net.Conn. A TLS handshake begins with the byte 22, and an HTTP method with a
// capital letter.
func (c *sniffingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.sniffed || n == 0 {
		return n, err
	}
	c.sniffed = true
	if p[0] < 'A' || p[0] > 'Z' {
		return n, err
	}
	if err := refusePlainHTTP(c.Conn, p[:n]); err != nil {
		return 0, err
	}
	return 0, io.EOF
}

// refusePlainHTTP sends an error response to a plain HTTP request. The parameter `start` holds the
// bytes that have already been read.
func refusePlainHTTP(c net.Conn, start []byte) error {
	if err := c.SetDeadline(time.Now().Add(plainTimeout)); err != nil {
		return err
	}

	rest := &io.LimitedReader{R: c, N: plainHeaderBytes}
	req, err := http.ReadRequest(bufio.NewReader(io.MultiReader(bytes.NewReader(start), rest)))
	if err != nil {
		return err
	}

	message := PlainHTTPMessage + " Use https://" + req.Host
	body, contentType := message+"\n", "text/plain; charset=utf-8"
	if strings.HasPrefix(req.Header.Get("Authorization"), "AWS") { // S3 clients show only the message of an XML error
		body = "<Error><Code>InvalidRequest</Code><Message>" + html.EscapeString(message) + "</Message></Error>\n"
		contentType = "application/xml"
	}

	resp := http.Response{
		Request: req, StatusCode: http.StatusBadRequest, ProtoMajor: 1, ProtoMinor: 1, Close: true,
		Header:        http.Header{"Content-Type": {contentType}, "X-Content-Type-Options": {"nosniff"}},
		ContentLength: int64(len(body)), Body: io.NopCloser(strings.NewReader(body)),
	}

	w := bufio.NewWriter(c)
	if err := resp.Write(w); err != nil {
		return err
	}
	if err := w.Flush(); err != nil {
		return err
	}

	// Closing a connection with unread data resets it, and the client may lose the response.
	rest.N = plainBodyBytes
	_, err = io.Copy(io.Discard, req.Body)
	return err
}
