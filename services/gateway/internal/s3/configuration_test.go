package s3_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestCORSConfiguration(t *testing.T) {
	e := start(t, setup{})
	const target = "/photos?cors"
	document := func(inner string) []byte {
		return []byte(`<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod>` + inner + `</CORSRule></CORSConfiguration>`)
	}
	rule := document(`<AllowedOrigin>https://a.test</AllowedOrigin><MaxAgeSeconds>5</MaxAgeSeconds><ID>r&lt;</ID>`)
	e.request(owner, "GET", target, nil).want(t, "nothing set", 404, "NoSuchCORSConfiguration")
	for _, method := range []string{"PUT", "DELETE"} {
		e.request(reader, method, target, rule).want(t, method+" by who does not own the bucket", 403, "AccessDenied")
	}
	if a := e.request(owner, "PUT", target, rule); a.StatusCode != http.StatusOK {
		t.Fatalf("%d %s", a.StatusCode, a.body)
	}
	e.request(owner, "PUT", target, nil).want(t, "no document", 400, "MalformedXML")
	e.request(owner, "PUT", target, document("")).want(t, "no origin", 400, "MalformedXML")
	e.request(owner, "PUT", target, document(`<AllowedOrigin>*a*</AllowedOrigin>`)).want(t, "two wildcards", 400, "InvalidRequest")
	e.request(owner, "PUT", target, document(`<AllowedOrigin>*</AllowedOrigin><AllowedMethod>PATCH</AllowedMethod>`)).want(t, "a method", 400, "InvalidRequest")
	e.request(owner, "PUT", target, document(`<AllowedOrigin>*</AllowedOrigin>`), "Content-MD5", "1B2M2Y8AsgTpgAmY7PhCfg==").want(t, "another MD5", 400, "BadDigest")
	e.request(owner, "PUT", target, document(`<AllowedOrigin>*</AllowedOrigin>`), "x-amz-checksum-crc32", "AAAAAA==").want(t, "another checksum", 400, "BadDigest")
	one := document(`<AllowedOrigin>*</AllowedOrigin>`)
	from, to := bytes.Index(one, []byte("<CORSRule>")), bytes.Index(one, []byte("</CORSConfiguration>"))
	many := append(append(one[:from:from], bytes.Repeat(one[from:to], 101)...), one[to:]...)
	e.request(owner, "PUT", target, many).want(t, "101 rules", 400, "InvalidRequest")

	const want = `<CORSRule><ID>r&lt;</ID><AllowedMethod>GET</AllowedMethod><AllowedOrigin>https://a.test</AllowedOrigin><MaxAgeSeconds>5</MaxAgeSeconds></CORSRule></CORSConfiguration>`
	if a := e.request(reader, "GET", target, nil); a.StatusCode != http.StatusOK || !strings.HasSuffix(a.body, want) {
		t.Errorf("after refusals: %d %s", a.StatusCode, a.body)
	}
	for range 2 {
		if a := e.request(owner, "DELETE", target, nil); a.StatusCode != http.StatusNoContent {
			t.Errorf("DELETE: %d %s", a.StatusCode, a.body)
		}
	}
	e.request(owner, "GET", target, nil).want(t, "deleted", 404, "NoSuchCORSConfiguration")
}

// TestOnlyTheAccessListThatIsSoIsTaken: keys decide who may do what. The list that
// says just that may be set, also as it was read.
func TestOnlyTheAccessListThatIsSoIsTaken(t *testing.T) {
	e := start(t, setup{})
	put(t, e.client(owner), "k", "v")
	as := e.request(owner, "GET", "/photos/k?acl", nil).body
	const to, group = `xsi:type="CanonicalUser"><ID>cluster</ID>`, `xsi:type="Group"><URI>http://acs.amazonaws.com/groups/global/`
	for _, target := range []string{"/photos?acl", "/photos/k?acl"} {
		if a := e.request(owner, "PUT", target, nil, "x-amz-acl", "private"); a.StatusCode != http.StatusOK {
			t.Errorf("%s, private: %d %s", target, a.StatusCode, a.body)
		}
		if a := e.request(owner, "PUT", target, []byte(as)); a.StatusCode != http.StatusOK {
			t.Errorf("%s, as it was: %d %s", target, a.StatusCode, a.body)
		}
		e.request(owner, "PUT", target, nil).want(t, "nothing", 400, "MissingSecurityHeader")
		e.request(owner, "PUT", target, []byte(as), "x-amz-acl", "private").want(t, "both", 400, "UnexpectedContent")
		for doc, code := range map[string]string{
			strings.Replace(as, to, group+"AllUsers</URI>", 1):                       "AccessControlListNotSupported",
			strings.Replace(as, "FULL_CONTROL", "READ", 1):                           "AccessControlListNotSupported",
			strings.Replace(as, "<AccessControlList>", "<AccessControlList><!--", 1): "MalformedACLError",
			strings.Replace(as, to, group+"Nobody</URI>", 1):                         "InvalidArgument",
			strings.Replace(as, "FULL_CONTROL", "ALL", 1):                            "MalformedACLError",
			strings.Replace(as, "<ID>cluster</ID>", "", 1):                           "MalformedACLError",
			"<AccessControlPolicy/>":                                                 "MalformedACLError",
		} {
			e.request(owner, "PUT", target, []byte(doc)).want(t, doc, 400, code)
		}
	}
	e.request(owner, "PUT", "/photos/none?acl", nil, "x-amz-acl", "private").want(t, "no object", 404, "NoSuchKey")
	e.request(reader, "PUT", "/photos?acl", nil, "x-amz-acl", "private").want(t, "by who does not own the bucket", 403, "AccessDenied")
}

// TestTagsOfABucket sets them alone and as a bucket is made, and refuses in S3's words.
func TestTagsOfABucket(t *testing.T) {
	e := start(t, setup{})
	const target = "/photos?tagging"
	document := func(inner string) []byte { return []byte(`<Tagging><TagSet>` + inner + `</TagSet></Tagging>`) }
	tag := func(key, value string) string { return `<Tag><Key>` + key + `</Key><Value>` + value + `</Value></Tag>` }
	e.request(owner, "GET", target, nil).want(t, "nothing set", 404, "NoSuchTagSet")
	if a := e.request(owner, "PUT", target, document(tag("team", "a b")+tag("ä", ""))); a.StatusCode != http.StatusNoContent {
		t.Fatalf("%d %s", a.StatusCode, a.body)
	}
	e.request(reader, "PUT", target, document("")).want(t, "by who does not own the bucket", 403, "AccessDenied")
	for inner, want := range map[string]string{
		tag("Key1,Key2", "v"):                  "<Code>InvalidTag</Code><Message>The TagKey you have provided is invalid</Message><TagKey>Key1,Key2</TagKey>",
		tag("Key1", "Val1,Val2"):               "<Code>InvalidTag</Code><Message>The TagValue you have provided is invalid</Message><TagKey>Key1</TagKey><TagValue>Val1,Val2</TagValue>",
		tag("Key1", "a") + tag("Key1", "b"):    "<Code>InvalidTag</Code><Message>Cannot provide multiple Tags with the same key</Message><TagKey>Key1</TagKey>",
		tag("aws:x", "a"):                      "<Code>InvalidTag</Code><Message>System tags cannot be added/updated by requester</Message><TagKey>aws:x</TagKey>",
		`<Tag><Key>k</Key></Tag>`:              "<Code>MalformedXML</Code><Message>The XML you provided was not well-formed or did not validate against our published schema</Message>",
		`<Tag><Value>k</Value></Tag>`:          "<Code>MalformedXML</Code>",
		tag("k", "v") + `<Other/>`:             "<Code>MalformedXML</Code>",
		tag("k", "v</Value><Value>w"):          "<Code>MalformedXML</Code>",
		strings.Repeat(tag("k", "v"), 51):      "<Code>BadRequest</Code><Message>Bucket tag count cannot be greater than 50</Message>",
		strings.Repeat(`<Tag><Key>`, 1) + "</": "<Code>MalformedXML</Code>",
	} {
		if a := e.request(owner, "PUT", target, document(inner)); a.StatusCode != http.StatusBadRequest || !strings.Contains(a.body, want) {
			t.Errorf("%.80s: %d %s, want %s", inner, a.StatusCode, a.body, want)
		}
	}
	const want = `<Tagging xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><TagSet><Tag><Key>team</Key><Value>a b</Value></Tag><Tag><Key>ä</Key><Value></Value></Tag></TagSet></Tagging>`
	if a := e.request(reader, "GET", target, nil); a.StatusCode != http.StatusOK || !strings.HasSuffix(a.body, want) {
		t.Errorf("after refusals: %d %s", a.StatusCode, a.body)
	}
	if a := e.request(owner, "PUT", target, document("")); a.StatusCode != http.StatusNoContent {
		t.Errorf("no tags: %d %s", a.StatusCode, a.body)
	}
	e.request(owner, "GET", target, nil).want(t, "taken away", 404, "NoSuchTagSet")

	conf := []byte(`<CreateBucketConfiguration><Tags>` + tag("k", "v") + `</Tags></CreateBucketConfiguration>`)
	if a := e.request(owner, "PUT", "/tagged", conf); a.StatusCode != http.StatusOK {
		t.Errorf("a bucket with tags: %d %s", a.StatusCode, a.body)
	}
	if a := e.request(owner, "GET", "/tagged?tagging", nil); !strings.Contains(a.body, tag("k", "v")) {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
	if a := e.request(owner, "PUT", "/more", []byte(`<CreateBucketConfiguration><Tags>`+tag("a,b", "v")+`</Tags></CreateBucketConfiguration>`)); !strings.Contains(a.body, "InvalidTag") {
		t.Errorf("a bucket with a wrong tag: %d %s", a.StatusCode, a.body)
	}
}

// TestVersioningAndLocksOfABucket: what they mean for objects is not told here.
func TestVersioningAndLocksOfABucket(t *testing.T) {
	e := start(t, setup{})
	for _, c := range []struct{ bucket, sub, doc, want string }{
		{"photos", "versioning", `<VersioningConfiguration><Status>On</Status></VersioningConfiguration>`, "400 MalformedXML"},
		{"photos", "versioning", `<VersioningConfiguration/>`, "400 IllegalVersioningConfigurationException"},
		{"photos", "object-lock", `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>`, "409 InvalidBucketState"},
		{"photos", "versioning", `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`, "200 "},
		{"locked", "versioning", `<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>`, "409 InvalidBucketState"},
		{"locked", "versioning", `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`, "200 "},
		{"locked", "object-lock", `<ObjectLockConfiguration/>`, "400 MalformedXML"},
		{"locked", "object-lock", `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule/></ObjectLockConfiguration>`, "400 MalformedXML"},
		{"locked", "object-lock", `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Years>2</Years></DefaultRetention></Rule></ObjectLockConfiguration>`, "200 "},
	} {
		if c.bucket == "locked" && e.dir.Resolve(nil, "locked") == nil {
			if a := e.request(owner, "PUT", "/locked", nil, "x-amz-bucket-object-lock-enabled", "true"); a.StatusCode != http.StatusOK {
				t.Fatalf("%d %s", a.StatusCode, a.body)
			}
		}
		a := e.request(owner, "PUT", "/"+c.bucket+"?"+c.sub, []byte(c.doc))
		if status, code, _ := strings.Cut(c.want, " "); fmt.Sprint(a.StatusCode) != status || !strings.Contains(a.body, code) {
			t.Errorf("%s: %d %s, want %s", c.doc, a.StatusCode, a.body, c.want)
		}
	}
	for target, want := range map[string]string{
		"/photos?versioning":  `<Status>Enabled</Status></VersioningConfiguration>`,
		"/locked?versioning":  `<Status>Enabled</Status></VersioningConfiguration>`,
		"/locked?object-lock": `<ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Years>2</Years></DefaultRetention></Rule></ObjectLockConfiguration>`,
	} {
		if a := e.request(owner, "GET", target, nil); a.StatusCode != http.StatusOK || !strings.HasSuffix(a.body, want) {
			t.Errorf("%s: %d %s", target, a.StatusCode, a.body)
		}
	}
	e.request(owner, "GET", "/photos?object-lock", nil).want(t, "no lock", 404, "ObjectLockConfigurationNotFoundError")
}
