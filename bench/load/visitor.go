package load

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/valyala/fasthttp"
)

// visitorBuffer is the size of a visitor's socket buffers. On loopback they would otherwise grow to
// megabytes, and hide the visitor's pace from the server.
const visitorBuffer = 32 << 10

// Visitor is a connection that transfers a body at the pace of its caller.
type Visitor struct {
	net.Conn
	client *Client
	in     *bufio.Reader
}

// Visit opens a connection, which is closed when ctx ends.
func (c *Client) Visit(ctx context.Context) (*Visitor, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.Host)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	tcp := conn.(*net.TCPConn)
	return &Visitor{conn, c, bufio.NewReader(conn)}, errors.Join(tcp.SetReadBuffer(2*visitorBuffer), tcp.SetWriteBuffer(visitorBuffer))
}

// Get requests an object anonymously, from an offset to its end.
func (v *Visitor) Get(key string, offset int) (io.Reader, error) {
	if _, err := fmt.Fprintf(v, "GET /%s/%s HTTP/1.1\r\nHost: %s\r\nRange: bytes=%d-\r\n\r\n", v.client.Bucket, key, v.client.Host, offset); err != nil {
		return nil, err
	}
	return v.Response()
}

// BeginPut sends the header of a signed upload. The caller writes the body, and calls Response.
func (v *Visitor) BeginPut(key string, size int) error {
	var req fasthttp.Request
	v.client.prepare(&req, fasthttp.MethodPut, key, "", nil)
	req.Header.SetContentLength(size)
	_, err := req.Header.WriteTo(v)
	return err
}

// Response returns the body of the next response, or an error unless its status is 2xx.
func (v *Visitor) Response() (io.Reader, error) {
	resp, err := http.ReadResponse(v.in, nil) //nolint:bodyclose // it ends with the connection
	if err != nil {
		return nil, err
	}
	if resp.StatusCode/100 != 2 {
		return nil, errors.New(resp.Status)
	}
	return resp.Body, nil
}
