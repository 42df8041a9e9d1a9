package s3_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"hangar.example/hangar.git/internal/test/require"
)

func TestUnsignedLinksCanOnlyForceADownload(t *testing.T) {
	e := start(t, setup{})
	e.wants("put", e.request(owner, "PUT", "/photos/k", []byte("<script>"), "Content-Type", "text/plain", "Content-Disposition", "attachment"), 200)
	e.wants("policy", e.request(owner, "PUT", "/photos?policy",
		[]byte(`{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}}`)), 204)
	for _, c := range []struct{ header, asked, anonymous string }{
		{"content-type", "text/html", "text/plain"},
		{"content-type", "application/octet-stream;a=b,text/html", "text/plain"},
		{"content-type", "application/octet-stream", "application/octet-stream"},
		{"content-disposition", "inline", "attachment"},
		{"content-disposition", "attachment=x", "attachment"},
		{"content-disposition", `Attachment; filename="отчёт.txt"`, `Attachment; filename="отчёт.txt"`},
		{"content-encoding", "br", ""},
		{"cache-control", "max-age=999999", ""},
	} {
		target := "/photos/k?response-" + c.header + "=" + url.QueryEscape(c.asked)
		if a := e.unsigned("GET", target, ""); a.StatusCode != http.StatusOK || a.Header.Get(c.header) != c.anonymous {
			t.Errorf("unsigned %s: %s %v", target, a.Status, a.Header)
		}
		if a := e.request(owner, "GET", target, nil); a.Header.Get(c.header) != c.asked {
			t.Errorf("signed %s: %s %v", target, a.Status, a.Header)
		}
	}
}

func TestVirtualHostOutsideTheRootDomain(t *testing.T) {
	e := start(t, setup{})
	const listV1 = "GET /?delimiter=%2F&encoding-type=url&max-keys=1000&prefix="
	for _, c := range []struct {
		host, request, agent string
		status               int
		domain               string // that the error suggests
	}{
		{"photos.s3.example.org", "GET /?list-type=2", "", 400, ".s3.example.org"},
		{"unknown.example.org:3900", "GET /?list-type=2", "", 400, ".example.org"},
		{"127.0.0.1", "GET /?list-type=2", "", 400, "DOMAIN"},
		{"photos.example.org", listV1, "rclone/v1.70", 400, ".example.org"},
		{"photos.example.org", "GET /?versions", "", 501, ".example.org"},
		{"photos.example.org", "GET /cat.jpg", "", 404, ".example.org"},
		{"new.example.org", "PUT /", "", 405, ".example.org"},
		{"photos.example.org", listV1, "Cyberduck/9.1", 200, ""},
		{"s3.example.org", listV1, "", 200, ""},
		{"photos.example.org", "GET /", "", 200, ""},
		{"photos.example.org", "GET /photos/missing", "", 404, ""},
		{"s3.example.org", "GET /missing", "", 404, ""},
		{"photos." + domain, "GET /?list-type=2", "", 200, ""},
	} {
		method, target, _ := strings.Cut(c.request, " ")
		r := require.Value(http.NewRequest(method, "http://"+e.addr+target, nil))(t)
		r.Host, r.Header = c.host, http.Header{"User-Agent": {c.agent}, "X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}}
		if err := v4.NewSigner().SignHTTP(ctx, aws.Credentials{AccessKeyID: owner.ID, SecretAccessKey: owner.Secret}, r, "UNSIGNED-PAYLOAD", "s3", region, time.Now()); err != nil {
			t.Fatal(err)
		}
		a := e.send(r)
		_, rest, _ := strings.Cut(a.body, "HANGAR_S3_ROOT_DOMAIN=")
		if suggested, _, _ := strings.Cut(rest, " "); a.StatusCode != c.status || suggested != c.domain {
			t.Errorf("got %s %s, want %+v", a.Status, a.body, c)
		}
	}
}
