// Package adminclient calls operations of the Admin API for the command line. It
// finds out where a cluster is and how to be let in, and turns what goes wrong
// into one line that says what to do.
package adminclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/charset"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Client calls operations. It is safe for concurrent use.
type Client struct {
	Access
	HTTP *http.Client

	// preferred is the index of the endpoint to try first. It moves on when that one does not respond.
	preferred atomic.Int64
}

// Client returns the client of the cluster. Its HTTP trusts the certificate in
// the file CA, any well-known one when there is none.
func (a Access) Client() (*Client, error) {
	if a.CA == "" && a.Certificate != "" {
		return a.pinned()
	}
	if a.CA == "" {
		return &Client{Access: a, HTTP: ordinaryHTTP}, nil
	}
	h, err := Trusting(a.CA)
	if err != nil {
		return nil, err
	}
	return &Client{Access: a, HTTP: h}, nil
}

// Trusting returns an HTTP client that trusts only the certificates in a PEM file.
func Trusting(file string) (*http.Client, error) {
	b, err := smallfile.Read(file)
	if err == nil {
		b, err = charset.UTF8(b) // the comments of a CA bundle may be in any encoding
	}
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(b) {
		return nil, fmt.Errorf("%s holds no certificate", file)
	}
	return newHTTP(&tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}), nil
}

var ordinaryHTTP = newHTTP(nil)

// newHTTP returns a client that keeps enough connections for the concurrent requests of a backup.
func newHTTP(conf *tls.Config) *http.Client {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig, t.MaxIdleConnsPerHost = conf, t.MaxIdleConns
	return &http.Client{Transport: t}
}

// pinned returns a client that accepts only the first certificate in the file a.Certificate.
func (a Access) pinned() (*Client, error) {
	b, err := smallfile.Read(a.Certificate)
	if err != nil {
		return nil, err
	}
	leaf, _ := pem.Decode(b)
	conf := &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(c tls.ConnectionState) error { //nolint:gosec // verified here
		if leaf == nil || !bytes.Equal(c.PeerCertificates[0].Raw, leaf.Bytes) {
			return fmt.Errorf("the server's certificate is not the one in %s", a.Certificate)
		}
		return nil
	}}
	return &Client{Access: a, HTTP: newHTTP(conf)}, nil
}

// Request is one call of an operation.
type Request struct {
	// Method is http.MethodGet or http.MethodPost.
	Method string
	// Operation is the API's name of it, such as GetClusterStatus.
	Operation string
	// Path, unless empty, replaces /v2/OPERATION.
	Path  string
	Query url.Values
	// Body is sent as JSON, except that a []byte is sent as it is. It may be nil.
	Body any
	// IfRevision is the precondition of a change, or empty. See Op.IfUnchanged.
	IfRevision string
}

// Answer is what an operation answered.
type Answer struct {
	// JSON is as it was sent; null when nothing was.
	JSON json.RawMessage
	// Late says that a change is durable but was not yet seen applied by every
	// process of the cluster.
	Late bool
	// Revision names the state that the answer includes, for Op.IfUnchanged.
	Revision string
}

// Decode reads the answer into v.
func (a Answer) Decode(v any) error {
	if err := json.Unmarshal(a.JSON, v); err != nil {
		return fmt.Errorf("this version of hangar cannot decode the response: %w", err)
	}
	return nil
}

// Write prints the answer, indented.
func (a Answer) Write(w io.Writer) error {
	if !json.Valid(a.JSON) {
		return errors.New("the response is not JSON")
	}
	return terminal.WriteJSON(w, json.RawMessage(a.JSON), "  ")
}

const (
	callTimeout = 2 * time.Minute
	// barrierHeader is "timeout" on the answer to a change that is not known to
	// be applied everywhere.
	barrierHeader = "X-Hangar-Barrier"
	// maxAnswer is more than a list of every bucket of a large cluster.
	maxAnswer = 512 << 20
)

// Call does one operation. Errors are of type *Error, or ctx's. A change without
// an answer may have been made: the error says so.
func (c *Client) Call(parent context.Context, r Request) (Answer, error) {
	body, header, err := c.Raw(parent, r)
	if err != nil {
		return Answer{}, err
	}
	if body = bytes.TrimSpace(body); len(body) == 0 {
		body = []byte("null")
	}
	return Answer{JSON: body, Late: header.Get(barrierHeader) == "timeout", Revision: header.Get(adminv2.HeaderRevision)}, nil
}

// send calls an operation at one endpoint.
func (c *Client) send(parent context.Context, endpoint string, r Request) ([]byte, http.Header, error) {
	ctx, cancel := context.WithTimeout(parent, callTimeout)
	defer cancel()
	var connecting atomic.Bool // nothing is sent before the TLS handshake has finished
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { connecting.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { connecting.Store(false) },
	})
	req, err := c.request(ctx, endpoint, r)
	if err != nil {
		return nil, nil, err
	}
	resp, err := c.HTTP.Do(req)
	if err != nil {
		return nil, nil, unanswered(parent, endpoint, r, !connecting.Load(), err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err != nil {
		return nil, nil, unanswered(parent, endpoint, r, !connecting.Load(), err)
	}
	if len(body) > maxAnswer {
		return nil, nil, fmt.Errorf("%s: the response is larger than %d bytes", r.Operation, maxAnswer)
	}
	if resp.StatusCode/100 != 2 {
		return nil, nil, failure(r.Operation, resp.StatusCode, body)
	}
	return body, resp.Header, nil
}

func (c *Client) request(ctx context.Context, endpoint string, r Request) (*http.Request, error) {
	var body io.Reader
	kind := "application/json"
	if raw, ok := r.Body.([]byte); ok {
		body, kind = bytes.NewReader(raw), "application/octet-stream"
	} else if r.Body != nil {
		b, err := json.Marshal(r.Body)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.Operation, err)
		}
		body = bytes.NewReader(b)
	}
	address := strings.TrimSuffix(endpoint, "/") + cmp.Or(r.Path, "/v2/"+url.PathEscape(r.Operation))
	if len(r.Query) > 0 {
		address += "?" + r.Query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, address, body)
	if err != nil {
		return nil, &Error{Operation: r.Operation, Message: fmt.Sprintf("%q is not a valid Admin API address", endpoint)}
	}
	req.Header.Set("Authorization", "Bearer "+c.token())
	if body != nil {
		req.Header.Set("Content-Type", kind)
	}
	if r.IfRevision != "" {
		req.Header.Set(adminv2.HeaderIfRevision, r.IfRevision)
	}
	return req, nil
}
