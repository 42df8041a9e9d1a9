package s3_test

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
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

// clientKey returns the SSE-C headers with the given prefix, for a key that repeats the byte b 32
// times.
func clientKey(prefix string, b byte) []string {
	raw := bytes.Repeat([]byte{b}, 32)
	sum := md5.Sum(raw)
	return []string{prefix + "algorithm", "AES256", prefix + "key", base64.StdEncoding.EncodeToString(raw), prefix + "key-MD5", base64.StdEncoding.EncodeToString(sum[:])}
}

const (
	ofObject = "x-amz-server-side-encryption-customer-"
	ofSource = "x-amz-copy-source-server-side-encryption-customer-"
)

// with returns the given headers with some values replaced. An empty value removes the header.
func with(headers []string, changes ...string) (out []string) {
	for i := 0; i < len(headers); i += 2 {
		value := headers[i+1]
		for j := 0; j < len(changes); j += 2 {
			if changes[j] == headers[i] {
				value = changes[j+1]
			}
		}
		if value != "" {
			out = append(out, headers[i], value)
		}
	}
	return out
}

// A signature mismatch reports the canonical request, but without SSE-C keys, because clients log
// errors.
func TestErrorsHideClientKeys(t *testing.T) {
	e := start(t, setup{behindTLS: true})
	wrong := owner
	key := append(clientKey(ofObject, 'k'), clientKey(ofSource, 's')...)
	wrong.Secret = "guess"
	link := sigv4.Request{Method: "GET", RawPath: "/photos/k", RawQuery: url.Values{ofObject + "key": {key[3]}}.Encode(), Host: e.addr}
	sigv4.Signer{KeyID: wrong.ID, Secret: wrong.Secret, Region: "us-east-1", Service: "s3"}.Presign(&link, time.Minute, time.Now())

	for name, a := range map[string]*answer{
		"signed": e.request(wrong, "GET", "/photos/k", nil, key...),
		"a link": e.send(require.Value(http.NewRequest(http.MethodGet, "http://"+e.addr+link.RawPath+"?"+link.RawQuery, nil))(t)),
	} {
		a.want(t, name, 403, "SignatureDoesNotMatch")
		for _, secret := range []string{key[3][:20], key[9][:20], fmt.Sprintf("% x", key[3][:20]), fmt.Sprintf("% x", key[9][:20])} {
			if !strings.Contains(a.body, "<CanonicalRequest>") || strings.Contains(a.body, secret) {
				t.Errorf("%s shows %s in %s", name, secret, a.body)
			}
		}
	}
}

// The expected responses to wrong SSE-C keys are those of AWS.
func TestClientKeysThatAreWrong(t *testing.T) {
	e := start(t, setup{behindTLS: true})
	key := clientKey(ofObject, 'k')
	for _, c := range []struct {
		headers          []string
		code, says, argu string
	}{
		{with(key, ofObject+"key-MD5", "AAAAAAAAAAAAAAAAAAAAAA=="), "InvalidArgument", "The calculated MD5 hash of the key did not match the hash that was provided.", ""},
		{append(key[:6:6], "x-amz-server-side-encryption", "AES256"), "InvalidArgument", "Server Side Encryption with Customer provided key is incompatible with the encryption method specified", "AES256"},
		{with(key, ofObject+"algorithm", ""), "InvalidArgument", "must provide a valid encryption algorithm.", ""},
		{with(key, ofObject+"algorithm", "KMS"), "InvalidEncryptionAlgorithmError", "The Encryption request you specified is not valid. Supported value: AES256.", "KMS"},
		{with(key, ofObject+"key", ""), "InvalidArgument", "must provide an appropriate secret key.", ""},
		{with(key, ofObject+"key", "c2hvcnQ="), "InvalidArgument", "The secret key was invalid for the specified algorithm.", ""},
		{with(key, ofObject+"key", "no base64"), "InvalidArgument", "The secret key was invalid for the specified algorithm.", ""},
		{with(key, ofObject+"key-MD5", ""), "InvalidArgument", "must provide the client calculated MD5 of the secret key.", ""},
	} {
		a := e.request(owner, "PUT", "/photos/refused", []byte("x"), c.headers...)
		a.want(t, c.says, 400, c.code)
		if !strings.Contains(a.body, c.says) || !strings.Contains(a.body, "<ArgumentName>x-amz-server-side-encryption</ArgumentName>") ||
			strings.Contains(a.body, "<ArgumentValue>") != (c.argu != "") || !strings.Contains(a.body, c.argu) {
			t.Errorf("%s: %s", c.says, a.body)
		}
	}
	e.wantAbsent("refused")

	e.request(owner, "PUT", "/photos/hidden", []byte("secret"), key...)
	put(t, e.client(owner), "plain", "v")
	for _, c := range []struct {
		path, code, says string
		status           int
		headers          []string
	}{
		{"/photos/hidden", "InvalidRequest", "The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the object.", 400, nil},
		{"/photos/hidden", "AccessDenied", "Requests specifying Server Side Encryption with Customer provided keys must provide the correct secret key.", 403, clientKey(ofObject, 'x')},
		{"/photos/plain", "InvalidRequest", "The encryption parameters are not applicable to this object.", 400, key},
	} {
		a := e.request(owner, "GET", c.path, nil, c.headers...)
		a.want(t, c.path, c.status, c.code)
		if !strings.Contains(a.body, c.says) {
			t.Errorf("%s: %s", c.path, a.body)
		}
		if a := e.request(owner, "HEAD", c.path, nil, c.headers...); a.StatusCode != c.status || a.body != "" {
			t.Errorf("HEAD %s: %d %q", c.path, a.StatusCode, a.body)
		}
		e.request(owner, "GET", c.path+"?attributes", nil, append([]string{"x-amz-object-attributes", "ETag"}, c.headers...)...).want(t, "attributes", c.status, c.code)
	}
}

// Behind a proxy, SSE-C is allowed only if the operator has declared that the proxy uses TLS. A
// request header can mark a request as insecure, but never as secure.
func TestClientKeysNeedTLS(t *testing.T) {
	key := clientKey(ofObject, 'k')
	for _, c := range []struct {
		behind bool
		proto  string
		status int
	}{{false, "", 400}, {false, "https", 400}, {true, "", 200}, {true, "https", 200}, {true, "http", 400}} {
		e := start(t, setup{behindTLS: c.behind})
		a := e.request(owner, "PUT", "/photos/k", []byte("x"), with(append(key[:6:6], "X-Forwarded-Proto", c.proto))...)
		if a.StatusCode != c.status || c.status == 400 && !strings.Contains(a.body, "must be made over a secure connection") {
			t.Errorf("got %d %s, want %+v", a.StatusCode, a.body, c)
		}
		e.stop()
	}
}

func TestObjectsWithClientKeys(t *testing.T) {
	e := start(t, setup{behindTLS: true, disksEncrypted: true})
	key, other := clientKey(ofObject, 'k'), clientKey(ofObject, 'o')
	told := func(what string, a *answer, want bool) {
		t.Helper()
		h := a.Header
		if a.StatusCode/100 != 2 || (h.Get(ofObject+"algorithm") == "AES256" && h.Get(ofObject+"key-MD5") != "") != want || (h.Get("x-amz-server-side-encryption") == "AES256") == want {
			t.Errorf("%s: %d %v %s", what, a.StatusCode, h, a.body)
		}
	}
	told("put", e.request(owner, "PUT", "/photos/k", []byte("0123456789"), key...), true)
	a := e.request(owner, "GET", "/photos/k", nil, append(key[:6:6], "Range", "bytes=2-4", "x-amz-checksum-mode", "ENABLED")...)
	told("get", a, true)
	if a.body != "234" || a.Header.Get("Content-Range") != "bytes 2-4/10" {
		t.Errorf("got %v %s; want bytes 2-4/10", a.Header, a.body)
	}
	a = e.request(owner, "HEAD", "/photos/k", nil, append(key[:6:6], "x-amz-checksum-mode", "ENABLED")...)
	told("head", a, true)
	if a.Header.Get("x-amz-checksum-crc64nvme") == "" || a.Header.Get("Content-Length") != "10" {
		t.Errorf("got %v, want a CRC64NVME checksum and length 10", a.Header)
	}
	from := []string{"x-amz-copy-source", "/photos/k"}
	told("copy to another key", e.request(owner, "PUT", "/photos/other", nil, append(append(clientKey(ofSource, 'k'), from...), other...)...), true)
	told("copy to none", e.request(owner, "PUT", "/photos/plain", nil, append(clientKey(ofSource, 'k'), from...)...), false)
	e.request(owner, "PUT", "/photos/refused", nil, append(from[:2:2], key...)...).want(t, "copy without the source's key", 400, "InvalidRequest")
	told("the copy", e.request(owner, "GET", "/photos/other", nil, other...), true)
	if a = e.request(owner, "GET", "/photos/plain", nil); a.body != "0123456789" {
		t.Errorf("got %d %s; want 0123456789", a.StatusCode, a.body)
	}
	told("encrypting in place", e.request(owner, "PUT", "/photos/plain", nil, append(key[:6:6], "x-amz-copy-source", "photos/plain")...), true)

	// Operations that do not read the content need no SSE-C key.
	for _, what := range []string{"GET /photos/k?tagging", "GET /photos/k?acl", "GET /photos?list-type=2", "DELETE /photos/k"} {
		method, path, _ := strings.Cut(what, " ")
		if a := e.request(owner, method, path, nil); a.StatusCode/100 != 2 {
			t.Errorf("%s: %d %s", what, a.StatusCode, a.body)
		}
	}
}

func TestUploadWithClientKey(t *testing.T) {
	e := start(t, setup{behindTLS: true, disksEncrypted: true})
	c, h := e.client(owner), clientKey(ofObject, 'k')
	algorithm, key, sum := aws.String(h[1]), aws.String(h[3]), aws.String(h[5])
	at := aws.String("k")
	up, err := c.CreateMultipartUpload(t.Context(), &sdk.CreateMultipartUploadInput{Bucket: aws.String("photos"), Key: at,
		SSECustomerAlgorithm: algorithm, SSECustomerKey: key, SSECustomerKeyMD5: sum, ChecksumAlgorithm: types.ChecksumAlgorithmSha256})
	if err != nil || aws.ToString(up.SSECustomerKeyMD5) != *sum {
		t.Fatal(up, err)
	}

	part, err := c.UploadPart(t.Context(), &sdk.UploadPartInput{Bucket: aws.String("photos"), Key: at, UploadId: up.UploadId, PartNumber: aws.Int32(1),
		Body: strings.NewReader("content"), SSECustomerAlgorithm: algorithm, SSECustomerKey: key, SSECustomerKeyMD5: sum, ChecksumAlgorithm: types.ChecksumAlgorithmSha256})
	if err != nil {
		t.Fatal(err)
	}

	parts := &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: aws.Int32(1), ETag: part.ETag, ChecksumSHA256: part.ChecksumSHA256}}}
	done, err := c.CompleteMultipartUpload(t.Context(), &sdk.CompleteMultipartUploadInput{Bucket: aws.String("photos"), Key: at, UploadId: up.UploadId,
		MultipartUpload: parts, SSECustomerAlgorithm: algorithm, SSECustomerKey: key, SSECustomerKeyMD5: sum})
	if err != nil || done.ChecksumSHA256 == nil || done.ServerSideEncryption != "" {
		t.Fatalf("got %+v, %v; want a SHA-256 checksum and no server-side encryption", done, err)
	}

	got, err := c.GetObject(t.Context(), &sdk.GetObjectInput{Bucket: aws.String("photos"), Key: at, SSECustomerAlgorithm: algorithm, SSECustomerKey: key, SSECustomerKeyMD5: sum})
	if err != nil {
		t.Fatal(err)
	}
	if b, err := io.ReadAll(got.Body); string(b) != "content" || err != nil {
		t.Errorf("got %s, %v; want the uploaded content", b, err)
	}

	a := e.request(owner, http.MethodGet, "/photos/k?attributes", nil, append(h[:6:6], "x-amz-object-attributes", "ObjectParts,Checksum")...)
	if !strings.Contains(a.body, *part.ChecksumSHA256) {
		t.Errorf("attributes: %s", a.body)
	}
}

// A POST upload passes the SSE-C headers as form fields.
func TestFormWithClientKey(t *testing.T) {
	e := start(t, setup{behindTLS: true})
	key := clientKey(ofObject, 'k')
	conditions := []string{`{"bucket": "photos"}`, `{"key": "form"}`}
	for i := 0; i < len(key); i += 2 {
		conditions = append(conditions, `["starts-with", "$`+key[i]+`", ""]`)
	}

	form := append(append(fields{"key", "form"}, key...), signPolicy(owner, time.Now().Add(time.Minute), conditions...)...)
	if a := e.post("photos", form, "f", "content"); a.StatusCode != http.StatusNoContent || a.Header.Get(ofObject+"algorithm") != "AES256" {
		t.Fatalf("got %d %v %s; want status 204 with AES256", a.StatusCode, a.Header, a.body)
	}

	e.request(owner, "GET", "/photos/form", nil).want(t, "without the key", 400, "InvalidRequest")
	if a := e.request(owner, "GET", "/photos/form", nil, key...); a.body != "content" {
		t.Errorf("got %d %s; want the uploaded content", a.StatusCode, a.body)
	}
}
