package sigv4

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// proxyHint names the changes by which a proxy may have caused a signature mismatch, or returns ""
// if there is no sign of a proxy. Most proxies rewrite the signed Host header by default.
func proxyHint(r *Request) string {
	_, _, err := net.SplitHostPort(r.Host)
	hasPort := err == nil
	switch {
	case hostReplaced(r):
		return fmt.Sprintf(" The request came through a proxy with 'Host: %.100s'; if the client uses another "+
			"address, make the proxy forward the client's Host, which is signed.", r.Host)
	case hasPort || !proxied(r):
		return pathHint(r)
	}
	return fmt.Sprintf(" The request came through a proxy with 'Host: %.100s'; if the client's address has a port, "+
		"make the proxy keep it (nginx: $http_host, not $host).", r.Host) + pathHint(r)
}

// pathHint is the part of proxyHint that also applies to signature version 2, which omits the host.
func pathHint(r *Request) string {
	if !proxied(r) {
		return ""
	}
	return " The path is signed: a proxy must not remove a prefix from it or merge its slashes " +
		"(nginx: proxy_pass without a path, not even /)."
}

// hostReplaced reports whether a proxy probably rewrote the Host header: either Host differs from
// X-Forwarded-Host, or a proxied request has an IP address or a name without a domain as its Host.
func hostReplaced(r *Request) bool {
	if asked, n := r.Headers.Get("X-Forwarded-Host"); n > 0 {
		asked, _, _ = strings.Cut(asked, ",") // the host that the first proxy received, perhaps without its port
		return !strings.HasPrefix(strings.ToLower(r.Host), strings.ToLower(strings.TrimSpace(asked)))
	}
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return proxied(r) && (err == nil || !strings.Contains(host, "."))
}

// proxied reports whether a request shows signs of a proxy.
func proxied(r *Request) bool {
	return r.HTTP10 || slices.ContainsFunc([]string{
		"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Prefix", "X-Forwarded-Proto", "X-Real-Ip",
	}, r.Headers.has)
}

func (h Headers) has(name string) bool {
	_, n := h.Get(name)
	return n > 0
}

// droppedHeaders are the headers that proxies remove, with the values that clients give them.
var droppedHeaders = Headers{{"expect", "100-continue"}, {"connection", "keep-alive"}, {"transfer-encoding", "chunked"}, {"content-length", "0"}}

// beforeProxy returns the forms that r may have had before a proxy changed its signed headers. They
// differ from r only in headers that have no influence on the operation.
func (s *scratch) beforeProxy(r *Request) (forms []*Request) {
	add := func(headers Headers) {
		form := *r
		form.Headers = headers
		forms = append(forms, &form)
	}

	headers := slices.Clip(r.Headers)
	for _, h := range droppedHeaders {
		// A signature for an empty body must not admit a chunked one.
		if s.isSigned(h.Name) && !r.Headers.has(h.Name) && (h.Name != "content-length" || !r.Headers.has("transfer-encoding")) {
			headers = append(headers, h)
		}
	}
	if len(headers) > len(r.Headers) {
		add(headers)
	}

	if s.isSigned("accept-encoding") { // CDNs replace it
		others := slices.DeleteFunc(slices.Clone(headers), func(h Header) bool { return strings.EqualFold(h.Name, "accept-encoding") })
		for _, value := range [...]string{"identity", "gzip"} {
			add(append(slices.Clip(others), Header{"accept-encoding", value}))
		}
	}
	return forms
}

// headerHint names the signed headers that a proxy has probably removed or changed, or returns "".
func (s *scratch) headerHint(r *Request, c *claim) string {
	var names []string
	for _, name := range s.signed {
		value, n := r.Headers.Get(name)
		_, inQuery := s.fromParam(name)
		if n == 0 && !inQuery && name != "host" || name == "accept-encoding" && value != "identity" ||
			slices.Contains([]string{"connection", "via", "x-forwarded-for", "x-amzn-trace-id", "traceparent"}, name) {
			names = append(names, name)
		}
	}

	if names == nil || c.presigned && !proxied(r) {
		return ""
	}
	return fmt.Sprintf(" These signed headers are missing, or a proxy may have changed them: %.200s. "+
		"They must arrive unchanged, or the client must not sign them.", strings.Join(names, ", "))
}
