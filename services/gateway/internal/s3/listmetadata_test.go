package s3_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestListedMetadataNeedsTheRightToRead(t *testing.T) {
	e := start(t, setup{})
	for _, name := range []string{"public", "private"} {
		e.wants("put", e.request(owner, http.MethodPut, "/photos/"+name, []byte("x"),
			"x-amz-meta-by", name+"-author", "x-amz-meta-no$element", "x", "x-amz-tagging", "kind="+name), http.StatusOK)
	}

	e.allow(`{"Effect":"Allow","Principal":"*","Action":["s3:ListBucket","s3:GetObject"],"Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/public"]}`)
	const target = "/photos?list-type=2&metadata=true"
	mine, theirs := e.request(owner, http.MethodGet, target, nil).body, e.unsigned(http.MethodGet, target, "").body
	for text, want := range map[string][2]bool{
		"<X-Amz-Meta-By>public-author<": {true, true}, "private-author": {true, false}, "<UserTags>kind=public<": {true, false}, "$": {false, false},
	} {
		if got := [2]bool{strings.Contains(mine, text), strings.Contains(theirs, text)}; got != want {
			t.Errorf("%s is shown to the owner and to anybody: %v, want %v", text, got, want)
		}
	}
}

func TestListedAttributesNeedTheRightToRead(t *testing.T) {
	e := start(t, setup{})
	for _, name := range []string{"public", "private"} {
		e.wants("put", e.request(owner, http.MethodPut, "/photos/"+name, []byte("x"), "x-amz-meta-by", "author", "x-amz-tagging", "kind="+name), http.StatusOK)
	}

	e.allow(`{"Effect":"Allow","Principal":"*","Action":["s3:ListBucket","s3:GetObjectTagging"],"Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/public"]}`)
	const target, header = "/photos?list-type=2&metadata=true", "x-hangar-list-attributes"
	mine, theirs := e.request(owner, http.MethodGet, target, nil, header, "true").body, e.request(nobody, http.MethodGet, target, nil, header, "true").body
	for text, want := range map[string][2]bool{"kind=public": {true, true}, "kind=private": {true, false}, "<HasLock>": {true, true}, "author": {false, false}} {
		if got := [2]bool{strings.Contains(mine, text), strings.Contains(theirs, text)}; got != want {
			t.Errorf("%s is shown to the owner and to another key: %v, want %v", text, got, want)
		}
	}
}

func TestListedMetadataOfSSECObjectsIsOnlyTheAlgorithm(t *testing.T) {
	e := start(t, setup{behindTLS: true})
	e.wants("put", e.request(owner, http.MethodPut, "/photos/k", []byte("x"), append(clientKey(ofObject, 1), "x-amz-meta-by", "author")...), http.StatusOK)
	if a := e.request(owner, http.MethodGet, "/photos?list-type=2&metadata=true", nil); !strings.Contains(a.body, "-Algorithm>AES256<") || strings.Contains(a.body, "author") {
		t.Errorf("%s: %s", a.Status, a.body)
	}
}
