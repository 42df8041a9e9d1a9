package s3_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/checksum"
)

func digest(a checksum.Algorithm, content string) []byte {
	h := a.New()
	h.Write([]byte(content))
	return h.Sum(nil)
}

// TestEveryAlgorithmOnEveryPath: each checksum algorithm is verified, stored and reported, however
// the object is written.
func TestEveryAlgorithmOnEveryPath(t *testing.T) {
	e := start(t, setup{})
	e.request(owner, "PUT", "/photos/source", []byte("hello"))
	for _, a := range checksum.Algorithms {
		right := checksum.Encode(digest(a, "hello"))
		wrong := checksum.Encode(digest(a, "other"))
		for key, write := range map[string]func(sum string) *answer{
			"header": func(sum string) *answer {
				return e.request(owner, "PUT", "/photos/header", []byte("hello"), a.Header(), sum, "x-amz-sdk-checksum-algorithm", string(a))
			},
			"trailer": func(sum string) *answer {
				return e.request(owner, "PUT", "/photos/trailer", fmt.Appendf(nil, "5\r\nhello\r\n0\r\n%s:%s\r\n\r\n", a.Header(), sum), "x-amz-trailer", a.Header(),
					"X-Amz-Content-Sha256", "STREAMING-UNSIGNED-PAYLOAD-TRAILER", "x-amz-decoded-content-length", "5")
			},
			"form": func(sum string) *answer {
				return e.post(bucket, append(signPolicy(owner, soon, inPhotos, `{"key": "form"}`), "key", "form", a.Header(), sum), "file", "hello")
			},
		} {
			write(wrong).want(t, key+" "+string(a), http.StatusBadRequest, "BadDigest")
			write(right)
			e.wantChecksum(key, a, right)
		}

		e.request(owner, "PUT", "/photos/copy", nil, "x-amz-copy-source", "/photos/source", "x-amz-checksum-algorithm", string(a))
		e.wantChecksum("copy", a, right)
		e.checkMultipart(a)
	}
}

func (e *edge) wantChecksum(key string, a checksum.Algorithm, want string) {
	e.t.Helper()
	head := e.request(owner, "HEAD", "/photos/"+key, nil, "x-amz-checksum-mode", "ENABLED").Header.Get(a.Header())
	attributes := e.request(owner, "GET", "/photos/"+key+"?attributes", nil, "x-amz-object-attributes", "Checksum").body
	listing := e.request(owner, "GET", "/photos?prefix="+key, nil).body
	bare, _, _ := strings.Cut(want, "-")
	if head != want || !strings.Contains(attributes, el("Checksum"+string(a), bare)) || !strings.Contains(listing, el("ChecksumAlgorithm", a)) {
		e.t.Errorf("%s with %s: want %s, got %q\n%s\n%s", key, a, want, head, attributes, listing)
	}
}

// checkMultipart uploads one part and copies another.
func (e *edge) checkMultipart(a checksum.Algorithm) {
	created := e.request(owner, "POST", "/photos/parts?uploads", nil, "x-amz-checksum-algorithm", string(a))
	target := "/photos/parts?uploadId=" + strings.Join(elements(created.body, "UploadId"), "")
	part := digest(a, "hello")
	etag := e.request(owner, "PUT", target+"&partNumber=1", []byte("hello"), a.Header(), checksum.Encode(part)).Header.Get("ETag")
	e.request(owner, "PUT", target+"&partNumber=2", nil, "x-amz-copy-source", "/photos/source")

	complete := func(second []byte, whole string) *answer {
		entry := func(n int, sum []byte) string {
			return el("Part", el("PartNumber", n), el("ETag", etag), el("Checksum"+string(a), checksum.Encode(sum)))
		}
		return e.request(owner, "POST", target, []byte(el("CompleteMultipartUpload", entry(1, part), entry(2, second))), a.Header(), whole)
	}

	whole := checksum.Encode(digest(a, string(part)+string(part))) + "-2"
	if a == checksum.CRC64NVME { // CRC64NVME is never composite
		whole = checksum.Encode(digest(a, "hellohello"))
	}

	complete(digest(a, "other"), whole).want(e.t, "a wrong part with "+string(a), http.StatusBadRequest, "InvalidPart")
	complete(part, checksum.Encode(part)).want(e.t, "a wrong whole with "+string(a), http.StatusBadRequest, "BadDigest")
	complete(part, whole)
	e.wantChecksum("parts", a, whole)
}

// An SDK adds a checksum to each part of an upload that names no algorithm, and the application
// repeats it in the completion. The object still gets S3's default checksum.
func TestCompletionRepeatsTheChecksumsOfParts(t *testing.T) {
	e := start(t, setup{})
	for _, a := range checksum.Algorithms {
		created := e.request(owner, "POST", "/photos/parts?uploads", nil)
		target := "/photos/parts?uploadId=" + strings.Join(elements(created.body, "UploadId"), "")
		part := e.request(owner, "PUT", target+"&partNumber=1", []byte("hello"), a.Header(), checksum.Encode(digest(a, "hello")))
		complete := func(sum string) *answer {
			entry := el("Part", el("PartNumber", 1), el("ETag", part.Header.Get("ETag")), el("Checksum"+string(a), sum))
			return e.request(owner, "POST", target, []byte(el("CompleteMultipartUpload", entry)))
		}

		complete(checksum.Encode(digest(a, "other"))).want(t, "a wrong "+string(a), http.StatusBadRequest, "InvalidPart")
		if got := complete(part.Header.Get(a.Header())); got.StatusCode != http.StatusOK || strings.Contains(got.body, "<Error>") {
			t.Errorf("completion with the returned %s: got %d %s, want success", a, got.StatusCode, got.body)
		}
		e.wantChecksum("parts", checksum.CRC64NVME, checksum.Encode(digest(checksum.CRC64NVME, "hello")))
	}
}
