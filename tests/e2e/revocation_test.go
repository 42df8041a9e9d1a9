package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/tests/harness"
)

// revocation is a way to take a user's access away.
type revocation struct {
	name   string
	revoke func(u revocable)
	// The field `survive` lists the name prefixes of the access checks that must still succeed after
	// the revocation.
	survive []string
}

// revocable is a user with the policy consoleAdmin.
type revocable struct {
	minioServer
	aws.Credentials
}

func (u revocable) create() {
	u.adminAPI("ImportKey", anyJSON{"accessKeyId": u.AccessKeyID, "secretAccessKey": u.SecretAccessKey}, nil)
	u.attach("consoleAdmin")
	u.grant("AllowBucketKey")
}

func (u revocable) grant(operation string) {
	var b struct{ ID string }
	require.NoError(u.t, harness.AdminCall(u.Admin, http.MethodGet, "/v2/GetBucketInfo?globalAlias=data", nil, &b))
	u.adminAPI(operation, anyJSON{"bucketId": b.ID, "accessKeyId": u.AccessKeyID, "permissions": anyJSON{"read": true, "write": true}}, nil)
}

func (u revocable) attach(policy string) {
	u.mcAdmin(http.MethodPut, "set-user-or-group-policy?isGroup=false&policyName="+policy+"&userOrGroup="+u.AccessKeyID, "")
}
func (u revocable) remove() { u.mcAdmin(http.MethodDelete, "remove-user?accessKey="+u.AccessKeyID, "") }
func (u revocable) status(to string) {
	u.mcAdmin(http.MethodPut, "set-user-status?status="+to+"&accessKey="+u.AccessKeyID, "")
}
func (u revocable) password(to string) {
	u.mcAdmin(http.MethodPut, "add-user?accessKey="+u.AccessKeyID, `{"status":"enabled","secretKey":"`+to+`"}`)
}
func (u revocable) change(operation string, in anyJSON) {
	u.adminAPI(operation+"?id="+u.AccessKeyID, in, nil)
}
func (u revocable) expireIn(d time.Duration) {
	u.change("UpdateKey", anyJSON{"expiration": time.Now().Add(d)})
}
func (u revocable) awaitRefusal() {
	require.Until(u.t, "the secret ends", func() bool { return !u.lists(u.Credentials)() }, require.During(u.ctx))
}

var (
	everyProbe = []string{""}
	// A service account has a secret of its own.
	// Its console session also depends on the generation of its parent.
	ownSecret = []string{
		"service account: request", "service account: presigned", "service account: Prometheus", "service account: watch",
		"service account: trace", "service account: K2V", "service account: upload",
	}
	// These credentials are signed with the password itself, so they are valid whenever the password
	// is valid.
	samePassword = []string{"key: request", "key: presigned URL", "key: Prometheus token"}
)

var revocations = []revocation{
	{"nothing", func(revocable) {}, everyProbe},
	{"rotation that keeps the old secret", func(u revocable) { u.change("RenewKey", anyJSON{}) }, slices.Concat(ownSecret, []string{
		"key: request", "key: presigned", "key: Prometheus", "key: watch", "key: trace", "key: K2V", "key: upload", "session", "chained",
	})},
	{"removal", revocable.remove, nil},
	{"disabling", func(u revocable) { u.status("disabled") }, nil},
	{"disabling around a new expiration", func(u revocable) { u.status("disabled"); u.expireIn(time.Hour); u.status("disabled") }, nil},
	{"disabling, then no expiration", func(u revocable) { u.status("disabled"); u.change("UpdateKey", anyJSON{"neverExpires": true}) }, nil},
	{"expiry", func(u revocable) { u.expireIn(time.Second); u.awaitRefusal() }, nil},
	{"rotation", func(u revocable) { u.change("RenewKey", anyJSON{"keepSeconds": 0}) }, ownSecret},
	{"rotation finished early", func(u revocable) { u.change("RenewKey", anyJSON{}); u.change("EndOldSecret", nil) }, ownSecret},
	{"rotation that runs out", func(u revocable) { u.change("RenewKey", anyJSON{"keepSeconds": 1}); u.awaitRefusal() }, ownSecret},
	{"new password and back", func(u revocable) { u.password("another-password"); u.password(u.SecretAccessKey) }, slices.Concat(ownSecret, samePassword)},
	{"re-creation with the same password", func(u revocable) { u.remove(); u.create() }, samePassword},
	{"rights withdrawn", func(u revocable) { u.attach(""); u.grant("DenyBucketKey") }, []string{"key: console", "service account: console"}},
}

// derive creates every kind of credential from the user's access key, and starts every kind of
// long-lived request with each credential. The requests wait for an object and a K2V item that have
// the given marker as their name.
func (u revocable) derive(marker, causality string) map[string]probe {
	account := aws.Credentials{AccessKeyID: u.AccessKeyID + "-app", SecretAccessKey: "secret-of-the-account"}
	u.mcAdmin(http.MethodPut, "add-service-account", fmt.Sprintf(`{"targetUser":%q,"accessKey":%q,"secretKey":%q}`, u.AccessKeyID, account.AccessKeyID, account.SecretAccessKey))
	session := u.assumeRole(u.Credentials)
	all := map[string]probe{}
	for kind, as := range map[string]aws.Credentials{"key": u.Credentials, "service account": account, "session": session, "chained session": u.assumeRole(session)} {
		all[kind+": request"] = u.lists(as)
		all[kind+": presigned URL"] = u.presigns(as)
		all[kind+": upload"] = u.uploads(as)
		all[kind+": watch"] = u.streams(as, "/data?events=s3%3AObjectCreated%3A%2A", marker)
		all[kind+": K2V poll"] = u.begins(u.signed(as, http.MethodGet, u.K2V+"/data/"+marker+"?sort_key=s&causality_token="+url.QueryEscape(causality), ""))
		if as.SessionToken == "" { // temporary credentials can never use the following features
			all[kind+": trace"] = u.streams(as, "/minio/admin/v3/trace?s3=true", "/data/"+marker)
			all[kind+": Prometheus token"] = u.scrapes(as)
			all[kind+": console session"] = u.signsIn(as)
		}
	}

	require.Until(u.t, "all polls wait", func() bool {
		_, metrics := u.must(u.request(http.MethodGet, u.Admin+"/metrics", "", "Authorization", "Bearer "+harness.AdminToken))
		return strings.Contains(metrics, "hangar_k2v_polls_waiting 4\n")
	}, require.During(u.ctx))
	return all
}

// TestRevocationOfKeys revokes an access key in each possible way, and checks every credential and
// long-lived request that derives from the key.
func TestRevocationOfKeys(t *testing.T) {
	t.Parallel()
	s := startMinIOMode(t)
	s.must(s.signed(minioRoot, http.MethodPut, s.S3+"/data", ""))
	for i, r := range revocations {
		u := revocable{s, aws.Credentials{AccessKeyID: fmt.Sprintf("user-number-%d", i), SecretAccessKey: "the-first-password"}}
		marker := fmt.Sprintf("marker-%d-end", i)
		item := s.K2V + "/data/" + marker + "?sort_key=s"
		u.create()
		s.must(s.signed(minioRoot, http.MethodPut, item, "old"))
		header, _ := s.must(s.signed(minioRoot, http.MethodGet, item, ""))
		probes := u.derive(marker, header.Get("X-Garage-Causality-Token"))
		r.revoke(u)
		s.must(s.signed(minioRoot, http.MethodPut, s.S3+"/data/"+marker, "new"))
		s.must(s.signed(minioRoot, http.MethodPut, item, "new"))

		for name, hasAccess := range probes {
			want := slices.ContainsFunc(r.survive, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
			if got := hasAccess(); got != want {
				t.Errorf("after %s, %s has access: %t", r.name, name, got)
			}
		}
	}
}

// TestRevocationOfTokens revokes an admin token in each possible way, and checks every session and
// link that derives from the token.
func TestRevocationOfTokens(t *testing.T) {
	t.Parallel()
	s := startMinIOMode(t)
	for name, revoke := range map[string]func(id string){
		"nothing":  func(string) {},
		"deletion": func(id string) { s.adminAPI("DeleteAdminToken?id="+id, nil, nil) },
		"expiry": func(id string) {
			s.adminAPI("UpdateAdminToken?id="+id, anyJSON{"expiration": time.Now().Add(-time.Second)}, nil)
		},
		"scope": func(id string) { s.adminAPI("UpdateAdminToken?id="+id, anyJSON{"scope": []string{"Metrics"}}, nil) },
	} {
		var token struct{ ID, SecretToken string }
		s.adminAPI("CreateAdminToken", anyJSON{"name": "ada-" + name, "expiration": time.Now().Add(time.Hour)}, &token)
		link := func() string {
			_, body := s.must(s.request(http.MethodPost, s.Admin+"/v2/CreateConsoleLink", "", "Authorization", "Bearer "+token.SecretToken))
			return s.Admin + strings.Split(body, `"`)[3]
		}
		enter := func(link string) http.Header { header, _ := s.must(s.request(http.MethodGet, link, "")); return header }
		unused, byLink := link(), enter(link())
		byLogin, _ := s.must(s.inConsole(nil, http.MethodPost, "/console/login", `{"token":"`+token.SecretToken+`"}`))
		if s.succeeds(s.inConsole(byLink, http.MethodPost, "/v2/CreateAdminToken", `{"neverExpires":true}`)) {
			t.Error("the link of a token that expires made a permanent token")
		}

		for _, e := range auditEntries(t, s.Admin, "--operation", "CreateAdminToken", "--failed") {
			if e.Via != audit.ViaConsole || !strings.HasPrefix(e.Name, "ada-") || e.Token == "" {
				t.Errorf("the link acts as %+v", e.Actor)
			}
		}

		revoke(token.ID)
		for what, r := range map[string]*http.Request{
			"the token":              s.request(http.MethodGet, s.Admin+"/v2/ListKeys", "", "Authorization", "Bearer "+token.SecretToken),
			"an unused link":         s.inConsole(enter(unused), http.MethodGet, "/v2/ListKeys", ""),
			"the session of a link":  s.inConsole(byLink, http.MethodGet, "/v2/ListKeys", ""),
			"the session of a login": s.inConsole(byLogin, http.MethodGet, "/v2/ListKeys", ""),
		} {
			if got := s.succeeds(r); got != (name == "nothing") {
				t.Errorf("after %s, %s has access: %t", name, what, got)
			}
		}
	}
}
