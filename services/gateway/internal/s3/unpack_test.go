package s3_test

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"
)

// tarred builds a tar archive from alternating names and contents.
func tarred(t *testing.T, files ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for i := 0; i < len(files); i += 2 {
		h := tar.Header{Name: files[i], Typeflag: tar.TypeReg, Size: int64(len(files[i+1])), Mode: 0o600}
		if strings.HasSuffix(h.Name, "/") {
			h.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(files[i+1])); err != nil {
			t.Fatal(err)
		}
	}

	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

const unpack = "X-Amz-Meta-Snowball-Auto-Extract"

// TestUnpack checks that an upload with extraction stores the files of an archive, and not the
// archive itself.
func TestUnpack(t *testing.T) {
	e := start(t, setup{})
	large := strings.Repeat("x", 100<<10)
	files := tarred(t, "a.html", "first", "d/", "", "a.html", "second", "d/large", large)
	if a := e.request(owner, "PUT", "/photos/snowball.tar", files, unpack, "true", "X-Amz-Meta-Minio-Snowball-Prefix", "/in/", "X-Amz-Meta-Of", "all"); a.StatusCode != http.StatusOK || a.Header.Get("ETag") == "" {
		t.Fatalf("%s: %s", a.Status, a.body)
	}

	for key, want := range map[string]string{"in/a.html": "second", "in/d/": "", "in/d/large": large} {
		a := e.request(owner, "GET", "/photos/"+key, nil)
		if a.StatusCode != http.StatusOK || a.body != want || a.Header.Get("X-Amz-Meta-Of") != "all" || a.Header.Get(unpack) != "" {
			t.Errorf("%s: %s, %d bytes, %v", key, a.Status, len(a.body), a.Header)
		}
	}

	if kind := e.request(owner, "HEAD", "/photos/in/a.html", nil).Header.Get("Content-Type"); !strings.HasPrefix(kind, "text/html") {
		t.Errorf("a page is %q", kind)
	}
	if a := e.request(owner, "HEAD", "/photos/snowball.tar", nil); a.StatusCode != http.StatusNotFound {
		t.Errorf("the archive: %s", a.Status)
	}
	if a := e.request(owner, "PUT", "/photos/x.tar", tarred(t, "e/", "", "e/f", "x"), unpack, "true", "X-Amz-Meta-Minio-Snowball-Ignore-Dirs", "true"); a.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", a.Status, a.body)
	}
	if a := e.request(owner, "HEAD", "/photos/e/", nil); a.StatusCode != http.StatusNotFound {
		t.Errorf("a folder that is to be left out: %s", a.Status)
	}

	if a := e.request(owner, "POST", "/photos/x.tar?uploads", nil, unpack, "true"); a.StatusCode != http.StatusNotImplemented {
		t.Errorf("an archive in parts: %s", a.Status)
	}
	if a := e.request(owner, "PUT", "/photos/x.tar", []byte("no tar"), unpack, "true"); a.StatusCode != http.StatusBadRequest {
		t.Errorf("no archive: %s", a.Status)
	}
}

// TestUnpackIsAuthorized: each file of an archive is authorized like a separate PUT.
func TestUnpackIsAuthorized(t *testing.T) {
	e := start(t, setup{})
	if a := e.request(owner, "PUT", "/photos?policy", []byte(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::photos/closed/*"},
		{"Effect":"Deny","Principal":"*","Action":"s3:PutObjectTagging","Resource":"arn:aws:s3:::photos/plain/*"}]}`)); a.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s: %s", a.Status, a.body)
	}

	files := tarred(t, "closed/a", "x", "open", "x")
	if a := e.request(owner, "PUT", "/photos/x.tar", files, unpack, "true"); a.StatusCode != http.StatusForbidden {
		t.Errorf("a file that may not be written: %s", a.Status)
	}
	if a := e.request(owner, "PUT", "/photos/x.tar", tarred(t, "plain/a", "x"), unpack, "true", "X-Amz-Tagging", "a=b"); a.StatusCode != http.StatusForbidden {
		t.Errorf("a file that may have no tags: %s", a.Status)
	}
	if a := e.request(owner, "PUT", "/photos/x.tar", files, unpack, "true", "X-Amz-Meta-Minio-Snowball-Ignore-Errors", "true"); a.StatusCode != http.StatusOK {
		t.Errorf("what cannot be stored is to be left out: %s", a.Status)
	}

	for key, want := range map[string]int{"closed/a": http.StatusNotFound, "plain/a": http.StatusNotFound, "open": http.StatusOK} {
		if a := e.request(owner, "HEAD", "/photos/"+key, nil); a.StatusCode != want {
			t.Errorf("%s: %s", key, a.Status)
		}
	}
}

// TestUnpackRefusesModifiedArchives: if an archive's signature does not match, none of its files is
// stored.
func TestUnpackRefusesModifiedArchives(t *testing.T) {
	e := start(t, setup{})
	sum := sha256.Sum256(tarred(t, "good", "x"))
	if a := e.request(owner, "PUT", "/photos/x.tar", tarred(t, "evil", "x"), unpack, "true", "X-Amz-Content-Sha256", hex.EncodeToString(sum[:])); a.StatusCode != http.StatusBadRequest {
		t.Errorf("another archive than was signed: %s", a.Status)
	}
	if a := e.request(owner, "HEAD", "/photos/evil", nil); a.StatusCode != http.StatusNotFound {
		t.Errorf("its file: %s", a.Status)
	}
}
