package s3_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// sender sends requests with a particular identity.
type sender func(method, target string, body string, header ...string) *answer

// denied applies a statement without a Principal to an access key, through each kind of policy in
// turn. Each time, the callback gets a function that sends requests with that access key.
func denied(t *testing.T, e *edge, statement string, do func(t *testing.T, send sender)) {
	t.Helper()
	const everything = `{"Effect":"Allow","Action":"s3:*","Resource":"*"}`
	document := func(statements ...string) string {
		return `{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`
	}
	signed := func(k catalog.Key, more ...string) sender {
		return func(method, target, body string, header ...string) *answer {
			return e.request(k, method, target, []byte(body), append(header, more...)...)
		}
	}

	t.Run("policy of the key", func(t *testing.T) {
		doc, err := policy.ForKey([]byte(document(everything, statement)))
		if err != nil {
			t.Fatal(err)
		}
		k := catalog.Key{ID: "GKDENIED0001", Secret: "denied", Policy: doc}
		e.dir.keys[k.ID] = &k
		do(t, signed(k))
	})

	t.Run("policy of the bucket", func(t *testing.T) {
		e.allow(strings.Replace(statement, "{", `{"Principal":"*",`, 1))
		defer e.request(owner, http.MethodDelete, "/photos?policy", nil)
		do(t, signed(owner))
	})

	t.Run("policy of a session", func(t *testing.T) {
		c, err := session.Issue(session.Grant{Parent: owner.ID, Expires: time.Now().Add(time.Hour), Policy: document(everything, statement)}, owner.Secret)
		if err != nil {
			t.Fatal(err)
		}
		do(t, signed(catalog.Key{ID: c.KeyID, Secret: c.Secret}, "X-Amz-Security-Token", c.Token))
	})
}

// refused reports whether a response denies access.
func (a *answer) refused() bool {
	return a.StatusCode == http.StatusForbidden || strings.Contains(a.body, "<Code>AccessDenied</Code>")
}

func TestDeleteObjectsAuthorizesEachKey(t *testing.T) {
	e := start(t, setup{})
	entry := func(key, more string) string {
		return "<Delete><Object><Key>" + key + "</Key>" + more + "</Object></Delete>"
	}
	const version = "<VersionId>null</VersionId>"

	for statement, ways := range map[string]map[string]bool{ // each request, and whether it is denied
		`{"Effect":"Deny","Action":"s3:DeleteObjectVersion","Resource":"arn:aws:s3:::photos/*"}`: {
			entry("kept", version): true, entry("other", ""): false,
		},
		`{"Effect":"Deny","Action":"s3:DeleteObject*","Resource":"arn:aws:s3:::photos/*","Condition":{"StringEquals":{"s3:ExistingObjectTag/keep":"yes"}}}`: {
			entry("kept", version): true, entry("kept", ""): true, entry("other", version): false,
		},
		`{"Effect":"Deny","Action":"s3:DeleteObjectVersion","Resource":"arn:aws:s3:::photos/*","Condition":{"StringEquals":{"s3:VersionId":"null"}}}`: {
			entry("kept", version): true,
		},
		`{"Effect":"Deny","Action":"s3:DeleteObject","Resource":"arn:aws:s3:::photos/*","Condition":{"Null":{"s3:if-match":"true"}}}`: {
			entry("kept", ""): true, entry("other", "<ETag>*</ETag>"): false,
		},
	} {
		denied(t, e, statement, func(t *testing.T, send sender) {
			for document, want := range ways {
				for _, key := range []string{"kept", "other"} {
					e.wants("upload", e.request(owner, http.MethodPut, "/photos/"+key, []byte("v")), http.StatusOK)
				}
				e.wants("tags", e.request(owner, http.MethodPut, "/photos/kept?tagging", []byte(`<Tagging><TagSet><Tag><Key>keep</Key><Value>yes</Value></Tag></TagSet></Tagging>`)), http.StatusOK)
				if a := send(http.MethodPost, "/photos?delete", document); a.refused() != want || a.StatusCode != http.StatusOK {
					t.Errorf("%s\n%s: %s %s, should be refused: %t", statement, document, a.Status, a.body, want)
				}
			}
		})
	}
}

// TestPrefixKeysCannotRemoveLegalHolds checks that an access key that may write under one prefix can
// set legal holds there but cannot remove them. The restriction also applies with the policy that
// earlier releases gave such keys.
func TestPrefixKeysCannotRemoveLegalHolds(t *testing.T) {
	e := start(t, setup{})
	e.wants("a lock", e.request(owner, http.MethodPut, "/photos?versioning", []byte(`<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`)), http.StatusOK)
	e.wants("a lock", e.request(owner, http.MethodPut, "/photos?object-lock", []byte(`<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>`)), http.StatusOK)
	doc, err := policy.ForKey([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Resource":"arn:aws:s3:::photos/in/*",
		"Action":["s3:AbortMultipartUpload","s3:ListMultipartUploadParts","s3:GetObject*","s3:PutObject*","s3:DeleteObject*"]}]}`))
	if err != nil {
		t.Fatal(err)
	}

	folder := catalog.Key{ID: "GKFOLDER0001", Secret: "f", Policy: doc}
	e.dir.keys[folder.ID] = &folder
	e.wants("upload", e.request(folder, http.MethodPut, "/photos/in/a", []byte("v"), "Content-MD5", "njZp0ZtnW9VwWP1GZCBdKg=="), http.StatusOK)
	for _, status := range []string{"ON", "OFF"} {
		a := e.request(folder, http.MethodPut, "/photos/in/a?legal-hold", []byte(fmt.Sprintf("<LegalHold><Status>%s</Status></LegalHold>", status)))
		if a.refused() != (status == "OFF") {
			t.Errorf("legal hold %s: %s %s", status, a.Status, a.body)
		}
	}
	if e.request(owner, http.MethodPut, "/photos/in/a?legal-hold", []byte("<LegalHold><Status>OFF</Status></LegalHold>")).refused() {
		t.Error("the owner cannot lift a legal hold")
	}
}

// variant is one of several requests with the same effect.
type variant struct {
	method, target, body string
	header               []string
}

func (w variant) String() string {
	return strings.TrimSpace(fmt.Sprint(w.method, " ", w.target, " ", w.header, " ", w.body))
}

// storing returns an upload with the given headers.
func storing(header ...string) variant { return variant{http.MethodPut, "/photos/new", "v", header} }

// copyOf returns a copy request with the given headers.
func copyOf(source string, header ...string) variant {
	return variant{http.MethodPut, "/photos/new", "", append([]string{"X-Amz-Copy-Source", source}, header...)}
}

func beginning(header ...string) variant {
	return variant{http.MethodPost, "/photos/new?uploads", "", header}
}

// TestDenyCoversEquivalentOperations denies an effect by policy, and tries to achieve that
// effect with several different requests. Requests that the policy does not cover must still
// succeed.
func TestDenyCoversEquivalentOperations(t *testing.T) {
	e := start(t, setup{disksEncrypted: true})
	for target, body := range map[string]string{
		"/photos?ownershipControls": `<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>`,
		"/photos/kept":              "v", "/photos/plain": "v", "/photos/secret/x": "v",
	} {
		e.wants(target, e.request(owner, http.MethodPut, target, []byte(body)), http.StatusOK)
	}

	e.wants("tags", e.request(owner, http.MethodPut, "/photos/kept?tagging", []byte(`<Tagging><TagSet><Tag><Key>keep</Key><Value>yes</Value></Tag></TagSet></Tagging>`)), http.StatusOK)
	const (
		public     = "public-read"
		objects    = `"Resource":"arn:aws:s3:::photos/*"`
		publicList = `<AccessControlPolicy><Owner><ID>cluster</ID></Owner><AccessControlList><Grant><Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser"><ID>cluster</ID></Grantee><Permission>FULL_CONTROL</Permission></Grant><Grant><Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group"><URI>http://acs.amazonaws.com/groups/global/AllUsers</URI></Grantee><Permission>READ</Permission></Grant></AccessControlList></AccessControlPolicy>`
		everybody  = `uri="http://acs.amazonaws.com/groups/global/AllUsers"`
		attributes = "X-Amz-Object-Attributes"
		onTagging  = "X-Amz-Tagging-Directive"
	)

	for _, c := range []struct {
		denied       string
		refused, let []variant
	}{
		{`{"Effect":"Deny","Action":"s3:PutObjectAcl",` + objects + `}`, []variant{
			storing("X-Amz-Acl", public), storing("X-Amz-Grant-Read", everybody), copyOf("photos/plain", "X-Amz-Acl", public), beginning("X-Amz-Acl", public),
			{http.MethodPut, "/photos/new?acl", publicList, nil}, {http.MethodPut, "/photos/new?acl", "", []string{"X-Amz-Acl", public}},
		}, []variant{storing(), storing("X-Amz-Acl", "private"), copyOf("photos/plain"), beginning("X-Amz-Acl", "bucket-owner-full-control")}},
		{`{"Effect":"Deny","Action":["s3:PutObject","s3:PutObjectAcl"],` + objects + `,"Condition":{"StringEquals":{"s3:x-amz-acl":"public-read"}}}`, []variant{
			storing("X-Amz-Acl", public), storing("X-Amz-Grant-Read", everybody), copyOf("photos/plain", "X-Amz-Acl", public), beginning("X-Amz-Acl", public),
			{http.MethodPut, "/photos/new?acl", publicList, nil},
		}, []variant{storing(), storing("X-Amz-Acl", "private"), copyOf("photos/plain")}},
		{`{"Effect":"Deny","Action":"s3:PutObjectTagging",` + objects + `}`, []variant{
			storing("X-Amz-Tagging", "a=b"), beginning("X-Amz-Tagging", "a=b"), copyOf("photos/kept"), copyOf("photos/plain", "X-Amz-Tagging", "a=b", onTagging, "REPLACE"),
		}, []variant{storing(), copyOf("photos/plain"), copyOf("photos/kept", onTagging, "REPLACE")}},
		{`{"Effect":"Deny","Action":"s3:GetObjectTagging",` + objects + `}`, []variant{{http.MethodGet, "/photos/kept?tagging", "", nil}, copyOf("photos/kept")},
			[]variant{copyOf("photos/plain"), copyOf("photos/kept", onTagging, "REPLACE"), {http.MethodGet, "/photos/kept", "", nil}}},
		{`{"Effect":"Deny","Action":"s3:PutObject",` + objects + `,"Condition":{"StringEquals":{"s3:RequestObjectTag/keep":"yes"}}}`, []variant{
			storing("X-Amz-Tagging", "keep=yes"), copyOf("photos/kept"),
		}, []variant{storing("X-Amz-Tagging", "keep=no"), copyOf("photos/plain"), copyOf("photos/kept", onTagging, "REPLACE")}},
		{`{"Effect":"Deny","Action":"s3:GetObjectVersion",` + objects + `}`, []variant{
			{http.MethodGet, "/photos/plain?versionId=null", "", nil}, copyOf("photos/plain?versionId=null"),
			{http.MethodGet, "/photos/plain?attributes&versionId=null", "", []string{attributes, "ETag"}},
		}, []variant{copyOf("photos/plain"), {http.MethodGet, "/photos/plain?attributes", "", []string{attributes, "ETag"}}}},
		{`{"Effect":"Deny","Action":"s3:GetObject*",` + objects + `,"Condition":{"StringEquals":{"s3:VersionId":"null"}}}`, []variant{copyOf("photos/plain?versionId=null")}, []variant{copyOf("photos/plain")}},
		{`{"Effect":"Deny","Action":"s3:GetObject",` + objects + `}`, []variant{
			{http.MethodGet, "/photos/plain?attributes", "", []string{attributes, "ETag"}}, copyOf("photos/plain"), {http.MethodDelete, "/photos/plain", "", []string{"If-Match", `"x"`}},
		}, []variant{{http.MethodGet, "/photos/plain?tagging", "", nil}}},
		{`{"Effect":"Deny","Action":"s3:PutObject",` + objects + `,"Condition":{"StringLike":{"s3:x-amz-copy-source":"photos/secret/*"}}}`, []variant{
			copyOf("photos/secret/x"), copyOf("/photos/secret/x"), copyOf("%2Fphotos%2Fs%65cret%2Fx"), copyOf("photos/secret/x?versionId=null"),
		}, []variant{copyOf("photos/plain"), storing()}},
		{`{"Effect":"Deny","Action":"s3:PutObjectLegalHold",` + objects + `}`, []variant{storing("X-Amz-Object-Lock-Legal-Hold", "ON"), beginning("X-Amz-Object-Lock-Legal-Hold", "ON")}, []variant{storing("X-Amz-Object-Lock-Legal-Hold", "OFF")}},
	} {
		denied(t, e, c.denied, func(t *testing.T, send sender) {
			for _, w := range append(c.refused, c.let...) {
				want := slices.ContainsFunc(c.refused, func(r variant) bool { return r.String() == w.String() })
				if a := send(w.method, w.target, w.body, w.header...); a.refused() != want {
					t.Errorf("%s\n%s: %s %s, should be refused: %t", c.denied, w, a.Status, a.body, want)
				}
			}
		})
	}
}

// TestMultipartUploadsSatisfyPolicyConditions: a multipart upload satisfies a policy's conditions with the
// headers of CreateMultipartUpload.
func TestMultipartUploadsSatisfyPolicyConditions(t *testing.T) {
	e := start(t, setup{disksEncrypted: true})
	const upload = `{"Effect":"Deny","Action":"s3:PutObject","Resource":"arn:aws:s3:::photos/*","Condition":`
	for condition, header := range map[string][]string{
		`{"StringNotEquals":{"s3:x-amz-server-side-encryption":"AES256"}}`:                  {"X-Amz-Server-Side-Encryption", "AES256"},
		`{"StringNotEquals":{"s3:x-amz-storage-class":"STANDARD"}}`:                         {"X-Amz-Storage-Class", "STANDARD"},
		`{"StringNotEquals":{"s3:x-amz-storage-class":"STANDARD_IA"}}`:                      {"X-Amz-Storage-Class", "STANDARD_IA"},
		`{"StringNotEquals":{"s3:x-amz-acl":"private"}}`:                                    {"X-Amz-Acl", "private"},
		`{"Null":{"s3:RequestObjectTag/project":"true"}}`:                                   {"X-Amz-Tagging", "project=a"},
		`{"Null":{"s3:if-none-match":"true"},"Bool":{"s3:ObjectCreationOperation":"true"}}`: {"If-None-Match", "*"},
	} {
		denied(t, e, upload+condition+"}", func(t *testing.T, send sender) {
			e.request(owner, http.MethodDelete, "/photos/new", nil)
			if a := send(http.MethodPut, "/photos/new", "v"); !a.refused() {
				t.Errorf("%s: an upload without: %s", condition, a.Status)
			}

			asked := header
			if header[0] == "If-None-Match" {
				asked = nil
			}

			a := send(http.MethodPost, "/photos/new?uploads", "", asked...)
			_, rest, _ := strings.Cut(a.body, "<UploadId>")
			id, _, _ := strings.Cut(rest, "<")
			part := send(http.MethodPut, "/photos/new?partNumber=1&uploadId="+id, "v")
			more := send(http.MethodPut, "/photos/new?partNumber=2&uploadId="+id, "", "X-Amz-Copy-Source", "photos/other")
			var last []string
			if asked == nil {
				last = header
			}

			done := send(http.MethodPost, "/photos/new?uploadId="+id, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+part.Header.Get("ETag")+"</ETag></Part></CompleteMultipartUpload>", last...)
			if a.StatusCode != http.StatusOK || part.StatusCode != http.StatusOK || more.refused() && more.StatusCode != http.StatusNotFound || done.StatusCode != http.StatusOK {
				t.Errorf("%s:\nbegin %s %s\npart %s %s\ncopied part %s %s\nend %s %s", condition, a.Status, a.body, part.Status, part.body, more.Status, more.body, done.Status, done.body)
			}
		})
	}

	// An access key that must tag its uploads cannot complete an untagged multipart upload that
	// another key created.
	a := e.request(owner, http.MethodPost, "/photos/new?uploads", nil)
	_, rest, _ := strings.Cut(a.body, "<UploadId>")
	id, _, _ := strings.Cut(rest, "<")
	denied(t, e, upload+`{"Null":{"s3:RequestObjectTag/project":"true"}}}`, func(t *testing.T, send sender) {
		if a := send(http.MethodPut, "/photos/new?partNumber=1&uploadId="+id, "v"); !a.refused() {
			t.Errorf("a part of an upload without a tag: %s", a.Status)
		}
	})
}

// TestPostUploadsAreAuthorizedAsPuts: policies evaluate a form's fields like the headers of a PUT.
func TestPostUploadsAreAuthorizedAsPuts(t *testing.T) {
	e := start(t, setup{})
	e.wants("lists", e.request(owner, http.MethodPut, "/photos?ownershipControls", []byte(`<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>`)), http.StatusOK)
	const tags = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
	for statement, field := range map[string]fields{
		`"Action":"s3:PutObjectAcl"`:     {"acl", "public-read"},
		`"Action":"s3:PutObjectTagging"`: {"tagging", tags},
		`"Action":"s3:PutObject","Condition":{"StringEquals":{"s3:x-amz-acl":"public-read"}}`:       {"acl", "public-read"},
		`"Action":"s3:PutObject","Condition":{"StringEquals":{"s3:RequestObjectTag/a":"b"}}`:        {"tagging", tags},
		`"Action":"s3:PutObject","Condition":{"StringEquals":{"s3:x-amz-storage-class":"GLACIER"}}`: {"x-amz-storage-class", "GLACIER"},
	} {
		e.allow(`{"Effect":"Deny","Principal":"*","Resource":"arn:aws:s3:::photos/*",` + statement + `}`)
		for _, with := range []bool{true, false} {
			f, conditions := fields{"key", "k"}, []string{`{"bucket":"photos"}`, `["starts-with","$key",""]`}
			if with {
				f = append(f, field...)
				conditions = append(conditions, fmt.Sprintf(`["starts-with","$%s",""]`, field[0]))
			}
			kind, body := write(t, append(f, signPolicy(owner, time.Now().Add(time.Hour), conditions...)...), "f", "v")
			if a := e.unsigned(http.MethodPost, "/photos", body.String(), "Content-Type", kind); a.refused() != with {
				t.Errorf("%s with %v (%t): %s %s", statement, field, with, a.Status, a.body)
			}
		}
	}
}

// TestPoliciesRestrictServiceOperations: policies also restrict operations that need no existing bucket.
func TestPoliciesRestrictServiceOperations(t *testing.T) {
	e := start(t, setup{})
	const place = `<CreateBucketConfiguration><LocationConstraint>eu-west-1</LocationConstraint></CreateBucketConfiguration>`
	key := func(statement string) sender {
		doc, err := policy.ForKey([]byte(`{"Version":"2012-10-17","Statement":[` + statement + `]}`))
		if err != nil {
			t.Fatal(err)
		}
		k := catalog.Key{ID: fmt.Sprintf("GKLIMITED%03d", len(e.dir.keys)), Secret: "l", Policy: doc, AllowCreateBucket: true}
		e.dir.keys[k.ID] = &k
		return func(method, target, body string, header ...string) *answer {
			return e.request(k, method, target, []byte(body), header...)
		}
	}

	temporary := func(statement string) sender {
		c, err := session.Issue(session.Grant{Parent: owner.ID, Expires: time.Now().Add(time.Hour), Policy: `{"Version":"2012-10-17","Statement":[` + statement + `]}`}, owner.Secret)
		if err != nil {
			t.Fatal(err)
		}
		return func(method, target, body string, header ...string) *answer {
			return e.request(catalog.Key{ID: c.KeyID, Secret: c.Secret}, method, target, []byte(body), append(header, "X-Amz-Security-Token", c.Token)...)
		}
	}

	list, lock := variant{http.MethodGet, "/", "", nil}, []string{"X-Amz-Bucket-Object-Lock-Enabled", "true"}
	for i, c := range []struct {
		send sender
		variant
		refused bool
	}{
		{key(`{"Effect":"Deny","Action":"s3:ListAllMyBuckets","Resource":"*"}`), list, true},
		{key(`{"Effect":"Deny","Action":"s3:CreateBucket","Resource":"*"}`), list, false},
		{key(`{"Effect":"Deny","Action":"s3:CreateBucket","Resource":"arn:aws:s3:::made-*"}`), variant{http.MethodPut, "/made-1", "", nil}, true},
		{key(`{"Effect":"Deny","Action":"s3:CreateBucket","Resource":"arn:aws:s3:::other-*"}`), variant{http.MethodPut, "/made-2", "", nil}, false},
		{key(`{"Effect":"Deny","Action":"s3:CreateBucket","Resource":"*","Condition":{"StringEquals":{"s3:LocationConstraint":"eu-west-1"}}}`), variant{http.MethodPut, "/made-3", place, nil}, true},
		{key(`{"Effect":"Deny","Action":"s3:PutBucketVersioning","Resource":"*"}`), variant{http.MethodPut, "/made-4", "", lock}, true},
		{key(`{"Effect":"Deny","Action":"s3:PutBucketVersioning","Resource":"*"}`), variant{http.MethodPut, "/made-5", "", nil}, false},
		{temporary(`{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}`), list, true},
		{temporary(`{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}`), variant{http.MethodPut, "/made-6", "", nil}, true},
		{temporary(`{"Effect":"Allow","Action":"s3:*","Resource":"*"}`), list, false},
		{temporary(`{"Effect":"Allow","Action":["s3:CreateBucket"],"Resource":"arn:aws:s3:::made-*"}`), variant{http.MethodPut, "/made-7", place, nil}, false},
	} {
		if a := c.send(c.method, c.target, c.body, c.header...); a.refused() != c.refused {
			t.Errorf("%d: %s: %s %s, should be refused: %t", i, c.variant, a.Status, a.body, c.refused)
		}
	}
}

func TestCopiesHideAMissingSource(t *testing.T) {
	e := start(t, setup{})
	e.allow(`{"Effect":"Allow","Principal":{"AWS":"` + nobody.ID + `"},"Action":["s3:GetObject","s3:PutObject"],"Resource":"arn:aws:s3:::photos/*"}`)
	_, rest, _ := strings.Cut(e.request(nobody, "POST", "/photos/k?uploads", nil).body, "<UploadId>")
	id, _, _ := strings.Cut(rest, "<")
	for _, target := range []string{"/photos/k", "/photos/k?partNumber=1&uploadId=" + id} {
		e.request(nobody, "PUT", target, nil, "X-Amz-Copy-Source", "/photos/missing").want(t, target, 403, "AccessDenied")
		e.request(owner, "PUT", target, nil, "X-Amz-Copy-Source", "/photos/missing").want(t, target, 404, "NoSuchKey")
	}
}
