package admin_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/oidctest"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// needsFullScope are the operations that docs/reference/admin-api.md reserves for the scope *.
var needsFullScope = strings.Fields("InviteMachine UpdateDisks PlanRecovery ApplyRecovery MergeControlState MergeRecoverySources ReadFormerContent CreateConsoleLink")

// decide returns the names of the rules that allow a request, and the reason of the decision.
func (s *site) decide(in m) (rules []string, reason string) {
	s.t.Helper()
	decision := s.want(http.StatusOK, http.MethodPost, "/v2/CheckAccess", in).json
	if decision["allowed"] == true {
		for _, rule := range decision["rules"].([]any) {
			rules = append(rules, rule.(m)["name"].(string))
		}
	}
	return rules, decision["reason"].(string)
}

func grantsOfScope(scope []string, operation string) (rules []string) {
	if operation == "GetCurrentAdminTokenInfo" {
		return []string{"valid credential"}
	}
	for _, entry := range scope {
		named := entry == operation || entry == catalog.ScopeReadOnly && slices.Contains(readOnlyOperations, operation)
		if entry == "*" || named && !slices.Contains(needsFullScope, operation) {
			rules = append(rules, "token scope "+entry)
		}
	}
	return rules
}

func TestAccessCheckNamesTheGrantOfEveryOperation(t *testing.T) {
	t.Parallel()
	c := readContract(t)
	s := start(t)
	s.boot()

	names := slices.DeleteFunc(c.names(), func(name string) bool { return c.operations[name].open })
	for _, scope := range [][]string{{"*"}, {catalog.ScopeReadOnly}, names[:len(names)/2], names[len(names)/2:]} {
		made := s.want(http.StatusOK, http.MethodPost, "/v2/CreateAdminToken", m{"scope": scope}).json
		for _, name := range names {
			want := grantsOfScope(scope, name)
			got, reason := s.decide(m{"adminTokenId": made["id"], "action": "api:" + name})
			if !slices.Equal(got, want) {
				t.Errorf("check of %s with %.40v: got %q (%s), want %q", name, fmt.Sprint(scope), got, reason, want)
			}

			s.token = made["secretToken"].(string)
			a := s.send(c.operations[name].method, c.operations[name].path, "no JSON")
			s.token = token
			if (a.status != http.StatusForbidden) != (want != nil) {
				t.Errorf("%s with %.40v: got %d %.200s, want the grants %q", name, fmt.Sprint(scope), a.status, a.body, want)
			}
		}
	}
}

func TestAccessCheckOfEachEntryPoint(t *testing.T) {
	t.Parallel()
	f := startFamily(t)
	f.post("ImportUsers", m{
		"users": []m{
			{"accessKeyId": "boss", "secretAccessKey": "secret-of-boss", "policies": []string{"consoleAdmin"}},
			{"accessKeyId": "clerk", "secretAccessKey": "secret-of-clerk", "policies": []string{"readonly"}},
		},
		"serviceAccounts": []m{{"accessKeyId": "clerk-app", "secretAccessKey": "secret-of-the-app", "parent": "clerk"}},
	})
	creator := f.post("CreateKey", m{"allow": m{"createBucket": true}})["accessKeyId"]
	viewers := f.post("CreateAdminToken", m{"name": "viewers", "scope": []string{"ListBuckets"}})["id"]
	reader := f.post("CreateAdminToken", m{"scope": []string{catalog.ScopeReadObjects}})["id"]
	expired := f.post("CreateAdminToken", m{"expiration": time.Unix(1, 0)})["id"]
	site := f.post("CreateBucket", m{"globalAlias": "site"})["id"].(string)
	f.post("UpdateBucket?id="+site, m{"websiteAccess": m{"enabled": true, "indexDocument": "index.html"}})
	f.member("ann", claims{"groups": []string{"family", "ops"}})
	f.member("bob", nil)
	f.post("UpdateBucket?id="+site, m{"settings": m{"policy": m{"bucket": "site", "document": m{"Version": "2012-10-17", "Statement": []m{
		{"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::site/drafts/index.html"},
	}}}}})

	for _, c := range []struct {
		check m
		// rule allows the request, or else refusal is part of the reason.
		rule, refusal string
	}{
		{m{"adminTokenId": catalog.ConfiguredTokenName, "action": "DeleteBucket"}, "configured admin token", ""},
		{m{"adminTokenId": catalog.ConfiguredTokenName, "action": "write", "bucket": "homes"}, "token scope", ""},
		{m{"adminTokenId": viewers, "action": "listbuckets"}, "token scope ListBuckets", ""},
		{m{"adminTokenId": viewers, "action": "read", "bucket": "homes"}, "", "no access to objects"},
		{m{"adminTokenId": reader, "action": "read", "bucket": "homes"}, "token scope", ""},
		{m{"adminTokenId": reader, "action": "write", "bucket": "homes"}, "", "no permission"},
		{m{"adminTokenId": expired, "action": "api:ListBuckets"}, "", "expired"},
		{m{"accessKeyId": f.id("ann"), "action": "api:ListBuckets"}, "token scope ListBuckets", ""},
		{m{"accessKeyId": f.id("bob"), "action": "api:ListBuckets"}, "", "needs an admin token"},
		{m{"accessKeyId": "boss", "action": "CreateKey"}, "", "needs an admin token"},
		{m{"accessKeyId": "boss", "action": "admin:ListUsers"}, "attached policy", ""},
		{m{"accessKeyId": "clerk", "action": "admin:ListUsers"}, "", "no attached policy"},
		{m{"accessKeyId": "clerk", "action": "admin:CreateServiceAccount"}, "self-service of users with attached policies", ""},
		{m{"accessKeyId": "clerk-app", "action": "admin:CreateServiceAccount"}, "", "no attached policy"},
		{m{"accessKeyId": "clerk", "action": "sts:AssumeRole"}, "valid credential", ""},
		{m{"accessKeyId": "clerk-app", "action": "sts:AssumeRole"}, "", "use the key of clerk"},
		{m{"accessKeyId": f.id("bob"), "action": "sts:GetCallerIdentity"}, "valid credential", ""},
		{m{"accessKeyId": f.id("bob"), "action": "sts:GetSessionToken"}, "", "temporary credentials"},
		{m{"accessKeyId": f.id("bob"), "action": "admin:CreateServiceAccount"}, "", "temporary credentials"},
		{m{"action": "api:Health"}, "open endpoint", ""},
		{m{"action": "sts:GetSessionToken"}, "", "needs an access key"},
		{m{"accessKeyId": creator, "action": "CreateBucket", "bucket": "new"}, "permission to create buckets", ""},
		{m{"accessKeyId": creator, "action": "ListBuckets"}, "valid credential", ""},
		{m{"action": "website", "bucket": "site", "object": "index.html"}, "website", ""},
		{m{"action": "website", "bucket": "site", "object": "drafts/"}, "", "explicit Deny"},
		{m{"action": "website", "bucket": "homes", "object": "index.html"}, "", "no website"},
	} {
		rules, reason := f.decide(c.check)
		if strings.Join(rules, ", ") != c.rule || !strings.Contains(reason, c.refusal) {
			t.Errorf("%v: got %q (%s), want %q %s", c.check, rules, reason, c.rule, c.refusal)
		}
	}

	for status, checks := range map[int][]m{
		http.StatusBadRequest: {{"action": "api:Fly"}, {"action": "sts:Fly"}, {"action": "admin:CreateKey"}, {"action": "read"}, {"accessKeyId": "boss", "adminTokenId": reader, "action": "ListKeys"}},
		http.StatusNotFound:   {{"adminTokenId": "missing", "action": "ListKeys"}, {"accessKeyId": "missing", "action": "sts:AssumeRole"}},
	} {
		for _, check := range checks {
			f.want(status, http.MethodPost, "/v2/CheckAccess", check)
		}
	}
}

func TestAccessCheckAgreesWithRequestsOfAnAdministratorBySSO(t *testing.T) {
	t.Parallel()
	f := startFamily(t)
	f.post("CreateAdminToken", m{"name": "viewers", "scope": []string{"*"}})
	ann := f.member("ann", claims{"groups": []string{"ops"}})

	for operation, status := range map[string]int{"CreateKey": http.StatusOK, "CreateConsoleLink": http.StatusForbidden} {
		ann.expect(status, "", f.address+"/v2/"+operation, "{}")
		rules, reason := f.decide(m{"accessKeyId": f.id("ann"), "action": "api:" + operation})
		if (rules != nil) != (status == http.StatusOK) {
			t.Errorf("check of %s: got %q (%s), but the request gets %d", operation, rules, reason, status)
		}
	}
}

func TestAccessCheckKnowsWhetherMetricsAreOpen(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.boot()

	guarded, open := s.url, s.ssoAdmin(oidctest.Start(t).URL, "") // the second has no metrics token
	for url, status := range map[string]int{guarded: http.StatusForbidden, open: http.StatusOK} {
		s.url, s.token = url, ""
		s.want(status, http.MethodGet, "/metrics", nil)

		s.token = token
		rules, reason := s.decide(m{"action": "api:Metrics"})
		if slices.Equal(rules, []string{"open endpoint"}) != (status == http.StatusOK) {
			t.Errorf("got %q (%s), but an anonymous request gets %d", rules, reason, status)
		}
	}
}
