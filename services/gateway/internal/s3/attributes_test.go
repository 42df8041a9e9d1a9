package s3_test

import (
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// versioned returns a test configuration with versioning enabled on all buckets.
func versioned() setup {
	return setup{store: newStore(metatest.NewRows(), blocktest.NewStore(), slog.Default(), storeConfig{
		MinPartBytes: 1, Versioning: func(object.BucketID) objects.Versioning { return objects.Enabled },
	})}
}

const tagSet = "<Tagging><TagSet>"

func tagged(pairs ...string) []byte {
	doc := tagSet
	for i := 0; i < len(pairs); i += 2 {
		doc += "<Tag><Key>" + pairs[i] + "</Key><Value>" + pairs[i+1] + "</Value></Tag>"
	}
	return []byte(doc + "</TagSet></Tagging>")
}

func (e *edge) wantTags(what, target string, pairs ...string) {
	e.t.Helper()
	want := strings.TrimPrefix(string(tagged(pairs...)), "<Tagging>")
	if a := e.request(owner, "GET", target, nil); a.StatusCode != http.StatusOK || !strings.Contains(a.body, want) {
		e.t.Errorf("%s: %d %s, want %s", what, a.StatusCode, a.body, want)
	}
}

// TestTagsOfObjects sets tags with every kind of upload and on existing objects, and checks that
// copies keep or replace the tags.
func TestTagsOfObjects(t *testing.T) {
	e := start(t, setup{})
	e.wants("put", e.request(owner, "PUT", "/photos/k", []byte("v"), "X-Amz-Tagging", "a=1&b&%C3%BC+x=%2F"), 200)
	e.wantTags("as put", "/photos/k?tagging", "a", "1", "b", "", "ü x", "/")
	if a := e.request(owner, "HEAD", "/photos/k", nil); a.Header.Get("X-Amz-Tagging-Count") != "3" {
		t.Errorf("HEAD says %q", a.Header)
	}
	e.wants("copy", e.request(owner, "PUT", "/photos/copy", nil, "X-Amz-Copy-Source", "/photos/k"), 200)
	e.wantTags("a copy keeps them", "/photos/copy?tagging", "a", "1", "b", "", "ü x", "/")
	e.wants("copy onto itself", e.request(owner, "PUT", "/photos/copy", nil, "X-Amz-Copy-Source", "/photos/copy",
		"X-Amz-Metadata-Directive", "REPLACE", "X-Amz-Tagging-Directive", "REPLACE", "X-Amz-Tagging", "c=2"), 200)
	e.wantTags("or has others", "/photos/copy?tagging", "c", "2")

	begun := e.request(owner, "POST", "/photos/parts?uploads", nil, "X-Amz-Tagging", "p=q")
	_, id, _ := strings.Cut(begun.body, "<UploadId>")
	id, _, _ = strings.Cut(id, "<")
	part := e.request(owner, "PUT", "/photos/parts?partNumber=1&uploadId="+id, []byte("x"))
	e.wants("complete", e.request(owner, "POST", "/photos/parts?uploadId="+id, []byte(
		"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+part.Header.Get("ETag")+"</ETag></Part></CompleteMultipartUpload>")), 200)
	e.wantTags("in parts", "/photos/parts?tagging", "p", "q")

	e.wants("put tags", e.request(owner, "PUT", "/photos/k?tagging", tagged("z", "9")), 200)
	e.wantTags("as changed", "/photos/k?tagging", "z", "9")
	e.wants("delete tags", e.request(owner, "DELETE", "/photos/k?tagging", nil), 204)
	e.wantTags("none", "/photos/k?tagging")
	if a := e.request(owner, "GET", "/photos/k", nil); a.body != "v" || a.Header.Get("X-Amz-Tagging-Count") != "" {
		t.Errorf("the object became %q, %q", a.body, a.Header)
	}
	e.wants("the same object again", e.request(owner, "PUT", "/photos/parts", []byte("v")), 200)
	e.wantTags("without tags", "/photos/parts?tagging")
}

func TestTagsThatAreRefused(t *testing.T) {
	e := start(t, setup{})
	e.wants("put", e.request(owner, "PUT", "/photos/k", []byte("v"), "X-Amz-Tagging", "a=1"), 200)
	eleven := make([]string, 22)
	header := url.Values{}
	for i := range eleven {
		eleven[i] = string(rune('a' + i))
		header.Set(eleven[i], "")
	}

	for _, c := range []struct {
		what, code string
		doc        []byte
	}{
		{"eleven", "BadRequest", tagged(eleven...)},
		{"twice", "InvalidTag", tagged("a", "1", "a", "2")},
		{"AWS's own", "InvalidTag", tagged("aws:x", "1")},
		{"a comma", "InvalidTag", tagged("a,b", "1")},
		{"a long value", "InvalidTag", tagged("a", strings.Repeat("ü", 257))},
		{"no value", "MalformedXML", []byte(tagSet + "<Tag><Key>a</Key></Tag></TagSet></Tagging>")},
		{"another element", "MalformedXML", []byte("<Tagging><Tags/></Tagging>")},
	} {
		e.request(owner, "PUT", "/photos/k?tagging", c.doc).want(t, c.what, 400, c.code)
	}

	for text, code := range map[string]string{
		"a=1&a=2": "InvalidArgument", "a=1,b=2": "InvalidArgument", "a=%zz": "InvalidArgument", header.Encode(): "BadRequest", "a%2Cb=1": "InvalidTag",
	} {
		e.request(owner, "PUT", "/photos/k", []byte("w"), "X-Amz-Tagging", text).want(t, text, 400, code)
	}

	e.request(owner, "PUT", "/photos/none?tagging", tagged("a", "1")).want(t, "no object", 404, "NoSuchKey")
	e.request(reader, "PUT", "/photos/k?tagging", tagged("a", "2")).want(t, "a reader", 403, "AccessDenied")
	e.wantTags("what was there", "/photos/k?tagging", "a", "1")
}

func TestTagsOfVersions(t *testing.T) {
	e := start(t, versioned())
	first := e.request(owner, "PUT", "/photos/k", []byte("1"), "X-Amz-Tagging", "n=1").Header.Get("X-Amz-Version-Id")
	second := e.request(owner, "PUT", "/photos/k", []byte("2"), "X-Amz-Tagging", "n=2").Header.Get("X-Amz-Version-Id")
	if a := e.request(owner, "PUT", "/photos/k?tagging&versionId="+first, tagged("n", "one")); a.Header.Get("X-Amz-Version-Id") != first {
		t.Errorf("changed %q, want %q: %s", a.Header, first, a.body)
	}

	e.wantTags("the old one", "/photos/k?tagging&versionId="+first, "n", "one")
	e.wantTags("the new one", "/photos/k?tagging", "n", "2")
	marker := e.request(owner, "DELETE", "/photos/k", nil).Header.Get("X-Amz-Version-Id")
	for _, target := range []string{"/photos/k?tagging", "/photos/k?tagging&versionId=" + marker} {
		e.request(owner, "PUT", target, tagged("a", "b")).want(t, target, 405, "MethodNotAllowed")
		e.request(owner, "GET", target, nil).want(t, target, 405, "MethodNotAllowed")
		e.request(owner, "DELETE", target, nil).want(t, target, 405, "MethodNotAllowed")
	}
	e.wantTags("under a marker", "/photos/k?tagging&versionId="+second, "n", "2")
	e.request(owner, "GET", "/photos/k?tagging&versionId="+strings.Repeat("0", 32), nil).want(t, "foreign id", 400, "InvalidArgument")
}

// locks returns a test server with an Object Lock bucket named "locked", and a function that sends
// requests with an access key that may write to the bucket but does not own it.
func locks(t *testing.T) (e *edge, writes func(method, target string, body []byte, header ...string) *answer) {
	e = start(t, versioned())
	e.wants("a bucket with locks", e.request(owner, "PUT", "/locked", nil, "X-Amz-Bucket-Object-Lock-Enabled", "true"), 200)
	e.dir.mu.Lock()
	e.dir.buckets["locked"].Keys[reader.ID] = catalog.Permission{Read: true, Write: true}
	e.dir.mu.Unlock()
	return e, func(method, target string, body []byte, header ...string) *answer {
		return e.request(reader, method, target, body, header...)
	}
}

func retained(mode string, until time.Time) []byte {
	return []byte("<Retention><Mode>" + mode + "</Mode><RetainUntilDate>" + until.UTC().Format(time.RFC3339Nano) + "</RetainUntilDate></Retention>")
}

const sum, anySum = "X-Amz-Checksum-Crc32", "jNwWgw==" // the checksum of "x"

// TestLocks tries to delete locked versions, with write permission and as the bucket's owner.
func TestLocks(t *testing.T) {
	e, writes := locks(t)
	soon, later := time.Now().Add(time.Hour), time.Now().Add(48*time.Hour)
	put := func(mode string) (target string) {
		a := writes("PUT", "/locked/"+mode, []byte("x"), sum, anySum, "X-Amz-Object-Lock-Mode", mode, "X-Amz-Object-Lock-Retain-Until-Date", soon.UTC().Format(time.RFC3339))
		e.wants("put "+mode, a, 200)
		return "/locked/" + mode + "?versionId=" + a.Header.Get("X-Amz-Version-Id")
	}

	governed, kept := put("GOVERNANCE"), put("COMPLIANCE")
	const bypass = "X-Amz-Bypass-Governance-Retention"
	for _, target := range []string{governed, kept} {
		writes("DELETE", target, nil).want(t, "delete "+target, 403, "AccessDenied")
		writes("DELETE", target, nil, bypass, "true").want(t, "a writer's bypass "+target, 403, "AccessDenied")
		e.request(owner, "DELETE", target, nil).want(t, "owner without bypass "+target, 403, "AccessDenied")
		retention := target + "&retention"
		writes("PUT", retention, []byte("<Retention/>")).want(t, "lift "+target, 403, "AccessDenied")
		writes("PUT", retention, retained("GOVERNANCE", soon.Add(-time.Minute))).want(t, "shorten "+target, 403, "AccessDenied")
	}

	e.request(owner, "DELETE", kept, nil, bypass, "true").want(t, "compliance", 403, "AccessDenied")
	e.request(owner, "PUT", kept+"&retention", retained("GOVERNANCE", later), bypass, "true").want(t, "weaken", 403, "AccessDenied")
	e.wants("extend", writes("PUT", kept+"&retention", retained("COMPLIANCE", later)), 200)
	if a := writes("GET", kept+"&retention", nil); !strings.Contains(a.body, later.UTC().Format("2006-01-02T15:04:05.000Z")) {
		t.Errorf("retention is %s", a.body)
	}
	if a := writes("HEAD", kept, nil); a.Header.Get("X-Amz-Object-Lock-Mode") != "COMPLIANCE" || a.Header.Get("X-Amz-Object-Lock-Retain-Until-Date") == "" {
		t.Errorf("HEAD tells %q", a.Header)
	}

	// A delete without a version id only hides the object.
	e.wants("a delete marker", writes("DELETE", "/locked/COMPLIANCE", nil), 204)
	e.wants("the version behind it", writes("GET", kept, nil), 200)
	e.wants("governance, lifted", e.request(owner, "DELETE", governed, nil, bypass, "true"), 204)
}

func TestLegalHolds(t *testing.T) {
	e, writes := locks(t)
	version := writes("PUT", "/locked/k", []byte("x"), sum, anySum, "X-Amz-Object-Lock-Legal-Hold", "ON").Header.Get("X-Amz-Version-Id")
	target := "/locked/k?versionId=" + version
	off := []byte("<LegalHold><Status>OFF</Status></LegalHold>")
	writes("PUT", target+"&legal-hold", off).want(t, "a writer", 403, "AccessDenied")
	e.request(owner, "DELETE", target, nil, "X-Amz-Bypass-Governance-Retention", "true").want(t, "held", 403, "AccessDenied")
	if a := writes("GET", target+"&legal-hold", nil); !strings.Contains(a.body, "<Status>ON</Status>") {
		t.Errorf("hold is %s", a.body)
	}
	e.wants("lift", e.request(owner, "PUT", target+"&legal-hold", off), 200)
	e.wants("delete", writes("DELETE", target, nil), 204)
}

func TestLocksThatAreRefused(t *testing.T) {
	e, writes := locks(t)
	past := "2001-01-01T00:00:00Z"
	soon := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	const mode, until = "X-Amz-Object-Lock-Mode", "X-Amz-Object-Lock-Retain-Until-Date"
	for _, c := range []struct {
		what, code string
		header     []string
	}{
		{"in the past", "InvalidArgument", []string{sum, anySum, mode, "GOVERNANCE", until, past}},
		{"no date", "InvalidArgument", []string{sum, anySum, mode, "GOVERNANCE"}},
		{"no mode", "InvalidArgument", []string{sum, anySum, until, soon}},
		{"a mode nobody knows", "InvalidArgument", []string{sum, anySum, mode, "FOREVER", until, soon}},
		{"a bad hold", "InvalidArgument", []string{sum, anySum, "X-Amz-Object-Lock-Legal-Hold", "yes"}},
		{"no checksum", "InvalidRequest", []string{mode, "GOVERNANCE", until, soon}},
	} {
		writes("PUT", "/locked/k", []byte("x"), c.header...).want(t, c.what, 400, c.code)
	}

	e.request(owner, "PUT", "/photos/k", []byte("x"), sum, anySum, mode, "GOVERNANCE", until, soon).want(t, "a bucket without locks", 400, "InvalidRequest")
	e.wants("put", writes("PUT", "/locked/k", []byte("x")), 200)
	writes("GET", "/locked/k?retention", nil).want(t, "none", 404, "NoSuchObjectLockConfiguration")
	writes("PUT", "/locked/k?retention", retained("GOVERNANCE", time.Now().Add(-time.Hour))).want(t, "past", 400, "InvalidArgument")
	writes("PUT", "/locked/k?retention", []byte("<Retention><Mode>GOVERNANCE</Mode></Retention>")).want(t, "half", 400, "MalformedXML")
	e.request(owner, "PUT", "/locked/k?legal-hold", []byte("<LegalHold/>")).want(t, "half", 400, "MalformedXML")
}

// TestPolicyConditionsOnTags checks conditions on an object's existing tags and on the tags in a
// request.
func TestPolicyConditionsOnTags(t *testing.T) {
	e := start(t, setup{})
	e.wants("open", e.request(owner, "PUT", "/photos/open", []byte("o"), "X-Amz-Tagging", "secret=no"), 200)
	e.wants("secret", e.request(owner, "PUT", "/photos/secret", []byte("s"), "X-Amz-Tagging", "secret=yes"), 200)
	doc, err := policy.ForBucket([]byte(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Deny","Principal":{"AWS":"`+reader.ID+`"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*","Condition":{"StringEquals":{"s3:ExistingObjectTag/secret":"yes"}}},
		{"Effect":"Allow","Principal":{"AWS":"`+nobody.ID+`"},"Action":["s3:PutObject","s3:PutObjectTagging"],"Resource":"arn:aws:s3:::photos/*","Condition":{"StringEquals":{"s3:RequestObjectTag/by":"nobody"}}}]}`), bucket)
	if err != nil {
		t.Fatal(err)
	}

	b := *e.dir.buckets[bucket]
	b.Policy = doc
	b.Keys = maps.Clone(b.Keys)
	b.Keys[reader.ID] = catalog.Permission{Read: true, Write: true}
	e.dir.put(bucket, b)
	e.wants("read what is open", e.request(reader, "GET", "/photos/open", nil), 200)
	e.request(reader, "GET", "/photos/secret", nil).want(t, "read a secret", 403, "AccessDenied")
	e.request(reader, "PUT", "/photos/copy", nil, "X-Amz-Copy-Source", "/photos/secret").want(t, "copy a secret", 403, "AccessDenied")
	e.wants("tagged by nobody", e.request(nobody, "PUT", "/photos/n", []byte("n"), "X-Amz-Tagging", "by=nobody"), 200)
	e.request(nobody, "PUT", "/photos/n", []byte("n")).want(t, "not tagged", 403, "AccessDenied")
	e.wants("the same tag in a body", e.request(nobody, "PUT", "/photos/n?tagging", tagged("by", "nobody", "x", "1")), 200)
	e.request(nobody, "PUT", "/photos/n?tagging", tagged("x", "1")).want(t, "another tag in a body", 403, "AccessDenied")
}
