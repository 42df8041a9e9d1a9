package takeover

import (
	"context"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"net/url"

	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
)

// Put creates a bucket or, if the query names a subresource such as "policy", uploads the given
// document to that subresource.
func Put(ctx context.Context, to migrate.Store, bucket string, query url.Values, document []byte) error {
	b, err := to.Open(bucket)
	if err != nil {
		return err
	}
	defer b.Close()

	resp, err := b.Raw(ctx, http.MethodPut, "", query, document)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusMultipleChoices {
		return responseError(resp)
	}
	return nil
}

// responseError reads an S3 error response.
func responseError(resp *http.Response) error {
	const largest = 64 << 10
	var e struct{ Message string }
	if xml.NewDecoder(io.LimitReader(resp.Body, largest)).Decode(&e) != nil || e.Message == "" {
		return errors.New(resp.Status)
	}
	return errors.New(e.Message)
}
