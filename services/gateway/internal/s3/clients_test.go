package s3_test

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// folderKey is an access key whose policy restricts it to the prefix "in/" of the bucket.
var folderKey = catalog.Key{ID: "GKFOLDER0001", Secret: "folder-secret", Policy: parsePolicy(`{"Version":"2012-10-17","Statement":[
	{"Effect":"Allow","Action":"s3:HeadBucket","Resource":"arn:aws:s3:::photos"},
	{"Effect":"Allow","Action":"s3:ListBucket","Resource":"arn:aws:s3:::photos","Condition":{"StringLike":{"s3:prefix":"in/*"}}},
	{"Effect":"Allow","Action":["s3:GetObject","s3:PutObject"],"Resource":"arn:aws:s3:::photos/in/*"}]}`)}

func parsePolicy(text string) *policy.Document {
	d, err := policy.ForKey([]byte(text))
	if err != nil {
		panic(err)
	}
	return d
}

// TestKeysWithoutCreateBucketPermission: rclone calls CreateBucket before it writes to an existing bucket.
func TestKeysWithoutCreateBucketPermission(t *testing.T) {
	e := start(t, setup{})
	writer := catalog.Key{ID: "GKWRITER0001", Secret: "writer-secret"}
	e.dir.keys[writer.ID], e.dir.keys[folderKey.ID] = &writer, &folderKey
	if err := e.dir.configure(owner.ID, e.dir.buckets[bucket].ID, func(b *catalog.Bucket) {
		b.Keys = map[string]catalog.Permission{owner.ID: catalog.AllPermissions, reader.ID: {Read: true}, writer.ID: {Read: true, Write: true}}
	}); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		key        catalog.Key
		name, code string
	}{
		{writer, bucket, "none"}, {folderKey, bucket, "none"}, {owner, bucket, "none"},
		{reader, bucket, "AccessDenied"}, {nobody, bucket, "AccessDenied"}, {writer, "another", "AccessDenied"},
	} {
		_, err := e.client(c.key, func(o *sdk.Options) { o.Region = "us-east-1" }).CreateBucket(ctx, &sdk.CreateBucketInput{Bucket: &c.name})
		if codeOf(err) != c.code {
			t.Errorf("%s makes %s: %v, want %s", c.key.ID, c.name, err, c.code)
		}
	}
}

// TestUploadsToALockedBucket: uploads of locked objects need an integrity check. A signed payload
// hash is as good as a checksum.
func TestUploadsToALockedBucket(t *testing.T) {
	e := start(t, setup{})
	if err := e.dir.configure(owner.ID, e.dir.buckets[bucket].ID, func(b *catalog.Bucket) {
		b.Versioning, b.ObjectLock = setting.Enabled, &setting.ObjectLock{Default: &setting.Retention{Mode: setting.Governance, Days: new(int32(1))}}
	}); err != nil {
		t.Fatal(err)
	}
	body := []byte("kept")
	sum := sha256.Sum256(body)
	if a := e.request(owner, "PUT", "/photos/k", body, "X-Amz-Content-Sha256", hex.EncodeToString(sum[:])); a.StatusCode != http.StatusOK {
		t.Errorf("a signed hash: %d %s", a.StatusCode, a.body)
	}
	e.request(owner, "PUT", "/photos/k", body, "X-Amz-Content-Sha256", sigv4.UnsignedPayload).want(t, "nothing", http.StatusBadRequest, "InvalidRequest")
}

// TestBucketACL checks that a bucket's ACL grants access as long as ACLs are enabled and no
// policy denies the access.
func TestBucketACL(t *testing.T) {
	e := start(t, setup{})
	anonymous := func(method, target, body string) int {
		t.Helper()
		r, err := http.NewRequest(method, "http://"+e.addr+target, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		return e.send(r).StatusCode
	}

	says := func(list, write, remove, public, known int) {
		t.Helper()
		for what, got := range map[string][2]int{
			"list": {anonymous("GET", "/photos", ""), list}, "write": {anonymous("PUT", "/photos/k", "x"), write}, "delete": {anonymous("DELETE", "/photos/k", ""), remove},
			"read the policy": {anonymous("GET", "/photos?policy", ""), 403}, "give itself more": {anonymous("PUT", "/photos?acl", ""), 403},
			"list, with a key": {e.request(nobody, "GET", "/photos", nil).StatusCode, known}, "look": {anonymous("HEAD", "/photos", ""), public},
		} {
			if got[0] != got[1] {
				t.Errorf("%s: %d, want %d", what, got[0], got[1])
			}
		}
	}

	set := func(header, value string, status int) {
		t.Helper()
		if a := e.request(owner, "PUT", "/photos?acl", nil, header, value); a.StatusCode != status {
			t.Errorf("%s: %d %s", value, a.StatusCode, a.body)
		}
	}

	set("x-amz-acl", "public-read", 400)
	e.request(owner, "DELETE", "/photos?ownershipControls", nil)
	e.request(owner, "GET", "/photos?ownershipControls", nil).want(t, "removed", 404, "OwnershipControlsNotFoundError")
	says(403, 403, 403, 403, 403)
	set("x-amz-acl", "public-read", 200)
	says(200, 403, 403, 200, 200)
	set("x-amz-acl", "authenticated-read", 200)
	says(403, 403, 403, 403, 200)
	set("x-amz-grant-write", `uri="http://acs.amazonaws.com/groups/global/AllUsers"`, 200)
	says(403, 200, 204, 403, 403)
	set("x-amz-acl", "public-read-write", 200)
	says(200, 200, 204, 200, 200)
	if a := e.request(owner, "GET", "/photos?acl", nil); strings.Count(a.body, "<Grant>") != 3 || strings.Count(a.body, "global/AllUsers</URI>") != 2 {
		t.Errorf("the list is %s", a.body)
	}

	set("x-amz-acl", "aws-exec-read", 501)
	enforced := []byte("<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule></OwnershipControls>")
	e.request(owner, "PUT", "/photos?ownershipControls", enforced).want(t, "a bucket with grants", 400, "InvalidBucketAclWithObjectOwnership")
	if err := e.dir.configure(owner.ID, e.dir.buckets[bucket].ID, func(b *catalog.Bucket) { b.Ownership = setting.OwnerEnforced }); err != nil {
		t.Fatal(err)
	}
	says(403, 403, 403, 403, 403)
}

// TestACLsInAllNewBuckets: an operator can enable ACLs by default, for clients that do not set
// Object Ownership.
func TestACLsInAllNewBuckets(t *testing.T) {
	e := start(t, setup{acls: true})
	for ownership, status := range map[string]int{"": 200, "BucketOwnerEnforced": 400} {
		name, header := "/new"+strings.ToLower(ownership), []string{}
		if ownership != "" {
			header = []string{"X-Amz-Object-Ownership", ownership}
		}
		if a := e.request(owner, "PUT", name, nil, header...); a.StatusCode != http.StatusOK {
			t.Fatalf("%s: %d %s", name, a.StatusCode, a.body)
		}
		if a := e.request(owner, "PUT", name+"?acl", nil, "X-Amz-Acl", "public-read"); a.StatusCode != status {
			t.Errorf("a bucket with ownership %q: %d %s", ownership, a.StatusCode, a.body)
		}
	}
}

// TestRestrictedBuckets: RestrictPublicBuckets blocks public access to buckets that are public.
func TestRestrictedBuckets(t *testing.T) {
	e := start(t, setup{})
	put(t, e.client(owner), "k", "v")
	for condition, status := range map[string]int{"": 403, `,"Condition":{"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}}`: 200} {
		doc, err := policy.ForBucket([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"`+condition+`}]}`), bucket)
		if err != nil {
			t.Fatal(err)
		}
		if err := e.dir.configure(owner.ID, e.dir.buckets[bucket].ID, func(b *catalog.Bucket) {
			b.Policy, b.PublicAccessBlock = doc, &setting.PublicAccessBlock{RestrictPublicBuckets: true}
		}); err != nil {
			t.Fatal(err)
		}

		r, err := http.NewRequest(http.MethodGet, "http://"+e.addr+"/photos/k", nil)
		if err != nil {
			t.Fatal(err)
		}
		if a := e.send(r); a.StatusCode != status {
			t.Errorf("with %q: %d, want %d", condition, a.StatusCode, status)
		}
	}
}

// TestCompleteMultipartUploadRootElements: older SDKs use another root element in CompleteMultipartUpload.
func TestCompleteMultipartUploadRootElements(t *testing.T) {
	e := start(t, setup{})
	c := e.client(owner)
	for root, status := range map[string]int{"CompleteMultipartUpload": http.StatusOK, "MultipartUpload": http.StatusOK, "Upload": http.StatusBadRequest} {
		up := require.Value(c.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{Bucket: aws.String(bucket), Key: aws.String(root)}))(t)
		part := require.Value(c.UploadPart(ctx, &sdk.UploadPartInput{
			Bucket: aws.String(bucket), Key: aws.String(root), UploadId: up.UploadId, PartNumber: aws.Int32(1), Body: strings.NewReader("x")}))(t)
		body := "<" + root + "><Part><PartNumber>1</PartNumber><ETag>" + *part.ETag + "</ETag></Part></" + root + ">"
		if a := e.request(owner, "POST", "/photos/"+root+"?uploadId="+*up.UploadId, []byte(body)); a.StatusCode != status {
			t.Errorf("%s: %d %s", root, a.StatusCode, a.body)
		}
	}
}

// TestMissingObjectUnderAllowedPrefix covers clients that check whether an object exists before they write
// it. An access key that is restricted to one prefix gets NoSuchKey under that prefix, and learns
// nothing about other objects.
func TestMissingObjectUnderAllowedPrefix(t *testing.T) {
	e := start(t, setup{})
	e.dir.keys[folderKey.ID] = &folderKey
	for target, code := range map[string]string{"/photos/in/x": "NoSuchKey", "/photos/in/": "NoSuchKey", "/photos/inner": "AccessDenied", "/photos/x": "AccessDenied"} {
		want := map[string]int{"NoSuchKey": http.StatusNotFound, "AccessDenied": http.StatusForbidden}[code]
		e.request(folderKey, "GET", target, nil).want(t, target, want, code)
		if a := e.request(folderKey, "HEAD", target, nil); a.StatusCode != want {
			t.Errorf("HEAD %s: %d, want %d", target, a.StatusCode, want)
		}
	}
}
