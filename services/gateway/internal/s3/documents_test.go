package s3_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
)

// TestUnconfiguredBucket reads the configurations that Terraform and test suites read
// from a new bucket, and deletes configurations that do not exist.
func TestUnconfiguredBucket(t *testing.T) {
	e := start(t, setup{})
	put(t, e.client(owner), "k", "v")
	for sub, want := range map[string]string{
		"versioning":            `<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"></VersioningConfiguration>`,
		"ownershipControls":     `<Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule>`,
		"acl":                   `xsi:type="CanonicalUser"><ID>cluster</ID></Grantee><Permission>FULL_CONTROL</Permission>`,
		"abac":                  `<Status>Disabled</Status>`,
		"default-storage-class": `<DefaultStorageClass>STANDARD</DefaultStorageClass>`,
		"inventory":             `<IsTruncated>false</IsTruncated>`,
		"metrics":               `<IsTruncated>false</IsTruncated>`,
		"analytics":             `<IsTruncated>false</IsTruncated>`,
		"intelligent-tiering":   `<IsTruncated>false</IsTruncated>`,
	} {
		if a := e.request(reader, "GET", "/photos?"+sub, nil); a.StatusCode != http.StatusOK || !strings.Contains(a.body, want) {
			t.Errorf("%s: %d %s", sub, a.StatusCode, a.body)
		}
	}

	e.request(owner, "GET", "/photos?publicAccessBlock", nil).want(t, "no block is enforced", 404, "NoSuchPublicAccessBlockConfiguration")
	e.request(owner, "GET", "/photos?policyStatus", nil).want(t, "policy status", 404, "NoSuchBucketPolicy")
	e.request(owner, "GET", "/photos?metadataConfiguration", nil).want(t, "metadata", 404, "MetadataConfigurationNotFound")
	e.request(owner, "GET", "/photos?metrics&id=x", nil).want(t, "one of several", 404, "NoSuchConfiguration")
	e.request(owner, "DELETE", "/photos?metrics&id=x", nil).want(t, "one of several, deleted", 404, "NoSuchConfiguration")
	for _, sub := range []string{"policy", "encryption", "ownershipControls", "publicAccessBlock", "website", "tagging", "replication", "cors", "lifecycle"} {
		for range 2 {
			if a := e.request(owner, "DELETE", "/photos?"+sub, nil); a.StatusCode != http.StatusNoContent {
				t.Errorf("DELETE %s: %d %s", sub, a.StatusCode, a.body)
			}
		}
		e.request(reader, "DELETE", "/photos?"+sub, nil).want(t, sub+", deleted by who does not own the bucket", 403, "AccessDenied")
	}

	if a := e.request(owner, "DELETE", "/photos/k?tagging", nil); a.StatusCode != http.StatusNoContent {
		t.Errorf("DELETE tagging of an object: %d %s", a.StatusCode, a.body)
	}
	e.request(owner, "DELETE", "/photos/none?tagging", nil).want(t, "tags of no object", 404, "NoSuchKey")
	if a := e.request(owner, "GET", "/photos/none?tagging", nil); !strings.Contains(a.body, "<Key>photos/none</Key>") {
		t.Errorf("tags of no object: %s", a.body)
	}

	for doc, want := range map[string]string{
		"<OwnershipControls><Rule><ObjectOwnership>Mine</ObjectOwnership></Rule></OwnershipControls>":                 "400 MalformedXML",
		"<OwnershipControls></OwnershipControls>":                                                                     "400 MalformedXML",
		"<OwnershipControls><Rule><ObjectOwnership>BucketOwnerPreferred</ObjectOwnership></Rule></OwnershipControls>": "200 ",
	} {
		a := e.request(owner, "PUT", "/photos?ownershipControls", []byte(doc))
		if status, code, _ := strings.Cut(want, " "); fmt.Sprint(a.StatusCode) != status || !strings.Contains(a.body, code) {
			t.Errorf("%s: %d %s", doc, a.StatusCode, a.body)
		}
	}
}

func TestInvalidPageSizes(t *testing.T) {
	e := start(t, setup{})
	for query, message := range map[string]string{
		"max-keys=many":         "Provided max-keys not an integer or within integer range</Message><ArgumentName>max-keys<",
		"max-keys=-1":           "Argument maxKeys must be an integer between 0 and 2147483647</Message><ArgumentName>maxKeys<",
		"versions&max-keys=-1":  "max-keys cannot be negative</Message><ArgumentName>maxKeys<",
		"list-type=2&max-keys=": "<MaxKeys>1000</MaxKeys>",
	} {
		if a := e.request(owner, "GET", "/photos?"+query, nil); !strings.Contains(a.body, message) {
			t.Errorf("%s: %d %s", query, a.StatusCode, a.body)
		}
	}
}

// TestEachObjectIsItsOnlyVersion lists the versions of an unversioned bucket page by page and
// deletes them, as clients do before they delete a bucket.
func TestEachObjectIsItsOnlyVersion(t *testing.T) {
	e := start(t, setup{})
	c := e.client(owner)
	for _, key := range []string{"a", "b/1", "b/2", "c d"} {
		put(t, c, key, "x")
	}
	in := &sdk.ListObjectVersionsInput{Bucket: aws.String(bucket), Delimiter: aws.String("/"), MaxKeys: aws.Int32(1)}
	got := ""
	p := sdk.NewListObjectVersionsPaginator(c, in)
	for p.HasMorePages() {
		page := require.Value(p.NextPage(ctx))(t)
		for _, v := range page.Versions {
			got += fmt.Sprintf("%s %s %v %s;", *v.Key, *v.VersionId, *v.IsLatest, *v.Owner.ID)
		}
		for _, p := range page.CommonPrefixes {
			got += *p.Prefix + ";"
		}
		got += aws.ToString(page.NextKeyMarker) + "+" + aws.ToString(page.NextVersionIdMarker) + "\n"
	}
	if want := "a null true cluster;a+null\nb/;b/+\nc d null true cluster;+\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	in.KeyMarker, in.MaxKeys = aws.String("b/1"), nil
	if l := require.Value(c.ListObjectVersions(ctx, in))(t); len(l.Versions) != 1 || len(l.CommonPrefixes) != 0 {
		t.Errorf("after b/1: %+v", l)
	}
	e.request(owner, "GET", "/photos?versions&version-id-marker=null", nil).want(t, "no key marker", 400, "InvalidArgument")
	e.request(owner, "GET", "/photos?versions&key-marker=a&version-id-marker=x", nil).want(t, "no such version", 400, "InvalidArgument")

	all := require.Value(c.ListObjectVersions(ctx, &sdk.ListObjectVersionsInput{Bucket: aws.String(bucket)}))(t)
	var ids []types.ObjectIdentifier
	for _, v := range append(all.Versions, all.Versions[0]) { // S3 reports a duplicate entry only once
		ids = append(ids, types.ObjectIdentifier{Key: v.Key, VersionId: v.VersionId})
	}
	out := require.Value(c.DeleteObjects(ctx, &sdk.DeleteObjectsInput{Bucket: aws.String(bucket), Delete: &types.Delete{Objects: ids}}))(t)
	if len(out.Deleted) != 4 || len(out.Errors) != 0 || *out.Deleted[0].VersionId != "null" {
		t.Errorf("deleted %+v, errors %+v", out.Deleted, out.Errors)
	}
	require.Value(c.DeleteBucket(ctx, &sdk.DeleteBucketInput{Bucket: aws.String(bucket)}))(t)
}

// TestHandwrittenDocuments checks that XML bodies are accepted with byte order marks, other
// encodings, other namespaces and any order of elements.
func TestHandwrittenDocuments(t *testing.T) {
	e := start(t, setup{})
	const inner = "<AllowedMethod>GET</AllowedMethod><AllowedOrigin>https://a.test</AllowedOrigin><ID>ä</ID>"
	const plain = "<CORSConfiguration><CORSRule>" + inner + "</CORSRule></CORSConfiguration>"
	for name, doc := range map[string]string{
		"no namespace":        plain,
		"a byte-order mark":   "\uFEFF" + `<?xml version="1.0" encoding="utf-8"?>` + plain,
		"UTF-16":              inUTF16(`<?xml version="1.0" encoding="UTF-16"?>` + plain),
		".NET's declaration":  `<?xml version="1.0" encoding="utf-16"?>` + plain,
		"Latin-1":             `<?xml version="1.0" encoding="ISO-8859-1"?>` + strings.ReplaceAll(plain, "ä", "\xE4"),
		"another namespace":   strings.Replace(plain, "<CORSConfiguration", `<CORSConfiguration xmlns="https://s3.amazonaws.com/doc/2006-03-01"`, 1),
		"a prefix":            `<s:CORSConfiguration xmlns:s="http://s3.amazonaws.com/doc/2006-03-01/"><s:CORSRule>` + strings.NewReplacer("</", "</s:", "<", "<s:").Replace(inner) + "</s:CORSRule></s:CORSConfiguration>",
		"comments and spaces": "\r\n<!-- for the app -->\r\n" + strings.ReplaceAll(plain, "><", ">\r\n\t<!-- -->\r\n<") + "\r\n\r\n",
		"CDATA":               strings.Replace(plain, "https://a.test", "<![CDATA[https://a.test]]>", 1),
		"another order":       "<CORSConfiguration><CORSRule><ID>ä</ID><AllowedOrigin>https://a.test</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>",
	} {
		e.request(owner, "DELETE", "/photos?cors", nil)
		if a := e.request(owner, "PUT", "/photos?cors", []byte(doc)); a.StatusCode != http.StatusOK {
			t.Errorf("%s: %d %s", name, a.StatusCode, a.body)
		}
		const want = "<CORSRule><ID>ä</ID><AllowedMethod>GET</AllowedMethod><AllowedOrigin>https://a.test</AllowedOrigin></CORSRule>"
		if a := e.request(owner, "GET", "/photos?cors", nil); !strings.Contains(a.body, want) {
			t.Errorf("%s was read as %s", name, a.body)
		}
	}

	put(t, e.client(owner), "ä\x01", "v")
	list := []byte(inUTF16("<Delete><Object><Key>ä&#x1;</Key></Object></Delete>"))
	if a := e.request(owner, "POST", "/photos?delete", list); a.StatusCode != http.StatusOK || strings.Contains(a.body, "Error") {
		t.Errorf("keys in UTF-16: %d %s", a.StatusCode, a.body)
	}
	e.wantAbsent("%C3%A4%01")
}

// inUTF16 encodes text as Windows does when it saves a file as "Unicode".
func inUTF16(text string) string {
	var b bytes.Buffer
	for _, u := range utf16.Encode([]rune("\uFEFF" + text)) {
		b.Write([]byte{byte(u), byte(u >> 8)})
	}
	return b.String()
}

// TestPagesOfUploads checks that ListMultipartUploads sets its pagination markers whether or not
// another page follows, as S3 does.
func TestPagesOfUploads(t *testing.T) {
	e := start(t, setup{})
	c := e.client(owner)
	for _, key := range []string{"a", "b/1", "c"} {
		require.Value(c.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{Bucket: aws.String(bucket), Key: &key}))(t)
	}

	in := &sdk.ListMultipartUploadsInput{Bucket: aws.String(bucket)}
	all := require.Value(c.ListMultipartUploads(ctx, in))(t)
	if len(all.Uploads) != 3 || *all.NextKeyMarker != "c" || *all.NextUploadIdMarker != *all.Uploads[2].UploadId || *all.IsTruncated || all.Prefix != nil {
		t.Errorf("all: %+v", all)
	}
	if u := all.Uploads[0]; *u.Owner.ID != "cluster" || u.Owner.DisplayName != nil || *u.Initiator.DisplayName != owner.ID {
		t.Errorf("people: %+v %+v", u.Owner, u.Initiator)
	}

	in.KeyMarker, in.Delimiter = aws.String("b/1"), aws.String("/")
	rest := require.Value(c.ListMultipartUploads(ctx, in))(t)
	if len(rest.Uploads) != 1 || len(rest.CommonPrefixes) != 0 {
		t.Errorf("after b/1: %+v", rest)
	}

	in.KeyMarker = aws.String("c")
	if none := require.Value(c.ListMultipartUploads(ctx, in))(t); len(none.Uploads) != 0 || *none.NextKeyMarker != "" || *none.NextUploadIdMarker != "" {
		t.Errorf("after the last: %+v", none)
	}
	e.request(owner, "GET", "/photos?uploads&key-marker=c&upload-id-marker=x", nil).want(t, "no upload", 400, "InvalidArgument")
}

func TestPagesOfBuckets(t *testing.T) {
	e := start(t, setup{})
	if a := e.request(owner, "GET", "/", nil); strings.Contains(a.body, "BucketRegion") || strings.Contains(a.body, "DisplayName") || !strings.Contains(a.body, ".000Z</CreationDate>") {
		t.Errorf("all: %s", a.body)
	}
	want := "<BucketRegion>" + region + "</BucketRegion><BucketArn>arn:aws:s3:::photos</BucketArn>"
	if a := e.request(owner, "GET", "/?max-buckets=1&bucket-region="+region, nil); !strings.Contains(a.body, want) {
		t.Errorf("with parameters: %s", a.body)
	}
	e.request(owner, "GET", "/?bucket-region=nowhere-1", nil).want(t, "another region", 400, "InvalidArgument")
	e.request(owner, "GET", "/?max-buckets=0", nil).want(t, "none", 400, "InvalidArgument")
}
