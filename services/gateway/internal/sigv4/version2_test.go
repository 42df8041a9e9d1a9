package sigv4

import (
	"errors"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
)

// The examples of "Signing and authenticating REST requests" in S3's documentation.
const (
	version2Key    = "AKIAIOSFODNN7EXAMPLE"
	version2Secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
)

func version2Verifier(now time.Time) *Verifier {
	v := newVerifier(now, map[string]string{version2Key: version2Secret})
	v.Version2 = true
	return v
}

func TestPublishedVersion2Examples(t *testing.T) {
	for _, tc := range []struct {
		name, method, bucket, target, signature, date string
		headers                                       Headers
	}{
		{"get", "GET", "johnsmith", "/photos/puppy.jpg", "bWq2s1WEIj+Ydj0vQ697zp+IXMU=", "Tue, 27 Mar 2007 19:36:42 +0000", nil},
		{"put", "PUT", "johnsmith", "/photos/puppy.jpg", "MyyxeRY7whkBe+bq8fHCL/2kKUg=", "Tue, 27 Mar 2007 21:15:45 +0000",
			Headers{{"Content-Type", "image/jpeg"}, {"Content-Length", "94328"}}},
		{"list", "GET", "johnsmith", "/?prefix=photos&max-keys=50&marker=puppy", "htDYFYduRNen8P9ZfE/s9SuKy0U=", "Tue, 27 Mar 2007 19:42:41 +0000", nil},
		{"acl", "GET", "johnsmith", "/?acl", "c2WLPFtWHVgbEmeEG93a4cG37dM=", "Tue, 27 Mar 2007 19:44:46 +0000", nil},
		{"upload", "PUT", "static.johnsmith.net", "/db-backup.dat.gz", "ilyl83RwaSoYIEdixDQcA4OnAnc=", "Tue, 27 Mar 2007 21:06:08 +0000", Headers{
			{"x-amz-acl", "public-read"}, {"content-type", "application/x-download"}, {"Content-MD5", "4gJE4saaMU4BqNR0kLY+lw=="},
			{"X-Amz-Meta-ReviewedBy", "joe@johnsmith.net"}, {"X-Amz-Meta-ReviewedBy", "jane@johnsmith.net"},
			{"X-Amz-Meta-FileChecksum", "0x02661779"}, {"X-Amz-Meta-ChecksumAlgorithm", "crc32"},
			{"Content-Disposition", "attachment; filename=database.dat"}, {"Content-Encoding", "gzip"}}},
		{"list buckets", "GET", "", "/", "qGdzdERIC03wnaRNKh6OqZehG9s=", "Wed, 28 Mar 2007 01:29:59 +0000", nil},
		{"other letters", "GET", "", "/dictionary/fran%C3%A7ais/pr%c3%a9f%c3%a8re", "DNEZGsoieTZ92F3bUfSPQcbGmlM=", "Wed, 28 Mar 2007 01:49:49 +0000", nil},
	} {
		when, err := time.Parse(time.RFC1123Z, tc.date)
		if err != nil {
			t.Fatal(err)
		}
		r := &Request{Method: tc.method, Host: "ignored", HostBucket: tc.bucket, Headers: append(tc.headers,
			Header{"Date", tc.date}, Header{"Authorization", "AWS " + version2Key + ":" + tc.signature})}
		r.RawPath, r.RawQuery, _ = strings.Cut(tc.target, "?")
		id, err := version2Verifier(when).Verify(r)
		if err != nil || id.KeyID != version2Key || id.Presigned || id.QuerySigned || id.Payload != PayloadUnsigned {
			t.Errorf("%s: %+v, %v", tc.name, id, err)
		}
	}
}

// version2Link returns a presigned URL as the AWS SDK for Python builds it.
func version2Link(t *testing.T, method, path string, query url.Values, ends time.Time) *Request {
	t.Helper()
	r := &Request{Method: method, RawPath: path, Host: testHost}
	query.Set("AWSAccessKeyId", version2Key)
	query.Set("Expires", strconv.FormatInt(ends.Unix(), 10))
	query.Set("Signature", "?")
	r.RawQuery = query.Encode()
	_, err := version2Verifier(testTime).Verify(r)
	var refused *Refusal
	if !errors.As(err, &refused) {
		t.Fatalf("an empty signature: %v", err)
	}

	toSign, _ := refused.Elements.Get("StringToSign")
	query.Set("Signature", version2Sign(version2Secret, toSign))
	r.RawQuery = query.Encode()
	return r
}

func TestVersion2PresignedURLs(t *testing.T) {
	v := version2Verifier(testTime)
	later := testTime.Add(time.Hour)
	link := func() *Request {
		return version2Link(t, "PUT", "/bucket/a%20b", url.Values{"x-amz-meta-a": {"1"}, "content-type": {"text/x"},
			"response-content-type": {"a/b c"}, "partNumber": {"3"}}, later)
	}

	for name, change := range map[string]func(r *Request){
		"as it is":                 func(*Request) {},
		"another host":             func(r *Request) { r.Host = "elsewhere" },
		"the headers as well":      func(r *Request) { r.Headers = Headers{{"X-Amz-Meta-A", "1"}, {"Content-Type", "text/x"}} },
		"a CDN on the way":         func(r *Request) { r.Headers = Headers{{"X-Amz-Cf-Id", "abc"}, {"X-Amzn-Trace-Id", "r"}} },
		"a parameter of no weight": func(r *Request) { r.RawQuery += "&utm_source=mail" },
		"another spelling":         func(r *Request) { r.RawPath = "/bucket/%61%20b" },
	} {
		r := link()
		change(r)
		if id, err := v.Verify(r); err != nil || !id.Presigned || !id.QuerySigned {
			t.Errorf("%s: %+v, %v", name, id, err)
		}
	}

	for name, change := range map[string]func(r *Request){
		"method":                 func(r *Request) { r.Method = "GET" },
		"path":                   func(r *Request) { r.RawPath += "c" },
		"bucket of the host":     func(r *Request) { r.HostBucket = "other" },
		"metadata added":         func(r *Request) { r.Headers = Headers{{"X-Amz-Meta-B", "1"}} },
		"metadata in the query":  func(r *Request) { r.RawQuery += "&x-amz-meta-b=1" },
		"metadata changed":       func(r *Request) { r.Headers = Headers{{"X-Amz-Meta-A", "2"}} },
		"another type":           func(r *Request) { r.Headers = Headers{{"Content-Type", "text/html"}} },
		"sub-resource added":     func(r *Request) { r.RawQuery += "&acl" },
		"newer sub-resource":     func(r *Request) { r.RawQuery += "&retention" },
		"answer's type changed":  func(r *Request) { r.RawQuery = strings.Replace(r.RawQuery, "a%2Fb", "a%2Fc", 1) },
		"part changed":           func(r *Request) { r.RawQuery = strings.Replace(r.RawQuery, "partNumber=3", "partNumber=4", 1) },
		"an hour more":           func(r *Request) { r.RawQuery = strings.Replace(r.RawQuery, "Expires=1", "Expires=2", 1) },
		"as a version 4 payload": func(r *Request) { r.Headers = Headers{{"x-amz-content-sha256", UnsignedPayload}} },
	} {
		r := link()
		change(r)
		if _, err := v.Verify(r); !errors.Is(err, ErrSignatureDoesNotMatch) || fault.KindOf(err) != fault.Denied {
			t.Errorf("%s: %v", name, err)
		}
	}

	if _, err := v.Verify(version2Link(t, "GET", "/b/k", url.Values{}, testTime)); err != nil {
		t.Errorf("in its last second: %v", err)
	}
	r := version2Link(t, "GET", "/b/k", url.Values{}, testTime)
	_, err := version2Verifier(testTime.Add(time.Second)).Verify(r)
	var refused *Refusal
	if !errors.Is(err, ErrAccessDenied) || !errors.As(err, &refused) || len(refused.Elements) != 2 {
		t.Errorf("after its end: %v", err)
	}
}

func TestVersion2Refusals(t *testing.T) {
	now := testTime.Format(time.RFC1123Z)
	header := func(auth string, more ...Header) *Request {
		return &Request{Method: "GET", RawPath: "/", Host: testHost, Headers: append(more, Header{"Authorization", auth})}
	}
	query := func(q string) *Request { return &Request{Method: "GET", RawPath: "/", RawQuery: q, Host: testHost} }

	for name, tc := range map[string]struct {
		r    *Request
		want error
	}{
		"no signature":      {header("AWS "+version2Key, Header{"Date", now}), ErrInvalidArgument},
		"no key":            {header("AWS :x", Header{"Date", now}), ErrInvalidArgument},
		"no date":           {header("AWS a:b"), ErrAccessDenied},
		"bad date":          {header("AWS a:b", Header{"Date", "now"}), ErrAccessDenied},
		"clock":             {header("AWS a:b", Header{"Date", testTime.Add(time.Hour).Format(time.RFC1123Z)}), ErrRequestTimeTooSkewed},
		"unknown key":       {header("AWS a:b", Header{"Date", now}), ErrInvalidAccessKeyID},
		"wrong signature":   {header("AWS "+version2Key+":b", Header{"Date", now}), ErrSignatureDoesNotMatch},
		"token":             {header("AWS a:b", Header{"Date", now}, Header{"x-amz-security-token", "t"}), ErrInvalidToken},
		"signed chunks":     {header("AWS a:b", Header{"Date", now}, Header{"x-amz-content-sha256", StreamingSignedPayload}), ErrInvalidRequest},
		"link: no end":      {query("AWSAccessKeyId=a&Signature=b"), ErrAccessDenied},
		"link: no key":      {query("Expires=1&Signature=b"), ErrAccessDenied},
		"link: key twice":   {query("AWSAccessKeyId=a&AWSAccessKeyId=a&Signature=b&Expires=9999999999"), ErrAccessDenied},
		"link: a date":      {query("AWSAccessKeyId=a&Signature=b&Expires=tomorrow"), ErrAccessDenied},
		"link: unknown key": {query("AWSAccessKeyId=a&Signature=b&Expires=9999999999"), ErrInvalidAccessKeyID},
	} {
		v := version2Verifier(testTime)
		if id, err := v.Verify(tc.r); !errors.Is(err, tc.want) || id != nil {
			t.Errorf("%s: got %v, want %v", name, err, tc.want)
		}
		v.Version2 = false
		if errors.Is(tc.want, ErrSignatureDoesNotMatch) {
			if _, err := v.Verify(tc.r); !errors.Is(err, ErrInvalidRequest) {
				t.Errorf("%s, switched off: %v", name, err)
			}
		}
	}
}
