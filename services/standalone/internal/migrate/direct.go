package migrate

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/encoding/httpbinding"
)

const (
	// small objects are held in memory on their way. Many more of them are copied at once
	// than of others, since it is waiting that takes most of their time.
	small     = 256 << 10
	manySmall = 4

	unsigned = "UNSIGNED-PAYLOAD"
	noBody   = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
)

// direct sends requests for objects of a bucket without the client's machinery, which takes
// more time for a small one than both stores do.
type direct struct {
	s3.Options
	bucket string // its URL
	signer *v4.Signer
}

// newDirect returns nil where requests are signed in another way.
func newDirect(c *s3.Client, bucket string) *direct {
	o := c.Options()
	known, ok := o.EndpointResolverV2.(*endpoints)
	if !ok || strings.HasSuffix(bucket, "--x-s3") {
		return nil
	}
	at, ok := known.of(bucket)
	if !ok {
		return nil
	}
	return &direct{Options: o, bucket: strings.TrimSuffix(at.URI.String(), "/"),
		signer: v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })}
}

func (d *direct) send(ctx context.Context, method, key, query string, h http.Header, body []byte) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, d.bucket+"/"+httpbinding.EscapePath(key, false)+query, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	keys, err := d.Credentials.Retrieve(ctx)
	if err != nil {
		return nil, err
	}
	sum := unsigned
	if method == http.MethodGet {
		sum = noBody
	}
	r.Header = h
	h.Set("X-Amz-Content-Sha256", sum)
	if err := d.signer.SignHTTP(ctx, keys, r, sum, "s3", d.Region, time.Now()); err != nil {
		return nil, err
	}
	h.Set("Accept-Encoding", "identity") // not signed: some proxies change it
	return d.HTTPClient.Do(r)
}

// quick copies a small object. It gives up where anything is out of the ordinary or fails:
// the long way then finds out what, and tells.
func (c *copying) quick(ctx context.Context) (etag string, ok bool) {
	if c.size > small || !isMD5(c.etag) || c.source == nil || c.target == nil || c.locked && !c.told.knows(hiddenLocks, c.key) {
		return "", false
	}
	ctx, done := context.WithTimeout(ctx, stalled)
	defer done()
	h, body, encrypted, ok := c.fetch(ctx)
	if !ok {
		return "", false
	}
	if !c.modified.IsZero() {
		h.Set(sourceTime, c.modified.UTC().Format(time.RFC3339Nano))
	}
	if noneMatch, match := c.guard(); noneMatch != nil {
		h.Set("If-None-Match", *noneMatch)
	} else if match != nil {
		h.Set("If-Match", *match)
	}
	query := ""
	if c.order != 0 {
		query = "?versionId=" + url.QueryEscape(c.id)
		maps.Copy(h, keptID(c.version))
		h.Set("Content-MD5", aws.ToString(md5Of(&c.etag)))
	}
	out, err := c.target.send(ctx, http.MethodPut, c.key, query, h, body)
	if err != nil {
		return "", false
	}
	defer out.Body.Close()
	if _, err := io.Copy(io.Discard, out.Body); err != nil || out.StatusCode != http.StatusOK {
		return "", false
	}
	c.sent(len(body))
	c.head = &s3.HeadObjectOutput{ETag: &c.etag}
	c.blind = sealedBy(out.Header)
	c.decrypted = encrypted && out.Header.Get(encryption) == ""
	return out.Header.Get("ETag"), true
}

// fetch reads a small object, with the headers that its copy is to have.
func (c *copying) fetch(ctx context.Context) (h http.Header, body []byte, encrypted, ok bool) {
	query := ""
	if c.id != "" {
		query = "?versionId=" + url.QueryEscape(c.id)
	}
	in, err := c.source.send(ctx, http.MethodGet, c.key, query, http.Header{}, nil)
	if err != nil {
		return nil, nil, false, false
	}
	defer in.Body.Close()
	if in.StatusCode != http.StatusOK || in.ContentLength != c.size || in.Header.Get("ETag") != c.etag {
		return nil, nil, false, false
	}
	if h, ok = c.kept(ctx, in.Header); !ok {
		return nil, nil, false, false
	}
	body = make([]byte, c.size)
	_, err = io.ReadFull(in.Body, body)
	return h, body, in.Header.Get(encryption) != "", err == nil
}

// kept are the headers of an object that come along, false if that is not all.
func (c *copying) kept(ctx context.Context, of http.Header) (h http.Header, ok bool) {
	const lock, meta = "X-Amz-Object-Lock-", "X-Amz-Meta-"
	h = http.Header{}
	var count *int32
	if of.Get("X-Amz-Tagging-Count") != "" {
		count = aws.Int32(1)
	}
	tags, err := c.tags(ctx, count)
	if err != nil {
		return nil, false
	}
	if tags != nil {
		h.Set("X-Amz-Tagging", *tags)
	}
	for name, values := range of {
		switch name {
		case "X-Amz-Missing-Meta":
			return nil, false
		case "Content-Type", "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires", "X-Amz-Website-Redirect-Location":
			h[name] = values
		default:
			if strings.HasPrefix(name, lock) {
				return nil, false
			}
			if len(name) > len(meta) && strings.EqualFold(name[:len(meta)], meta) {
				h[name] = values
			}
		}
	}
	return h, !sealedBy(of)
}

// encryption is the header that says how a store has encrypted an object.
const encryption = "X-Amz-Server-Side-Encryption"

// sealedBy is ownETag by the headers of an answer.
func sealedBy(h http.Header) bool {
	return ownETag(h.Get(encryption), h.Get(encryption+"-Customer-Algorithm"))
}
