package differential

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

// difference is a deliberate difference between MinIO and `hangar minio server`.
type difference struct {
	topic, text string
	// The field `shown`, if set, is a step that the two servers answer differently. The other tests
	// avoid that step.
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

// differences lists all deliberate differences. Links are relative to manualPage.
var differences = []difference{
	{"Server", "There is no erasure coding: with [several drives](minio-server.md#several-drives) Hangar keeps each object on two of them. Drives of other machines (`http://host/data`) are refused.", nil},
	{"Server", "`MINIO_KMS_SECRET_KEY` [encrypts](minio-server.md#encryption) all objects and secrets, not only those that ask for it.", nil},
	{"Server", "The `mc` and `curl` in the image are [small substitutes](minio-server.md).", nil},
	{"Server", "The console is Hangar's own. It takes the same user and password, and browsers that open the S3 port are redirected to it.", nil},
	{"Server", "`mc admin` has the commands [listed below](#mc-admin). Any other names the command of Hangar to use instead.",
		statusOf(root, call("GET", adminAPI+"accountinfo", "", ""))},
	{"Server", "`mc quota` limits the size of a bucket, not its request rate.",
		statusOf(root, call("PUT", adminAPI+"set-bucket-quota", "bucket=probe", `{"rate":1000000,"quotatype":"hard"}`))},
	{"Server", "Without `MINIO_SITE_REGION` the region is `us-east-1`, also in event records, where MinIO leaves it empty.", nil},

	{"Objects", "A key that does not [begin with a slash](minio-settings.md#requests) may contain `//`, and `a` may exist beside `a/b`, as on AWS.", statusOf(root, call("PUT", probeBucket+"/a//b", "", "x"))},
	{"Objects", "A folder in which every object is deleted disappears from listings, also in a versioned bucket.",
		func(s *store) string {
			statusOf(root, call("PUT", "/shared/emptied/x", "", "x"), call("DELETE", "/shared/emptied/x", "", ""))(s)
			return fmt.Sprint(s.send(root, call("GET", "/shared", "list-type=2&prefix=emp&delimiter=/", "")).elements("CommonPrefixes"))
		}},
	{"Objects", "Bucket names follow AWS's rules, which reserve prefixes such as `xn--` and suffixes such as `-s3alias`.", statusOf(root, call("PUT", "/xn--bucket", "", ""))},
	{"Objects", "Every new object has a checksum, CRC64NVME unless the client chooses another, as on AWS. `mc stat` shows it.", nil},
	{"Objects", "The header `x-minio-force-delete` is ignored: a bucket must be empty to be deleted, and `mc rm --purge` deletes like `mc rm`. `mc rb --force` works.",
		statusOf(root, call("PUT", "/forced", "", ""), call("PUT", "/forced/x", "", "x"), call("DELETE", "/forced", "", "", "X-Minio-Force-Delete", "true"))},
	{"Objects", "In listings with `metadata=true` and in events, metadata is only what the client sent: there are no entries for tags, Object Lock or encryption. Such listings read each object, so they are slower than plain ones, and fail if the key of an object that is encrypted at rest is missing.", nil},
	{"Objects", "MinIO's extensions of versioning (`--excluded-prefixes`, `--exclude-folders`) and of lifecycle rules (`--expire-all-object-versions`) are refused.",
		statusOf(root, call("PUT", probeBucket, "versioning=", strings.Replace(enableVersioning, "</Status>", "</Status><ExcludeFolders>true</ExcludeFolders>", 1)))},
	{"Objects", "In an unsigned link, `response-*` parameters can only force a download. The others are ignored, so that a link cannot turn an upload into a web page.", nil},
	{"Objects", "An upload is refused if a header asks for something that would not happen: `Content-Range`, `If-None-Match` with an ETag, an invalid ACL, grant, redirect or expected owner, or a tag that begins with `aws:`.",
		statusOf(root, call("PUT", probeBucket+"/partial", "", "x", "Content-Range", "bytes 5-5/9"))},
	{"Objects", "As on AWS, aborting an unknown multipart upload is 404. XML with unknown, missing or conflicting elements, an unknown `LocationConstraint`, and `max-keys` above 2,147,483,647 are 400.",
		statusOf(root, call("DELETE", probeBucket+"/x", "uploadId=unknown", ""))},
	{"Objects", "S3 Select, tiering, batch jobs and the ZIP extension are not implemented ([S3 compatibility](../s3-compatibility.md)).", nil},

	{"Policies", "Bucket policies that are set in Hangar, unlike [imported ones](#permissions), mean what they mean on AWS, unless they have a [Deny for `*`](minio-settings.md#requests). They apply to users as well as to anonymous requests, versions need their own actions, and a missing object is 403 for a client that may not list. They read back as they were written.",
		func(s *store) string {
			s.send(root, call("PUT", "/anna-own", "policy=", publicReads))
			defer s.send(root, call("DELETE", "/anna-own", "policy=", ""))
			return s.send(user{}, call("GET", "/anna-own/missing", "", "")).status()
		}},
	{"Policies", "A bucket policy with an unknown element, or with an action that AWS does not have for buckets, is refused. MinIO ignores a misspelled `Condition`.", nil},
	{"Policies", "A `Deny` always holds, also of an action that MinIO does not check, such as `s3:PutObjectTagging` for an upload with tags, or `s3:ListBucketVersions` beside `s3:ListBucket`.",
		withPolicy(anna, call("PUT", "/shared/tagged", "", "x", "X-Amz-Tagging", "a=b"), rule("Allow", "s3:*", "*"), rule("Deny", "s3:PutObjectTagging", "*"))},
	{"Policies", "Only statements that name `admin:` actions grant admin commands. `\"Action\": \"*\"` and `NotAction` allow S3 alone.",
		withPolicy(anna, call("GET", adminAPI+"groups", "", ""), statement{Effect: "Allow", NotAction: []string{"s3:PutObject"}, Resource: []string{"arn:aws:s3:::*"}})},
	{"Policies", "The condition keys `jwt:…` have a value only for single sign-on users, and `ldap:…` never. A policy is refused if a missing value would widen it, as in a `Deny`. `aws:groups` is refused too.",
		statusOf(root, call("PUT", adminAPI+"add-canned-policy", "name=syntax", policy(rule("Deny", "s3:GetObject", "*").when("StringEquals", "jwt:sub", "x"))))},
	{"Policies", "A user without any policy gets 404, not 403, for a bucket that does not exist.", statusOf(user{"bert", "bert-password"}, call("HEAD", "/missing", "", ""))},
	{"Policies", "Service accounts cannot get temporary credentials or make further service accounts for a user who is no administrator. Temporary credentials, and service accounts with a policy of their own, cannot use `mc admin`.",
		withPolicy(robot, call("GET", adminAPI+"list-service-accounts", "", ""), rule("Allow", "s3:*", "*"))},
	{"Policies", "`consoleAdmin` cannot be changed. A key whose policy was set with `hangar key policy` takes no attached policies until that one is removed.", nil},
	{"Policies", "A user name has at most 128 bytes. A password has at most 256, and does not begin with `sealed` and a space.", nil},

	{"Events", "Reads cause no events: `s3:ObjectAccessed:*` is accepted and never sent. The same holds for replication, tiering, the scanner and the creation of buckets.", nil},
	{"Events", "`configurationId` is `Config` only if the rule has no id. Records have no `content-length` of the response, and those of encrypted objects no metadata ([events](../events.md)).", nil},
	{"Events", "Deleting an object that does not exist sends `s3:ObjectRemoved:Delete`, not `s3:ObjectRemoved:NoOP`.", nil},
	{"Events", "`mc watch` and `mc mirror --watch` need a bucket: all buckets at once cannot be watched. They do not see lifecycle expirations.",
		func(s *store) string {
			resp, err := s.open(root, call("GET", "/", "events=s3:ObjectCreated:*&ping=1", ""))
			if err != nil {
				return noAnswer + err.Error()
			}
			defer resp.Body.Close()
			return resp.Status
		}},
	{"Events", "In a bucket policy that is set in Hangar, `s3:ListBucket` is enough to watch a bucket. Metadata and the client's identity are shown only with `s3:ListenBucketNotification`.", nil},
	{"Events", "There are no targets for Elasticsearch, MySQL, PostgreSQL and NSQ.", nil},
}

// testDifferences fails if the servers agree on a listed difference. The test needs the users that
// testPolicies creates.
func (p pair) testDifferences(t *testing.T) {
	for _, d := range differences {
		if d.shown == nil {
			continue
		}
		got := p.each(d.shown)
		if got[0] == got[1] || strings.Contains(got[0]+got[1], noAnswer) {
			t.Errorf("%s\n MinIO: %s\nHangar: %s", d.text, got[0], got[1])
		}
		t.Logf("MinIO %s, Hangar %s: %.60s", got[0], got[1], d.text)
	}
}

const manualPage = "docs/operations/import.md"

var update = flag.Bool("update", false, "rewrite the list of differences in "+manualPage)

// TestManual checks that the manual has the list of differences.
func TestManual(t *testing.T) {
	t.Parallel()
	const begin, end = "<!-- differences -->\n", "<!-- end -->\n"
	path := filepath.Join(harness.Root(t), manualPage)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	before, rest, _ := strings.Cut(string(page), begin)
	listed, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s lacks the lines %q and %q", manualPage, begin, end)
	}

	var want strings.Builder
	for i, d := range differences {
		if i == 0 || d.topic != differences[i-1].topic {
			fmt.Fprintf(&want, "\n**%s**\n\n", d.topic)
		}
		fmt.Fprintf(&want, "- %s\n", d.text)
	}

	want.WriteString("\n")
	if *update {
		if err := os.WriteFile(path, []byte(before+begin+want.String()+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if listed != want.String() {
		t.Errorf("%s is out of date: run this test with -update", manualPage)
	}
}
