package httpd

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"hangar.example/hangar.git/services/internal/requestid"
	"hangar.example/hangar.git/shared/wire/span"
)

// Request is one request as it came over the wire. All strings are copies.
type Request struct {
	// ID is unique and told to the client.
	ID     string
	Method string
	// RawPath and RawQuery are the two halves of the request target, byte for
	// byte: nothing is decoded, collapsed or cleaned.
	RawPath, RawQuery string
	// Host is the Host header field.
	Host string
	// Remote is the client's address, and Local the one that it connected to.
	Remote, Local netip.AddrPort
	// TLS says that the request came over TLS.
	TLS bool
	// TLSVersion is that of TLS, such as "1.3"; empty without.
	TLSVersion string
	// Chunks says that the client can take a response of unknown length.
	Chunks bool
	// Body is nil when the request has none.
	Body *Body
	// ContentLength is -1 for a chunked body, else its declared length; 0 when
	// there is none.
	ContentLength int64
	// HasLength says that the client declared a length, be it 0.
	HasLength bool
	// Headers are all header lines in the order they came, repeated ones not
	// merged. Trailers of a chunked body never appear here.
	Headers []Field

	// lease is nil unless the request is being served.
	lease *lease

	// Denial is set by the handler if it denies the request, or a part of it.
	Denial *Denial
	// Failure is set by the handler if the request fails.
	Failure *Failure
	// Timing is nil until StartTiming.
	Timing *span.Timing
}

// newRequest copies the parts of a parsed request that handlers need.
func newRequest(c *fasthttp.RequestCtx) *Request {
	h := &c.Request.Header
	path, query := splitTarget(h.RequestURI())
	r := &Request{
		ID:       requestid.New(time.Now()),
		Method:   string(h.Method()),
		RawPath:  path,
		RawQuery: query,
		Host:     string(h.Host()),
		TLS:      c.IsTLS(),
		Chunks:   h.IsHTTP11(),
		Headers:  copyHeaders(h),
	}
	if state := c.TLSConnectionState(); state != nil {
		r.TLSVersion = strings.TrimPrefix(tls.VersionName(state.Version), "TLS ")
	}
	r.Remote, r.Local = addrPort(c.RemoteAddr()), addrPort(c.LocalAddr())
	if n := h.ContentLength(); n >= -1 {
		r.ContentLength = int64(n)
	}
	// fasthttp fills in a length where the client gave none.
	r.HasLength = r.Header(fasthttp.HeaderContentLength) != ""
	return r
}

// addrPort is zero for an address that is not TCP's.
func addrPort(a net.Addr) netip.AddrPort {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(tcp.AddrPort().Addr().Unmap(), tcp.AddrPort().Port())
}

// splitTarget cuts a request target at the first '?'. An absolute-form target
// loses its scheme and authority: the Host field says the same.
func splitTarget(target []byte) (path, query string) {
	if len(target) > 0 && target[0] != '/' {
		if _, rest, ok := bytes.Cut(target, []byte("://")); ok {
			if i := bytes.IndexAny(rest, "/?"); i >= 0 {
				target = rest[i:]
			} else {
				target = nil
			}
		}
	}
	p, q, _ := bytes.Cut(target, []byte("?"))
	if len(p) == 0 {
		return "/", string(q)
	}
	return string(p), string(q)
}

// copyHeaders copies all header lines into one string and cuts it up. It goes
// through them once only: to unfold a continued line, fasthttp rewrites what it
// iterates over, and a second pass would find other lines.
func copyHeaders(h *fasthttp.RequestHeader) []Field {
	var all strings.Builder
	all.Grow(len(h.RawHeaders()))
	lengths := make([]int, 0, 64)
	for k, v := range h.AllInOrder() {
		all.Write(k)
		all.Write(v)
		lengths = append(lengths, len(k), len(v))
	}
	rest := all.String()
	fields := make([]Field, len(lengths)/2)
	for i := range fields {
		name, value := lengths[2*i], lengths[2*i+1]
		fields[i] = Field{rest[:name], rest[name : name+value]}
		rest = rest[name+value:]
	}
	return fields
}

// Header returns the first field called name, in any case; "" when there is
// none.
func (r *Request) Header(name string) string {
	for i := range r.Headers {
		if f := &r.Headers[i]; len(f.Name) == len(name) && strings.EqualFold(f.Name, name) {
			return f.Value
		}
	}
	return ""
}

// Denial describes a failed authentication or authorization for the logs. Clients never see it.
type Denial struct {
	Reason string
	// ClaimedKey is the id of an existing access key with which the request failed to authenticate.
	ClaimedKey string
}

// Failure describes a failed request for the request record.
type Failure struct {
	// Answer is the error as the client got it, or nil if the response was aborted.
	Answer error
	Cause  error
}

// StartTiming returns a context that measures the request's calls to nodes.
func (r *Request) StartTiming(ctx context.Context) context.Context {
	r.Timing = span.WithTiming(ctx)
	return r.Timing
}

// Aborted records that the response did not reach the client as a whole, unless the request had
// already failed.
func (r *Request) Aborted(err error) {
	if r.Failure == nil {
		r.Failure = &Failure{Cause: err}
	}
}
