package s3_test

import (
	"net/http"
	"testing"
)

// TestIgnoredACLs: uploads with public-read succeed, but stay private until the bucket stops
// ignoring ACLs.
func TestIgnoredACLs(t *testing.T) {
	e := start(t, setup{lenient: true})
	e.wants("a bucket", e.request(owner, "PUT", "/lists", nil), http.StatusOK)
	e.wants("an upload with a list", e.request(owner, "PUT", "/lists/k", []byte("x"), "x-amz-acl", "public-read"), http.StatusOK)
	e.wants("its object for everybody", e.unsigned("GET", "/lists/k", ""), http.StatusForbidden)
	e.wants("lists that count", e.request(owner, "DELETE", "/lists?publicAccessBlock", nil), http.StatusNoContent)
	e.wants("the object then", e.unsigned("GET", "/lists/k", ""), http.StatusOK)
}

// TestDefaultCORSOrigins: the operator's CORS origins apply to buckets without CORS rules.
func TestDefaultCORSOrigins(t *testing.T) {
	e := start(t, setup{lenient: true})
	ask := []string{"Origin", "https://a.test", "Access-Control-Request-Method", "PUT", "Access-Control-Request-Headers", "authorization,x-amz-date"}
	a := e.preflight("", "/photos/k", ask...)
	e.wants("a bucket without rules", a, http.StatusOK)
	if a.Header.Get("Access-Control-Allow-Origin") != "*" || a.Header.Get("Access-Control-Allow-Headers") != "authorization, x-amz-date" {
		t.Errorf("got %v, want any origin and the requested headers allowed", a.Header)
	}
	if a := e.request(owner, "GET", "/photos/none", nil, "Origin", "https://a.test"); a.Header.Get("Access-Control-Allow-Origin") != "*" {
		t.Errorf("an error that the page cannot read: %v", a.Header)
	}
	e.share("<AllowedOrigin>https://b.test</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>")
	e.wants("a bucket with rules for others", e.preflight("", "/photos/k", ask...), http.StatusForbidden)
}
