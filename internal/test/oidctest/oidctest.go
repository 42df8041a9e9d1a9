// Package oidctest is an OpenID Connect provider for tests. It signs any claims, also the wrong ones
// that a real provider would never issue.
package oidctest

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"hangar.example/hangar.git/internal/test/require"
)

// ClientID is the audience of the tokens.
const ClientID = "hangar"

var encode = base64.RawURLEncoding.EncodeToString

// Provider is a running provider. A code is the JSON of its token's claims, and can be redeemed
// repeatedly.
type Provider struct {
	// URL is the issuer.
	URL string
	key ed25519.PrivateKey
}

// Start starts a provider that ends with the test.
func Start(t testing.TB) *Provider {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	p := &Provider{key: private}

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := http.StatusOK
		var body string
		switch code := r.FormValue("code"); {
		case r.URL.Path != "/token":
			body = fmt.Sprintf(`{"issuer":"http://%s","jwks_uri":"http://%[1]s/keys","authorization_endpoint":"http://%[1]s/auth","token_endpoint":"http://%[1]s/token",
				"id_token_signing_alg_values_supported":["EdDSA"],"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, r.Host, encode(public))
		case !strings.Contains(code, oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier"))):
			status, body = http.StatusBadRequest, `{"error":"invalid_grant"}`
		default:
			body = fmt.Sprintf(`{"access_token":"unused","id_token":%q}`, p.sign(code))
		}

		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body)) // the client reports a broken connection
	}))
	t.Cleanup(server.Close)
	p.URL = server.URL
	return p
}

func (p *Provider) sign(claims string) string {
	text := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode([]byte(claims))
	return text + "." + encode(ed25519.Sign(p.key, []byte(text)))
}

// encodeClaims returns valid claims as JSON, with each of the given sets applied in turn.
func encodeClaims(t testing.TB, issuer string, sets ...map[string]any) string {
	all := map[string]any{"iss": issuer, "aud": ClientID, "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	for _, claims := range sets {
		maps.Copy(all, claims)
	}
	return string(require.Value(json.Marshal(all))(t))
}

// IDToken returns a token for AssumeRoleWithWebIdentity.
func (p *Provider) IDToken(t testing.TB, claims map[string]any) string {
	return p.sign(encodeClaims(t, p.URL, claims))
}

// Callback returns the query with which the provider answers the authorization request at location.
func Callback(t testing.TB, location string, claims map[string]any) url.Values {
	u := require.Value(url.Parse(location))(t)
	request := u.Query()
	binding := map[string]any{"nonce": request.Get("nonce"), "challenge": request.Get("code_challenge")}
	return url.Values{"state": request["state"], "code": {encodeClaims(t, "http://"+u.Host, binding, claims)}}
}
