package e2e

import (
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

const openIDClient, openIDSecret, openIDBack = "web", "secret", "http://127.0.0.1:1/back"

// startOpenID starts an OpenID Connect provider and returns its issuer URL.
func startOpenID(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	issuer := "http://" + l.Addr().String() + "/"
	clients := map[string]*storage.Client{openIDClient: storage.WebClient(openIDClient, openIDSecret, openIDBack)}
	p := httptest.NewUnstartedServer(exampleop.SetupServer(issuer, storage.NewStorageWithClients(storage.NewUserStore(issuer), clients), slog.New(slog.DiscardHandler), false))
	p.Listener.Close()
	p.Listener = l
	p.Start()
	t.Cleanup(p.Close)
	return issuer
}

// signIn performs the authorization code flow and returns the ID token.
func signIn(t *testing.T, issuer string) string {
	t.Helper()
	back := ""
	errBack := errors.New("back at the application")
	browser := &http.Client{CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if strings.HasPrefix(r.URL.String(), openIDBack) {
			back = r.URL.Query().Get("code")
			return errBack
		}
		return nil
	}}

	var about struct {
		Authorization string `json:"authorization_endpoint"`
		Token         string `json:"token_endpoint"`
	}
	read := func(resp *http.Response, err error) string {
		t.Helper()
		require.NoError(t, err)
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return string(b)
	}

	require.NoError(t, json.Unmarshal([]byte(read(browser.Get(issuer+".well-known/openid-configuration"))), &about))
	page := read(browser.Get(about.Authorization + "?" + url.Values{
		"client_id": {openIDClient}, "redirect_uri": {openIDBack}, "response_type": {"code"}, "scope": {"openid"}, "state": {"x"},
	}.Encode()))
	id := regexp.MustCompile(`name="id" value="([^"]*)"`).FindStringSubmatch(page)
	if id == nil {
		t.Fatalf("no form to sign in: %s", page)
	}

	resp, err := browser.PostForm(issuer+"login/username", url.Values{"id": {id[1]}, "username": {"test-user@127.0.0.1"}, "password": {"verysecure"}})
	if !errors.Is(err, errBack) {
		t.Fatalf("nobody signed in: %s", read(resp, err))
	}

	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, about.Token, strings.NewReader(url.Values{
		"grant_type": {"authorization_code"}, "code": {back}, "redirect_uri": {openIDBack},
	}.Encode()))
	require.NoError(t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.SetBasicAuth(openIDClient, openIDSecret)
	var answer struct {
		ID string `json:"id_token"`
	}
	require.NoError(t, json.Unmarshal([]byte(read(browser.Do(r))), &answer))
	return answer.ID
}

// TestSignInWithOpenID exchanges an ID token for temporary credentials, which must have the
// permissions of the access key named after the user.
func TestSignInWithOpenID(t *testing.T) {
	t.Parallel()
	issuer := startOpenID(t)
	s := harness.Start(t, "HANGAR_OIDC_ISSUER="+issuer, "HANGAR_OIDC_CLIENT_ID="+openIDClient, "HANGAR_OIDC_CLAIM=sub")
	bucket := newBucket(t, s)
	const user = "id1" // the provider's first user
	hangarOn(t, s, 0, "key", "create", user)
	hangarOn(t, s, 0, "bucket", "allow", bucket, user, "--read")
	_, err := harness.SDK(s.S3).PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: aws.String("k"), Body: strings.NewReader("v")})
	require.NoError(t, err)

	env := harness.ClientEnv(t.TempDir(), s.S3)
	ask := func(token string) (string, error) {
		return harness.TryCommand(t, env, "aws", "--endpoint-url", s.S3, "sts", "assume-role-with-web-identity", "--output", "json",
			"--role-arn", "arn:aws:iam::000000000000:role/"+user, "--role-session-name", "test", "--web-identity-token", token)
	}
	token := signIn(t, issuer)
	out, err := ask(token)
	require.NoError(t, err)
	var made struct {
		Credentials struct{ AccessKeyID, SecretAccessKey, SessionToken string }
	}
	require.NoError(t, json.Unmarshal([]byte(out), &made))
	k := made.Credentials
	c := harness.SDK(s.S3, func(o *s3.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(k.AccessKeyID, k.SecretAccessKey, k.SessionToken)
	})
	if _, err := c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: &bucket, Key: aws.String("k")}); err != nil {
		t.Errorf("who signed in cannot read: %v", err)
	}
	if _, err := c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: aws.String("k")}); code(err) != "AccessDenied" {
		t.Errorf("who signed in may delete: %v", err)
	}
	if out := hangarOn(t, s, 0, "access", "denials"); !strings.Contains(out, "user "+user) {
		t.Errorf("the record of the request does not name the token's subject:\n%s", out)
	}
	if _, err := ask(token[:len(token)-4] + "AAAA"); err == nil {
		t.Error("an altered token is taken")
	}
}
