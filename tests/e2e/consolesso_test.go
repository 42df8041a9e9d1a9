package e2e

import (
	"context"
	"encoding/xml"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// claimStorage adds claims to the ID tokens of zitadel's example provider.
type claimStorage struct {
	*storage.Storage
	claims atomic.Pointer[map[string]any]
}

func (s *claimStorage) SetUserinfoFromRequest(_ context.Context, info *oidc.UserInfo, request op.IDTokenRequest, _ []string) error {
	info.Subject = request.GetSubject()
	for name, value := range *s.claims.Load() {
		info.AppendClaims(name, value)
	}
	return nil
}

// SetUserinfoFromToken serves the UserInfo endpoint, which alone has the claim "extra".
func (s *claimStorage) SetUserinfoFromToken(_ context.Context, info *oidc.UserInfo, _, subject, _ string) error {
	info.Subject = subject
	info.AppendClaims("extra", "readwrite")
	return nil
}

// ssoSite is a server whose console is behind a proxy, under a sub-path, and on another site than
// its provider.
type ssoSite struct {
	*harness.Server
	t               *testing.T
	browser         *consoletest.Browser
	provider        *httptest.Server
	users           *claimStorage
	issuer, console string
}

// startSSOSite registers a public client if the secret is empty.
func startSSOSite(t *testing.T, secret string, env ...string) *ssoSite {
	s := &ssoSite{t: t, browser: consoletest.Open(t)}
	listener := require.Value(net.Listen("tcp", harness.FreeAddr(t)))(t) // reserved, so that a stopped provider stays unreachable
	s.provider = &httptest.Server{Listener: listener, Config: &http.Server{}}
	s.issuer = "http://" + s.provider.Listener.Addr().String() + "/"
	s.Server = harness.Start(t, append(env, "HANGAR_OIDC_ISSUER="+s.issuer, "HANGAR_OIDC_CLIENT_ID="+openIDClient, "HANGAR_OIDC_CLIENT_SECRET="+secret)...)

	admin := require.Value(url.Parse(s.Admin))(t)
	proxy := httptest.NewServer(http.StripPrefix("/store", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(admin) }}))
	t.Cleanup(proxy.Close)
	root := strings.Replace(proxy.URL, "127.0.0.1", "localhost", 1) + "/store"
	s.console = root + "/console/"

	client := storage.WebClient(openIDClient, secret, root+"/oauth_callback", openIDBack)
	if secret == "" {
		client = storage.NativeClient(openIDClient, root+"/oauth_callback")
	}
	s.users = &claimStorage{Storage: storage.NewStorageWithClients(storage.NewUserStore(s.issuer), map[string]*storage.Client{openIDClient: client})}
	s.provider.Config.Handler = exampleop.SetupServer(s.issuer, s.users, slog.New(slog.DiscardHandler), false)
	s.provider.Start()
	t.Cleanup(s.provider.Close)
	return s
}

// signIn signs out, opens a page of the console, and signs in with the given claims.
func (s *ssoSite) signIn(page string, claims map[string]any) {
	s.t.Helper()
	s.signInAs("test-user@127.0.0.1", page, claims)
}

// signInAs is signIn for one of the provider's accounts.
func (s *ssoSite) signInAs(account, page string, claims map[string]any) {
	s.t.Helper()
	s.users.claims.Store(&claims)
	s.browser.Eval(`await fetch(args[0] + 'logout', { method: 'POST' });`, s.console)
	s.browser.Load(s.console+page, ".sign-in")
	s.browser.Leave(`(await find('button', 'Sign in with 127.0.0.1')).click();`, "#password")
	s.browser.Leave(`username.value = '`+account+`'; password.value = 'verysecure'; password.form.submit();`, "main h1")
}

func (s *ssoSite) client(id, secret, token string) *s3.Client {
	return harness.SDK(s.S3, func(o *s3.Options) { o.Credentials = credentials.NewStaticCredentialsProvider(id, secret, token) })
}

func (s *ssoSite) clientFromConsole() *s3.Client {
	s.browser.Press("Temporary credentials")
	parts := strings.Fields(s.browser.Eval(`const { innerText } = await until(() => document.querySelector('dialog pre'));
		return ['KEY_ID', 'ACCESS_KEY', 'TOKEN'].map((name) => innerText.match(name + "='?([^\\s']+)")[1]).join(' ');`))
	return s.client(parts[0], parts[1], parts[2])
}

func (s *ssoSite) clientFromSTS() *s3.Client {
	resp := require.Value(http.PostForm(s.S3, url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "WebIdentityToken": {signIn(s.t, s.issuer)}}))(s.t)
	defer resp.Body.Close()

	var out struct {
		ID      string `xml:"AssumeRoleWithWebIdentityResult>Credentials>AccessKeyId"`
		Secret  string `xml:"AssumeRoleWithWebIdentityResult>Credentials>SecretAccessKey"`
		Token   string `xml:"AssumeRoleWithWebIdentityResult>Credentials>SessionToken"`
		Message string `xml:"Error>Message"`
	}
	require.NoError(s.t, xml.NewDecoder(resp.Body).Decode(&out))
	require.NoError(s.t, require.That(out.Token != "", "want credentials from STS, got %q", out.Message))
	return s.client(out.ID, out.Secret, out.Token)
}

// expectUpload checks the error code of an upload by each client; "" means success.
func (s *ssoSite) expectUpload(want, key string, clients ...*s3.Client) {
	s.t.Helper()
	for i, c := range clients {
		_, err := c.PutObject(s.t.Context(), &s3.PutObjectInput{Bucket: new("homes"), Key: &key})
		if (err == nil) != (want == "") || err != nil && code(err) != want {
			s.t.Errorf("client %d uploads %s: got %v, want %q", i, key, err, want)
		}
	}
}

func (s *ssoSite) expectOutput(exit int, want string, args ...string) {
	s.t.Helper()
	require.Eventually(s.t, "the output "+want, func() error {
		out := hangarOn(s.t, s.Server, exit, args...)
		return require.That(strings.Contains(out, want), "hangar %v prints:\n%s", args, out)
	})
}

const homePolicy = `{"Version":"2012-10-17","Statement":[
	{"Effect":"Allow","Action":"s3:ListBucket","Resource":"arn:aws:s3:::homes","Condition":{"StringLike":{"s3:prefix":"${jwt:preferred_username}/*"}}},
	{"Effect":"Allow","Action":["s3:GetObject","s3:PutObject","s3:DeleteObject"],"Resource":"arn:aws:s3:::homes/${jwt:preferred_username}/*"}]}`

func TestConsoleSingleSignOn(t *testing.T) {
	t.Parallel()
	s := startSSOSite(t, openIDSecret, "HANGAR_OIDC_POLICY_CLAIM=policy", "HANGAR_OIDC_CLAIM=policy", "HANGAR_OIDC_ADMINS=ops=operators")
	file := filepath.Join(t.TempDir(), "home.json")
	require.NoError(t, os.WriteFile(file, []byte(homePolicy), 0o600))
	hangarOn(t, s.Server, 0, "policy", "set", "home", file)
	hangarOn(t, s.Server, 0, "bucket", "create", "homes")
	hangarOn(t, s.Server, 0, "key", "create", "team", "--bucket", "homes", "--prefix", "team/", "--read", "--write")
	s.AdminCall("POST", "/v2/CreateAdminToken", map[string]any{"name": "operators", "scope": []string{"*"}}, nil)

	const ann = "<i>ann"
	b := s.browser
	b.Load(s.console, ".sign-in")
	b.CheckPage("sso-sign-in")
	s.signIn("", map[string]any{"preferred_username": ann})
	b.Shows(ann+" has no access", `"policy"`)
	b.CheckPage("sso-refused")

	// A policy gives the same folder through STS and in the console.
	person := map[string]any{"preferred_username": ann, "policy": "home"}
	s.users.claims.Store(&person)
	own := []*s3.Client{s.clientFromSTS()}
	s.signIn("", person)
	b.Shows("Signed in as " + ann)
	own = append(own, s.clientFromConsole())
	b.CheckPage("sso-credentials")
	b.Press("Done")
	s.expectUpload("", ann+"/notes.txt", own...)
	s.expectUpload("AccessDenied", "bob/notes.txt", own...)
	b.Press("homes/" + ann + "/")
	b.Press("Rename notes.txt")
	b.Fill("Name", "plans.txt")
	b.Press("Rename")
	b.Shows("plans.txt", "Upload files")
	s.expectOutput(0, `attached policy "home"`, "access", "check", ann, "write", "homes/"+ann+"/x")
	s.expectOutput(1, "user "+ann+" (id1)", "access", "check", ann, "write", "homes/bob/x")
	s.expectOutput(0, "user "+ann+" (id1)", "access", "denials")

	// A group makes an administrator, who returns to the page from which the sign-in began.
	s.signIn("#/people", map[string]any{"preferred_username": ann, "policy": "team", "groups": []string{"ops"}})
	s.expectUpload("AccessDenied", ann+"/notes.txt", own...)
	b.Shows("Access of groups", "administrator")
	b.CheckPage("sso-administrator")
	b.Eval(`const { s3, post } = await import(args[0] + 'lib.js');
		await post('CreateBucket', { globalAlias: 'made' }); await s3({ method: 'PUT', bucket: 'made', key: 'x' });`, s.console)
	s.expectOutput(0, "CreateBucket", "audit", "--who", ann)
	s.expectOutput(0, "PutObject", "audit", "--requests", "--who", ann)

	// Disabling the person ends the credentials for a key that others share.
	b.Leave(`const role = document.querySelector('nav select'); role.selectedIndex = 1; role.dispatchEvent(new Event('change'));`, "main h1")
	team := []*s3.Client{s.clientFromConsole(), s.clientFromSTS()}
	s.expectUpload("", "team/x", team...)
	hangarOn(t, s.Server, 0, "key", "disable", "oidc:"+ann)
	s.expectUpload("InvalidToken", "team/x", team...)

	// The server starts and the operator gets in while the provider is down.
	s.provider.Close()
	s.Stop()
	s.Restart()
	b.Load(s.console, ".sign-in")
	b.Press("Sign in with 127.0.0.1")
	b.Shows("The identity provider cannot be reached")
	b.Load(regexp.MustCompile(`http\S+ticket=\S+`).FindString(hangarOn(t, s.Server, 0, "console")), "nav")
	b.Shows("Signed in as administrator")
}

func TestConsoleSignsInAsAPublicClientWithUserInfo(t *testing.T) {
	t.Parallel()
	s := startSSOSite(t, "", "HANGAR_OIDC_POLICY_CLAIM=extra", "HANGAR_OIDC_BUILTIN_POLICIES=readwrite", "HANGAR_OIDC_USERINFO=true")
	putTexts(t, s.Server, harness.Bucket, map[string]string{"x": "shared"})
	b := s.browser
	b.Load(s.console, ".sign-in")
	s.signIn("#/buckets/"+harness.Bucket+"/files", map[string]any{"preferred_username": "ann"})

	b.Press("x")
	b.Press("Share")
	b.Shows("The link expires in 11 hours")
	b.CheckPage("sso-share")
	link := b.Eval(`return top().querySelector('pre').innerText;`)
	s.expectDownload(http.StatusOK, link)
	hangarOn(t, s.Server, 0, "key", "delete", "oidc:ann", "--yes")
	s.expectDownload(http.StatusBadRequest, link)
}
