package remote

import (
	"context"
	"net/http"
	"net/url"
)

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
