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

	"hangar.example/hangar.git/internal/test/oidctest"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
)

var builtinPolicies = []string{"consoleAdmin", "diagnostics", "readonly", "readwrite", "writeonly"}

// groupsAdmin is an admin process whose policy claim is groups.
type groupsAdmin struct {
	*site
	service         *admin.Service
	issuer, address string
}

func (s *site) groupsAdmin(issuer string, granted ...string) groupsAdmin {
	cfg := ssoConfig(issuer, "groups")
	cfg.OIDCConsole.BuiltinPolicies = granted
	service := s.startAdmin(cfg)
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

// withdrawals returns "POLICY: PEOPLE" for each ungranted-policy problem.
func (a groupsAdmin) withdrawals() (all []string) {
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

func (a groupsAdmin) awaitWithdrawals(want ...string) {
	a.t.Helper()
	require.Eventually(a.t, "the people who have lost a policy", func() error {
		got := a.withdrawals()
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
	a := s.groupsAdmin(oidctest.Start(t).URL)

	for _, name := range builtinPolicies {
		a.signIn(http.StatusForbidden, "ann", name)
		a.enroll(http.StatusForbidden, "ann", name)
	}
	a.signIn(http.StatusSeeOther, "ann", append([]string{"home", " readwrite"}, builtinPolicies...)...)
	a.wantPolicies("ann", "home")

	// The operator's own policy needs no grant, and must not turn into the built-in one.
	s.setHomePolicy("readwrite")
	a.enroll(http.StatusOK, "bob", "readwrite")
	a.awaitWithdrawals()
	s.url = a.address
	s.want(http.StatusConflict, http.MethodPost, "/v2/DeletePolicy?name=readwrite", nil)
}

// storeHolders signs people in as release 1.2 did, which gave built-in policies without a grant.
func storeHolders(t *testing.T) (_ *site, old groupsAdmin) {
	s := start(t)
	s.boot()
	s.setHomePolicy("home")
	old = s.groupsAdmin(oidctest.Start(t).URL, openid.AllBuiltinPolicies)
	old.enroll(http.StatusOK, "ann", "consoleAdmin", "home")
	old.enroll(http.StatusOK, "bob", "readwrite")
	old.enroll(http.StatusOK, "cat", "readonly")
	old.enroll(http.StatusOK, "dan", "readonly")
	old.awaitWithdrawals()
	return s, old
}

func TestSSOWithdrawsBuiltinPoliciesBeforeServing(t *testing.T) {
	for _, level := range []feature.Level{19, feature.Oldest} {
		s, old := storeHolders(t)
		s.setLevel(level)

		conn, mirror := s.join("admin", nil)
		deps := admin.Deps{Conn: conn, Mirror: mirror, Rows: s.rows, Log: quiet}
		upgraded := require.Value(admin.New(s.ctx(), ssoConfig(old.issuer, "groups"), deps))(t)
		require.Value(upgraded.Bootstrap(s.ctx(), bootInput()))(t)

		if k := old.wantPolicies("ann", "home"); k.Administrates() || k.Gives([]string{"other"}, "s3:DeleteObject") {
			t.Errorf("level %d: ann still has the permissions of consoleAdmin: %s", level, k.Policy)
		}
		if k := old.wantPolicies("bob"); k.Policy != nil {
			t.Errorf("level %d: effective policy of bob: got %s, want none", level, k.Policy)
		}
	}
}

func TestMigrationOutlivesAPolicyThatCannotBeComputed(t *testing.T) {
	s, old := storeHolders(t)
	old.enroll(http.StatusOK, "eve", "home")
	require.Value(s.store.DeletePolicy(s.ctx(), "home"))(t)
	s.setLevel(19)

	conn, mirror := s.join("admin", nil)
	deps := admin.Deps{Conn: conn, Mirror: mirror, Rows: s.rows, Log: quiet}
	upgraded := require.Value(admin.New(s.ctx(), ssoConfig(old.issuer, "groups"), deps))(t)
	require.Value(upgraded.Bootstrap(s.ctx(), bootInput()))(t)

	if k := old.wantPolicies("ann", "home"); k.Administrates() || k.Gives([]string{"other"}, "s3:DeleteObject") {
		t.Errorf("ann still has the permissions of consoleAdmin: %s", k.Policy)
	}
	if k := old.wantPolicies("eve", "home"); k.Policy == nil || k.Policy.HasDeny() {
		t.Errorf("effective policy of eve: got %s, want the stored one", k.Policy)
	}
}

func TestSSONamesPeopleWhoLostBuiltinPolicies(t *testing.T) {
	s, old := storeHolders(t)
	bob := old.signIn(http.StatusSeeOther, "bob", "readwrite")

	upgraded := s.groupsAdmin(old.issuer)
	upgraded.awaitWithdrawals(`consoleAdmin: "oidc:ann"`, `readonly: "oidc:cat", "oidc:dan"`, `readwrite: "oidc:bob"`)
	bob.expect(http.StatusForbidden, "", upgraded.address+"/console/me", "")

	// A sign-in ends the report, unless it is refused.
	upgraded.enroll(http.StatusOK, "ann", "consoleAdmin", "home")
	upgraded.wantPolicies("ann", "home")
	upgraded.signIn(http.StatusSeeOther, "dan", "home")
	upgraded.signIn(http.StatusForbidden, "bob", "readwrite")
	upgraded.enroll(http.StatusForbidden, "cat", "readonly")
	upgraded.awaitWithdrawals(`readonly: "oidc:cat"`, `readwrite: "oidc:bob"`)

	s.groupsAdmin(old.issuer, "none").awaitWithdrawals()
}

func TestSSOKeepsGrantedBuiltinPolicies(t *testing.T) {
	s, old := storeHolders(t)
	granted := s.groupsAdmin(old.issuer, "readonly")
	require.Value(granted.service.Bootstrap(s.ctx(), bootInput()))(t)

	granted.wantPolicies("ann", "home")
	granted.wantPolicies("bob")
	granted.wantPolicies("cat", "readonly")
	granted.enroll(http.StatusOK, "eve", "readonly")
	granted.awaitWithdrawals()
}

func TestSSOWithdrawsBuiltinPoliciesOfRestoredPeople(t *testing.T) {
	source, old := storeHolders(t)
	var backup adminapi.ControlRecords
	require.Value(source.store.Sync(source.ctx(), source.mirrors[0]))(t)
	read(t, source.want(http.StatusOK, http.MethodPost, "/v2/ExportControlRecords", nil), &backup)
	backup.Records = slices.DeleteFunc(backup.Records, func(r control.Record) bool { return !strings.HasPrefix(r.Key, "key.oidc-") && r.Key != "policy.home" })

	s := start(t)
	s.boot()
	restored := s.groupsAdmin(old.issuer)
	s.want(http.StatusOK, http.MethodPost, "/v2/ImportControlRecords", backup)
	restored.awaitWithdrawals(`consoleAdmin: "oidc:ann"`, `readonly: "oidc:cat", "oidc:dan"`, `readwrite: "oidc:bob"`)
	restored.wantPolicies("ann", "home")
}
