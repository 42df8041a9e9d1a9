package admin_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/oauth2"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

var builtinPolicies = []string{"consoleAdmin", "diagnostics", "readonly", "readwrite", "writeonly"}

// groupsAdmin is an admin process whose policy claim is groups.
type groupsAdmin struct {
	*site
	service         *admin.Service
	issuer, address string
}

func (s *site) groupsAdmin(issuer string, minioSettings map[string]string, granted ...string) groupsAdmin {
	cfg := ssoConfig(issuer, "groups")
	cfg.OIDCConsole.BuiltinPolicies = granted
	service := s.startAdmin(cfg, minioSettings)
	return groupsAdmin{s, service, issuer, "http://" + service.Addr().String()}
}

// signIn signs a person in at the console.
func (a groupsAdmin) signIn(status int, name string, groups ...string) *visitor {
	a.t.Helper()
	text := ""
	if status == http.StatusForbidden {
		text = "HANGAR_OIDC_BUILTIN_POLICIES"
	}
	v := &visitor{t: a.t, issuer: a.issuer, first: a.address, second: a.address}
	v.expect(status, text, v.callback(claims{"sub": name, "preferred_username": name, "groups": groups}, nil), "")
	return v
}

// enroll sends the request that a gateway sends for AssumeRoleWithWebIdentity.
func (a groupsAdmin) enroll(status int, name string, groups ...string) {
	a.t.Helper()
	code := require.Value(json.Marshal(claims{
		"iss": a.issuer, "aud": "hangar", "sub": name, "preferred_username": name, "groups": groups,
		"iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(), "challenge": oauth2.S256ChallengeFromVerifier(""),
	}))(a.t)
	resp := require.Value(http.PostForm(a.issuer+"/token", url.Values{"code": {string(code)}}))(a.t)
	defer resp.Body.Close()
	var issued map[string]string
	require.NoError(a.t, json.NewDecoder(resp.Body).Decode(&issued))

	body := require.Value(json.Marshal(openid.Tokens{ID: issued["id_token"]}))(a.t)
	answer := require.Value(a.service.Management().Manage(a.ctx(), adminapi.ManagementCall{Command: openid.EnrollCommand, Body: body}))(a.t)
	if answer.Status != status {
		a.t.Errorf("web identity %s in %v: got %d %s, want %d", name, groups, answer.Status, answer.Body, status)
	}
}

func (a groupsAdmin) wantPolicies(name string, want ...string) *catalog.Key {
	a.t.Helper()
	k := require.Value(a.store.Key(a.ctx(), (&openid.Identity{Issuer: a.issuer, Subject: name}).KeyID()))(a.t)
	if !slices.Equal(k.Account.Policies, want) {
		a.t.Errorf("policies of %s: got %v, want %v", name, k.Account.Policies, want)
	}
	return k
}

// holders returns "POLICY: PEOPLE" for each ungranted-policy problem.
func (a groupsAdmin) holders() (all []string) {
	a.t.Helper()
	r := require.Value(http.NewRequest(http.MethodGet, a.address+"/v2/GetClusterHealth", nil))(a.t)
	r.Header.Set("Authorization", "Bearer "+token)
	resp := require.Value(http.DefaultClient.Do(r))(a.t)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		a.t.Fatalf("health: got %s, want 200", resp.Status)
	}

	var health adminv2.ClusterHealth
	require.NoError(a.t, json.NewDecoder(resp.Body).Decode(&health))
	for _, p := range health.Problems {
		if p.Name == "ungranted-policy" {
			_, people, _ := strings.Cut(p.Message, ": ")
			all = append(all, p.Subject+": "+people)
		}
	}
	return all
}

func (a groupsAdmin) awaitHolders(want ...string) {
	a.t.Helper()
	require.Eventually(a.t, "the holders of ungranted policies", func() error {
		got := a.holders()
		return require.That(slices.Equal(got, want), "got %q, want %q", got, want)
	})
}

func (s *site) setHomePolicy(name string) {
	document := m{"Statement": []m{{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::homes/*"}}}
	s.want(http.StatusOK, http.MethodPost, "/v2/SetPolicy", m{"name": name, "document": document})
}

func TestSSOGroupGivesNoBuiltinPolicyWithoutGrant(t *testing.T) {
	s := start(t)
	s.boot()
	s.setHomePolicy("home")
	a := s.groupsAdmin(startLenientProvider(t).URL, nil)

	for _, name := range builtinPolicies {
		a.signIn(http.StatusForbidden, "ann", name)
		a.enroll(http.StatusForbidden, "ann", name)
	}
	a.signIn(http.StatusSeeOther, "ann", append([]string{"home", " readwrite"}, builtinPolicies...)...)
	a.wantPolicies("ann", "home")

	// The operator's own policy needs no grant, and must not turn into the built-in one.
	s.setHomePolicy("readwrite")
	a.enroll(http.StatusOK, "bob", "readwrite")
	a.awaitHolders()
	s.url = a.address
	s.want(http.StatusConflict, http.MethodPost, "/v2/DeletePolicy?name=readwrite", nil)
}

func TestSSOHoldersKeepBuiltinPoliciesUntilOperatorDecides(t *testing.T) {
	s := start(t)
	s.boot()
	s.setHomePolicy("home")
	issuer := startLenientProvider(t).URL

	// In MinIO's place, a process writes the same records as release 1.2.
	old := s.groupsAdmin(issuer, map[string]string{})
	old.enroll(http.StatusOK, "ann", "consoleAdmin", "home")
	old.enroll(http.StatusOK, "bob", "readwrite")
	old.enroll(http.StatusOK, "cat", "readonly")
	old.enroll(http.StatusOK, "dan", "readonly")
	old.awaitHolders()

	upgraded := s.groupsAdmin(issuer, nil)
	bob := upgraded.signIn(http.StatusSeeOther, "bob", "readwrite", "consoleAdmin")
	upgraded.wantPolicies("bob", "readwrite")
	upgraded.enroll(http.StatusOK, "cat", "readonly")
	upgraded.enroll(http.StatusForbidden, "eve", "readonly")
	upgraded.awaitHolders(`consoleAdmin: "oidc:ann"`, `readonly: "oidc:cat", "oidc:dan"`, `readwrite: "oidc:bob"`)

	// A person who leaves the group and joins it again needs a grant.
	upgraded.signIn(http.StatusSeeOther, "dan", "home")
	upgraded.signIn(http.StatusForbidden, "dan", "readonly")

	granted := s.groupsAdmin(issuer, nil, "readonly")
	granted.awaitHolders()
	if k := granted.wantPolicies("ann", "home"); k.Administrates() || k.Gives([]string{"other"}, "s3:DeleteObject") {
		t.Errorf("ann still has the permissions of consoleAdmin: %s", k.Policy)
	}
	granted.wantPolicies("cat", "readonly")
	bob.expect(http.StatusForbidden, "", granted.address+"/console/me", "")
	granted.enroll(http.StatusOK, "eve", "readonly")
	upgraded.signIn(http.StatusForbidden, "bob", "readwrite")

	// A policy that an old process attaches after the decision is not kept.
	old.enroll(http.StatusOK, "fay", "readwrite")
	granted.enroll(http.StatusForbidden, "fay", "readwrite")

	withdrawn := s.groupsAdmin(issuer, nil, "none")
	withdrawn.enroll(http.StatusForbidden, "cat", "readonly")
	withdrawn.awaitHolders()
	for _, name := range []string{"bob", "cat", "eve", "fay"} {
		if k := withdrawn.wantPolicies(name); k.Policy != nil {
			t.Errorf("effective policy of %s: got %s, want none", name, k.Policy)
		}
	}
}
