package stores

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go/encoding/httpbinding"

	"hangar.example/hangar.git/tests/harness"
)

// A stand-in emulates a provider with a proxy in front of a Hangar server. The proxy hides Hangar's
// extensions, applies the provider's rules, and signs each request again.

// exchange is a request that is passing through the provider emulation. Rules may change the
// request.
type exchange struct {
	*http.Request
	bucket, key string
	query       url.Values
	body        []byte
}

// reply is a response.
type reply struct {
	status int
	header http.Header
	body   []byte
}

// A rule either answers a request itself, or passes the request on by calling next().
type rule func(x *exchange, next func() reply) reply

func refuse(status int, code, message string) reply {
	return reply{status, http.Header{}, fmt.Appendf(nil, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)}
}

// uploads reports whether the request is a PutObject or an UploadPart.
func (x *exchange) uploads() bool {
	return x.Method == http.MethodPut && x.key != "" && (len(x.query) == 0 || x.query.Has("partNumber") || x.query.Has("x-id"))
}

// commits reports whether the request creates an object version.
func (x *exchange) commits() bool {
	return x.uploads() && !x.query.Has("partNumber") || x.Method == http.MethodPost && x.query.Has("uploadId")
}

// headerLike returns the name of a request header with the given prefix, or "" if no header
// matches.
func (x *exchange) headerLike(prefix string) string {
	for name := range x.Header {
		if strings.HasPrefix(name, prefix) {
			return strings.ToLower(name)
		}
	}
	return ""
}

func removeHeaders(h http.Header, prefixes ...string) {
	for _, prefix := range prefixes {
		maps.DeleteFunc(h, func(name string, _ []string) bool { return strings.HasPrefix(name, prefix) })
	}
}

// standIn starts a proxy that emulates a provider, and returns the proxy's URL.
func standIn(t *testing.T, backend string, rules ...rule) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{Request: r, query: r.URL.Query()}
		x.bucket, x.key, _ = strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		var err error
		if x.body, err = io.ReadAll(r.Body); err != nil {
			panic(http.ErrAbortHandler)
		}

		removeHeaders(r.Header, "X-Minio-", "X-Hangar-", "Expect")
		var apply func(i int) reply
		apply = func(i int) reply {
			if i == len(rules) {
				return forward(backend, x)
			}
			return rules[i](x, func() reply { return apply(i + 1) })
		}

		out := apply(0)
		removeHeaders(out.header, "X-Hangar-", "X-Amz-Id-2")
		if r.Method != http.MethodHead {
			out.header.Set("Content-Length", fmt.Sprint(len(out.body)))
		}

		maps.Copy(w.Header(), out.header)
		w.WriteHeader(out.status)
		w.Write(out.body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

var backendTransport = &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: 5 * time.Second}

func forward(backend string, x *exchange) reply {
	path := "/" + x.bucket
	if x.key != "" {
		path += "/" + httpbinding.EscapePath(x.key, false)
	}

	r, err := http.NewRequestWithContext(x.Context(), x.Method, backend+path+"?"+x.query.Encode(), bytes.NewReader(x.body))
	if err != nil {
		return refuse(http.StatusBadGateway, "BadGateway", err.Error())
	}

	r.Header = x.Header.Clone()
	removeHeaders(r.Header, "Authorization", "X-Amz-Date", "Content-Length", "Accept-Encoding")
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	key := aws.Credentials{AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey}
	if err := signer.SignHTTP(x.Context(), key, r, "UNSIGNED-PAYLOAD", "s3", harness.Region, time.Now()); err != nil {
		return refuse(http.StatusBadGateway, "BadGateway", err.Error())
	}

	resp, err := backendTransport.RoundTrip(r)
	if err != nil {
		return refuse(http.StatusBadGateway, "BadGateway", err.Error())
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return refuse(http.StatusBadGateway, "BadGateway", err.Error())
	}
	return reply{resp.StatusCode, resp.Header, body}
}
