package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// accessScenario is a bucket with a random combination of access mechanisms.
type accessScenario struct {
	*rand.Rand
	s          *harness.Server
	bucket, id string
	// keys are a plain key, a key with a policy, a user with attached policies, and its service account.
	keys    []string
	objects []string
	// exact restricts policies to prefixes without conditions, for which the list must be exact.
	exact bool
	// padding is the number of additional resources in each statement.
	padding int
}

const scenarioSecret = "secret-of-all-scenario-keys"

func (a *accessScenario) oneOf(choices ...any) any { return choices[a.IntN(len(choices))] }

func (a *accessScenario) policy(t *testing.T, ofBucket bool) json.RawMessage {
	arn := "arn:aws:s3:::" + a.bucket
	var statements []anyJSON
	for range 1 + a.IntN(3) {
		s := anyJSON{"Effect": a.oneOf("Allow", "Allow", "Deny")}
		s[a.oneOf("Action", "Action", "NotAction").(string)] = a.oneOf("s3:GetObject", "s3:Put*", "s3:DeleteObject", "s3:*Object", []string{"s3:ListBucket", "s3:Get*"})
		pattern := a.oneOf("*", "*", "pub/*", "pub/deep/*", "home/${aws:username}/*")
		if !a.exact {
			pattern = a.oneOf(pattern, pattern, pattern, "*.jpg", "pub/a.???", "top.txt", "${aws:SecureTransport}/*")
		}

		resources := []string{fmt.Sprint(arn, "/", pattern), arn}[:1+a.IntN(2)]
		for i := range a.padding {
			resources = append(resources, fmt.Sprint(arn, "/unused", i, "/*"))
		}

		s[a.oneOf("Resource", "Resource", "Resource", "NotResource").(string)] = resources
		if !a.exact && a.IntN(3) == 0 {
			s["Condition"] = json.RawMessage(a.oneOf(`{"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}}`, `{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}`,
				`{"Bool":{"aws:SecureTransport":"false"}}`, `{"StringLike":{"s3:prefix":"pub/*"}}`, `{"StringEquals":{"s3:ExistingObjectTag/shared":"yes"}}`,
				`{"StringLike":{"aws:username":"*-plain"}}`, `{"StringEquals":{"aws:principaltype":"User"}}`, `{"DateLessThan":{"aws:CurrentTime":"2001-01-01"}}`).(string))
		}
		if key := (anyJSON{"AWS": a.keys[a.IntN(3)]}); ofBucket && s["Effect"] == "Deny" && a.IntN(4) == 0 {
			s["NotPrincipal"] = key
		} else if ofBucket {
			s["Principal"] = a.oneOf("*", key)
		}
		statements = append(statements, s)
	}

	text, err := json.Marshal(anyJSON{"Version": "2012-10-17", "Statement": statements})
	require.NoError(t, err)
	t.Logf("policy: %s", text)
	return text
}

func (a *accessScenario) create(t *testing.T) {
	ctx, c := harness.Context(t), harness.SDK(a.s.S3)
	post := func(path string, in any) {
		t.Helper()
		require.NoError(t, harness.AdminCall(a.s.Admin, http.MethodPost, "/v2/"+path, in, nil))
	}
	a.keys = []string{a.bucket + "-plain", a.bucket + "-policy", a.bucket + "-user", a.bucket + "-service"}
	a.objects = []string{"top.txt", "pub/a.jpg", "pub/deep/b.txt", "false/c.txt", "home/" + a.keys[a.IntN(3)] + "/d.jpg"}
	_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &a.bucket, ObjectOwnership: types.ObjectOwnershipObjectWriter,
		ACL: types.BucketCannedACL(a.oneOf("private", "private", "public-read", "public-read-write", "authenticated-read").(string))})
	require.NoError(t, err)

	for _, key := range a.objects {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &a.bucket, Key: &key, Tagging: aws.String(a.oneOf("shared=yes", "shared=no").(string)),
			ACL: types.ObjectCannedACL(a.oneOf("private", "private", "public-read", "authenticated-read").(string))})
		require.NoError(t, err)
	}

	var info adminv2.BucketInfo
	require.NoError(t, harness.AdminCall(a.s.Admin, http.MethodGet, "/v2/GetBucketInfo?globalAlias="+a.bucket, nil, &info))
	a.id = string(info.ID)
	for _, id := range a.keys[:2] {
		post("ImportKey", adminv2.KeyImport{AccessKeyID: id, SecretAccessKey: scenarioSecret})
	}

	post("UpdateKey?id="+a.keys[1], anyJSON{"policy": a.policy(t, false)})
	post("ImportUsers", adminv2.UserImport{
		Policies:        map[string]json.RawMessage{a.bucket + "-own": a.policy(t, false), a.bucket + "-shared": a.policy(t, false)},
		Groups:          []adminv2.ImportedGroup{{Name: a.bucket, Policies: []string{a.bucket + "-shared"}}},
		Users:           []adminv2.ImportedUser{{AccessKeyID: a.keys[2], SecretAccessKey: scenarioSecret, Policies: []string{a.bucket + "-own"}, Groups: []string{a.bucket}}},
		ServiceAccounts: []adminv2.ImportedServiceAccount{{AccessKeyID: a.keys[3], SecretAccessKey: scenarioSecret, Parent: a.keys[2], Policy: a.policy(t, false)}},
	})

	for _, id := range a.keys[:3] {
		post("AllowBucketKey", anyJSON{"bucketId": a.id, "accessKeyId": id, "permissions": anyJSON{"read": a.IntN(3) == 0, "write": a.IntN(3) == 0, "owner": a.IntN(3) == 0}})
		post("UpdateKey?id="+id, anyJSON{"disabled": a.IntN(8) == 0})
	}

	post("UpdateBucket?id="+a.id, anyJSON{"settings": anyJSON{
		"policy":            anyJSON{"bucket": a.bucket, "document": a.policy(t, true)},
		"publicAccessBlock": anyJSON{"ignorePublicAcls": a.IntN(2) == 0, "restrictPublicBuckets": a.IntN(4) == 0},
		"website":           a.oneOf(nil, nil, anyJSON{"indexDocument": "index.html"}),
	}})
}

// send makes a real request, and reports whether it was allowed.
func (a *accessScenario) send(t *testing.T, c *s3.Client, action, object string) bool {
	var err error
	switch ctx := t.Context(); action {
	case "s3:GetObject":
		_, err = c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &a.bucket, Key: &object})
	case "s3:PutObject":
		_, err = c.PutObject(ctx, &s3.PutObjectInput{Bucket: &a.bucket, Key: &object})
	case "s3:DeleteObject":
		_, err = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &a.bucket, Key: &object})
	case "s3:ListBucket":
		_, err = c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &a.bucket, Prefix: &object})
	case "s3:PutBucketTagging":
		_, err = c.DeleteBucketTagging(ctx, &s3.DeleteBucketTaggingInput{Bucket: &a.bucket})
	}

	if err != nil && !slices.Contains([]string{"Forbidden", "AccessDenied", "InvalidAccessKeyId"}, code(err)) {
		t.Fatal(err)
	}
	return err == nil
}

// listedAccess reports whether an access list says that a request may be allowed, and whether it
// says that the request is always allowed.
func listedAccess(list adminv2.BucketAccess, key, action, object string, website bool) (possibly, certainly bool) {
	longest := func(prefixes []string) int {
		n := -1
		for _, p := range prefixes {
			if strings.HasPrefix(object, p) {
				n = max(n, len(p))
			}
		}
		return n
	}

	for _, p := range list.Principals {
		own := p.ID == key && p.Kind != adminv2.PrincipalAnyKey
		for _, g := range p.Grants {
			if (own || p.ID == "" && key != "") && slices.Contains(g.Actions, action) && longest(g.Prefixes) > longest(g.Except) && (website || g.Rule.Mechanism != "website") {
				possibly, certainly = true, certainly || own && !g.Conditional
			}
		}
	}
	return possibly, certainly
}

// TestAccessAnalysisMatchesRealRequests holds CheckAccess, ListBucketAccess and the mark of public
// buckets against the responses of the gateway.
func TestAccessAnalysisMatchesRealRequests(t *testing.T) {
	t.Parallel()
	web := harness.FreeAddr(t)
	s := harness.Start(t, "HANGAR_WEB_ADDR="+web)
	seen := map[string]int{}
	for seed := range uint64(harness.Size(24, 400)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			a := &accessScenario{Rand: rand.New(rand.NewPCG(seed, 0)), s: s, bucket: fmt.Sprint("seed", seed), exact: seed%3 == 0}
			if seed%6 == 1 {
				a.padding = 55 // too many to analyze one by one
			}

			a.create(t)
			var list adminv2.BucketAccess
			var info adminv2.BucketInfo
			require.NoError(t, harness.AdminCall(s.Admin, http.MethodGet, "/v2/ListBucketAccess?bucket="+a.bucket, nil, &list))
			require.NoError(t, harness.AdminCall(s.Admin, http.MethodGet, "/v2/GetBucketInfo?id="+a.id, nil, &info))

			for _, p := range list.Principals {
				for _, g := range p.Grants {
					if a.exact && slices.Contains(append(a.keys, ""), p.ID) && g.Conditional && g.Rule.Mechanism != "object ACL" {
						t.Errorf("no policy has a condition, but %s has %q", p.Name, g.Summary)
					}
				}
			}

			if anonymous := len(list.Principals) > 0 && list.Principals[0].Kind == adminv2.PrincipalAnonymous; anonymous != (info.Public != nil) {
				t.Errorf("anonymous is listed: %t, but the bucket's mark is %+v", anonymous, info.Public)
			}
			seen[fmt.Sprint("public ", info.Public != nil)]++
			compare := func(key, action, object string, website, allowed bool) {
				if possibly, certainly := listedAccess(list, key, action, object, website); allowed && !possibly || !allowed && certainly {
					t.Errorf("%q %s %s (website: %t): allowed is %t, against the list", key, action, object, website, allowed)
				}
			}

			for i := 0; info.WebsiteAccess && i < len(a.objects); i++ {
				r, err := http.NewRequest(http.MethodHead, "http://"+web+"/"+a.objects[i], nil)
				require.NoError(t, err)
				r.Host = a.bucket
				resp, err := http.DefaultClient.Do(r)
				require.NoError(t, err)
				resp.Body.Close()
				compare("", "s3:GetObject", a.objects[i], true, resp.StatusCode == http.StatusOK)
			}

			clients := map[string]*s3.Client{"": harness.SDK(s.S3, func(o *s3.Options) { o.Credentials = aws.AnonymousCredentials{} })}
			for _, key := range a.keys {
				clients[key] = harness.SDKWithKey(s.S3, key, scenarioSecret)
			}

			for _, action := range []string{"s3:GetObject", "s3:ListBucket", "s3:PutBucketTagging", "s3:PutObject", "s3:DeleteObject"} {
				objects := a.objects
				if strings.Contains(action, "Bucket") {
					objects = objects[:2]
				}

				for _, key := range append(a.keys, "") {
					for _, object := range objects {
						var d adminv2.AccessDecision
						require.NoError(t, harness.AdminCall(s.Admin, http.MethodPost, "/v2/CheckAccess", adminv2.AccessCheck{
							AccessKeyID: key, Action: action, Bucket: a.bucket, Object: object, Conditions: map[string][]string{"aws:SourceIp": {"127.0.0.1"}},
						}, &d))
						allowed := a.send(t, clients[key], action, object)
						if d.Allowed != allowed || allowed && len(d.Rules) == 0 {
							t.Errorf("%q %s %s: allowed is %t, but the check says %s by %s", key, action, object, allowed, d.Reason, d.Rules)
						}
						compare(key, action, object, false, allowed)
						for _, rule := range d.Rules {
							seen[fmt.Sprint(rule.Mechanism, " ", allowed)]++
						}
					}
				}
			}
		})
	}

	t.Log(seen)
	const kinds = 12 // six mechanisms allow, four deny, and buckets are public or private
	if len(seen) != kinds {
		t.Errorf("the seeds cover %d of %d kinds of decision", len(seen), kinds)
	}
}
