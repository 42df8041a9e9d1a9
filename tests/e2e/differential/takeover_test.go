package differential

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

// drawnConditions are conditions as "operator key values", where "-" is the empty string.
var drawnConditions = func() (all []string) {
	for key, values := range map[string]string{
		"aws:Referer": "- * http://site/", "aws:UserAgent": "- Go*", "aws:username": "- u* ${aws:userid}", "aws:principaltype": "User Anonymous AssumedRole Account",
		"s3:versionid": "- * null", "s3:authType": "- REST-HEADER", "s3:signatureversion": "- AWS4-HMAC-SHA256", "s3:x-amz-content-sha256": "* UNSIGNED-PAYLOAD",
		"s3:prefix": "- in/ *", "s3:delimiter": "- /", "s3:ExistingObjectTag/a": "b c", "s3:RequestObjectTag/a": "b c", "s3:RequestObjectTagKeys": "a z",
		"s3:x-amz-storage-class": "STANDARD", "s3:x-amz-metadata-directive": "COPY",
	} {
		all = append(all, "Null "+key+" true", "Null "+key+" false")
		for value := range strings.FieldsSeq(values) {
			for operator := range strings.FieldsSeq("StringEquals StringNotEquals StringLike StringNotLike ForAllValues:StringNotEquals ForAnyValue:StringNotLike ForAllValues:StringLike") {
				all = append(all, operator+" "+key+" "+value)
			}
		}
	}

	slices.Sort(all)
	return append(all, slices.Repeat([]string{
		"NumericNotEquals s3:max-keys 5", "NumericLessThan s3:max-keys 9", "NumericNotEquals s3:signatureAge 1", "Bool aws:SecureTransport false",
		"IpAddress aws:SourceIp 127.0.0.0/8", "NotIpAddress aws:SourceIp 192.0.2.0/24", "BinaryEquals aws:Referer aHR0cDovL3NpdGUv",
	}, 8)...)
}()

// drawAwkward returns a policy for a user or, with a principal, for the bucket. MinIO may reject it.
func drawAwkward(random *rand.Rand, bucket string, principals ...string) string {
	var statements []map[string]any
	for i := range 1 + random.IntN(3) {
		resource := func() string {
			return "arn:aws:s3:::" + strings.ReplaceAll(pick(random, "B", "B/*", "B/*", "B*", "*B", "*", "B/in/*", "B/in", "B/in/file", "B/${aws:username}*", "B/${aws:Referer, 'in'}/*"), "B", bucket)
		}
		s := map[string]any{"Effect": pick(random, "Allow", "Deny"), "Resource": []string{resource(), resource()}}
		actions := []string{pick(random, "s3:*", "*", "s3:GetObject", "s3:DeleteObject", "s3:ListBucket", "s3:PutObject", pick(random, drawnActions...), pick(random, drawnActions...))}
		if i == 0 {
			s["Effect"], actions[0] = "Allow", pick(random, "s3:*", actions[0])
		}

		s[pick(random, "Action", "Action", "Action", "NotAction")] = actions
		if words := strings.Fields(pick(random, drawnConditions...)); random.IntN(3) > 0 {
			s["Condition"] = map[string]any{words[0]: map[string]any{words[1]: []string{strings.TrimPrefix(words[2], "-")}}}
		}
		if len(principals) > 0 {
			s["Principal"] = map[string]any{"AWS": []string{pick(random, principals...)}}
		}
		statements = append(statements, s)
	}
	text, _ := json.Marshal(map[string]any{"Version": pick(random, "2012-10-17", "2012-10-17", ""), "Statement": statements}) // marshalling strings cannot fail
	return string(text)
}

// importIAM returns a request that creates accounts. It is much faster than mc, which encrypts.
func importIAM(t *testing.T, file, format string, args ...any) request {
	var body bytes.Buffer
	archive := zip.NewWriter(&body)
	w, err := archive.Create("iam-assets/" + file)
	if err == nil {
		_, err = fmt.Fprintf(w, format, args...)
	}
	if err = errors.Join(err, archive.Close()); err != nil {
		t.Fatal(err)
	}
	return call("PUT", adminAPI+"import-iam", "", body.String())
}

// tenant is a bucket with a random policy, and the accounts that are tried on it.
type tenant struct {
	bucket, description string
	users               []user
}

// addTenant creates a user with a random policy, and perhaps a group and a service account.
func (s *store) addTenant(t *testing.T, n uint64) tenant {
	random, name := rand.New(rand.NewPCG(n, 2)), fmt.Sprintf("u%04d", n)
	u := user{name, "password-" + name}
	out := tenant{bucket: "b-" + name, users: []user{{}, u}}
	must := func(r request) {
		if a := s.send(root, r); a.code/100 != 2 {
			t.Fatalf("%s: %s", r, a.body)
		}
		out.description += fmt.Sprintln(r.path, r.query)
	}

	accepted := func(path, query string, principals ...string) string {
		for range 1000 {
			if text := drawAwkward(random, out.bucket, principals...); s.send(root, call("PUT", path, query, text)).code/100 == 2 {
				out.description += fmt.Sprintln(query, text)
				return text
			}
		}
		t.Fatalf("MinIO accepts no policy at %s", path)
		return ""
	}

	for _, path := range []string{"", "/in/file", "/in/other", "/in/"} {
		must(call("PUT", "/"+out.bucket+path, "", "", "X-Amz-Tagging", "a=b"))
	}
	out.description = ""
	accepted("/"+out.bucket, "policy=", "*", "*", "*", name)
	must(importIAM(t, "users.json", `{%q:{"secretKey":%q,"status":"enabled"}}`, u.name, u.secret))
	accepted(adminAPI+"add-canned-policy", "name="+name)
	must(call("PUT", adminAPI+"set-user-or-group-policy", "isGroup=false&userOrGroup="+name+"&policyName="+name+pick(random, "", "", ",consoleAdmin"), ""))
	if n%2 == 0 {
		account, parent, limit := user{name + "-robot", u.secret}, pick(random, name, name, root.name), "null"
		for again := parent != name || random.IntN(2) == 0; again; again = strings.Contains(limit, "NotAction") { // which MinIO cannot save here
			limit = accepted(adminAPI+"add-canned-policy", "name=limit")
		}
		must(importIAM(t, "svcaccts.json", `{%q:{"accessKey":%[1]q,"secretKey":%q,"parent":%q,"status":"on","claims":{},"sessionPolicy":%s}}`, account.name, account.secret, parent, limit))
		out.users = append(out.users, account)
		out.description = out.description + "service account of " + parent + "\n"
	}

	if group := name + "-group"; n%3 == 0 {
		must(call("PUT", adminAPI+"update-group-members", "", fmt.Sprintf(`{"group":%q,"members":[%q]}`, group, name)))
		accepted(adminAPI+"add-canned-policy", "name="+group)
		must(call("PUT", adminAPI+"set-user-or-group-policy", "isGroup=true&userOrGroup="+group+"&policyName="+group, ""))
		must(call("PUT", adminAPI+"set-group-status", "group="+group+"&status="+map[bool]string{true: "disabled", false: "enabled"}[n%9 == 6], ""))
	}
	return out
}

// allowed sends each probe as each account of the tenant, and says which were not denied.
func (s *store) allowed(t *testing.T, of tenant) map[string]bool {
	bucket, all := "/"+of.bucket, map[string]bool{}
	file := bucket + "/in/file"
	requests := slices.DeleteFunc(probes(bucket, "in/", "null"), func(r request) bool {
		return r.method == "DELETE" && r.query == "policy=" || r.method == "PUT" && r.path == bucket && r.query == "" || strings.HasSuffix(r.path, "missing")
	})
	requests = append(requests, call("GET", file, "", "", "Referer", "http://site/"), call("GET", file, "", "", "X-Forwarded-For", "192.0.2.1"),
		call("HEAD", file, "", ""), call("GET", bucket+"/in/", "", ""), call("GET", bucket, "max-keys=5&delimiter=/", ""), call("GET", bucket, "", ""),
		call("GET", file, "attributes=", "", "X-Amz-Object-Attributes", "ETag"), call("GET", file, "acl=", ""), call("POST", bucket+"/in/new", "uploads=", ""),
		call("PUT", file, "tagging=", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"),
		call("PUT", bucket+"/in/new", "", "", "X-Amz-Copy-Source", file+"?versionId=null"), call("GET", adminAPI+"groups", "", ""))

	for _, u := range of.users {
		s.send(root, call("PUT", bucket+"/in/other", "", "", "X-Amz-Tagging", "a=b"))
		for _, r := range requests {
			a := s.send(u, r)
			if a.code == 0 {
				t.Fatalf("%s: %s", r, a.body)
			}
			all[cmp.Or(u.name, "anonymous")+" "+r.String()] = a.code != http.StatusForbidden && !slices.Contains(a.elements("Code"), "AccessDenied")
		}
	}
	return all
}

// TestTakeoverWidensNoDecision asks MinIO about random accounts and policies, and then asks Hangar
// on the same volume.
func TestTakeoverWidensNoDecision(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("minio"); err != nil {
		t.Skip("MinIO's server is not installed: run `make clients`")
	}

	addr := harness.FreeAddr(t)
	s := &store{ctx: t.Context(), url: "http://" + addr, dataDir: t.TempDir(), home: t.TempDir()}
	serve := func(command ...string) *harness.Process {
		p := harness.Run(t, []string{"HOME=" + s.home, "MINIO_ROOT_USER=" + root.name, "MINIO_ROOT_PASSWORD=" + root.secret, "MINIO_SITE_REGION=" + region,
			"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CI_CD=1"}, command[0], append(command[1:], "server", s.dataDir, "--address", addr)...)
		if !await(func() bool { return s.send(root, call("GET", "/", "", "")).code == http.StatusOK }) {
			t.Fatal(p.Output())
		}
		return p
	}

	p := serve("minio")
	var tenants []tenant
	var before []map[string]bool
	for seed := range seeds(t) {
		for i := range uint64(5) {
			tenants = append(tenants, s.addTenant(t, 5*seed+i))
			before = append(before, s.allowed(t, tenants[len(tenants)-1]))
		}
	}

	p.Stop()
	p = serve(harness.Bin(t, "hangar"), "minio")
	counts := map[[2]bool]int{}
	for i, one := range tenants {
		var wider, narrower []string
		for name, allowed := range s.allowed(t, one) {
			counts[[2]bool{before[i][name], allowed}]++
			if allowed && !before[i][name] {
				wider = append(wider, name)
			} else if !allowed && before[i][name] {
				narrower = append(narrower, name)
			}
		}

		slices.Sort(narrower)
		if len(narrower) > 0 && !regexp.MustCompile(`(warning|note): .*`+one.users[1].name).MatchString(p.Output()) {
			t.Logf("only MinIO allows, and the log does not say so:\n%s\n%s", strings.Join(narrower, "\n"), one.description)
		}

		slices.Sort(wider)
		if len(wider) > 0 {
			t.Errorf("only Hangar allows:\n%s\n%s", strings.Join(wider, "\n"), one.description)
		}
	}

	kept, narrower := counts[[2]bool{true, true}], counts[[2]bool{true, false}]
	t.Logf("both allow %d, both deny %d, narrower %d, wider %d", kept, counts[[2]bool{}], narrower, counts[[2]bool{false, true}])
	if kept <= 3*narrower {
		t.Errorf("Hangar allows only %d of the %d requests that MinIO allows", kept, kept+narrower)
	}
}
