package admin_test

import (
	"cmp"
	"encoding/json"
	"html"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/oidctest"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const consoleOrigin = "https://hangar.test"

type claims = map[string]any

// ssoAdmin starts another admin process with single sign-on, and returns its URL.
func (s *site) ssoAdmin(issuer, policyClaim string) string {
	cfg := ssoConfig(issuer, policyClaim)
	cfg.OIDCConsole.BuiltinPolicies = []string{openid.AllBuiltinPolicies}
	service := s.startAdmin(cfg)
	return "http://" + service.Addr().String()
}

func ssoConfig(issuer, policyClaim string) admin.Config {
	return admin.Config{
		Addr: "127.0.0.1:0", Token: token,
		OIDC:        openid.Config{Issuer: issuer, ClientID: "hangar", KeyClaim: "policy", Options: openid.Options{PolicyClaim: policyClaim}},
		OIDCConsole: openid.ConsoleConfig{GroupsClaim: "groups", Admins: []string{"ops=viewers", "lost=missing"}},
	}
}

// startAdmin starts another admin process, and waits until it is ready.
func (s *site) startAdmin(cfg admin.Config) *admin.Service {
	conn, mirror := s.join("admin", nil)
	return s.startAdminOn(conn, mirror, cfg)
}

func (s *site) startAdminOn(conn *rpc.Conn, mirror *control.Mirror, cfg admin.Config) *admin.Service {
	service := require.Value(admin.New(s.ctx(), cfg, admin.Deps{Conn: conn, Mirror: mirror, Rows: s.rows, Log: quiet}))(s.t)

	s.run(service.Run)
	select {
	case <-service.Ready():
	case <-s.ctx().Done():
		s.t.Fatal("the admin process did not become ready")
	}
	return service
}

// visitor is a browser behind a load balancer. It starts a sign-in at one admin process, and sends
// all other requests to another. It keeps deleted cookies, so that it can replay them.
type visitor struct {
	t                     *testing.T
	issuer, first, second string
	cookies               map[string]*http.Cookie
}

func (v *visitor) expect(status int, text, target, body string) string {
	v.t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r := require.Value(http.NewRequestWithContext(v.t.Context(), method, target, strings.NewReader(body)))(v.t)
	r.Host = "hangar.test"
	r.Header = http.Header{"X-Hangar-Console": {"1"}, "Origin": {consoleOrigin}}
	for _, cookie := range v.cookies {
		r.AddCookie(cookie)
	}

	resp := require.Value(http.DefaultTransport.RoundTrip(r))(v.t)
	defer resp.Body.Close()
	for _, cookie := range resp.Cookies() {
		if cookie.Value != "" {
			v.cookies[cookie.Name] = cookie
		}
	}

	got := string(require.Value(io.ReadAll(resp.Body))(v.t))
	if resp.StatusCode != status || !strings.Contains(html.UnescapeString(got), text) || strings.Contains(got, "<img") {
		v.t.Errorf("%s: got %s, want %d with the escaped text %q:\n%s", r.URL.Path, resp.Status, status, text, got)
	}
	return got
}

// callback starts a sign-in without cookies, and returns the URL of the provider's callback.
func (v *visitor) callback(given claims, parameters url.Values) string {
	v.t.Helper()
	v.cookies = map[string]*http.Cookie{}
	var started struct{ Location string }
	response := v.expect(http.StatusOK, "code_challenge_method=S256", v.first+"/console/sso", `{"redirectUrl":"`+consoleOrigin+`/store/oauth_callback"}`)
	require.NoError(v.t, json.Unmarshal([]byte(response), &started))

	all := claims{"sub": "1", "preferred_username": "ann", "policy": "readonly"}
	maps.Copy(all, given)
	query := oidctest.Callback(v.t, started.Location, all)
	maps.Copy(query, parameters)
	return v.second + "/oauth_callback?" + query.Encode()
}

func startSSO(t *testing.T, policyClaim string) (*site, *visitor) {
	s := start(t)
	s.boot()
	issuer := oidctest.Start(t).URL
	return s, &visitor{t: t, issuer: issuer, first: s.ssoAdmin(issuer, policyClaim), second: s.ssoAdmin(issuer, policyClaim)}
}

func TestSSORefusals(t *testing.T) {
	_, v := startSSO(t, "policy")
	for want, c := range map[string]struct {
		claims claims
		query  url.Values
	}{
		"wrong state":                {query: url.Values{"state": {"other"}}},
		"another issuer":             {query: url.Values{"iss": {"https://other.test"}}},
		"HANGAR_OIDC_SCOPES":         {query: url.Values{"error": {"invalid_scope"}, "error_description": {"<img>"}}},
		"wrong nonce":                {claims: claims{"nonce": nil}},
		"invalid_grant":              {claims: claims{"challenge": "of another attempt"}},
		"audience (aud)":             {claims: claims{"aud": "other"}},
		"another client (azp)":       {claims: claims{"aud": []string{"hangar", "other"}, "azp": "other"}},
		"token's issuer (iss)":       {claims: claims{"iss": "https://other.test"}},
		"check the clocks":           {claims: claims{"exp": 1}},
		"no subject":                 {claims: claims{"sub": ""}},
		"<img> has no access":        {claims: claims{"policy": nil, "preferred_username": "<img>"}},
		"HANGAR_OIDC_USERINFO=true":  {claims: claims{"policy": nil}},
		"No policy matches":          {claims: claims{"policy": "unknown"}},
		"No group of administrators": {claims: claims{"policy": nil, "groups": "guests,ops"}},
		"missing or expired":         {claims: claims{"policy": nil, "groups": "lost"}},
	} {
		v.expect(http.StatusForbidden, want, v.callback(c.claims, c.query), "")
		v.expect(http.StatusForbidden, "", v.second+"/console/me", "")
	}

	for _, address := range []string{"https://other.test", "//other.test", consoleOrigin + ".other.test", consoleOrigin + "@other.test", consoleOrigin + "/?to="} {
		v.expect(http.StatusBadRequest, "return address", v.first+"/console/sso", `{"redirectUrl":"`+address+`/oauth_callback"}`)
	}

	callback := v.callback(nil, nil)
	v.expect(http.StatusSeeOther, "", callback, "")
	v.expect(http.StatusForbidden, "replayed state", callback, "")
	clear(v.cookies)
	v.expect(http.StatusForbidden, "no sign-in in progress", callback, "")

	// Neither an older token nor the name of another person's record grants access.
	v.expect(http.StatusForbidden, "A newer token", v.callback(claims{"policy": "readwrite", "iat": 1}, nil), "")
	v.expect(http.StatusForbidden, "has no access", v.callback(claims{"sub": "2", "policy": "oidc:ann"}, nil), "")

	// A sign-in without any access ends the earlier sessions.
	v.expect(http.StatusSeeOther, "", v.callback(nil, nil), "")
	earlier := *v
	earlier.expect(http.StatusOK, "", v.second+"/console/me", "")
	v.expect(http.StatusForbidden, "has no access", v.callback(claims{"policy": nil}, nil), "")
	earlier.expect(http.StatusForbidden, "", v.second+"/console/me", "")
}

func TestSSORoles(t *testing.T) {
	s, v := startSSO(t, "")
	create := func(operation string, in claims) string {
		made := s.want(http.StatusOK, http.MethodPost, "/v2/"+operation, in).json
		return cmp.Or(made["accessKeyId"], made["id"]).(string)
	}
	viewers := create("CreateAdminToken", claims{"name": "viewers", "scope": []string{"ListBuckets"}})
	team := create("CreateKey", claims{"name": "team"})

	v.expect(http.StatusForbidden, "only if HANGAR_OIDC_POLICY_CLAIM is set", v.callback(claims{"policy": "readwrite"}, nil), "")

	v.expect(http.StatusSeeOther, "", v.callback(claims{"policy": "team", "groups": []string{"ops"}}, nil), "")
	v.expect(http.StatusOK, "", v.first+"/v2/ListBuckets", "")
	v.expect(http.StatusForbidden, "", v.first+"/v2/ListKeys", "")
	administrator := *v
	administrator.cookies = maps.Clone(v.cookies)
	v.expect(http.StatusForbidden, "", v.second+"/console/role", `{"kind":"admin"}`)
	v.expect(http.StatusNoContent, "", v.second+"/console/role", `{"kind":"key","id":"`+team+`"}`)
	v.expect(http.StatusOK, "sessionToken", v.second+"/console/credentials", "{}")

	// A sign-in without the group also ends the earlier session as an administrator.
	v.expect(http.StatusSeeOther, "", v.callback(claims{"policy": "team"}, nil), "")
	v.expect(http.StatusForbidden, "", v.second+"/v2/ListBuckets", "")
	v.expect(http.StatusForbidden, "", v.second+"/console/role", `{"kind":"token","id":"`+viewers+`"}`)
	administrator.expect(http.StatusForbidden, "", v.second+"/v2/ListBuckets", "")

	record := (&openid.Identity{Issuer: v.issuer, Subject: "1"}).KeyID()
	v.expect(http.StatusOK, `"person":"ann"`, v.first+"/console/me", "")
	s.want(http.StatusOK, http.MethodPost, "/v2/UpdateKey?id="+record, claims{"disabled": true})
	v.expect(http.StatusForbidden, "", v.first+"/console/me", "")
	v.expect(http.StatusForbidden, "disabled the account of ann", v.callback(claims{"policy": "team"}, nil), "")
}

func walkPolicies(do doing) {
	document := m{"Statement": []m{{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::homes/${jwt:sub}/*"}}}
	do(200, "SetPolicy", "", m{"name": "home", "document": document})
	do(400, "SetPolicy", "", m{"name": "home", "document": m{"Statement": "none"}})
	do(200, "ListPolicies", "", nil)
	do(200, "DeletePolicy", "?name=home", nil)
	do(404, "DeletePolicy", "?name=home", nil)
}
