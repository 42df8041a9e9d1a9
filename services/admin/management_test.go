package admin_test

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// managedSite is a test cluster whose root user, called root, may use MinIO's admin API.
type managedSite struct {
	*site
	api adminapi.Management // the interface that gateways call
}

func managed(t *testing.T) managedSite {
	t.Helper()
	return start(t).withOwner()
}

// withOwner creates the cluster, with a root user and two buckets.
func (s *site) withOwner() managedSite {
	t := s.t
	t.Helper()
	s.boot()
	gateway, _ := s.connect(object.NewNodeID())
	if _, err := s.svc.Own(s.ctx(), admin.Owner{ID: "root", Secret: "password", Buckets: []string{"photos", "music"}}); err != nil {
		t.Fatal(err)
	}
	return managedSite{s, adminapi.NewClient(gateway)}
}

// manage calls MinIO's admin API as a user, and expects a status and a substring in the response.
func (s managedSite) manage(who, call, query, body string, status int, want string) {
	s.t.Helper()
	method, command, _ := strings.Cut(call, " ")
	values, err := url.ParseQuery(query)
	if err != nil {
		s.t.Fatal(err)
	}

	a, err := s.api.Manage(s.ctx(), adminapi.ManagementCall{KeyID: who, Method: method, Command: command, Query: values, Body: []byte(body)})
	if err != nil {
		s.t.Errorf("%s?%s: %v", call, query, err)
		return
	}
	if a.Status != status || !strings.Contains(string(a.Body), want) {
		s.t.Errorf("%s?%s %s: %d %s, want %d and %s", call, query, body, a.Status, a.Body, status, want)
	}
}

// may reports whether an access key's attached policies allow an action on a bucket.
func (s managedSite) may(key, bucket, action string) bool {
	s.t.Helper()
	v := s.mirrors[0].View()
	k := v.Key(key)
	return k != nil && v.Gives(k, v.Alias(bucket).ID, action)
}

const reading = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:ListBucket"],"Resource":["arn:aws:s3:::photos"]}]}`

// TestManagementAuthorization: only the root user and users that currently have the consoleAdmin policy may
// manage the cluster.
func TestManagementAuthorization(t *testing.T) {
	t.Parallel()
	s := managed(t)
	s.manage("root", "PUT add-user", "accessKey=app", `{"secretKey":"app-secret","status":"enabled"}`, 200, "")
	s.manage("root", "POST idp/builtin/policy/attach", "", `{"policies":["readwrite"],"user":"app"}`, 200, "readwrite")
	refused := func(who string) {
		t.Helper()
		for _, call := range []string{"GET info", "GET list-users", "GET no-such-command"} {
			method, command, _ := strings.Cut(call, " ")
			if _, err := s.api.Manage(s.ctx(), adminapi.ManagementCall{KeyID: who, Method: method, Command: command}); !fault.Is(err, fault.Denied) {
				t.Errorf("%s calls %s: %v", who, call, err)
			}
		}
	}

	refused("app")
	refused("nobody")
	refused("")
	s.manage("root", "POST idp/builtin/policy/attach", "", `{"policies":["consoleAdmin"],"user":"app"}`, 200, "")
	s.manage("app", "GET list-users", "", "", 200, `"app"`)
	s.manage("app", "PUT add-user", "accessKey=root", `{"secretKey":"taken-over"}`, 403, "is the root user")
	s.manage("app", "DELETE remove-user", "accessKey=root", "", 403, "is the root user")
	s.manage("app", "POST idp/builtin/policy/attach", "", `{"policies":["readonly"],"user":"root"}`, 403, "is the root user")
	s.manage("root", "PUT set-user-status", "accessKey=app&status=disabled", "", 200, "")
	refused("app")
	s.manage("root", "PUT set-user-status", "accessKey=app&status=enabled", "", 200, "")
	s.manage("root", "POST idp/builtin/policy/detach", "", `{"policies":["consoleAdmin"],"user":"app"}`, 200, "")
	refused("app")
	s.manage("root", "GET help-config-kv", "", "", 501, "hangar server --help")
	s.manage("root", "PUT something-new", "", "", 501, "hangar --help")
}

// TestUsersManageThemselves: users may manage only their own account, unless a policy grants admin:
// actions.
func TestUsersManageThemselves(t *testing.T) {
	t.Parallel()
	s := managed(t)
	for _, user := range []string{"amy", "bob"} {
		s.manage("root", "PUT add-user", "accessKey="+user, `{"secretKey":"a-secret","policy":"readonly"}`, 200, "")
		s.manage(user, "PUT add-service-account", "", `{"accessKey":"`+user+`-ci"}`, 200, "")
	}
	s.manage("amy", "PUT add-user", "accessKey=amy", `{"secretKey":"a-new-secret"}`, 200, "")
	s.manage("amy", "PUT add-user", "accessKey=amy", `{"policy":"consoleAdmin"}`, 403, "AccessDenied")
	s.manage("amy", "PUT add-user", "accessKey=bob", `{"secretKey":"taken-over"}`, 403, "AccessDenied")
	s.manage("amy", "PUT add-service-account", "", `{"targetUser":"root"}`, 403, "AccessDenied")
	s.manage("amy", "PUT add-service-account", "", `{"accessKey":"bob"}`, 400, "is taken")
	s.manage("amy", "GET list-access-keys-bulk", "all=true", "", 403, "AccessDenied")
	s.manage("amy", "GET info-access-key", "accessKey=bob-ci", "", 404, "")
	s.manage("amy", "DELETE delete-service-account", "accessKey=bob-ci", "", 404, "")
	s.manage("amy", "GET info-access-key", "accessKey=amy-ci", "", 200, `"parentUser":"amy"`)

	// Only the gateway can evaluate a policy condition, so the admin service also respects the
	// gateway's verdict.
	s.manage("root", "PUT add-canned-policy", "name=office",
		`{"Statement":[{"Effect":"Allow","Action":"admin:CreateUser","Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}}]}`, 200, "")
	s.manage("root", "POST idp/builtin/policy/attach", "", `{"policies":["office"],"user":"amy"}`, 200, "")
	s.manage("amy", "PUT add-user", "accessKey=eve", `{"secretKey":"a-secret"}`, 200, "")
	s.manage("amy", "PUT add-user", "accessKey=eve", `{"policy":"consoleAdmin"}`, 403, "AccessDenied")
	a, err := s.api.Manage(s.ctx(), adminapi.ManagementCall{
		KeyID: "amy", OwnOnly: true, Method: "PUT", Command: "add-user", Query: url.Values{"accessKey": {"eve"}}, Body: []byte(`{"secretKey":"from-outside"}`),
	})
	if err != nil || a.Status != 403 {
		t.Errorf("from outside the office: %d, %v", a.Status, err)
	}
}

// TestAttachedPolicies: permissions come from attached policies and groups, and are revoked with
// them.
func TestAttachedPolicies(t *testing.T) {
	t.Parallel()
	s := managed(t)
	for _, user := range []string{"amy", "bob"} {
		s.manage("root", "PUT add-user", "accessKey="+user, `{"secretKey":"a-secret"}`, 200, "")
	}
	attach := func(to string, status int, want string) {
		t.Helper()
		s.manage("root", "POST idp/builtin/policy/attach", "", `{"policies":["reading"],`+to+`}`, status, want)
	}
	attach(`"user":"amy"`, 404, "XMinioAdminNoSuchPolicy")
	s.manage("root", "PUT add-canned-policy", "name=reading", reading, 200, "")
	s.manage("root", "PUT add-canned-policy", "name=wrong", `{"Statement":[{"Effect":"Allow","Action":["admin:*","s3:*"]}]}`, 400, "XMinioMalformedIAMPolicy")
	attach(`"user":"nobody"`, 404, "XMinioAdminNoSuchUser")
	attach(`"user":"amy","group":"team"`, 400, "either a user or a group")
	attach(`"user":"amy"`, 200, "reading")
	s.manage("root", "PUT update-group-members", "", `{"group":"team","members":["bob"]}`, 200, "")
	attach(`"group":"team"`, 200, "reading")
	both := func(action string, want bool) {
		t.Helper()
		if amy, bob := s.may("amy", "photos", action), s.may("bob", "photos", action); amy != want || bob != want {
			t.Errorf("%s: amy %t, bob %t, want %t", action, amy, bob, want)
		}
	}
	both("s3:ListBucket", true)
	both("s3:DeleteBucket", false)
	s.manage("root", "PUT add-canned-policy", "name=reading", strings.Replace(reading, "ListBucket", "DeleteBucket", 1), 200, "")
	both("s3:ListBucket", false)
	both("s3:DeleteBucket", true)
	s.manage("root", "DELETE remove-canned-policy", "name=reading", "", 400, "XMinioIAMPolicyInUse")
	s.manage("root", "GET idp/builtin/policy-entities", "policy=reading", "", 200, `"users":["amy"],"groups":["team"]`)
	s.manage("root", "PUT set-group-status", "group=team&status=disabled", "", 200, "")
	s.manage("root", "POST idp/builtin/policy/detach", "", `{"policies":["reading"],"user":"amy"}`, 200, "")
	both("s3:DeleteBucket", false)
	s.manage("root", "PUT set-group-status", "group=team&status=enabled", "", 200, "")

	// A user that is recreated under the same name inherits no groups or permissions.
	s.manage("root", "DELETE remove-user", "accessKey=bob", "", 200, "")
	s.manage("root", "PUT add-user", "accessKey=bob", `{"secretKey":"a-secret"}`, 200, "")
	s.manage("root", "GET group", "group=team", "", 200, `"members":[]`)
	both("s3:DeleteBucket", false)
	s.manage("root", "PUT update-group-members", "", `{"group":"team","isRemove":true}`, 200, "")
	s.manage("root", "GET groups", "", "", 200, "[]")

	// A key with its own policy document cannot also have attached policies.
	doc := json.RawMessage(reading)
	s.want(200, "POST", "/v2/UpdateKey?id=amy", m{"policy": doc})
	s.manage("root", "POST idp/builtin/policy/attach", "", `{"policies":["readwrite"],"user":"amy"}`, 409, "hangar key policy amy --remove")
}

// TestBucketsOfUsers: a policy can grant actions that are otherwise reserved for a bucket's owners.
func TestBucketsOfUsers(t *testing.T) {
	t.Parallel()
	s := managed(t)
	s.manage("root", "PUT add-user", "accessKey=app", `{"secretKey":"a-secret"}`, 200, "")
	buckets := s.svc.Buckets()
	if _, err := buckets.Create(s.ctx(), "app", "fresh"); !fault.Is(err, fault.Denied) {
		t.Errorf("a user without policies makes a bucket: %v", err)
	}

	s.manage("root", "POST idp/builtin/policy/attach", "", `{"policies":["readwrite"],"user":"app"}`, 200, "")
	id, err := buckets.Create(s.ctx(), "app", "fresh")
	if err != nil {
		t.Fatal(err)
	}
	if b := s.mirrors[0].View().Bucket(id); b.Keys["root"] != catalog.AllPermissions || b.Keys["app"] != (catalog.Permission{}) {
		t.Errorf("rights on the new bucket: %+v", b.Keys)
	}

	for _, name := range []string{"notifications", "encryption"} {
		if err := buckets.Set(s.ctx(), "app", id, setting.Change{Name: name}); err != nil {
			t.Errorf("readwrite removes %s: %v", name, err)
		}
	}

	s.manage("root", "PUT set-bucket-quota", "bucket=fresh", `{"size":1000,"quotatype":"hard"}`, 200, "")
	s.manage("root", "GET get-bucket-quota", "bucket=fresh", "", 200, `"size":1000`)
	s.manage("root", "PUT set-bucket-quota", "bucket=fresh", `{"rate":1000}`, 501, "rate")
	s.manage("root", "PUT set-bucket-quota", "bucket=fresh", `{}`, 200, "")
	s.manage("root", "GET get-bucket-quota", "bucket=fresh", "", 200, `"size":0`)
	s.manage("root", "POST idp/builtin/policy/detach", "", `{"policies":["readwrite"],"user":"app"}`, 200, "")
	if err := buckets.Delete(s.ctx(), "app", id); !fault.Is(err, fault.Denied) {
		t.Errorf("a user whose policy was detached deletes a bucket: %v", err)
	}
}

// TestServiceAccounts: service accounts are deleted together with their parent user.
func TestServiceAccounts(t *testing.T) {
	t.Parallel()
	s := managed(t)
	s.manage("root", "PUT add-user", "accessKey=app", `{"secretKey":"a-secret"}`, 200, "")
	s.manage("root", "PUT add-service-account", "", `{"targetUser":"app","accessKey":"app-ci","secretKey":"ci-secret","policy":`+reading+`}`, 200, `"secretKey":"ci-secret"`)
	s.manage("root", "PUT add-service-account", "", `{"targetUser":"app-ci"}`, 400, "acts as app")
	s.manage("root", "PUT add-service-account", "", `{"targetUser":"nobody"}`, 404, "nobody")
	s.manage("root", "PUT add-service-account", "", `{"targetUser":"app","accessKey":"root"}`, 400, "is taken")
	s.manage("root", "POST idp/builtin/policy/attach", "", `{"policies":["readwrite"],"user":"app-ci"}`, 400, "acts as the user app")
	s.manage("root", "GET list-service-accounts", "user=app", "", 200, `"accessKey":"app-ci"`)
	s.manage("root", "GET info-service-account", "accessKey=app-ci", "", 200, `"impliedPolicy":false`)
	s.manage("root", "POST update-service-account", "accessKey=app-ci", `{"newStatus":"off"}`, 204, "")
	s.manage("root", "GET info-service-account", "accessKey=app-ci", "", 200, `"accountStatus":"off"`)
	s.manage("root", "POST update-service-account", "accessKey=app", `{"newSecretKey":"not-a-service-account"}`, 404, "")
	s.manage("root", "DELETE remove-user", "accessKey=app", "", 200, "")
	if s.mirrors[0].View().Key("app-ci") != nil {
		t.Error("the access key of a user who was removed is there")
	}
}
