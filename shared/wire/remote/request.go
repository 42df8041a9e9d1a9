package remote

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/encoding/httpbinding"

	"hangar.example/hangar.git/internal/patience"
)

const (
	// answerTimeout bounds a request without content, completeTimeout bounds CompleteMultipartUpload,
	// and stallTimeout is how long a transfer may make no progress.
	answerTimeout, completeTimeout, stallTimeout = time.Minute, 15 * time.Minute, 5 * time.Minute
	// maxAnswerBytes limits a response body. The limit exceeds the size of a full listing page with
	// the longest keys.
	maxAnswerBytes = 16 << 20
	// An upload of at least continueBytes sends Expect: 100-continue, so that the store can refuse
	// the upload early.
	continueBytes = 2 << 20

	headerPayload = "X-Amz-Content-Sha256"
)

// request is an S3 request for a key, or for the bucket if key is empty.
type request struct {
	method, key, versionID string
	query                  url.Values
	header                 http.Header
	// The field `document` is an XML body. The field `content` is any other body, with its length in
	// `size`, and can be sent only once.
	document []byte
	content  io.Reader
	size     int64
	// timeout replaces answerTimeout.
	timeout time.Duration
	// asStored asks for an object in its stored encoding: see undoTranscoding. acceptEncoding replaces
	// "identity".
	asStored       bool
	acceptEncoding string
}

// subresource returns the query for an S3 subresource, such as "tagging".
func subresource(name string) url.Values { return url.Values{name: {""}} }

// build makes the signed HTTP request.
func (b *Bucket) build(ctx context.Context, at *site, r *request) (*http.Request, error) {
	target := at.url
	if r.key != "" {
		target += "/" + httpbinding.EscapePath(r.key, false)
	}

	out, err := http.NewRequestWithContext(ctx, r.method, target, bytes.NewReader(r.document))
	if err != nil {
		return nil, err
	}

	out.URL.RawQuery = r.query.Encode()
	if r.versionID != "" {
		out.URL.RawQuery = strings.TrimPrefix(out.URL.RawQuery+"&versionId="+url.QueryEscape(b.formatVersionID(r.versionID)), "&")
	}

	h := out.Header
	for name, values := range r.header {
		h[name] = append([]string(nil), values...)
	}

	payload := cmp.Or(h.Get(headerPayload), "UNSIGNED-PAYLOAD") // the signature covers the checksum header instead
	if r.content == nil {
		payload = fmt.Sprintf("%x", sha256.Sum256(r.document))
	} else if r.size > 0 {
		out.Body = io.NopCloser(r.content)
		out.GetBody = nil
		out.ContentLength = r.size
	}

	if len(r.document) > 0 {
		sum := md5.Sum(r.document)
		h.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	}

	h.Set(headerPayload, payload)
	key := aws.Credentials{AccessKeyID: b.at.KeyID, SecretAccessKey: b.at.Secret, SessionToken: b.at.Token}
	if err := b.signer.SignHTTP(ctx, key, out, payload, at.service, at.region, time.Now()); err != nil {
		return nil, err
	}

	// The remaining headers are not signed, because Google's front end and Cloudflare's proxy rewrite
	// Accept-Encoding.
	h.Set("Accept-Encoding", cmp.Or(r.acceptEncoding, "identity"))
	h.Set("User-Agent", "Hangar")
	if r.size >= continueBytes {
		h.Set("Expect", "100-continue")
	}
	if b.at.Origin != "" && h.Get(headerReplicates) != "" {
		h.Set(HeaderOrigin, b.at.Origin)
	}
	return out, nil
}

// send returns a successful response with its body open. If the store reports a different region,
// the request is repeated for that region.
func (b *Bucket) send(ctx context.Context, r *request) (*http.Response, error) {
	at := b.site.Load()
	resp, err := b.sendTo(ctx, at, r)
	if region := asError(err).region; region != "" && region != at.region && b.setRegion(region) == nil && r.content == nil {
		return b.sendTo(ctx, b.site.Load(), r)
	}
	return resp, err
}

func (b *Bucket) sendTo(ctx context.Context, at *site, r *request) (*http.Response, error) {
	out, err := b.build(ctx, at, r)
	if err != nil {
		return nil, transportError(err)
	}

	resp, err := b.transport.RoundTrip(out)
	if err != nil {
		return nil, transportError(err)
	}
	if fromHangar(resp.Header) {
		b.hangar.Store(true)
	} else if !b.IsMinIO() && fromMinIO(resp.Header) {
		b.minio.Store(true)
	}
	if resp.StatusCode/100 == 2 && r.asStored && mayBeTranscoded(resp) {
		return b.undoTranscoding(ctx, at, *r, resp)
	}

	if resp.StatusCode/100 == 2 {
		return resp, nil
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, bufferBytes)) // if the body is unreadable, the status describes the error
	return nil, parseError(resp.StatusCode, resp.Header, body)
}

// fromHangar recognizes a response from a Hangar server by the header X-Amz-Id-2, because proxies
// may rewrite the Server header.
func fromHangar(h http.Header) bool { return h.Get("X-Amz-Id-2") == "hangar" }

const headerRequestID = "X-Amz-Request-Id"

// minioRequestID matches the time in nanoseconds, in hex.
var minioRequestID = regexp.MustCompile(`^[12][0-9A-F]{15}$`)

// fromMinIO recognizes a response from MinIO, also through a proxy that rewrites the Server header.
func fromMinIO(h http.Header) bool {
	return strings.HasPrefix(h.Get("Server"), "MinIO") || h.Get("X-Xss-Protection") != "" && minioRequestID.MatchString(h.Get(headerRequestID))
}

// response is a successful response that has been read.
type response struct {
	status int
	header http.Header
	body   []byte
}

// call sends a request and reads the response.
func (b *Bucket) call(ctx context.Context, r *request) (out response, err error) {
	once := func() error {
		ctx := ctx
		if r.content == nil { // for uploads, the caller applies a stall timeout
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, cmp.Or(r.timeout, answerTimeout))
			defer cancel()
		}

		resp, err := b.send(ctx, r)
		if err != nil {
			return err
		}
		defer resp.Body.Close()

		out = response{status: resp.StatusCode, header: resp.Header}
		if out.body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes)); err != nil {
			return transportError(err)
		}
		if r.method != http.MethodGet && rootOf(out.body) == "Error" { // a long operation can fail after it has sent status 200
			return parseError(http.StatusInternalServerError, out.header, out.body)
		}
		return nil
	}

	if r.content != nil {
		err = once()
	} else {
		err = b.retry(ctx, once)
	}
	return out, err
}

// read sends a request and decodes an XML response with the given root element.
func (b *Bucket) read(ctx context.Context, r *request, root string, into any) (http.Header, error) {
	out, err := b.call(ctx, r)
	if err != nil {
		return nil, err
	}
	if found := rootOf(out.body); found != root && found != "Error" && r.method == http.MethodGet && len(out.body) > 0 {
		// Some stores ignore a subresource that they do not know, and return the object or a listing.
		return out.header, &Error{Status: http.StatusNotImplemented, Code: "NotImplemented", Message: "the response is not a valid " + root}
	} else if found == "Error" {
		return out.header, parseError(http.StatusInternalServerError, out.header, out.body)
	}
	if len(out.body) > 0 || r.method != http.MethodGet {
		if err := xml.Unmarshal(out.body, into); err != nil {
			return out.header, transportError(fmt.Errorf("the response is not a valid %s: %w", root, err))
		}
	}
	return out.header, nil
}

// rootOf returns the name of the root element of an XML document, or "" for any other text.
func rootOf(document []byte) string {
	if len(document) == 0 {
		return ""
	}
	d := xml.NewDecoder(bytes.NewReader(document))
	for {
		token, err := d.RawToken()
		if start, ok := token.(xml.StartElement); ok || err != nil {
			return start.Name.Local
		}
	}
}

// write sends a value as the XML document of a subresource.
func (b *Bucket) write(ctx context.Context, r *request, root string, value any, into any) (http.Header, error) {
	var document bytes.Buffer
	name := xml.Name{Space: "http://s3.amazonaws.com/doc/2006-03-01/", Local: root}
	if err := xml.NewEncoder(&document).EncodeElement(value, xml.StartElement{Name: name}); err != nil {
		return nil, err
	}
	r.document = document.Bytes()
	if into != nil {
		return b.read(ctx, r, "result", into)
	}
	out, err := b.call(ctx, r)
	return out.header, err
}

// retry runs the callback. If Address.Retry is set, transient errors are retried, for up to three
// attempts in total. A Retry-After of up to a minute is honoured. See also Outlast.
func (b *Bucket) retry(ctx context.Context, attempt func() error) error {
	return patience.Retry{
		Delay: time.Second, MaxDelay: 2 * time.Second, Jitter: true, Attempts: 3,
		If:         func(err error) bool { return b.at.Retry && Transient(err) },
		RetryAfter: func(err error) time.Duration { return min(asError(err).retryAfter, time.Minute) },
	}.Do(ctx, attempt)
}

// watched is a reader that records the time of its last read, to detect a stalled transfer.
type watched struct {
	io.Reader
	began time.Time
	moved atomic.Int64 // time of the last read, relative to the field `began`
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	w.moved.Store(int64(time.Since(w.began)))
	return n, err
}

// watch returns a reader for content, and a context that ends if the transfer stalls.
func watch(ctx context.Context, content io.Reader) (*watched, context.Context, context.CancelFunc) {
	w := &watched{Reader: content, began: time.Now()}
	ctx, cancel := patience.While(ctx, stallTimeout, func() bool { return time.Since(w.began)-time.Duration(w.moved.Load()) < stallTimeout })
	return w, ctx, cancel
}

// Settings returns a client of Amazon's SDK for the settings of this bucket. The SDK only encodes
// and decodes the XML documents. The Bucket signs and sends the SDK's requests in the same way as
// all other requests.
func (b *Bucket) Settings() *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: new("http://settings.invalid"), UsePathStyle: true, Region: "unused",
		HTTPClient: settingsTransport{b}, Retryer: aws.NopRetryer{},
	})
}

type settingsTransport struct{ b *Bucket }

// Do implements s3.HTTPClient.
func (t settingsTransport) Do(in *http.Request) (_ *http.Response, err error) {
	r := &request{method: in.Method, query: in.URL.Query(), header: http.Header{}}
	const lock = "X-Amz-Bucket-Object-Lock-Enabled"
	if in.Header.Get(lock) == "true" {
		r.header.Set(lock, "true")
	}
	if in.Body != nil {
		if r.document, err = io.ReadAll(in.Body); err != nil {
			return nil, err
		}
	}

	out, err := t.b.call(in.Context(), r)
	if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: out.status, Header: out.header, ContentLength: -1, Body: io.NopCloser(bytes.NewReader(out.body))}, nil
}

// Raw sends one signed request for an object key, or for the bucket if the key is empty, and
// returns the response regardless of its status. The given document is sent unchanged as the
// request body. The caller closes the response body.
func (b *Bucket) Raw(ctx context.Context, method, key string, query url.Values, document []byte) (*http.Response, error) {
	r, err := b.build(ctx, b.site.Load(), &request{method: method, key: key, query: query, document: document})
	if err != nil {
		return nil, err
	}
	return b.transport.RoundTrip(r)
}

// Document sends a request for a subresource of the bucket, such as "lifecycle", and returns the
// body of the response.
func (b *Bucket) Document(ctx context.Context, method, name string, document []byte) ([]byte, error) {
	out, err := b.call(ctx, &request{method: method, query: subresource(name), document: document})
	return out.body, err
}
