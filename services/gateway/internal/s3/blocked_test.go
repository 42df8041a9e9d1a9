package s3_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

// TestBlockedEncryptionTypes checks that a bucket that blocks SSE-C refuses SSE-C on every write
// path, and still serves its existing objects.
func TestBlockedEncryptionTypes(t *testing.T) {
	e := start(t, setup{behindTLS: true})
	key := clientKey(ofObject, 'k')
	block := func(types ...string) *answer {
		list := "<EncryptionType>" + strings.Join(types, "</EncryptionType><EncryptionType>") + "</EncryptionType>"
		return e.request(owner, "PUT", "/photos?encryption", []byte(el("ServerSideEncryptionConfiguration", el("Rule", el("BlockedEncryptionTypes", list)))))
	}
	e.request(owner, "PUT", "/photos/plain", []byte("v"))
	e.request(owner, "PUT", "/photos/old", []byte("secret"), key...)
	part := "/photos/k?partNumber=1&uploadId=" + elements(e.request(owner, "POST", "/photos/k?uploads", nil, key...).body, "UploadId")[0]
	copying := slices.Concat(key, []string{"x-amz-copy-source", "/photos/plain"})
	conditions := []string{inPhotos, `{"key": "k"}`}
	for pair := range slices.Chunk(key, 2) {
		conditions = append(conditions, `{"`+pair[0]+`": "`+pair[1]+`"}`)
	}

	for _, blocked := range []string{"SSE-C", "NONE"} {
		if a := block(blocked); a.StatusCode != http.StatusOK {
			t.Fatal(a.body)
		}

		for name, a := range map[string]*answer{
			"put":       e.request(owner, "PUT", "/photos/k", []byte("v"), key...),
			"copy":      e.request(owner, "PUT", "/photos/k", nil, copying...),
			"multipart": e.request(owner, "POST", "/photos/k?uploads", nil, key...),
			"part":      e.request(owner, "PUT", part, []byte("v"), key...),
			"part copy": e.request(owner, "PUT", part, nil, copying...),
			"form":      e.post(bucket, slices.Concat(signPolicy(owner, soon, conditions...), key, fields{"key", "k"}), "file", "v"),
			"archive":   e.request(owner, "PUT", "/photos/a.tar", tarred(t, "k", "v"), slices.Concat(key, []string{"x-amz-meta-snowball-auto-extract", "true"})...),
		} {
			if blocked == "SSE-C" {
				a.want(t, name, http.StatusForbidden, "AccessDenied")
			} else if a.StatusCode >= http.StatusMultipleChoices {
				t.Errorf("%s without a block: %s", name, a.body)
			}
		}

		e.request(owner, "PUT", "/photos/decrypted", nil, append(clientKey(ofSource, 'k'), "x-amz-copy-source", "/photos/old")...)
		if old, copied := e.request(owner, "GET", "/photos/old", nil, key...), e.request(owner, "GET", "/photos/decrypted", nil); old.body != "secret" || copied.body != "secret" {
			t.Errorf("with %s blocked: %s, %s", blocked, old.body, copied.body)
		}
	}
	block("SSE-C", "NONE").want(t, "both", http.StatusBadRequest, "InvalidArgument")
	block("SSE-KMS").want(t, "an unknown type", http.StatusBadRequest, "MalformedXML")
}

// TestCreateBucketAgain checks CreateBucket on an existing bucket. The request changes nothing, so
// it must fail if it asks for Object Lock or a grant that the bucket lacks.
func TestCreateBucketAgain(t *testing.T) {
	e := start(t, setup{acls: true})
	inVirginia := []byte(el("CreateBucketConfiguration", el("LocationConstraint", "us-east-1")))
	for name, value := range map[string]string{"x-amz-bucket-object-lock-enabled": "true", "x-amz-acl": "public-read"} {
		e.request(owner, "PUT", "/photos", inVirginia, name, value).want(t, name, http.StatusConflict, "BucketAlreadyOwnedByYou")
		for range 2 {
			if a := e.request(owner, "PUT", "/"+value, inVirginia, name, value); a.StatusCode != http.StatusOK {
				t.Errorf("%s on a bucket that has it: %s", name, a.body)
			}
		}
	}
}

// TestLogDelivery checks that grants to the LogDelivery group are stored for buckets, and give
// access to no client.
func TestLogDelivery(t *testing.T) {
	e := start(t, setup{acls: true})
	e.request(owner, "PUT", "/logs", nil, "x-amz-acl", "log-delivery-write")
	if got := e.request(owner, "GET", "/logs?acl", nil).body; !strings.Contains(got, groupGrant("s3/LogDelivery", "WRITE")+groupGrant("s3/LogDelivery", "READ_ACP")) {
		t.Error(got)
	}

	e.request(nobody, "PUT", "/logs/k", nil).want(t, "a write by another key", http.StatusForbidden, "AccessDenied")
	e.request(owner, "PUT", "/logs/k", nil, "x-amz-acl", "log-delivery-write").want(t, "on an object", http.StatusNotImplemented, "NotImplemented")
	logging := func(target, more string) []byte {
		return []byte(el("BucketLoggingStatus", el("LoggingEnabled", el("TargetBucket", target), more)))
	}
	for _, g := range []string{groupGrant("global/AllUsers", "READ"), grant("CanonicalUser", el("ID", "somebody"), "READ")} {
		e.request(owner, "PUT", "/photos?logging", logging("logs", el("TargetGrants", g))).want(t, g, http.StatusNotImplemented, "NotImplemented")
	}

	for _, region := range []string{"us-west-2", "eu-west-1"} {
		e.request(owner, "PUT", "/"+region, []byte(el("CreateBucketConfiguration", el("LocationConstraint", region))))
	}
	e.request(owner, "PUT", "/us-west-2?logging", logging("eu-west-1", "")).want(t, "another region", http.StatusForbidden, "CrossLocationLoggingProhibitted")
}
