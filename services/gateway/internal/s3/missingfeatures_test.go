package s3_test

import (
	"net/http"
	"strings"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
)

func TestObjectsHaveNoAnnotations(t *testing.T) {
	e, version := startWithHistory(t, "enable a")
	out := require.Value(e.client(owner).ListObjectAnnotations(ctx, &sdk.ListObjectAnnotationsInput{Bucket: new("photos"), Key: new("a")}))(t)
	if len(out.Annotations) > 0 || *out.AnnotationCount != 0 || *out.ObjectVersionId != version {
		t.Errorf("got %+v, want no annotations on the version %s", out, version)
	}

	e.wants("a missing object", e.request(owner, "GET", "/photos/b?annotation", nil), http.StatusNotFound)
	e.wants("one annotation", e.request(owner, "GET", "/photos/a?annotation&annotationName=n", nil), http.StatusNotFound)
	e.wants("an anonymous request", e.unsigned("GET", "/photos/a?annotation", ""), http.StatusForbidden)
}

func TestExtensionsOfMinIOAreRefusedByName(t *testing.T) {
	e, _ := startWithHistory(t, "a.zip")
	rule := func(action string) string {
		return "<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status>" + action + "</Rule></LifecycleConfiguration>"
	}
	versioning := func(option string) string {
		return "<VersioningConfiguration><Status>Enabled</Status>" + option + "</VersioningConfiguration>"
	}

	for _, c := range []struct{ method, target, body, name string }{
		{"GET", "?list-type=2&prefix=a.zip%2F", "", "x-minio-extract"},
		{"GET", "/a.zip/file", "", "x-minio-extract"},
		{"GET", "/a.zip?lambdaArn=redact", "", "lambdaArn"},
		{"PUT", "?lifecycle", rule("<Expiration><Days>1</Days><ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration>"), "ExpiredObjectAllVersions"},
		{"PUT", "?lifecycle", rule("<DelMarkerExpiration><Days>1</Days></DelMarkerExpiration>"), "DelMarkerExpiration"},
		{"PUT", "?versioning", versioning("<ExcludeFolders>true</ExcludeFolders>"), "ExcludeFolders"},
		{"PUT", "?versioning", versioning("<ExcludedPrefixes><Prefix>tmp/</Prefix></ExcludedPrefixes>"), "ExcludedPrefixes"},
	} {
		a := e.request(owner, c.method, "/photos"+c.target, []byte(c.body), "X-Minio-Extract", "true")
		if a.StatusCode != http.StatusNotImplemented || !strings.Contains(a.body, c.name) {
			t.Errorf("%s %s: got %s %s, want 501 and %s", c.method, c.target, a.Status, a.body, c.name)
		}
	}
	e.wants("the archive itself", e.request(owner, "GET", "/photos/a.zip", nil, "X-Minio-Extract", "true"), http.StatusOK)
}

func TestAnnotationsRespectObjectACLs(t *testing.T) {
	e := start(t, setup{})
	e.wants("a bucket", e.request(owner, "PUT", "/lists", nil, "X-Amz-Object-Ownership", "ObjectWriter"), http.StatusOK)
	for acl, want := range map[string]int{"private": http.StatusForbidden, "public-read": http.StatusOK} {
		e.wants("an upload", e.request(owner, "PUT", "/lists/k", []byte("x"), "X-Amz-Acl", acl), http.StatusOK)
		e.wants(acl, e.unsigned("GET", "/lists/k?annotation", ""), want)
	}
}
