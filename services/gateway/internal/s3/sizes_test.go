package s3_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// TestTooLargeIsRefusedAtOnce: an oversized upload is rejected before its body has been sent.
func TestTooLargeIsRefusedAtOnce(t *testing.T) {
	e := start(t, setup{})
	for name, c := range map[string]struct {
		target, header, size, most string
	}{
		"object":          {"PUT /photos/k", "Content-Length", "5368709121", "5368709120"},
		"object, chunked": {"PUT /photos/k", "x-amz-decoded-content-length", "5368709121", "5368709120"},
		"part":            {"PUT /photos/k?partNumber=1&uploadId=00000000000000000000000000000000", "Content-Length", "5368709121", "5368709120"},
		"all parts":       {"POST /photos/k?uploads", "x-amz-mp-object-size", "53687091200001", "53687091200000"},
		"parts together":  {"POST /photos/k?uploadId=00000000000000000000000000000000", "x-amz-mp-object-size", "53687091200001", "53687091200000"},
	} {
		method, target, _ := strings.Cut(c.target, " ")
		r := e.signed(owner, method, target, nil, c.header, c.size)
		r.Header.Set(c.header, c.size)
		_, in := e.wire(e.rawHead(r) + "\r\nx")
		resp := require.Value(http.ReadResponse(in, nil))(t)
		body, err := io.ReadAll(resp.Body)
		want := "<ProposedSize>" + c.size + "</ProposedSize><MaxSizeAllowed>" + c.most + "</MaxSizeAllowed>"
		if err != nil || resp.StatusCode != http.StatusBadRequest || !strings.Contains(string(body), "<Code>EntityTooLarge</Code>") || !strings.Contains(string(body), want) {
			t.Errorf("%s: %d %s, %v", name, resp.StatusCode, body, err)
		}
	}
}
