package differential

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// difference demonstrates a row of minioconfig.Differences.
type difference struct {
	// text is the beginning of the row.
	text string
	// shown is a step that the two servers answer differently. The other tests avoid that step.
	shown func(*store) string
}

// statusOf returns a step that sends requests as a user, and yields the status of the last request.
func statusOf(u user, requests ...request) func(*store) string {
	return func(s *store) (status string) {
		for _, r := range requests {
			status = s.send(u, r).status()
		}
		return status
	}
}

// withPolicy is like statusOf for the user anna or her service account, under a policy of only the
// given statements.
func withPolicy(u user, r request, statements ...statement) func(*store) string {
	return func(s *store) string {
		s.send(root, call("PUT", adminAPI+"add-canned-policy", "name=tried", policy(statements...)))
		return s.send(u, r).status()
	}
}

const publicReads = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::anna-own/*"}]}`

// differences lists the deliberate differences that a few requests can show.
var differences = []difference{
	{"`mc admin` has the commands",
		statusOf(root, call("GET", adminAPI+"accountinfo", "", ""))},
	{"`mc quota` limits the size of a bucket,",
		statusOf(root, call("PUT", adminAPI+"set-bucket-quota", "bucket=probe", `{"rate":1000000,"quotatype":"hard"}`))},

	{"A key that does not", statusOf(root, call("PUT", probeBucket+"/a//b", "", "x"))},
	{"A folder in which every object is deleted",
		func(s *store) string {
			statusOf(root, call("PUT", "/shared/emptied/x", "", "x"), call("DELETE", "/shared/emptied/x", "", ""))(s)
			return fmt.Sprint(s.send(root, call("GET", "/shared", "list-type=2&prefix=emp&delimiter=/", "")).elements("CommonPrefixes"))
		}},
	{"Bucket names follow AWS's rules, which reserve prefixes", statusOf(root, call("PUT", "/xn--bucket", "", ""))},
	{"The header `x-minio-force-delete` (`mc rm --purge`) is",
		statusOf(root, call("PUT", "/forced", "", ""), call("PUT", "/forced/x", "", "x"), call("DELETE", "/forced", "", "", "X-Minio-Force-Delete", "true"))},
	{"MinIO's extensions of versioning (`--excluded-prefixes`, `--exclude-folders`) and of",
		statusOf(root, call("PUT", probeBucket, "versioning=", strings.Replace(enableVersioning, "</Status>", "</Status><ExcludeFolders>true</ExcludeFolders>", 1)))},
	{"An upload is refused if a header asks",
		statusOf(root, call("PUT", probeBucket+"/partial", "", "x", "Content-Range", "bytes 5-5/9"))},
	{"As on AWS, aborting an unknown multipart upload",
		statusOf(root, call("DELETE", probeBucket+"/x", "uploadId=unknown", ""))},

	{"Bucket policies that are set in Hangar, unlike",
		func(s *store) string {
			s.send(root, call("PUT", "/anna-own", "policy=", publicReads))
			defer s.send(root, call("DELETE", "/anna-own", "policy=", ""))
			return s.send(user{}, call("GET", "/anna-own/missing", "", "")).status()
		}},
	{"A `Deny` always holds, also of an action",
		withPolicy(anna, call("PUT", "/shared/tagged", "", "x", "X-Amz-Tagging", "a=b"), rule("Allow", "s3:*", "*"), rule("Deny", "s3:PutObjectTagging", "*"))},
	{"Only statements that name `admin:` actions grant admin",
		withPolicy(anna, call("GET", adminAPI+"groups", "", ""), statement{Effect: "Allow", NotAction: []string{"s3:PutObject"}, Resource: []string{"arn:aws:s3:::*"}})},
	{"The condition keys `jwt:…` have a value only",
		statusOf(root, call("PUT", adminAPI+"add-canned-policy", "name=syntax", policy(rule("Deny", "s3:GetObject", "*").when("StringEquals", "jwt:sub", "x"))))},
	{"A user without any policy gets 404, not", statusOf(user{"bert", "bert-password"}, call("HEAD", "/missing", "", ""))},
	{"Service accounts cannot get temporary credentials or make",
		withPolicy(robot, call("GET", adminAPI+"list-service-accounts", "", ""), rule("Allow", "s3:*", "*"))},

	{"`mc watch` and `mc mirror --watch` need a",
		func(s *store) string {
			resp, err := s.open(root, call("GET", "/", "events=s3:ObjectCreated:*&ping=1", ""))
			if err != nil {
				return noAnswer + err.Error()
			}
			defer resp.Body.Close()
			return resp.Status
		}},
}

// testDifferences fails if the servers agree on a listed difference. The test needs the users that
// testPolicies creates.
func (p pair) testDifferences(t *testing.T) {
	for _, d := range differences {
		got := p.each(d.shown)
		if got[0] == got[1] || strings.Contains(got[0]+got[1], noAnswer) {
			t.Errorf("%s\n MinIO: %s\nHangar: %s", d.text, got[0], got[1])
		}
		t.Logf("MinIO %s, Hangar %s: %.60s", got[0], got[1], d.text)
	}
}

// TestDifferencesAreInTheTable reads the page that is generated from the table, which other modules
// cannot import.
func TestDifferencesAreInTheTable(t *testing.T) {
	t.Parallel()
	page := require.Value(os.ReadFile(filepath.Join(harness.Root(t), "docs/reference/import.md")))(t)
	for _, d := range differences {
		if !strings.Contains(string(page), "\n- "+d.text) {
			t.Errorf("want a row in minioconfig.Differences that begins with %q", d.text)
		}
	}
}
