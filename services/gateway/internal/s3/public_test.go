package s3_test

import (
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// TestPublicReadByObjectACL: anonymous callers can read objects with the ACL public-read, and
// learn nothing about other objects.
func TestPublicReadByObjectACL(t *testing.T) {
	e := start(t, setup{})
	e.request(owner, "PUT", "/photos/shown", []byte("v"), "X-Amz-Acl", "public-read").want(t, "lists are off", 400, "AccessControlListNotSupported")
	change := func(f func(*catalog.Bucket)) {
		b := *e.dir.buckets[bucket]
		f(&b)
		e.dir.put(bucket, b)
	}
	change(func(b *catalog.Bucket) { b.Ownership = setting.ObjectWriter })
	e.request(owner, "GET", "/photos?publicAccessBlock", nil).want(t, "nothing is blocked", 404, "NoSuchPublicAccessBlockConfiguration")
	shown := e.request(owner, "PUT", "/photos/shown", []byte("v"), "X-Amz-Acl", "public-read")
	e.wants("public-read", shown, 200)
	e.wants("authenticated-read", e.request(owner, "PUT", "/photos/members", []byte("m"), "X-Amz-Grant-Read", `uri="http://acs.amazonaws.com/groups/global/AuthenticatedUsers"`), 200)
	hidden := e.request(owner, "PUT", "/photos/hidden", []byte("h"))
	e.wants("without a list", hidden, 200)
	e.request(owner, "PUT", "/photos/x", nil, "X-Amz-Grant-Full-Control", `uri="http://acs.amazonaws.com/groups/global/AllUsers"`).want(t, "all rights for all", 501, "NotImplemented")

	get := func(target string, header ...string) *answer { return e.unsigned("GET", target, "", header...) }
	if a := get("/photos/shown"); a.StatusCode != http.StatusOK || a.body != "v" {
		t.Errorf("shown: %d %s", a.StatusCode, a.body)
	}
	for what, a := range map[string]*answer{
		"hidden": get("/photos/hidden"), "for members": get("/photos/members"), "no object": get("/photos/none"), "the list": get("/photos"),
		"its list": get("/photos/shown?acl"), "hidden, if changed": get("/photos/hidden", "If-None-Match", hidden.Header.Get("ETag")),
		"hidden, behind its end": get("/photos/hidden", "Range", "bytes=9-"), "hidden, a range": get("/photos/hidden", "Range", "bytes=0-0", "If-Range", `"x"`),
		"a change": e.unsigned("PUT", "/photos/shown", "w"), "a deletion": e.unsigned("DELETE", "/photos/shown", ""),
	} {
		a.want(t, what, 403, "AccessDenied")
	}
	e.wants("for members, by one", e.request(nobody, "GET", "/photos/members", nil), 200)
	if a := e.request(owner, "GET", "/photos/shown?acl", nil); strings.Count(a.body, "<Grant>") != 2 || !strings.Contains(a.body, "global/AllUsers</URI>") {
		t.Errorf("the list is %s", a.body)
	}

	// An object's ACL can be changed, and a copy of the object does not inherit the ACL.
	e.wants("take back", e.request(owner, "PUT", "/photos/shown?acl", nil, "X-Amz-Acl", "private"), 200)
	get("/photos/shown").want(t, "taken back", 403, "AccessDenied")
	e.wants("give again", e.request(owner, "PUT", "/photos/shown?acl", nil, "X-Amz-Acl", "public-read"), 200)
	e.wants("copy", e.request(owner, "PUT", "/photos/copy", nil, "X-Amz-Copy-Source", "/photos/shown"), 200)
	get("/photos/copy").want(t, "a copy", 403, "AccessDenied")

	deny, err := policy.ForBucket([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}]}`), bucket)
	if err != nil {
		t.Fatal(err)
	}
	for what, f := range map[string]func(*catalog.Bucket){
		"a policy against it": func(b *catalog.Bucket) { b.Policy = deny },
		"lists are ignored":   func(b *catalog.Bucket) { b.PublicAccessBlock = &setting.PublicAccessBlock{IgnorePublicAcls: true} },
		"lists are off again": func(b *catalog.Bucket) { b.Ownership = setting.OwnerEnforced },
	} {
		was := *e.dir.buckets[bucket]
		change(f)
		get("/photos/shown").want(t, what, 403, "AccessDenied")
		e.dir.put(bucket, was)
	}
	change(func(b *catalog.Bucket) { b.PublicAccessBlock = &setting.PublicAccessBlock{BlockPublicAcls: true} })
	e.request(owner, "PUT", "/photos/shown", []byte("v"), "X-Amz-Acl", "public-read").want(t, "new lists are blocked", 403, "AccessDenied")
	if a := get("/photos/shown"); a.StatusCode != http.StatusOK {
		t.Errorf("what was shown before: %d", a.StatusCode)
	}
}

// TestListPermissionRevealsMissingObjects: if anyone may list a bucket, a missing object yields 404 as at
// AWS, and a private object still yields 403.
func TestListPermissionRevealsMissingObjects(t *testing.T) {
	e := start(t, setup{})
	b := *e.dir.buckets[bucket]
	b.Ownership = setting.ObjectWriter
	var err error
	if b.Policy, err = policy.ForBucket([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:ListBucket",
		"Resource":"arn:aws:s3:::photos","Condition":{"StringLike":{"s3:prefix":"public/*"}}}]}`), bucket); err != nil {
		t.Fatal(err)
	}

	e.dir.put(bucket, b)
	e.wants("a private object", e.request(owner, "PUT", "/photos/public/hidden", []byte("h")), 200)
	for _, header := range [][]string{nil, {"Range", "bytes=9-"}, {"Range", "bytes=0-0", "If-Range", `"x"`}, {"If-Match", `"x"`}} {
		e.unsigned("GET", "/photos/public/none", "", header...).want(t, "missing", 404, "NoSuchKey")
		e.unsigned("GET", "/photos/public/hidden", "", header...).want(t, "private", 403, "AccessDenied")
		e.unsigned("GET", "/photos/other/none", "", header...).want(t, "missing in another folder", 403, "AccessDenied")
	}
}
