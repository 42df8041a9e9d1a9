package gateway

import (
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

// ask posts parameters to STS as a form, or in the query string as older MinIO clients do.
func ask(t *testing.T, endpoint string, parameters url.Values, inAddress bool, sign func(r *http.Request, body string)) (status int, answer string) {
	t.Helper()
	body, target := parameters.Encode(), endpoint+"/"
	if inAddress {
		body, target = "", target+"?"+body
	}

	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, target, strings.NewReader(body))
	require.NoError(t, err)
	if !inAddress {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if sign != nil {
		sign(r, body)
	}

	resp, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer resp.Body.Close()

	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return resp.StatusCode, string(b)
}

// TestTokensForMinIOsClients: MinIO's clients omit the session name, request a duration of a week,
// and send the parameters in the body or the query string.
func TestTokensForMinIOsClients(t *testing.T) {
	c, idp := newCluster(t), newProvider(t)
	gw := c.serve(t, "HANGAR_OIDC_ISSUER="+idp.URL, "HANGAR_OIDC_CLIENT_ID=hangar", "HANGAR_OIDC_CLAIM=policy")
	endpoint := "http://" + gw.Addr().String()
	sign := func(r *http.Request, body string) {
		cred := aws.Credentials{AccessKeyID: c.key.ID, SecretAccessKey: c.key.Secret}
		require.NoError(t, v4.NewSigner().SignHTTP(t.Context(), cred, r, sigv4.HashPayload([]byte(body)), "sts", "hangar", time.Now()))
	}
	week := url.Values{"Version": {"2011-06-15"}, "DurationSeconds": {"604800"}}
	role := url.Values{"Action": {"AssumeRole"}, "Version": week["Version"], "DurationSeconds": week["DurationSeconds"]}
	person := url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "Version": week["Version"], "DurationSeconds": week["DurationSeconds"],
		"WebIdentityToken": {idp.token(t, map[string]any{"aud": "hangar", "exp": time.Now().Add(time.Hour).Unix(), "policy": c.key.Name})}}

	for _, inAddress := range []bool{false, true} {
		for _, q := range []struct {
			parameters url.Values
			sign       func(*http.Request, string)
		}{{role, sign}, {person, nil}} {
			status, answer := ask(t, endpoint, q.parameters, inAddress, q.sign)
			ends := regexp.MustCompile("<Expiration>([^<]*)").FindStringSubmatch(answer)
			if status != http.StatusOK || ends == nil {
				t.Errorf("%s, in the address %t: %d %s", q.parameters.Get("Action"), inAddress, status, answer)
				continue
			}
			if at, err := time.Parse(time.RFC3339, ends[1]); err != nil || time.Until(at) > 12*time.Hour || time.Until(at) < 11*time.Hour {
				t.Errorf("%s ends at %s, %v", q.parameters.Get("Action"), ends[1], err)
			}
		}
	}

	role.Set("DurationSeconds", "899")
	if status, answer := ask(t, endpoint, role, false, sign); status != http.StatusBadRequest || !strings.Contains(answer, "ValidationError") {
		t.Errorf("less than a quarter of an hour: %d %s", status, answer)
	}
}

func TestClaimNamesNoKeyByDefault(t *testing.T) {
	c, idp := newCluster(t), newProvider(t)
	gw := c.serve(t, "HANGAR_OIDC_ISSUER="+idp.URL, "HANGAR_OIDC_CLIENT_ID=hangar")
	token := idp.token(t, map[string]any{"aud": "hangar", "exp": time.Now().Add(time.Hour).Unix(), "policy": []string{c.key.Name, c.key.ID}})

	status, answer := ask(t, "http://"+gw.Addr().String(), url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "WebIdentityToken": {token}}, false, nil)
	if status != http.StatusForbidden || !strings.Contains(answer, "only if HANGAR_OIDC_CLAIM is set") {
		t.Errorf("got %d %s, want a refusal that names the setting", status, answer)
	}
}

// TestUnreachableIdentityProvider checks that an unreachable identity provider yields an error that
// SDKs retry, and that an invalid token yields an error that SDKs do not retry.
func TestUnreachableIdentityProvider(t *testing.T) {
	c, idp := newCluster(t), newProvider(t)
	gw := c.serve(t, "HANGAR_OIDC_ISSUER="+idp.URL, "HANGAR_OIDC_CLIENT_ID=hangar", "HANGAR_OIDC_CLAIM=policy")
	token := idp.token(t, map[string]any{"aud": "hangar", "exp": time.Now().Add(time.Hour).Unix(), "policy": c.key.Name})
	say := func(token, want string) {
		t.Helper()
		_, answer := ask(t, "http://"+gw.Addr().String(), url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "Version": {"2011-06-15"}, "WebIdentityToken": {token}}, false, nil)
		if !strings.Contains(answer, want) {
			t.Errorf("got %s, want %s", answer, want)
		}
	}
	for _, away := range []string{"/", "/keys"} {
		idp.away.Store(&away)
		say(token, "<Code>IDPCommunicationError</Code>")
	}
	idp.away.Store(nil)
	say(token, "<SessionToken>")

	// Any client can send tokens with an unknown signing key id, so such tokens must not each cause a
	// request to the provider.
	before := idp.asked.Load()
	_, claims, _ := strings.Cut(token, ".")
	for range 5 {
		say(encode([]byte(`{"alg":"RS256","kid":"2"}`))+"."+claims, "<Code>InvalidIdentityToken</Code>")
	}
	if n := idp.asked.Load() - before; n > 1 {
		t.Errorf("the provider was asked %d times for a key that it has not", n)
	}
}
