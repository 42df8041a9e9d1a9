package e2e

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// grantScenario gives a bucket random grants, and records them in a model.
type grantScenario struct {
	*rand.Rand
	grantModel
	t          *testing.T
	s          *harness.Server
	bucket, id string
	// keys are a plain key, a key with a policy, and a folder key.
	keys []string
}

var grantObjects = []string{"top", "in/a", "in/deep/b"}

func (g *grantScenario) chance(oneIn int) bool { return g.IntN(oneIn) == 0 }

func (g *grantScenario) oneOf(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g *grantScenario) post(operation string, in any) {
	g.t.Helper()
	require.NoError(g.t, harness.AdminCall(g.s.Admin, http.MethodPost, "/v2/"+operation, in, nil))
}

// policy generates the policy of a key or, for "", of the bucket.
func (g *grantScenario) policy(owner string) anyJSON {
	var statements []anyJSON
	for range 1 + g.IntN(3) {
		s := modelStatement{
			deny: g.chance(4), principal: "*", prefix: g.oneOf("", "in/", "in/deep/"),
			action: g.oneOf("s3:GetObject", "s3:GetObject", "s3:Put*", "s3:DeleteObject", "s3:Abort*", "k2v:*", "k2v:ReadItem"),
		}
		text := anyJSON{"Effect": "Allow", "Action": s.action, "Resource": "arn:aws:s3:::" + g.bucket + "/" + s.prefix + "*"}
		if s.deny {
			text["Effect"] = "Deny"
		}
		if owner == "" {
			s.principal = g.oneOf("*", g.oneOf(g.keys...))
			text["Principal"] = anyJSON{"AWS": s.principal}
		}
		g.policies[owner] = append(g.policies[owner], s)
		statements = append(statements, text)
	}
	return anyJSON{"Version": "2012-10-17", "Statement": statements}
}

func (g *grantScenario) createBucket() {
	t, c := g.t, harness.SDK(g.s.S3)
	in := &s3.CreateBucketInput{Bucket: &g.bucket}
	g.publicWrite = g.chance(4)
	if g.publicWrite {
		in.ObjectOwnership, in.ACL = types.ObjectOwnershipObjectWriter, types.BucketCannedACLPublicReadWrite
	}
	require.Value(c.CreateBucket(t.Context(), in))(t)
	for _, key := range grantObjects {
		require.Value(c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &g.bucket, Key: &key}))(t)
	}

	var info adminv2.BucketInfo
	require.NoError(t, harness.AdminCall(g.s.Admin, http.MethodGet, "/v2/GetBucketInfo?globalAlias="+g.bucket, nil, &info))
	g.id = string(info.ID)
}

// grantKeys creates the keys with their grants, and revokes some again.
func (g *grantScenario) grantKeys() {
	for _, id := range g.keys {
		g.post("ImportKey", adminv2.KeyImport{AccessKeyID: id, SecretAccessKey: scenarioSecret})
	}
	g.post("UpdateKey?id="+g.keys[1], anyJSON{"policy": g.policy(g.keys[1])})
	folder := adminv2.KeyFolder{BucketID: g.id, Prefix: g.oneOf("", "in/"), Write: g.chance(2)}
	folder.Read = !folder.Write || g.chance(2)
	g.post("UpdateKey?id="+g.keys[2], adminv2.KeyChange{Folder: &folder})
	g.folders[g.keys[2]] = folder

	for _, id := range g.keys {
		allowed := adminv2.BucketPerm{Read: g.chance(3), Write: g.chance(3), Owner: g.chance(3)}
		denied := adminv2.BucketPerm{Read: g.chance(6), Write: g.chance(4)}
		g.post("AllowBucketKey", anyJSON{"bucketId": g.id, "accessKeyId": id, "permissions": allowed})
		g.post("DenyBucketKey?folderPolicy=true", anyJSON{"bucketId": g.id, "accessKeyId": id, "permissions": denied})

		f := g.folders[id]
		g.folders[id] = adminv2.KeyFolder{Prefix: f.Prefix, Read: f.Read && !denied.Read, Write: f.Write && !denied.Write}
		g.permissions[id] = adminv2.BucketPerm{Read: allowed.Read && !denied.Read, Write: allowed.Write && !denied.Write}
	}
}

// configure sets a policy, a website and a public access block, each by chance. The model gets the block
// that the bucket reports, so that a block which is reported but not enforced fails the test.
func (g *grantScenario) configure() {
	settings := anyJSON{}
	if !g.chance(3) {
		settings["policy"] = anyJSON{"bucket": g.bucket, "document": g.policy("")}
	}
	g.website = g.chance(2)
	if g.website {
		settings["website"] = anyJSON{"indexDocument": "index.html"}
	}
	if g.chance(2) {
		settings["publicAccessBlock"] = anyJSON{"ignorePublicAcls": g.chance(2), "restrictPublicBuckets": g.chance(2)}
	}
	g.post("UpdateBucket?id="+g.id, anyJSON{"settings": settings})

	out, err := harness.SDK(g.s.S3).GetPublicAccessBlock(g.t.Context(), &s3.GetPublicAccessBlockInput{Bucket: &g.bucket})
	if err != nil && code(err) == "NoSuchPublicAccessBlockConfiguration" {
		return
	}
	require.NoError(g.t, err)
	block := out.PublicAccessBlockConfiguration
	g.ignoreACLs, g.restricted = *block.IgnorePublicAcls, *block.RestrictPublicBuckets
}

// send makes a real request, and reports whether it passed the authorization.
func (g *grantScenario) send(c *s3.Client, r modelRequest) bool {
	if r.website {
		return anonymousGet(g.t, g.s.Web+"/"+r.object, g.bucket)
	}

	var err error
	switch ctx := g.t.Context(); r.action {
	case "s3:GetObject":
		_, err = c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &g.bucket, Key: &r.object})
	case "s3:PutObject":
		_, err = c.PutObject(ctx, &s3.PutObjectInput{Bucket: &g.bucket, Key: &r.object})
	case "s3:DeleteObject":
		_, err = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &g.bucket, Key: &r.object})
	case "s3:AbortMultipartUpload":
		_, err = c.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &g.bucket, Key: &r.object, UploadId: new("unknown")})
	case "k2v:ReadItem":
		_, err = itemsOf(g.t, g.s.K2V, g.bucket, &gatewayKey{ID: r.keyID, Secret: scenarioSecret}).ReadItem(ctx, r.object, "sort")
	case "k2v:InsertItem":
		err = itemsOf(g.t, g.s.K2V, g.bucket, &gatewayKey{ID: r.keyID, Secret: scenarioSecret}).InsertItem(ctx, r.object, "sort", "", []byte("v"))
	}

	switch {
	case err == nil, errors.Is(err, k2v.ErrNotFound), code(err) == "NoSuchUpload":
		return true
	case !errors.Is(err, k2v.ErrDenied) && code(err) != "Forbidden" && code(err) != "AccessDenied":
		g.t.Fatalf("%+v: %v", r, err)
	}
	return false
}

// check returns the sorted mechanisms by which CheckAccess allows a request.
func (g *grantScenario) check(r modelRequest) (by []string) {
	var d adminv2.AccessDecision
	in := adminv2.AccessCheck{AccessKeyID: r.keyID, Action: r.action, Bucket: g.bucket, Object: r.object}
	require.NoError(g.t, harness.AdminCall(g.s.Admin, http.MethodPost, "/v2/CheckAccess", in, &d))
	if r.website && slices.ContainsFunc(d.Notes, func(note string) bool { return strings.Contains(note, "website") }) {
		return []string{"website"}
	}
	if !d.Allowed || r.website && !g.website {
		return nil
	}

	for _, rule := range d.Rules {
		by = append(by, rule.Mechanism)
	}
	slices.Sort(by)
	return slices.Compact(by)
}

// requests lists all requests, with deletions last.
func (g *grantScenario) requests() (all []modelRequest) {
	for _, object := range grantObjects {
		all = append(all, modelRequest{"", "s3:GetObject", object, true})
	}
	for _, action := range []string{"s3:GetObject", "k2v:ReadItem", "k2v:InsertItem", "s3:AbortMultipartUpload", "s3:PutObject", "s3:DeleteObject"} {
		for _, object := range grantObjects {
			for _, id := range g.keys {
				all = append(all, modelRequest{id, action, object, false})
			}
			if strings.HasPrefix(action, "s3:") { // the K2V client always signs
				all = append(all, modelRequest{"", action, object, false})
			}
		}
	}
	return all
}

// TestGrantsMatchTheModel compares the responses of S3, K2V and websites, and the grants that
// CheckAccess names, with grantModel.
func TestGrantsMatchTheModel(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	seen := map[string]bool{}
	for seed := range uint64(harness.Size(24, 400)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			name := fmt.Sprint("seed", seed)
			g := &grantScenario{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, s: s, bucket: name, keys: []string{name + "-plain", name + "-policy", name + "-folder"}}
			g.grantModel = grantModel{permissions: map[string]adminv2.BucketPerm{}, folders: map[string]adminv2.KeyFolder{}, policies: map[string][]modelStatement{}}
			g.createBucket()
			g.grantKeys()
			g.configure()
			t.Logf("%+v", g.grantModel)

			clients := map[string]*s3.Client{"": harness.SDK(s.S3, func(o *s3.Options) { o.Credentials = aws.AnonymousCredentials{} })}
			for _, id := range g.keys {
				clients[id] = harness.SDKWithKey(s.S3, id, scenarioSecret)
			}
			for _, r := range g.requests() {
				want := g.grants(r)
				if allowed := g.send(clients[r.keyID], r); allowed != (len(want) > 0) {
					t.Errorf("%+v: allowed is %t, but the model has the grants %q", r, allowed, want)
				}
				if r.website && len(want) > 1 { // the check mentions the website only if nothing else allows the read
					want = slices.DeleteFunc(want, func(m string) bool { return m == "website" })
				}
				if got := g.check(r); !slices.Equal(got, want) {
					t.Errorf("%+v: the check names %q, want %q", r, got, want)
				}
				for _, mechanism := range want {
					seen[mechanism] = true
				}
			}
		})
	}

	if len(seen) != 5 {
		t.Errorf("the seeds cover only the mechanisms %v", seen)
	}
}
