package s3_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

// link sends a request to a presigned URL. The query is signed, and the headers are not.
func (e *edge) link(method, key string, query url.Values, body string, header ...string) *answer {
	e.t.Helper()
	r := sigv4.Request{Method: method, RawPath: "/photos/" + key, RawQuery: query.Encode(), Host: e.addr}
	sigv4.Signer{KeyID: owner.ID, Secret: owner.Secret, Region: "us-east-1", Service: "s3"}.Presign(&r, time.Minute, time.Now())
	req := require.Value(http.NewRequest(method, "http://"+e.addr+r.RawPath+"?"+r.RawQuery, strings.NewReader(body)))(e.t)
	for i := 0; i < len(header); i += 2 {
		req.Header.Add(header[i], header[i+1])
	}
	return e.send(req)
}

// TestPresignedURLsWithHeadersInTheQuery covers the headers that SDKs move into the query when they presign
// a URL, before the body is known.
func TestPresignedURLsWithHeadersInTheQuery(t *testing.T) {
	e := start(t, setup{})
	ofNothing := url.Values{"x-amz-checksum-crc32": {"AAAAAA=="}, "x-amz-sdk-checksum-algorithm": {"CRC32"}, "x-id": {"PutObject"},
		"Content-Type": {"image/png"}, "Content-MD5": {"1B2M2Y8AsgTpgAmY7PhCfg=="}, "Cache-Control": {"no-store"}, "x-amz-meta-a": {"b"}}
	if a := e.link("PUT", "k", ofNothing, "body", "Content-Type", "text/x", "X-Amz-Meta-A", "b", "X-Amz-Cf-Id", "1"); a.StatusCode != http.StatusOK {
		t.Fatal(a.body)
	}
	a := e.request(owner, "GET", "/photos/k", nil)
	if h := a.Header; a.body != "body" || h.Get("Content-Type") != "text/x" || h.Get("Cache-Control") != "" || h.Get("X-Amz-Meta-A") != "b" {
		t.Errorf("got %v %s; want the body, content type and user metadata, without Cache-Control", h, a.body)
	}
	e.link("PUT", "k", url.Values{"x-amz-meta-a": {"b"}}, "body", "X-Amz-Meta-A", "c").want(t, "metadata changed", 403, "AccessDenied")

	c := e.client(owner)
	up := require.Value(c.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{
		Bucket: aws.String(bucket), Key: aws.String("parts"), ChecksumAlgorithm: types.ChecksumAlgorithmCrc32}))(t)
	delete(ofNothing, "x-amz-meta-a")
	ofNothing.Set("uploadId", *up.UploadId)
	ofNothing.Set("partNumber", "1")
	if a := e.link("PUT", "parts", ofNothing, "part"); a.StatusCode != http.StatusOK || a.Header.Get("X-Amz-Checksum-Crc32") == "" {
		t.Errorf("part: %v %s", a.Header, a.body)
	}
	e.link("PUT", "k", nil, "body", "Content-MD5", "1B2M2Y8AsgTpgAmY7PhCfg==").want(t, "MD5 as a header", 400, "BadDigest")
}

func TestPresignedURLsWithConditions(t *testing.T) {
	e := start(t, setup{})
	once := url.Values{"If-None-Match": {"*"}}
	if a := e.link("PUT", "once", once, "first"); a.StatusCode != http.StatusOK {
		t.Fatal(a.body)
	}
	e.link("PUT", "once", once, "second").want(t, "once", 412, "PreconditionFailed")
	e.link("PUT", "once", once, "second", "If-None-Match", "*").want(t, "in both", 412, "PreconditionFailed")
	e.link("PUT", "once", once, "second", "If-None-Match", "").want(t, "taken back", 400, "InvalidArgument")
	e.link("PUT", "once", url.Values{"if-match": {`"abc"`}}, "second").want(t, "other state", 412, "PreconditionFailed")
	if a := e.request(owner, "GET", "/photos/once", nil); a.body != "first" {
		t.Error(a.body)
	}
}

// TestPresignedCopy covers a presigned CopyObject: the Go SDK puts the copy source header into the
// query, with different capitalization.
func TestPresignedCopy(t *testing.T) {
	e := start(t, setup{})
	put(t, e.client(owner), "from", "content")
	if a := e.link("PUT", "to", url.Values{"X-Amz-Copy-Source": {"photos/from"}}, ""); !strings.Contains(a.body, "CopyObjectResult") {
		t.Errorf("got %d %s; want a CopyObjectResult", a.StatusCode, a.body)
	}
	if a := e.request(owner, "GET", "/photos/to", nil); a.body != "content" {
		t.Error(a.body)
	}
}

func TestExpectedOwners(t *testing.T) {
	e := start(t, setup{})
	put(t, e.client(owner), "k", "v")
	const expected, ofSource = "X-Amz-Expected-Bucket-Owner", "X-Amz-Source-Expected-Bucket-Owner"
	for _, c := range []struct {
		target, name, owner string
		status              int
		code                string
	}{
		{"GET /photos/k", expected, "cluster", 200, ""}, {"GET /photos", expected, "cluster", 200, ""}, {"GET /", expected, "123456789012", 200, ""},
		{"GET /photos/k", expected, "123456789012", 403, "AccessDenied"}, {"GET /photos?location", expected, "123456789012", 403, "AccessDenied"},
		{"PUT /photos/new", expected, "another", 403, "AccessDenied"}, {"DELETE /photos/k", expected, "123456789012", 403, "AccessDenied"},
		{"PUT /photos/new", expected, "1234", 400, "InvalidBucketOwnerAWSAccountID"}, {"GET /none", expected, "123456789012", 404, "NoSuchBucket"},
		{"PUT /photos/copy", ofSource, "123456789012", 403, "AccessDenied"}, {"PUT /photos/copy", ofSource, "cluster", 200, ""},
	} {
		method, path, _ := strings.Cut(c.target, " ")
		header := []string{c.name, c.owner}
		if c.name == ofSource {
			header = append(header, "X-Amz-Copy-Source", "photos/k")
		}
		a := e.request(owner, method, path, nil, header...)
		if a.StatusCode != c.status || !strings.Contains(a.body, c.code) {
			t.Errorf("got %d %s, want %+v", a.StatusCode, a.body, c)
		}
	}
	e.link("GET", "k", url.Values{expected: {"123456789012"}}, "").want(t, "in a link", 403, "AccessDenied")
	e.wantAbsent("new")
}

// TestRegions: clients first ask for a bucket's region, and then sign for that region.
func TestRegions(t *testing.T) {
	e := start(t, setup{})
	for _, told := range []string{"us-east-1", "garage", region} {
		c := e.client(owner, func(o *sdk.Options) { o.Region = told })
		put(t, c, "k", told)
		at := require.Value(c.GetBucketLocation(ctx, &sdk.GetBucketLocationInput{Bucket: aws.String(bucket)}))(t)
		if at.LocationConstraint != region {
			t.Errorf("%s: told %s", told, at.LocationConstraint)
		}
	}

	wrong := owner
	wrong.Secret = "guess"
	anonymous := require.Value(http.NewRequest(http.MethodHead, "http://"+e.addr+"/photos", nil))(t)
	for what, a := range map[string]*answer{
		"403": e.send(anonymous), "403 wrong secret": e.request(wrong, "HEAD", "/photos", nil), "403 no right": e.request(nobody, "HEAD", "/photos", nil),
		"404": e.request(owner, "HEAD", "/none", nil), "200": e.request(owner, "HEAD", "/photos", nil),
	} {
		if got := a.Header.Values("X-Amz-Bucket-Region"); !strings.HasPrefix(what, a.Status[:3]) || len(got) != 1 || got[0] != region {
			t.Errorf("%s: %s, region %q", what, a.Status, got)
		}
	}
}

// TestCreateBucketIsIdempotentInUSEast1: in us-east-1, an owner can create an existing bucket again
// without an error.
func TestCreateBucketIsIdempotentInUSEast1(t *testing.T) {
	e := start(t, setup{region: "us-east-1"})
	for _, c := range []struct{ signed, body, code string }{
		{"us-east-1", "", "none"}, {"eu-west-1", "", "BucketAlreadyOwnedByYou"}, {"us-east-1", "eu-west-1", "BucketAlreadyOwnedByYou"},
	} {
		in := &sdk.CreateBucketInput{Bucket: aws.String(bucket)}
		if c.body != "" {
			in.CreateBucketConfiguration = &types.CreateBucketConfiguration{LocationConstraint: types.BucketLocationConstraint(c.body)}
		}
		_, err := e.client(owner, func(o *sdk.Options) { o.Region = c.signed }).CreateBucket(ctx, in)
		wantCode(t, err, c.code)
	}

	at := require.Value(e.client(owner).GetBucketLocation(ctx, &sdk.GetBucketLocationInput{Bucket: aws.String(bucket)}))(t)
	if at.LocationConstraint != "" {
		t.Error(at.LocationConstraint)
	}
}

// TestEncryptedDisks: if the operator declares the disks encrypted, every object is reported as
// encrypted.
func TestEncryptedDisks(t *testing.T) {
	const name = "X-Amz-Server-Side-Encryption"
	plain := start(t, setup{}).request(owner, "PUT", "/photos/k", nil, name, "AES256")
	plain.want(t, "disks not encrypted", 501, "NotImplemented")
	if !strings.Contains(plain.body, "HANGAR_S3_DISKS_ENCRYPTED") {
		t.Errorf("the setting is not named: %s", plain.body)
	}
	e := start(t, setup{disksEncrypted: true})
	for _, target := range []string{"PUT /photos/k", "PUT /photos/plain", "GET /photos/plain", "HEAD /photos/k", "POST /photos/k?uploads"} {
		method, path, _ := strings.Cut(target, " ")
		var header []string
		if path == "/photos/k" && method == "PUT" {
			header = []string{name, "AES256"}
		}
		if a := e.request(owner, method, path, nil, header...); a.StatusCode != http.StatusOK || a.Header.Get(name) != "AES256" {
			t.Errorf("%s: %d %v %s", target, a.StatusCode, a.Header, a.body)
		}
	}
	e.request(owner, "PUT", "/photos/k", nil, name, "aws:kms").want(t, "KMS", 501, "NotImplemented")
	e.request(owner, "PUT", "/photos/k", nil, name, "ROT13").want(t, "unknown", 400, "InvalidArgument")

	c := e.client(owner)
	conf := require.Value(c.GetBucketEncryption(ctx, &sdk.GetBucketEncryptionInput{Bucket: aws.String(bucket)}))(t)
	if rules := conf.ServerSideEncryptionConfiguration.Rules; len(rules) != 1 || rules[0].ApplyServerSideEncryptionByDefault.SSEAlgorithm != "AES256" {
		t.Errorf("got %+v, want one rule with AES256", rules)
	}
	require.Value(c.PutBucketEncryption(ctx, &sdk.PutBucketEncryptionInput{Bucket: aws.String(bucket), ServerSideEncryptionConfiguration: conf.ServerSideEncryptionConfiguration}))(t)
	conf.ServerSideEncryptionConfiguration.Rules[0].ApplyServerSideEncryptionByDefault.SSEAlgorithm = types.ServerSideEncryptionAwsKms
	_, err := c.PutBucketEncryption(ctx, &sdk.PutBucketEncryptionInput{Bucket: aws.String(bucket), ServerSideEncryptionConfiguration: conf.ServerSideEncryptionConfiguration})
	wantCode(t, err, "NotImplemented")
	require.Value(c.DeleteBucketEncryption(ctx, &sdk.DeleteBucketEncryptionInput{Bucket: aws.String(bucket)}))(t)
}

// TestErrorsNameTheirResource checks the elements of error documents that clients read besides
// the message.
func TestErrorsNameTheirResource(t *testing.T) {
	e := start(t, setup{})
	wrong := owner
	wrong.Secret = "guess"
	for _, c := range []struct {
		a    *answer
		part string
	}{
		{e.request(owner, "GET", "/photos/a%01b", nil), "<Key>a\uFFFDb</Key>"},
		{e.request(owner, "PUT", "/photos/to", nil, "X-Amz-Copy-Source", "photos/from"), "<Key>from</Key>"},
		{e.request(owner, "PUT", "/photos/to", nil, "X-Amz-Copy-Source", "none/from"), "<BucketName>none</BucketName>"},
		{e.request(owner, "GET", "/none", nil), "<BucketName>none</BucketName>"},
		{e.request(owner, "GET", "/photos?cors", nil), "<BucketName>photos</BucketName>"},
		{e.request(owner, "GET", "/photos/k?uploadId=abc", nil), "<UploadId>abc</UploadId>"},
		{e.request(owner, "PATCH", "/photos/k", nil), "<ResourceType>OBJECT</ResourceType>"},
		{e.request(owner, "PUT", "/photos/k", nil, "X-Amz-Acl", "fake"), "<ArgumentName>x-amz-acl</ArgumentName><ArgumentValue>fake</ArgumentValue>"},
		{e.request(owner, "PUT", "/new", nil, "X-Amz-Object-Ownership", ""), "<ArgumentName>x-amz-object-ownership<"},
		{e.request(owner, "PUT", "/new", nil, "X-Amz-Object-Ownership", "Fake"), "<Message>Invalid x-amz-object-ownership header: Fake</Message>"},
		{e.request(owner, "DELETE", "/photos/k", nil, "X-Amz-Bypass-Governance-Retention", "true"), "only applicable to Object Lock enabled buckets.</Message>"},
		{e.request(owner, "GET", "/photos/k?response-expires=%E2%80%94", nil), "<ArgumentName>response-expires</ArgumentName>"},
		{e.request(owner, "PUT", "/photos/k", nil, "X-Amz-Tagging", "a=b&a=c"), "<ArgumentName>x-amz-tagging</ArgumentName>"},
		{e.request(wrong, "GET", "/photos/k", nil), "<CanonicalRequest>GET&#xa;/photos/k&#xa;"},
		{e.link("GET", "k", nil, "", "X-Amz-Meta-A", "b"), "<HeadersNotSigned>x-amz-meta-a</HeadersNotSigned>"},
	} {
		if !strings.Contains(c.a.body, c.part) || strings.Contains(c.a.body, "&quot;") {
			t.Errorf("no %s in %s", c.part, c.a.body)
		}
	}
}
