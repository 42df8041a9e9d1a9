package e2e

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// page is a page of an origin of its own, open in a browser.
type page struct {
	t      *testing.T
	ctx    context.Context
	tab    *consoletest.Browser
	origin string
}

func openPage(t *testing.T) page {
	t.Helper()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, "<!doctype html><title>An application</title>")
	}))
	t.Cleanup(app.Close)
	tab := consoletest.Open(t)
	tab.Navigate(app.URL)
	return page{t, t.Context(), tab, app.URL}
}

// seen is what a script sees of an answer. Without a Status the browser refused it.
type seen struct {
	Status int    `json:"status"`
	Body   string `json:"body"`
	ETag   string `json:"etag"`
	Token  string `json:"token"`
}

// fetch has a script of the page send a request.
func (p page) fetch(method, url string, header http.Header, body string) seen {
	p.t.Helper()
	fields := map[string]string{}
	for name := range header {
		fields[name] = header.Get(name)
	}
	init := map[string]any{"method": method, "headers": fields}
	if body != "" {
		init["body"] = body
	}
	args, err := json.Marshal([]any{url, init})
	if err != nil {
		p.t.Fatal(err)
	}
	script := `fetch(...` + string(args) + `).then(async r => ({
		status: r.status, body: await r.text(), etag: r.headers.get("ETag") ?? "", token: r.headers.get("X-Garage-Causality-Token") ?? ""
	}), refused => ({}))`
	return evaluate[seen](p, script)
}

// k2vHeader signs a K2V request.
func k2vHeader(t *testing.T, method, url, body string) http.Header {
	t.Helper()
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte(body))
	hash := hex.EncodeToString(sum[:])
	r.Header.Set("X-Amz-Content-Sha256", hash)
	r.ContentLength = 0 // browsers set it themselves
	cred := aws.Credentials{AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey}
	require.NoError(t, v4.NewSigner().SignHTTP(t.Context(), cred, r, hash, "k2v", harness.Region, time.Now()))
	return r.Header
}

// TestPagesOfOtherOrigins: a web application uses S3 by presigned URLs and K2V by
// signed requests, as the CORS rules of the bucket allow it, in a real browser.
func TestPagesOfOtherOrigins(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	p := openPage(t)
	c := harness.SDK(s.S3)
	object := &s3.GetObjectInput{Bucket: aws.String(bucket), Key: aws.String("notes/ä b.txt")}
	presigned := s3.NewPresignClient(c)
	get, err := presigned.PresignGetObject(t.Context(), object)
	require.NoError(t, err)
	put, err := presigned.PresignPutObject(t.Context(), &s3.PutObjectInput{Bucket: object.Bucket, Key: object.Key})
	require.NoError(t, err)
	item := s.K2V + "/" + bucket + "/notes?sort_key=a"
	use := func() [4]seen {
		t.Helper()
		return [4]seen{
			p.fetch("PUT", put.URL, http.Header{"Content-Type": {"text/plain"}}, "of a page"),
			p.fetch("GET", get.URL, nil, ""),
			p.fetch("PUT", item, k2vHeader(t, "PUT", item, "value"), "value"),
			p.fetch("GET", item, k2vHeader(t, "GET", item, ""), ""),
		}
	}
	if got := use(); got != [4]seen{} {
		t.Errorf("without a rule: %+v", got)
	}
	if _, err := c.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: object.Bucket, Key: object.Key}); code(err) != "NotFound" {
		t.Errorf("what the browser refused was sent: %v", err)
	}
	_, err = c.PutBucketCors(t.Context(), &s3.PutBucketCorsInput{Bucket: object.Bucket, CORSConfiguration: &types.CORSConfiguration{CORSRules: []types.CORSRule{{
		AllowedOrigins: []string{p.origin}, AllowedMethods: []string{"GET", "PUT"}, AllowedHeaders: []string{"*"},
		ExposeHeaders: []string{"ETag", "X-Garage-Causality-Token"},
	}}}})
	require.NoError(t, err)
	got := use()
	if got[0].Status != 200 || got[0].ETag == "" || got[1].Status != 200 || got[1].Body != "of a page" {
		t.Errorf("S3: %+v", got[:2])
	}
	if got[2].Status != 204 || got[3].Status != 200 || got[3].Token == "" || got[3].Body != "value" {
		t.Errorf("K2V: %+v", got[2:])
	}
	if gone := p.fetch("GET", s.S3+"/"+bucket+"/none", nil, ""); gone.Status != 403 || !strings.Contains(gone.Body, "AccessDenied") {
		t.Errorf("a refusal is to be read: %+v", gone)
	}
}
