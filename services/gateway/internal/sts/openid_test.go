package sts

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/services/internal/openid"
)

var base64URL = base64.RawURLEncoding.EncodeToString

func signingKey(id string) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%32s", id))
}

// testProvider publishes one signing key after a key of an unknown type. It fails while it has no key.
type testProvider struct {
	issuer string
	key    atomic.Value
}

func startProvider(t *testing.T, cacheControl string) *testProvider {
	p := new(testProvider)
	p.key.Store("first")
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", cacheControl)
		switch id := p.key.Load().(string); {
		case id == "":
			w.WriteHeader(http.StatusBadGateway)
		case r.URL.Path == "/keys":
			fmt.Fprintf(w, `{"keys":[{"kty":"AKP","kid":"pq"},{"kty":"OKP","crv":"Ed25519","kid":%q,"x":%q}]}`, id, base64URL(signingKey(id).Public().(ed25519.PublicKey)))
		case r.URL.Path == "/.well-known/openid-configuration":
			fmt.Fprintf(w, `{"issuer":"http://%s/","jwks_uri":"http://%[1]s/keys","id_token_signing_alg_values_supported":["EdDSA"]}`, r.Host)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(s.Close)
	p.issuer = s.URL + "/"
	return p
}

// signIn returns the error code and the message that a client gets, or "".
func signIn(t *testing.T, o *openid.Provider, key, issuer, audience string) string {
	text := base64URL(fmt.Appendf(nil, `{"alg":"EdDSA","kid":%q}`, key)) + "." +
		base64URL(fmt.Appendf(nil, `{"iss":%q,"aud":%q,"sub":"ann","exp":%d}`, issuer, audience, time.Now().Add(time.Hour).Unix()))
	if _, err := o.Verify(t.Context(), openid.Tokens{ID: text + "." + base64URL(ed25519.Sign(signingKey(key), []byte(text)))}); err != nil {
		e := table.Describe(identityError(err))
		return e.Name + ": " + e.Text()
	}
	return ""
}

func TestWithdrawnSigningKeyExpires(t *testing.T) {
	for header, age := range map[string]time.Duration{"": 5 * time.Minute, "max-age=86400": 5 * time.Minute, "public, max-age=30": 30 * time.Second, "no-store": 5 * time.Second} {
		p, now := startProvider(t, header), time.Now()
		o := &openid.Provider{Config: openid.Config{Issuer: p.issuer, ClientID: "hangar"}, Now: func() time.Time { return now }}
		for i, step := range []struct {
			wait                    time.Duration
			published, signer, want string
		}{
			{0, "first", "first", ""},
			{age - 1, "second", "first", ""},
			{1, "second", "first", "InvalidIdentityToken"},
			{5 * time.Second, "third", "third", ""},
			{age, "", "third", "IDPCommunicationError"},
		} {
			now = now.Add(step.wait)
			p.key.Store(step.published)
			if got, _, _ := strings.Cut(signIn(t, o, step.signer, p.issuer, "hangar"), ":"); got != step.want {
				t.Errorf("Cache-Control %q, step %d: got %q, want %q", header, i, got, step.want)
			}
		}
	}
}

func TestSignInErrorsNameTheCause(t *testing.T) {
	p := startProvider(t, "")
	for _, c := range []struct {
		configured, issuer, audience, want string
		warnings                           int
	}{
		{strings.TrimSuffix(p.issuer, "/"), p.issuer, "hangar", "issuer is misconfigured", 1},
		{strings.TrimSuffix(p.issuer, "/"), p.issuer, "hangar", "trailing slash", 1},
		{p.issuer + ".well-known/openid-configuration", p.issuer, "hangar", "must not end with", 1},
		{strings.TrimPrefix(p.issuer, "http://"), p.issuer, "hangar", "does not begin with https://", 1},
		{p.issuer + "realm", p.issuer, "hangar", "issuer is misconfigured", 1},
		{p.issuer, p.issuer + "other", "hangar", "issuer (iss)", 0},
		{p.issuer, p.issuer, "account", "audience (aud)", 0},
	} {
		o := &openid.Provider{Config: openid.Config{Issuer: c.configured, ClientID: "hangar"}, Now: time.Now}
		if got := signIn(t, o, "first", c.issuer, c.audience); !strings.Contains(got, c.want) || strings.Contains(got, "127.0.0.1") || len(o.Warnings()) != c.warnings {
			t.Errorf("%+v: got %q with the warnings %q", c, got, o.Warnings())
		}
	}
}
