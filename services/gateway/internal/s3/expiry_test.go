package s3_test

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestExpirationHeaders: responses state when lifecycle rules will expire an object or abort
// an upload.
func TestExpirationHeaders(t *testing.T) {
	e := start(t, setup{})
	const rules = `<LifecycleConfiguration><Rule><ID>old logs</ID><Filter><Prefix>logs/</Prefix></Filter><Status>Enabled</Status><Expiration><Days>3</Days></Expiration>` +
		`<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule></LifecycleConfiguration>`
	if a := e.request(owner, "PUT", "/photos?lifecycle", []byte(rules)); a.StatusCode != http.StatusOK {
		t.Fatalf("got %d %s; want status 200", a.StatusCode, a.body)
	}

	midnight := func(days int) string {
		return time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, days+1).Format(http.TimeFormat)
	}
	for _, method := range []string{"PUT", "HEAD", "GET"} {
		day := midnight(3)
		got := e.request(owner, method, "/photos/logs/a", nil).Header.Get("x-amz-expiration")
		if got != `expiry-date="`+day+`", rule-id="old%20logs"` && day == midnight(3) {
			t.Errorf("%s: %s", method, got)
		}
	}

	if a := e.request(owner, "PUT", "/photos/kept", nil); a.StatusCode != http.StatusOK || a.Header.Get("x-amz-expiration") != "" {
		t.Errorf("an object that stays: %v", a.Header)
	}
	day := midnight(1)
	a := e.request(owner, "POST", "/photos/logs/b?uploads", nil)
	_, id, _ := strings.Cut(a.body, "<UploadId>")
	id, _, _ = strings.Cut(id, "<")
	for what, h := range map[string]http.Header{"begun": a.Header, "listed": e.request(owner, "GET", "/photos/logs/b?uploadId="+id, nil).Header} {
		if day == midnight(1) && (h.Get("x-amz-abort-date") != day || h.Get("x-amz-abort-rule-id") != "old%20logs") {
			t.Errorf("an upload that is %s: %v", what, h)
		}
	}
}
