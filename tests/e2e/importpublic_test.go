package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// anonymousGet reports whether a request without a signature gets an object. The host names the
// bucket of a website.
func anonymousGet(t *testing.T, address, host string) bool {
	t.Helper()
	r := require.Value(http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil))(t)
	r.Host = host
	resp := require.Value(http.DefaultClient.Do(r))(t)
	require.NoError(t, resp.Body.Close())
	if status := resp.StatusCode; status != http.StatusOK && status != http.StatusForbidden && status != http.StatusNotFound {
		t.Fatalf("GET %s: status %d", address, status)
	}
	return resp.StatusCode == http.StatusOK
}

// asOtherStore returns a proxy that hides that the store behind it is Hangar.
func asOtherStore(t *testing.T, endpoint string) string {
	proxy := httputil.NewSingleHostReverseProxy(require.Value(url.Parse(endpoint))(t))
	proxy.ModifyResponse = func(resp *http.Response) error {
		resp.Header.Del("X-Amz-Id-2")
		return nil
	}
	s := httptest.NewServer(proxy)
	t.Cleanup(s.Close)
	return s.URL
}

func TestImportPublishesNoMoreThanTheSource(t *testing.T) {
	t.Parallel()
	from, to := harness.Start(t), harness.Start(t)
	const (
		site  = `--setting=website={"indexDocument":"index.html"}`
		block = `--setting=publicAccessBlock={"blockPublicAcls":true,"ignorePublicAcls":true,"blockPublicPolicy":true,"restrictPublicBuckets":true}`
		deny  = `--setting=policy={"bucket":"BUCKET","document":{"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::BUCKET/page",` +
			`"Condition":{"StringEquals":{"aws:PrincipalType":"Anonymous"}}}}}`
	)
	for name, c := range map[string]struct {
		source []string
		// target is the setting of a bucket that exists before the import.
		target                  string
		otherStore, onS3, onWeb bool
		exit                    int
	}{
		"a website":                       {source: []string{site}, onWeb: true},
		"a public policy":                 {source: []string{"--public"}, onS3: true},
		"a blocked website":               {source: []string{site, block}},
		"a blocked policy":                {source: []string{"--public", block}, exit: 6},
		"a block of new policies":         {source: []string{"--public", `--setting=publicAccessBlock={"blockPublicPolicy":true}`}, onS3: true},
		"a block that is not copied":      {source: []string{site, block}, target: `--setting=publicAccessBlock={"blockPublicPolicy":true}`, exit: 6},
		"a website in the target only":    {target: site, onWeb: true, exit: 6},
		"a Deny":                          {source: []string{site, deny}},
		"a Deny that is not copied":       {source: []string{site, deny}, target: strings.Replace(deny, "/page", "/other", 1), exit: 6},
		"a private site of another store": {source: []string{site}, otherStore: true},
		"a public site of another store":  {source: []string{site, "--public"}, otherStore: true, onS3: true, onWeb: true},
	} {
		t.Run(name, func(t *testing.T) {
			bucket := strings.ToLower(strings.ReplaceAll(name, " ", "-"))
			require.Value(harness.SDK(from.S3).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &bucket}))(t)
			require.Value(harness.SDK(from.S3).PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: new("page")}))(t)
			for _, flag := range c.source {
				hangarOn(t, from, 0, "bucket", "set", bucket, strings.ReplaceAll(flag, "BUCKET", bucket))
			}
			if c.target != "" {
				hangarOn(t, to, 0, "bucket", "create", bucket)
				hangarOn(t, to, 0, "bucket", "set", bucket, strings.ReplaceAll(c.target, "BUCKET", bucket))
			}

			source := from.S3
			if c.otherStore {
				source = asOtherStore(t, source)
			}
			out := hangarOn(t, to, c.exit, "import", source, bucket, "--s3", to.S3)
			onS3, onWeb := anonymousGet(t, to.S3+"/"+bucket+"/page", ""), anonymousGet(t, to.Web+"/page", bucket)
			if onS3 != c.onS3 || onWeb != c.onWeb {
				t.Errorf("public on S3 and on the web: got %t and %t, want %t and %t\n%s", onS3, onWeb, c.onS3, c.onWeb, out)
			}
		})
	}
}
