package differential

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"hangar.example/hangar.git/tests/harness"
)

var (
	anna  = user{"anna", "anna's password"}
	robot = user{"robot", "robot-password"} // a service account of anna
	// The user `limited` is a service account of anna with the policy ownFolder.
	limited = user{"limited", "limited-password"}
)

var ownFolder = policy(rule("Allow", "s3:PutObject s3:GetObject s3:ListBucket", "shared/${aws:username}/* anna-own/*"))

type statement struct {
	Effect    string
	Action    []string       `json:",omitempty"`
	NotAction []string       `json:",omitempty"`
	Resource  []string       `json:",omitempty"`
	Condition map[string]any `json:",omitempty"`
}

func policy(statements ...statement) string {
	text, _ := json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": statements}) // marshalling strings cannot fail
	return string(text)
}

// rule builds a policy statement from space-separated lists of actions and resources.
func rule(effect, actions, resources string) statement {
	s := statement{Effect: effect, Action: strings.Fields(actions)}
	for resource := range strings.FieldsSeq(resources) {
		s.Resource = append(s.Resource, "arn:aws:s3:::"+resource)
	}
	return s
}

func (s statement) when(operator, key string, values ...string) statement {
	s.Condition = map[string]any{operator: map[string]any{key: values}}
	return s
}

// commonPolicies are typical policies of real deployments.
var commonPolicies = []string{
	policy(rule("Allow", "s3:*", "${aws:username}-* shared/${aws:username}/*"), rule("Allow", "s3:ListBucket", "shared").when("StringLike", "s3:prefix", "${aws:username}/*")),
	policy(rule("Allow", "s3:PutObject s3:GetObject s3:DeleteObject s3:ListBucket", "shared/*")),
	policy(rule("Allow", "s3:*", "shared/*"), rule("Deny", "s3:DeleteObjectVersion", "shared/*")),
	policy(rule("Allow", "s3:ListAllMyBuckets", "*")),
	policy(rule("Allow", "s3:*", "*"), rule("Deny", "s3:ListAllMyBuckets", "*"), rule("Deny", "s3:*", "anna-own anna-own/*")),
	policy(rule("Allow", "s3:ListBucket", "shared").when("StringEquals", "s3:prefix", "", "anna/")),
	policy(rule("Allow", "s3:*", "*").when("IpAddress", "aws:SourceIp", "127.0.0.0/8")),
	policy(rule("Allow", "s3:*", "*").when("IpAddress", "aws:SourceIp", "192.0.2.0/24")),
	policy(rule("Allow", "s3:GetObjectVersion s3:DeleteObjectVersion s3:GetObjectVersionTagging", "*")),
	policy(statement{Effect: "Allow", NotAction: []string{"s3:DeleteObject", "s3:PutBucketPolicy"}, Resource: []string{"arn:aws:s3:::shared/*"}}),
	policy(rule("Allow", "admin:ListUserPolicies admin:GetBucketQuota", ""), rule("Allow", "kms:*", ""), rule("Allow", "s3:ForceDeleteBucket", "*")),
	policy(rule("Allow", "admin:*", ""), rule("Deny", "admin:GetUser admin:ListGroups", "")),
	policy(rule("Allow", "s3:GetObject", "*"), rule("Deny", "admin:GetUser", "")),
}

var (
	drawnActions = strings.Fields(`s3:* s3:* s3:Get* s3:Put* s3:List* s3:Delete* s3:GetObject s3:PutObject s3:DeleteObject s3:ListBucket s3:GetBucketLocation
		s3:ListAllMyBuckets s3:CreateBucket s3:DeleteBucket s3:GetObjectVersion s3:DeleteObjectVersion s3:GetObjectTagging s3:DeleteObjectTagging
		s3:GetBucketPolicy s3:PutBucketNotification s3:GetBucketVersioning s3:PutLifecycleConfiguration s3:PutEncryptionConfiguration
		s3:PutBucketTagging s3:AbortMultipartUpload s3:ListBucketMultipartUploads s3:ListMultipartUploadParts`)
	drawnResources = strings.Fields(`* * */* shared shared/* shared* shared/anna/* shared/${aws:username}/* shared/anna* ${aws:username}-* anna-own/* sh?red/*/file`)
)

func drawPolicy(random *rand.Rand) string {
	some := func(from []string, most int) string {
		drawn := map[string]bool{}
		for range 1 + random.IntN(most) {
			drawn[pick(random, from...)] = true
		}
		return strings.Join(slices.Sorted(maps.Keys(drawn)), " ")
	}

	var statements []statement
	for range 1 + random.IntN(3) {
		statements = append(statements, rule("Allow", some(drawnActions, 4), some(drawnResources, 2)))
	}

	// Hangar also enforces a Deny of actions that MinIO does not check: see differences_test.go.
	ignorable := []string{"s3:Put*", "s3:List*", "s3:ListBucket", "s3:Get*", "s3:GetObjectTagging"}
	if denied := pick(random, drawnActions...); random.IntN(2) == 0 && !slices.Contains(ignorable, denied) {
		statements = append(statements, rule("Deny", denied, some(drawnResources, 2)))
	}
	return policy(statements...)
}

// probes returns requests that do not affect each other, so that each response depends only on the
// policy.
func probes(bucket, folder, version string) []request {
	object := bucket + "/" + folder
	return []request{
		call("PUT", bucket, "", ""), call("DELETE", bucket, "", ""), call("HEAD", bucket, "", ""), call("GET", bucket, "location=", ""),
		call("GET", bucket, "list-type=2&prefix="+folder, ""), call("GET", bucket, "prefix=", ""), call("GET", bucket, "versions=&prefix="+folder, ""),
		call("GET", bucket, "uploads=", ""), call("GET", bucket, "policy=", ""), call("DELETE", bucket, "policy=", ""), call("GET", bucket, "acl=", ""),
		call("GET", bucket, "versioning=", ""), call("PUT", bucket, "notification=", "<NotificationConfiguration/>"),
		call("DELETE", bucket, "encryption=", ""), call("DELETE", bucket, "lifecycle=", ""), call("DELETE", bucket, "tagging=", ""),
		call("GET", object+"file", "", ""), call("GET", object+"file", "versionId="+version, ""), call("HEAD", object+"missing", "", ""),
		call("GET", object+"file", "tagging=", ""), call("GET", object+"file", "tagging=&versionId="+version, ""),
		call("PUT", object+"new", "", "x"), call("PUT", object+"new", "", "x", "X-Amz-Tagging", "a=b", "X-Amz-Acl", "public-read"),
		call("PUT", object+"new", "", "", "X-Amz-Copy-Source", object+"file"), call("DELETE", object+"other", "tagging=", ""),
		call("DELETE", object+"gone", "", "", "X-Amz-Bypass-Governance-Retention", "true"), call("DELETE", object+"gone", "versionId=null", ""),
		call("POST", bucket, "delete=", "<Delete><Object><Key>"+folder+"gone</Key></Object></Delete>"),
		call("GET", bucket+"-missing", "list-type=2&prefix=", ""),
	}
}

const adminAPI = "/minio/admin/v3/"

var adminProbes = []request{
	call("GET", adminAPI+"list-canned-policies", "", ""), call("GET", adminAPI+"groups", "", ""), call("GET", adminAPI+"get-bucket-quota", "bucket=shared", ""),
	call("GET", adminAPI+"user-info", "accessKey=anna", ""), call("GET", adminAPI+"user-info", "accessKey=bert", ""),
	call("PUT", adminAPI+"set-user-status", "accessKey=bert&status=enabled", ""),
}

// places are the buckets and folders that are probed.
var places = [][2]string{{"/shared", "anna/"}, {"/shared", "bert/"}, {"/anna-own", ""}}

// testPolicies attaches a series of policies to a user, and compares the permissions of the user
// and of a service account.
func (p pair) testPolicies(t *testing.T) {
	p.sameMC(t, `admin|user|add|root|anna|`+anna.secret, `admin|user|add|root|bert|bert-password`,
		`admin|user|svcacct|add|root|anna|--access-key|robot|--secret-key|`+robot.secret,
		`admin|user|svcacct|add|root|anna|--access-key|limited|--policy|folder.json|--secret-key|`+limited.secret)
	p.prepare(t, call("PUT", "/shared", "", ""), call("PUT", "/anna-own", "", ""), call("PUT", "/shared", "versioning=", enableVersioning))
	for _, s := range p {
		s.versions = nil
		for _, at := range places {
			s.send(root, call("PUT", at[0]+"/"+at[1]+"other", "", "x"))
			id := s.send(root, call("PUT", at[0]+"/"+at[1]+"file", "", "x", "X-Amz-Tagging", "a=b")).header.Get("X-Amz-Version-Id")
			s.versions = append(s.versions, cmp.Or(id, "null"))
		}
	}

	for _, r := range []request{call("GET", "/", "", ""), call("PUT", "/anna-new", "", ""), call("GET", "/shared/anna/file", "", ""), adminProbes[3]} {
		p.same(t, "without a policy: "+r.String(), statusOf(anna, r))
	}
	for _, name := range []string{"readonly", "writeonly", "readwrite", "diagnostics", "consoleAdmin"} {
		p.prepare(t, attach(name))
		p.sameDecisions(t, name, func(*store) user { return anna })
	}

	p.prepare(t, attach("readwrite"))
	p.sameDecisions(t, "a service account with "+ownFolder, func(*store) user { return limited })
	p.sameDecisions(t, "temporary credentials with "+ownFolder, func(s *store) user { return s.assumeRole(t, anna, ownFolder) })
	p.sameEventsOf(t, robot)
	p.sameBypass(t)
	policies := slices.Clone(commonPolicies)
	for seed := range seeds(t) {
		random := rand.New(rand.NewPCG(seed, 1))
		policies = append(policies, drawPolicy(random), drawPolicy(random))
	}

	for i, text := range policies {
		p.prepare(t, call("PUT", adminAPI+"add-canned-policy", "name=tried", text), attach("tried"))
		p.sameDecisions(t, text, func(*store) user { return anna })
		if (i == 0 || harness.IsLong()) && !strings.Contains(text, "admin:") {
			p.sameDecisions(t, "the service account, "+text, func(*store) user { return robot })
		}
	}
}

// sameBypass compares the permissions needed to delete a version under governance retention.
func (p pair) sameBypass(t *testing.T) {
	const object = "/governed/x"
	p.prepare(t, call("PUT", "/governed", "", "", "X-Amz-Bucket-Object-Lock-Enabled", "true"))
	for _, actions := range []string{"s3:DeleteObject", "s3:DeleteObject s3:BypassGovernanceRetention"} {
		p.prepare(t, call("PUT", adminAPI+"add-canned-policy", "name=tried", policy(rule("Allow", actions, "*"))), attach("tried"))
		p.same(t, "a bypass with "+actions, func(s *store) string {
			version := "versionId=" + s.send(root, call("PUT", object, "", "x")).header.Get("X-Amz-Version-Id")
			s.send(root, call("PUT", object, "retention=", retention))
			bypass := []string{"X-Amz-Bypass-Governance-Retention", "true"}
			marker := s.send(anna, call("DELETE", object, "", "", bypass...))
			s.send(anna, call("DELETE", object, version, "", bypass...))
			return marker.status() + " " + s.send(root, call("HEAD", object, version, "")).status()
		})
	}
}

// attach replaces all policies of the user anna with the named policy.
func attach(name string) request {
	return call("PUT", adminAPI+"set-user-or-group-policy", "userOrGroup=anna&isGroup=false&policyName="+name, "")
}

// assumeRole returns temporary credentials of u that are restricted by the given session policy.
func (s *store) assumeRole(t *testing.T, u user, policy string) user {
	provider, err := credentials.NewSTSAssumeRole(s.url, credentials.STSAssumeRoleOptions{AccessKey: u.name, SecretKey: u.secret, Policy: policy, Location: region})
	var v credentials.Value
	if err == nil {
		v, err = provider.GetWithContext(nil)
	}
	if err != nil {
		t.Errorf("%s: %v", s.url, err)
	}
	temporary := user{v.AccessKeyID, v.SecretAccessKey}
	s.tokens[temporary] = v.SessionToken
	return temporary
}

func (p pair) sameDecisions(t *testing.T, policy string, who func(*store) user) {
	t.Helper()
	var lines [2][]string
	for i, text := range p.each(func(s *store) string { return s.decisions(who(s)) }) {
		lines[i] = strings.Split(text, "\n")
	}

	report := ""
	for i, line := range lines[0] {
		if line != lines[1][i] || strings.Contains(line, noAnswer) {
			report += fmt.Sprintf("\n MinIO: %s\nHangar: %s", line, lines[1][i])
		}
	}
	if report != "" {
		t.Error(policy + report)
	}
}

// decisions sends every probe as u, and returns one line per response.
func (s *store) decisions(u user) string {
	buckets := s.send(u, call("GET", "/", "", ""))
	lines := []string{fmt.Sprint("buckets: ", buckets.status(), buckets.elements("Name"))}
	for i, at := range places {
		named := probes(at[0], at[1], "VERSION")
		for n, r := range probes(at[0], at[1], s.versions[i]) {
			if i == 1 && !strings.Contains(r.String(), at[1]) {
				continue // the same as for the bucket's first folder
			}
			a := s.send(u, r)
			lines = append(lines, fmt.Sprint(named[n], ": ", a.status(), a.elements("Code")))
		}
	}

	for _, r := range adminProbes {
		if u == anna { // other credentials differ deliberately: see differences_test.go
			lines = append(lines, fmt.Sprint(r, ": ", s.send(u, r).status()))
		}
	}
	return strings.Join(lines, "\n")
}
