package s3_test

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// writer is a function that writes an object with the given headers, and returns the first error
// response or else the last response.
type writer func(e *edge, key string, headers []string) *answer

func hashed(body []byte, headers []string) []string {
	sum := sha256.Sum256(body)
	return append([]string{"X-Amz-Content-Sha256", hex.EncodeToString(sum[:])}, headers...)
}

func writeByPut(e *edge, key string, headers []string) *answer {
	return e.request(owner, "PUT", "/photos/"+key, []byte("v"), hashed([]byte("v"), headers)...)
}

// writeByMultipart sends the headers with every request of a multipart upload. The parameter
// `replica` is the query string of a replication request, or empty.
func writeByMultipart(e *edge, key, replica string, headers []string) *answer {
	a := e.request(owner, "POST", "/photos/"+key+"?uploads"+replica, nil, headers...)
	if a.StatusCode != http.StatusOK {
		return a
	}
	target := "/photos/" + key + "?uploadId=" + elements(a.body, "UploadId")[0]
	if a = e.request(owner, "PUT", target+"&partNumber=1", []byte("v"), headers...); a.StatusCode != http.StatusOK {
		return a
	}
	parts := "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + a.Header.Get("ETag") + "</ETag></Part></CompleteMultipartUpload>"
	return e.request(owner, "POST", target, []byte(parts), headers...)
}

func writeByForm(e *edge, key string, headers []string) *answer {
	conditions := []string{`{"bucket":"photos"}`, `["starts-with","$key",""]`}
	for pair := range slices.Chunk(headers, 2) {
		conditions = append(conditions, fmt.Sprintf(`["starts-with","$%s",""]`, pair[0]))
	}
	return e.post(bucket, slices.Concat(fields{"key", key}, headers, signPolicy(owner, time.Now().Add(time.Hour), conditions...)), "f", "v")
}

// writeByArchive uploads the object in a tar archive. The parameter `outside` holds the request's
// headers, and `inside` holds the archived file's headers. The policies under test do not cover the
// object key of the archive itself.
func writeByArchive(e *edge, key string, outside, inside []string) *answer {
	h := tar.Header{Name: key, Size: 1, PAXRecords: map[string]string{}}
	for pair := range slices.Chunk(inside, 2) {
		name := "minio.metadata." + pair[0]
		if _, repeated := h.PAXRecords[name]; repeated {
			name = "minio.metadata." + strings.ToUpper(pair[0])
		}
		h.PAXRecords[name] = pair[1]
	}

	var b bytes.Buffer
	w := tar.NewWriter(&b)
	if err := w.WriteHeader(&h); err != nil {
		e.t.Fatal(err)
	}

	require.Value(w.Write([]byte("v")))(e.t)
	if err := w.Close(); err != nil {
		e.t.Fatal(err)
	}
	return e.request(owner, "PUT", "/photos/archive.tar", b.Bytes(), hashed(b.Bytes(), append([]string{unpack, "true"}, outside...))...)
}

var writers = map[string]writer{
	"PUT": writeByPut,
	"presigned URL": func(e *edge, key string, headers []string) *answer {
		query := url.Values{}
		for pair := range slices.Chunk(headers, 2) {
			query.Add(pair[0], pair[1])
		}
		return e.link("PUT", key, query, "v", "Content-MD5", "njZp0ZtnW9VwWP1GZCBdKg==")
	},
	"copy": func(e *edge, key string, headers []string) *answer {
		return e.request(owner, "PUT", "/photos/"+key, nil, slices.Concat(headers, []string{"X-Amz-Copy-Source", "photos/source", "X-Amz-Tagging-Directive", "REPLACE"})...)
	},
	"multipart":    func(e *edge, key string, headers []string) *answer { return writeByMultipart(e, key, "", headers) },
	"form":         writeByForm,
	"archive":      func(e *edge, key string, headers []string) *answer { return writeByArchive(e, key, headers, nil) },
	"archive file": func(e *edge, key string, headers []string) *answer { return writeByArchive(e, key, nil, headers) },
	"archive and file": func(e *edge, key string, headers []string) *answer {
		first := min(2, len(headers))
		return writeByArchive(e, key, headers[:first], headers[first:])
	},
	"replica": func(e *edge, key string, headers []string) *answer {
		return writeByPut(e, key+"?versionId="+uuidA, replicaOf(1, headers...))
	},
	"multipart replica": func(e *edge, key string, headers []string) *answer {
		return writeByMultipart(e, key, "&versionId="+uuidA, replicaOf(1, headers...))
	},
}

// conditionCase describes a header that has a policy condition key, and a way to observe the
// header's effect.
type conditionCase struct {
	key, header string
	// The field `value` is a header value that has the effect, and `other` is a value without the
	// effect. The values in `spellings` may or may not have the effect.
	value, other string
	spellings    []string
	with         []string // additional headers that the effective value needs
	// effect reports whether a stored object shows the header's effect. The function is nil if the
	// header makes every write fail.
	effect func(e *edge, key string) bool
}

func hasHeader(name, value string) func(*edge, string) bool {
	return func(e *edge, key string) bool {
		return e.request(owner, "HEAD", "/photos/"+key, nil).Header.Get(name) == value
	}
}

func isPublic(e *edge, key string) bool {
	return e.unsigned("HEAD", "/photos/"+key, "").StatusCode == http.StatusOK
}

func conditionCases() []conditionCase {
	const (
		allUsers = "uri=http://acs.amazonaws.com/groups/global/AllUsers"
		mode     = "x-amz-object-lock-mode"
		until    = "x-amz-object-lock-retain-until-date"
		hold     = "x-amz-object-lock-legal-hold"
		class    = "x-amz-storage-class"
		redirect = "x-amz-website-redirect-location"
		sse      = "x-amz-server-side-encryption"
	)
	return []conditionCase{
		{key: "if-none-match", header: "if-none-match", value: "*", other: " ", spellings: []string{`"*"`, "*,"}},
		{key: "if-match", header: "if-match", value: `"0123"`, other: `""`, spellings: []string{"0123", `"`, "*"}},
		{key: sse, header: sse, value: "AES256", spellings: []string{"aes256"}}, // the store has no encryption keys
		{key: sse + "-aws-kms-key-id", header: sse + "-aws-kms-key-id", value: "payroll", spellings: []string{"alias/payroll"}},
		{key: ofObject + "algorithm", header: ofObject + "algorithm", value: "AES256", spellings: []string{"aes256"}, with: clientKey(ofObject, 1)[2:],
			effect: func(e *edge, key string) bool {
				return e.request(owner, "HEAD", "/photos/"+key, nil).StatusCode == http.StatusBadRequest
			}},
		{key: class, header: class, value: "STANDARD_IA", other: "STANDARD", spellings: []string{"standard_ia"}, effect: hasHeader(class, "STANDARD_IA")},
		{key: redirect, header: redirect, value: "/a", other: "/b", spellings: []string{"/%61"}, effect: hasHeader(redirect, "/a")},
		{key: "x-amz-acl", header: "x-amz-acl", value: "public-read", other: "private", spellings: []string{"Public-Read", "public-read-write"}, effect: isPublic},
		{key: "x-amz-grant-read", header: "x-amz-grant-read", value: allUsers, other: "id=cluster",
			spellings: []string{`URI="` + allUsers[4:] + `"`, "id=cluster, " + allUsers}, effect: isPublic},
		{key: "RequestObjectTag/a", header: "x-amz-tagging", value: "a=b", other: "a=c", spellings: []string{"%61=%62", "&a=b&", "A=b"},
			effect: func(e *edge, key string) bool {
				return strings.Contains(e.request(owner, "GET", "/photos/"+key+"?tagging", nil).body, "<Key>a</Key><Value>b</Value>")
			}},
		{key: "object-lock-legal-hold", header: hold, value: "ON", other: "OFF", spellings: []string{"on"}, effect: hasHeader(hold, "ON")},
		{key: "object-lock-mode", header: mode, value: "COMPLIANCE", other: "GOVERNANCE", spellings: []string{"compliance"},
			with: []string{until, "2090-01-01T00:00:00Z"}, effect: hasHeader(mode, "COMPLIANCE")},
		{key: "object-lock-retain-until-date", header: until, value: "2090-01-01T00:00:00Z", other: "2080-01-01T00:00:00Z",
			spellings: []string{"2090-01-01T01:00:00+01:00", "2090-01-01T00:00:00.0001Z"}, with: []string{mode, "GOVERNANCE"}, effect: hasHeader(until, "2090-01-01T00:00:00.000Z")},
	}
}

// variants returns requests with the header absent, empty, repeated and differently spelled. The
// first request has the header once, in its usual spelling.
func (c conditionCase) variants() (all [][]string) {
	h := c.header
	for _, v := range [][]string{{h, c.value}, {strings.ToUpper(h), c.value}, {h, ""}, {h, "", h, c.value}, {h, c.value, h, ""}, {h, c.other, h, c.value}, {h, c.value, h, c.other}} {
		all = append(all, append(v, c.with...))
	}
	for _, s := range c.spellings {
		all = append(all, append([]string{h, s}, c.with...))
	}
	return append(all, nil, []string{h, ""}, []string{h, c.value})
}

func conditionEdge(t *testing.T) *edge {
	cfg := storeConfig{MinPartBytes: 1, Versioning: func(object.BucketID) objects.Versioning { return objects.Enabled }}
	e := start(t, setup{store: newStore(metatest.NewRows(), blocktest.NewStore(), slog.New(slog.DiscardHandler), cfg), behindTLS: true})
	b := e.dir.buckets[bucket]
	b.Versioning, b.ObjectLock = setting.Enabled, &setting.ObjectLock{}
	e.wants("ACLs", e.request(owner, "PUT", "/photos?ownershipControls", []byte(`<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>`)), http.StatusOK)
	e.wants("source", writeByPut(e, "source", nil), http.StatusOK)
	e.wants("existing object", writeByPut(e, "in/existing", nil), http.StatusOK)
	return e
}

func (e *edge) deny(action, condition string) {
	e.t.Helper()
	e.allow(`{"Effect":"Deny","Principal":"*","Action":"` + action + `","Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/in/*"],"Condition":` + condition + `}`)
}

// TestPoliciesEvaluateEffectiveValues checks every way of writing an object: the stored object must have the
// property that a policy requires, and must lack the property that a policy forbids.
func TestPoliciesEvaluateEffectiveValues(t *testing.T) {
	for _, c := range conditionCases() {
		t.Run(c.key, func(t *testing.T) {
			operand := strings.TrimPrefix(c.value, "a=")
			required := fmt.Sprintf(`{"StringNotEquals":{"s3:%s":%q}}`, c.key, operand)
			c.check(t, required, true)
			if c.effect == nil {
				c.check(t, fmt.Sprintf(`{"Null":{"s3:%s":"true"}}`, c.key), true)
			} else {
				c.check(t, strings.Replace(required, "NotEquals", "Equals", 1), false)
			}
		})
	}
}

func (c conditionCase) check(t *testing.T, condition string, wantEffect bool) {
	e := conditionEdge(t)
	e.deny("s3:PutObject", condition)
	for way, write := range writers {
		stored := 0
		for i, headers := range c.variants() {
			key := fmt.Sprintf("in/%s-%d", strings.ReplaceAll(way, " ", "-"), i)
			if c.effect == nil {
				key = "in/existing"
			}
			a := write(e, key, headers)
			if a.StatusCode >= http.StatusMultipleChoices {
				continue
			}
			stored++
			if c.effect == nil || c.effect(e, key) != wantEffect {
				t.Errorf("%s with %q was stored despite Deny %s", way, headers, condition)
			}
		}

		// Replication requests cannot use SSE-C, and the SSE-C headers cannot be split between an
		// archive and a file in it.
		noSSEC := c.header == ofObject+"algorithm" && (strings.Contains(way, "replica") || way == "archive and file")
		if stored == 0 && c.effect != nil && !noSSEC {
			t.Errorf("%s: nothing could be stored under Deny %s", way, condition)
		}
	}
}

// TestConditionsOfArchivedFilesAreEnforced checks that each file of an archive is authorized under
// the file's object key, not the archive's, and that the file's precondition takes effect.
func TestConditionsOfArchivedFilesAreEnforced(t *testing.T) {
	e := conditionEdge(t)
	e.allow(`{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::photos/*","Condition":{"StringEquals":{"s3:x-amz-acl":"public-read"}}}`)
	e.wants("a public file in a private archive", writeByArchive(e, "in/a", nil, []string{"x-amz-acl", "public-read"}), http.StatusForbidden)
	e.wants("a new file", writeByArchive(e, "in/a", nil, []string{"If-None-Match", "*"}), http.StatusOK)
	e.wants("an existing file", writeByArchive(e, "in/a", nil, []string{"If-None-Match", "*"}), http.StatusPreconditionFailed)
	e.wants("a replica", writeByArchive(e, "in/b", nil, replicaOf(1)), http.StatusBadRequest)
	e.wants("a line break", writeByArchive(e, "in/b", nil, []string{"Content-Type", "a\r\nb: c"}), http.StatusBadRequest)
}

// TestIgnoredValuesSatisfyNoCondition sends values that the operation ignores, and values that are
// spelled differently than in the policy.
func TestIgnoredValuesSatisfyNoCondition(t *testing.T) {
	e := conditionEdge(t)
	version := e.request(owner, "HEAD", "/photos/in/existing", nil).Header.Get("X-Amz-Version-Id")
	hyphenated := strings.Join([]string{version[:8], version[8:12], version[12:16], version[16:20], version[20:]}, "-")
	request := func(method, target, body string, headers ...string) func() *answer {
		return func() *answer { return e.request(owner, method, "/photos"+target, []byte(body), headers...) }
	}
	source := []string{"x-amz-copy-source", "photos/source"}
	hash := hashed([]byte("other"), nil)
	missing := func(key string) string { return `{"Null":{"s3:` + key + `":"true"}}` }
	const unsignedPayload = `{"StringEquals":{"s3:x-amz-content-sha256":"UNSIGNED-PAYLOAD"}}`

	for _, c := range []struct {
		action, condition string
		send              func() *answer
	}{
		{"PutObject", missing("x-amz-copy-source"), func() *answer { return writeByForm(e, "in/a", source) }},
		{"PutObject", missing("x-amz-copy-source"), func() *answer { return writeByArchive(e, "in/a", nil, source) }},
		{"PutObject", missing("x-amz-metadata-directive"), request("PUT", "/in/a", "v", "x-amz-metadata-directive", "REPLACE")},
		{"PutObject", missing("x-amz-metadata-directive"), request("PUT", "/in/a", "", append(source, "x-amz-metadata-directive", "")...)},
		{"PutObject", unsignedPayload, func() *answer { return e.link("PUT", "in/a", nil, "v", hash...) }},
		{"PutObject", unsignedPayload, func() *answer {
			return e.post(bucket, append(fields{"key", "in/a"}, signPolicy(owner, time.Now().Add(time.Hour), `{"bucket":"photos"}`, `{"key":"in/a"}`)...), "f", "v", hash...)
		}},
		{"PutObject", `{"StringEquals":{"s3:x-amz-acl":"public-read"}}`,
			request("PUT", "/in/a", "v", "x-amz-acl", "", "x-amz-grant-read", "uri=http://acs.amazonaws.com/groups/global/AllUsers")},
		{"PutObject", `{"Null":{"aws:Referer":"true"}}`, request("PUT", "/in/a", "v", "Referer", "")},
		{"PutObject", missing("if-none-match"), request("PUT", "/in/existing?versionId="+version, "",
			replicaOf(1, "x-amz-copy-source", "photos/in/existing?versionId="+version, "x-amz-tagging-directive", "REPLACE", "If-None-Match", "*")...)},
		{"DeleteObject", missing("if-match"), request("DELETE", "/in/existing", "", "If-Match", "")},
		{"DeleteObject", missing("if-match"), request("POST", "?delete", `<Delete><Object><Key>in/existing</Key><ETag>""</ETag></Object></Delete>`)},
		{"DeleteObjectTagging", missing("RequestObjectTagKeys"), request("DELETE", "/in/existing?tagging", "", "x-amz-tagging", "a=b")},
		{"PutObjectRetention", missing("object-lock-remaining-retention-days"),
			request("PUT", "/in/existing?retention", "<Retention/>", "x-amz-object-lock-mode", "GOVERNANCE", "x-amz-object-lock-retain-until-date", "2090-01-01T00:00:00Z")},
		{"GetObjectVersion", `{"StringEquals":{"s3:VersionId":"` + version + `"}}`, request("GET", "/in/existing?versionId="+hyphenated, "")},
		{"ListBucket", missing("max-keys"), request("GET", "?max-keys=", "")},
		{"ListBucket", `{"StringEquals":{"s3:max-keys":"7"}}`, request("GET", "?max-keys=007", "")},
	} {
		e.deny("s3:"+c.action, c.condition)
		if a := c.send(); !a.refused() {
			t.Errorf("Deny %s %s: %s %s", c.action, c.condition, a.Status, a.body)
		}
	}
}
