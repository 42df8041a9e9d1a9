package s3_test

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
)

// expand returns the request members that a modelRow names, with the braces expanded.
func expand(members string) (all []string) {
	for m := range strings.FieldsSeq(members) {
		before, rest, braced := strings.Cut(m, "{")
		if !braced {
			all = append(all, m)
			continue
		}
		choices, after, _ := strings.Cut(rest, "}")
		for choice := range strings.SplitSeq(choices, ",") {
			all = append(all, before+choice+after)
		}
	}
	return all
}

// refusal is a member of an S3 request that modeltable_test.go classifies as refused.
type refusal struct {
	name, value, code string
}

// TestModel checks that modeltable_test.go classifies each operation and request member of the SDK
// exactly once, and that the gateway rejects everything that is classified as refused.
func TestModel(t *testing.T) {
	classes := map[string]*modelRow{}
	for i, row := range model {
		if row.class != served && row.note == "" {
			t.Errorf("%s %s: no reason", row.ops, row.members)
		}
		for op := range strings.FieldsSeq(row.ops) {
			if op != "*" && !slices.Contains(sdkOperations(), op) || row.members == "" && classes[op] != nil {
				t.Errorf("%s is not in the SDK, or is classified twice", op)
			}
			if row.members == "" {
				classes[op] = &model[i]
			}
		}
	}

	for _, op := range sdkOperations() {
		t.Run(op, func(t *testing.T) {
			e := start(t, setup{disksEncrypted: true})
			c := e.client(owner, func(o *sdk.Options) {
				o.HTTPClient = &http.Client{Transport: readOnly{e.dialer()}}
				o.DisableS3ExpressSessionAuth = new(true)
			})

			switch row := classes[op]; {
			case row == nil:
				t.Fatal("not classified: add the operation to modeltable_test.go")
			case row.class == refused:
				put(t, c, "k", "content")
				wantCode(t, invoke(c, newInput(op)), cmp.Or(row.code, "NotImplemented"))
			default:
				members := sdkMembers(t, c, op)
				sendRefused(t, e, c, op, members, classify(t, op, members))
				if code := codeOf(invoke(c, newInput(op))); code == "NotImplemented" {
					t.Errorf("the operation is answered with %s", code)
				}
			}
		})
	}
}

// classify looks up the request members of an operation in modeltable_test.go, and returns the
// members that the gateway must refuse.
func classify(t *testing.T, op string, members map[string][]string) (refusals []refusal) {
	rows := map[string]int{}
	for _, row := range model {
		if row.ops != "*" && !slices.Contains(strings.Fields(row.ops), op) {
			continue
		}
		for _, member := range expand(row.members) {
			pattern, value, _ := strings.Cut(member, "=")
			matched := false
			for name := range members {
				if name != pattern && (row.class != refused || !strings.HasPrefix(name, pattern+"/")) {
					continue
				}
				matched = true
				if value == "" {
					rows[name]++
				}
				if row.class == refused {
					refusals = append(refusals, refusal{name, value, cmp.Or(row.code, "NotImplemented")})
				}
			}

			if !matched && row.ops != "*" {
				t.Errorf("the table lists %s, which the SDK does not have", member)
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(members)) {
		if rows[name] != 1 {
			t.Errorf("%s is in %d rows of modeltable_test.go, want 1", name, rows[name])
		}
	}
	return refusals
}

const soleGrant = "Owner/ID=cluster AccessControlList/Grant/Permission=FULL_CONTROL AccessControlList/Grant/Grantee/@type=CanonicalUser AccessControlList/Grant/Grantee/ID=cluster"

// validRequests holds the members of a successful request, for each operation that has refused
// members. A member that is listed without a value gets a sample value.
var validRequests = map[string]string{
	"CopyObject": "x-amz-copy-source=photos/k x-amz-metadata-directive=REPLACE", "PutBucketAcl": soleGrant, "PutObjectAcl": soleGrant,
	"PutBucketVersioning": "Status=Enabled", "PutBucketAbac": "Status=Disabled", "PutBucketAccelerateConfiguration": "Status=Suspended",
	"PutBucketRequestPayment": "Payer=BucketOwner", "PutObjectRetention": "Mode RetainUntilDate",
	"PutObjectLockConfiguration": "ObjectLockEnabled Rule/DefaultRetention/{Mode,Days}",
	"PutBucketEncryption":        "Rule/ApplyServerSideEncryptionByDefault/SSEAlgorithm=AES256",
	"PutBucketLogging":           "LoggingEnabled/TargetBucket=photos LoggingEnabled/TargetGrants/Grant/{Permission,Grantee/ID=cluster}",
	lifecycle:                    "Rule/{Status,Filter/Prefix,Expiration/Days}",
	notifies:                     "QueueConfiguration/{Queue=arn:hangar:sqs::a:webhook,Event}",
	replicates:                   "Rule/{Status,Prefix,Destination/Bucket=arn:aws:s3:::copy}",
}

// sendRefused adds each refused member to a valid request. At the end, the valid request is sent
// unchanged, and must succeed to show that the added members caused the failures.
func sendRefused(t *testing.T, e *edge, c *sdk.Client, op string, members map[string][]string, refusals []refusal) {
	if len(refusals) == 0 {
		return
	}

	delete(e.dir.buckets, bucket)
	if op != "CreateBucket" {
		require.Value(c.CreateBucket(ctx, &sdk.CreateBucketInput{Bucket: new(bucket), ObjectLockEnabledForBucket: new(true), ObjectOwnership: "ObjectWriter"}))(t)
		put(t, c, "k", "content")
	}

	valid := func() reflect.Value {
		in := newInput(op)
		for _, member := range expand(validRequests[op]) {
			name, value, _ := strings.Cut(member, "=")
			setMember(in, members[name], value)
		}
		if path := members["?uploadId"]; path != nil {
			upload := require.Value(c.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{Bucket: new(bucket), Key: new("k")}))(t)
			setMember(in, path, *upload.UploadId)
		}
		return in
	}

	for _, r := range refusals {
		in := valid()
		setMember(in, members[r.name], r.value)
		if strings.HasSuffix(r.name, "/EmailAddress") {
			setMember(in, members[r.name], "user@example.org")
		}
		if err := invoke(c, in); codeOf(err) != r.code {
			t.Errorf("%s %s: %v, want %s", r.name, r.value, err, r.code)
		}
	}

	if err := invoke(c, valid()); err != nil {
		t.Errorf("without a refused member: %v", err)
	}
}

// TestCompatibilityPage checks that docs/reference/s3-compatibility.md ends with the classification in
// modeltable_test.go. Run the test with -update to rewrite the page.
func TestCompatibilityPage(t *testing.T) {
	const file, marker = "../../../../docs/reference/s3-compatibility.md", "<!-- Generated by TestCompatibilityPage. Do not edit below. -->\n"
	var operations, members strings.Builder
	for _, row := range model {
		status, ops := string(row.class), strings.Join(strings.Fields(row.ops), ", ")
		if row.class == refused {
			status = fmt.Sprintf("**refused** (`%s`)", cmp.Or(row.code, "NotImplemented"))
		}
		if row.members == "" {
			fmt.Fprintf(&operations, "| %s | %s | %s |\n", ops, status, row.note)
			continue
		}
		names := strings.ReplaceAll(strings.Join(expand(row.members), "`, `"), "x-amz-meta-name", "x-amz-meta-*")
		fmt.Fprintf(&members, "| %s | `%s` | %s | %s |\n", strings.ReplaceAll(ops, "*", "all"), names, status, row.note)
	}

	tables := "\n## Operations\n\n| operations | status | notes |\n|---|---|---|\n" + operations.String() +
		"\n## Parameters, headers and XML elements\n\n`?name` is a query parameter, a lower-case name is a header, and `A/B` is an XML path below the root element.\n\n" +
		"| operations | members | status | notes |\n|---|---|---|---|\n" + members.String()
	head, current, found := strings.Cut(string(require.Value(os.ReadFile(file))(t)), marker)
	switch {
	case !found:
		t.Fatalf("%s lacks the line %q", file, marker)
	case *update:
		if err := os.WriteFile(file, []byte(head+marker+tables), 0o644); err != nil {
			t.Fatal(err)
		}
	case current != tables:
		t.Errorf("%s is outdated: run go test -run TestCompatibilityPage -update in this package", file)
	}
}
