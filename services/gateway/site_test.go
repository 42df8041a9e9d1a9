package gateway

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// serve runs a gateway with rows and blocks in memory.
func (c *cluster) serve(t *testing.T, environ ...string) *Gateway {
	t.Helper()
	return c.serveWith(t, func(*Deps) {}, environ...)
}

func (c *cluster) serveWith(t *testing.T, change func(*Deps), environ ...string) *Gateway {
	t.Helper()
	mirror, err := control.NewMirror(c.conn.NATS(), control.MirrorOptions{Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	run(t, mirror.Run)
	require.NoError(t, mirror.WaitSynced(t.Context()))
	tel, err := telemetry.New(t.Context(), telemetry.Config{LogLevel: slog.LevelError}, "gateway", "test")
	require.NoError(t, err)

	var cfg Config
	defaults(t, &cfg, append(environ, "HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=127.0.0.1:0")...)
	deps := Deps{Rows: metatest.NewItems(), Blocks: blocktest.NewStore(),
		Buckets: adminapi.NewClient(c.conn), View: mirror.View, Await: mirror.WaitRevision, Fresh: mirror.Fresh, Telemetry: tel}
	change(&deps)
	gw, err := New(cfg, deps)
	require.NoError(t, err)

	run(t, gw.Run)
	<-gw.Ready()
	return gw
}

// set changes the website setting of a bucket, as the admin service would.
func (c *cluster) set(t *testing.T, name string, website *setting.Website) {
	t.Helper()
	store, err := control.OpenStore(t.Context(), c.conn.NATS(), control.StoreOptions{})
	require.NoError(t, err)
	b, _, err := store.CreateBucket(t.Context(), control.NewBucket{Name: name, Keys: map[string]catalog.Permission{c.key.ID: catalog.AllPermissions}})
	require.NoError(t, err)
	_, _, err = store.UpdateBucket(t.Context(), b.ID, func(b *catalog.Bucket) error { b.Website = website; return nil })
	require.NoError(t, err)
}

func TestSites(t *testing.T) {
	c := newCluster(t)
	c.set(t, "blog.example.org", &setting.Website{IndexDocument: "index.html", ErrorDocument: "oops/404.html", Rules: []setting.RoutingRule{
		{KeyPrefix: "old/", To: setting.Redirect{KeyPrefix: new("new/"), Code: 302}},
		{KeyPrefix: "lost/", ErrorCode: 404, To: setting.Redirect{Host: "archive.example.org", Protocol: "https"}},
	}})
	c.set(t, "moved.example.org", &setting.Website{RedirectAll: &setting.RedirectAll{Host: "blog.example.org", Protocol: "https"}})
	gw := c.serve(t, "HANGAR_WEB_ROOT_DOMAIN=.web.test")
	s3 := c.client("http://"+gw.Addr().String(), http.DefaultClient)
	for key, body := range map[string]string{"index.html": "home", "posts/index.html": "posts", "a b/ü.txt": "umlaut", "oops/404.html": "<b>lost</b>"} {
		_, err := s3.PutObject(t.Context(), &sdk.PutObjectInput{Bucket: aws.String("blog.example.org"), Key: &key, Body: strings.NewReader(body), ContentType: aws.String("text/x-test")})
		require.NoError(t, err)
	}

	_, err := s3.PutObject(t.Context(), &sdk.PutObjectInput{Bucket: aws.String("blog.example.org"), Key: aws.String("sent"), WebsiteRedirectLocation: aws.String("/posts/")})
	require.NoError(t, err)
	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

	for _, v := range []struct {
		method, host, path string
		status             int
		location, body     string
	}{
		{"GET", "blog.example.org", "/", 200, "", "home"},
		{"GET", "Blog.Example.org.:3902", "/?q=1", 200, "", "home"},
		{"GET", "blog.example.org", "/posts/", 200, "", "posts"},
		{"GET", "blog.example.org", "/posts", 302, "/posts/", ""},
		{"GET", "blog.example.org", "/a%20b/%C3%BC.txt", 200, "", "umlaut"},
		{"HEAD", "blog.example.org", "/posts/", 200, "", ""},
		{"GET", "blog.example.org", "/none", 404, "", "<b>lost</b>"},
		{"GET", "blog.example.org", "/old/x%20y?z=1", 302, "http://blog.example.org/new/x%20y?z=1", ""},
		{"GET", "blog.example.org", "/lost/x", 301, "https://archive.example.org/lost/x", ""},
		{"GET", "blog.example.org", "/sent", 301, "/posts/", ""},
		{"POST", "blog.example.org", "/", 405, "", "MethodNotAllowed"},
		{"GET", "moved.example.org", "/a/b?c", 301, "https://blog.example.org/a/b?c", ""},
		{"GET", "photos", "/", 404, "", "NoSuchWebsiteConfiguration"},
		{"GET", "photos.web.test", "/", 404, "", "NoSuchWebsiteConfiguration"},
		{"GET", "<script>.example.org", "/", 400, "", "BadRequest"},
		{"GET", "none.example.org", "/", 404, "", "NoSuchBucket"},
	} {
		r, err := http.NewRequestWithContext(t.Context(), v.method, "http://"+gw.WebAddr().String()+v.path, nil)
		require.NoError(t, err)
		r.Host = v.host
		resp, err := client.Do(r)
		require.NoError(t, err)
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		require.NoError(t, err)
		if resp.StatusCode != v.status || resp.Header.Get("Location") != v.location || !strings.Contains(string(body), v.body) || strings.Contains(string(body), "<script>") {
			t.Errorf("%s %s%s: %s to %q: %s", v.method, v.host, v.path, resp.Status, resp.Header.Get("Location"), body)
		}
	}

	// The S3 API still refuses anonymous reads, and conditional requests work as in S3.
	resp, err := client.Get("http://" + gw.Addr().String() + "/blog.example.org/index.html")
	require.NoError(t, err)
	resp.Body.Close()
	if resp.StatusCode != http.StatusForbidden {
		t.Errorf("S3 without a signature: %s", resp.Status)
	}

	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+gw.WebAddr().String()+"/", nil)
	require.NoError(t, err)
	r.Host = "blog.example.org"
	r.Header.Set("Range", "bytes=1-2")
	resp, err = client.Do(r)
	require.NoError(t, err)

	part, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	require.NoError(t, err)
	if resp.StatusCode != http.StatusPartialContent || string(part) != "om" {
		t.Errorf("a range: %s %q", resp.Status, part)
	}
}

// provider is a minimal OpenID Connect provider.
type provider struct {
	*httptest.Server
	key *rsa.PrivateKey
	// away is the prefix of the URL paths that currently fail with status 502, or nil if no path
	// fails.
	away atomic.Pointer[string]
	// asked counts the requests for the provider's signing keys.
	asked atomic.Int32
}

func newProvider(t *testing.T) *provider {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	p := &provider{key: key}
	mux := http.NewServeMux()
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q,"authorization_endpoint":"x","token_endpoint":"x","id_token_signing_alg_values_supported":["RS256"]}`, p.URL, p.URL+"/keys")
	})
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		p.asked.Add(1)
		e := big.NewInt(int64(key.E)).Bytes()
		fmt.Fprintf(w, `{"keys":[{"kty":"RSA","alg":"RS256","use":"sig","kid":"1","n":%q,"e":%q}]}`, encode(key.N.Bytes()), encode(e))
	})

	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if away := p.away.Load(); away != nil && strings.HasPrefix(r.URL.Path, *away) {
			http.Error(w, "later", http.StatusBadGateway)
			return
		}
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(p.Close)
	return p
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

// token returns a signed identity token with the given claims.
func (p *provider) token(t *testing.T, claims map[string]any) string {
	t.Helper()
	claims["iss"], claims["sub"] = p.URL, "ann"
	body, err := json.Marshal(claims)
	require.NoError(t, err)
	text := encode([]byte(`{"alg":"RS256","kid":"1"}`)) + "." + encode(body)
	sum := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(rand.Reader, p.key, crypto.SHA256, sum[:])
	require.NoError(t, err)
	return text + "." + encode(signature)
}

func TestTemporaryCredentials(t *testing.T) {
	c := newCluster(t)
	idp := newProvider(t)
	gw := c.serve(t, "HANGAR_OIDC_ISSUER="+idp.URL, "HANGAR_OIDC_CLIENT_ID=hangar", "HANGAR_OIDC_CLAIM=policy")
	endpoint := "http://" + gw.Addr().String()
	tokens := sts.New(sts.Options{BaseEndpoint: &endpoint, Region: "hangar", Credentials: credentials.NewStaticCredentialsProvider(c.key.ID, c.key.Secret, ""), RetryMaxAttempts: 1})
	list := func(id, secret, token *string) error {
		client := sdk.New(sdk.Options{BaseEndpoint: &endpoint, Region: "hangar", UsePathStyle: true, Credentials: credentials.NewStaticCredentialsProvider(*id, *secret, *token), RetryMaxAttempts: 1})
		_, err := client.ListObjectsV2(t.Context(), &sdk.ListObjectsV2Input{Bucket: aws.String("photos")})
		return err
	}

	me, err := tokens.GetCallerIdentity(t.Context(), nil)
	require.NoError(t, err)
	if *me.UserId != c.key.ID {
		t.Errorf("the caller is %+v", me)
	}

	session, err := tokens.GetSessionToken(t.Context(), nil)
	require.NoError(t, err)
	require.NoError(t, list(session.Credentials.AccessKeyId, session.Credentials.SecretAccessKey, session.Credentials.SessionToken))
	if left := time.Until(*session.Credentials.Expiration); left > 12*time.Hour || left < 12*time.Hour-time.Minute {
		t.Errorf("without a duration it ends in %s", left)
	}

	_, err = tokens.GetSessionToken(t.Context(), nil, func(o *sts.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(*session.Credentials.AccessKeyId, *session.Credentials.SecretAccessKey, *session.Credentials.SessionToken)
	})
	if err == nil || !strings.Contains(err.Error(), "AccessDenied") {
		t.Errorf("GetSessionToken with temporary credentials: got %v, want AccessDenied", err)
	}

	role, err := tokens.AssumeRole(t.Context(), &sts.AssumeRoleInput{RoleArn: aws.String("arn:aws:iam::000000000000:role/any"), RoleSessionName: aws.String("build"), DurationSeconds: aws.Int32(900),
		Policy: aws.String(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}]}`)})
	require.NoError(t, err)
	if left := time.Until(*role.Credentials.Expiration); left > 15*time.Minute || left < 14*time.Minute {
		t.Errorf("it ends in %s", left)
	}
	if err := list(role.Credentials.AccessKeyId, role.Credentials.SecretAccessKey, role.Credentials.SessionToken); err == nil || !strings.Contains(err.Error(), "AccessDenied") {
		t.Errorf("a session that may only read objects lists them: %v", err)
	}

	hour := time.Now().Add(time.Hour).Unix()
	in := func(token string) (*sts.AssumeRoleWithWebIdentityOutput, error) {
		return tokens.AssumeRoleWithWebIdentity(context.WithoutCancel(t.Context()), &sts.AssumeRoleWithWebIdentityInput{
			RoleArn: aws.String("arn:aws:iam::000000000000:role/" + c.key.Name), RoleSessionName: aws.String("ann"), WebIdentityToken: &token})
	}
	ann, err := in(idp.token(t, map[string]any{"aud": "hangar", "exp": hour, "policy": []string{"other", c.key.Name}}))
	require.NoError(t, err)

	require.NoError(t, list(ann.Credentials.AccessKeyId, ann.Credentials.SecretAccessKey, ann.Credentials.SessionToken))
	for want, token := range map[string]string{
		"ExpiredTokenException": idp.token(t, map[string]any{"aud": "hangar", "exp": time.Now().Add(-time.Hour).Unix(), "policy": c.key.Name}),
		"InvalidIdentityToken":  idp.token(t, map[string]any{"aud": "another", "exp": hour, "policy": c.key.Name}),
		"AccessDenied":          idp.token(t, map[string]any{"aud": "hangar", "exp": hour, "policy": "other"}),
	} {
		if _, err := in(token); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}

	// An empty policy claim in the identity token does not match an access key with an empty name.
	store, err := control.OpenStore(t.Context(), c.conn.NATS(), control.StoreOptions{})
	require.NoError(t, err)
	_, _, err = store.UpdateKey(t.Context(), c.key.ID, func(k *catalog.Key) error { k.Name = ""; return nil })
	require.NoError(t, err)
	c.key.Name = ""
	if got, err := in(idp.token(t, map[string]any{"aud": "hangar", "exp": hour, "policy": []string{""}})); err == nil || !strings.Contains(err.Error(), "AccessDenied") {
		t.Errorf("with an empty name somebody is %+v: %v", got, err)
	}
}
