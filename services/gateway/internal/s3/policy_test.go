package s3_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// allow sets the bucket's policy, with the access key of the bucket's owner.
func (e *edge) allow(statements string) {
	e.t.Helper()
	if a := e.request(owner, http.MethodPut, "/photos?policy", []byte(`{"Version":"2012-10-17","Statement":[`+statements+`]}`)); a.StatusCode != http.StatusNoContent {
		e.t.Fatalf("PutBucketPolicy: %s: %s", a.Status, a.body)
	}
}

// unsigned sends an anonymous request.
func (e *edge) unsigned(method, target, body string, header ...string) *answer {
	e.t.Helper()
	r, err := http.NewRequest(method, "http://"+e.addr+target, strings.NewReader(body))
	if err != nil {
		e.t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	return e.send(r)
}

func (e *edge) wants(what string, a *answer, status int) {
	e.t.Helper()
	if a.StatusCode != status {
		e.t.Errorf("%s: %s, want %d: %s", what, a.Status, status, a.body)
	}
}

func TestPublicReadByPolicy(t *testing.T) {
	e := start(t, setup{})
	for _, key := range []string{"public/a.jpg", "private/b.jpg"} {
		e.wants("put", e.request(owner, http.MethodPut, "/photos/"+key, []byte(key)), http.StatusOK)
	}

	e.wants("a picture before", e.unsigned(http.MethodGet, "/photos/public/a.jpg", ""), http.StatusForbidden)
	e.wants("no policy", e.request(owner, http.MethodGet, "/photos?policy", nil), http.StatusNotFound)
	const statement = `{"Sid":"all","Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/public/*"}`
	e.allow(statement)
	if a := e.request(owner, http.MethodGet, "/photos?policy", nil); a.body != `{"Version":"2012-10-17","Statement":[`+statement+`]}` {
		t.Errorf("the policy came back as %s", a.body)
	}
	if a := e.request(owner, http.MethodGet, "/photos?policyStatus", nil); !strings.Contains(a.body, "<IsPublic>true</IsPublic>") {
		t.Errorf("status: %s", a.body)
	}

	if a := e.unsigned(http.MethodGet, "/photos/public/a.jpg", ""); a.StatusCode != http.StatusOK || a.body != "public/a.jpg" {
		t.Errorf("a picture: %s %s", a.Status, a.body)
	}
	e.wants("another key", e.request(nobody, http.MethodGet, "/photos/public/a.jpg", nil), http.StatusOK)
	for what, a := range map[string]*answer{
		"a private one": e.unsigned(http.MethodGet, "/photos/private/b.jpg", ""), "a missing one": e.unsigned(http.MethodGet, "/photos/public/c.jpg", ""),
		"a listing": e.unsigned(http.MethodGet, "/photos", ""), "a deletion": e.unsigned(http.MethodDelete, "/photos/public/a.jpg", ""),
		"an upload": e.unsigned(http.MethodPut, "/photos/public/d.jpg", "x"), "the policy": e.unsigned(http.MethodGet, "/photos?policy", ""),
		"another policy": e.unsigned(http.MethodPut, "/photos?policy", "{}"), "all buckets": e.unsigned(http.MethodGet, "/", ""),
	} {
		e.wants(what, a, http.StatusForbidden)
	}

	e.wants("no bucket", e.unsigned(http.MethodGet, "/none/a", ""), http.StatusNotFound)
	e.wants("a block", e.request(owner, http.MethodPut, "/photos?publicAccessBlock", []byte(`<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets><BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>`)), http.StatusOK)
	e.wants("a picture behind the block", e.unsigned(http.MethodGet, "/photos/public/a.jpg", ""), http.StatusForbidden)
	e.wants("a key behind the block", e.request(nobody, http.MethodGet, "/photos/public/a.jpg", nil), http.StatusForbidden)
	e.wants("a public policy behind the block", e.request(owner, http.MethodPut, "/photos?policy", []byte(`{"Version":"2012-10-17","Statement":`+statement+`}`)), http.StatusForbidden)
	e.wants("no block", e.request(owner, http.MethodDelete, "/photos?publicAccessBlock", nil), http.StatusNoContent)
	e.wants("no policy", e.request(owner, http.MethodDelete, "/photos?policy", nil), http.StatusNoContent)
	e.wants("a picture after", e.unsigned(http.MethodGet, "/photos/public/a.jpg", ""), http.StatusForbidden)
}

func TestRefusedPolicies(t *testing.T) {
	e := start(t, setup{})
	for text, reason := range map[string]string{
		"": "Policies must be valid JSON", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObjekt","Resource":"arn:aws:s3:::photos/*"}]}`: "Policy has invalid action",
		`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":"GKMISSING"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}]}`: "Invalid principal in policy",
	} {
		a := e.request(owner, http.MethodPut, "/photos?policy", []byte(text))
		if a.StatusCode != http.StatusBadRequest || !strings.Contains(a.body, "<Code>MalformedPolicy</Code>") || !strings.Contains(a.body, reason) {
			t.Errorf("%s: %s %s", text, a.Status, a.body)
		}
	}
}

// TestPolicyRestrictsAKeyToOnePrefix covers an access key whose policy restricts it to one prefix,
// and temporary credentials derived from that key.
func TestPolicyRestrictsAKeyToOnePrefix(t *testing.T) {
	e := start(t, setup{})
	doc, err := policy.ForKey([]byte(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Action":"s3:ListBucket","Resource":"arn:aws:s3:::photos","Condition":{"StringLike":{"s3:prefix":"in/*"}}},
		{"Effect":"Allow","Action":["s3:GetObject","s3:PutObject","s3:DeleteObject"],"Resource":"arn:aws:s3:::photos/in/*"}]}`))
	if err != nil {
		t.Fatal(err)
	}

	app := catalog.Key{ID: "GKAPP0000001", Secret: "app-secret", Policy: doc}
	e.dir.keys[app.ID] = &app
	limited, err := session.Issue(session.Grant{Parent: app.ID, Expires: time.Now().Add(time.Hour),
		Policy: `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}]}`}, app.Secret)
	if err != nil {
		t.Fatal(err)
	}

	ended, err := session.Issue(session.Grant{Parent: app.ID, Expires: time.Now().Add(-time.Second)}, app.Secret)
	if err != nil {
		t.Fatal(err)
	}

	temporary := func(c session.Credentials, method, target string, body []byte) *answer {
		return e.request(catalog.Key{ID: c.KeyID, Secret: c.Secret}, method, target, body, "X-Amz-Security-Token", c.Token)
	}
	const both = `<Delete><Object><Key>in/a</Key></Object><Object><Key>out/a</Key></Object></Delete>`
	e.wants("another's upload", e.request(owner, http.MethodPut, "/photos/out/a", []byte("a")), http.StatusOK)
	e.wants("upload", e.request(app, http.MethodPut, "/photos/in/a", []byte("a")), http.StatusOK)
	e.wants("upload elsewhere", e.request(app, http.MethodPut, "/photos/out/b", []byte("a")), http.StatusForbidden)
	e.wants("download", e.request(app, http.MethodGet, "/photos/in/a", nil), http.StatusOK)
	e.wants("download of another's", e.request(app, http.MethodGet, "/photos/out/a", nil), http.StatusForbidden)
	e.wants("copy of another's", e.request(app, http.MethodPut, "/photos/in/b", nil, "X-Amz-Copy-Source", "/photos/out/a"), http.StatusForbidden)
	e.wants("listing", e.request(app, http.MethodGet, "/photos?prefix=in%2F", nil), http.StatusOK)
	e.wants("listing of all", e.request(app, http.MethodGet, "/photos", nil), http.StatusForbidden)
	e.wants("settings", e.request(app, http.MethodPut, "/photos?policy", []byte("{}")), http.StatusForbidden)
	e.wants("session's download", temporary(limited, http.MethodGet, "/photos/in/a", nil), http.StatusOK)
	e.wants("session's upload", temporary(limited, http.MethodPut, "/photos/in/c", []byte("c")), http.StatusForbidden)
	e.wants("session's download of another's", temporary(limited, http.MethodGet, "/photos/out/a", nil), http.StatusForbidden)
	if a := temporary(ended, http.MethodGet, "/photos/in/a", nil); a.StatusCode != http.StatusBadRequest || !strings.Contains(a.body, "ExpiredToken") {
		t.Errorf("an ended session: %s %s", a.Status, a.body)
	}

	a := e.request(app, http.MethodPost, "/photos?delete", []byte(both))
	if !strings.Contains(a.body, "<Deleted><Key>in/a</Key></Deleted>") || !strings.Contains(a.body, "<Error><Key>out/a</Key><Code>AccessDenied</Code>") {
		t.Errorf("deletion of several: %s %s", a.Status, a.body)
	}

	e.wants("what was not deleted", e.request(owner, http.MethodGet, "/photos/out/a", nil), http.StatusOK)
	e.allow(`{"Effect":"Deny","Principal":{"AWS":"` + app.ID + `"},"Action":"s3:PutObject","Resource":"arn:aws:s3:::photos/*"}`)
	e.wants("a denied upload", e.request(app, http.MethodPut, "/photos/in/a", []byte("a")), http.StatusForbidden)
	e.allow(`{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/*"],"Condition":{"Bool":{"aws:SecureTransport":"false"}}}`)
	e.wants("a download that is not secret", e.request(owner, http.MethodGet, "/photos/out/a", nil), http.StatusForbidden)
}
