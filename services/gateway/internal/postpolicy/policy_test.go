package postpolicy_test

import (
	"encoding/base64"
	"math"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/postpolicy"
)

var now = time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)

const tomorrow = `"2026-03-05T00:00:00Z"`

func parse(t *testing.T, doc string) (*postpolicy.Policy, error) {
	t.Helper()
	return postpolicy.Parse(base64.StdEncoding.EncodeToString([]byte(doc)))
}

// under returns a policy document with the given conditions.
func under(conditions ...string) string {
	return `{"expiration": ` + tomorrow + `, "conditions": [` + strings.Join(conditions, ", ") + `]}`
}

// The example from AWS's documentation behaves as that documentation describes.
func TestExampleOfAWS(t *testing.T) {
	p, err := parse(t, `{ "expiration": "2026-12-30T12:00:00.000Z",
  "conditions": [
    {"bucket": "sigv4examplebucket"},
    ["starts-with", "$key", "user/user1/"],
    {"acl": "public-read"},
    {"success_action_redirect": "http://sigv4examplebucket.s3.amazonaws.com/successful_upload.html"},
    ["starts-with", "$Content-Type", "image/"],
    {"x-amz-meta-uuid": "14365123651274"},
    {"x-amz-server-side-encryption": "AES256"},
    ["starts-with", "$x-amz-meta-tag", ""],
    ["content-length-range", 1048576, 10485760],
  ]
}`)
	if err != nil {
		t.Fatal(err)
	}

	size, err := p.Check(map[string]string{
		"bucket": "sigv4examplebucket", "key": "user/user1/a.jpg", "acl": "public-read",
		"success_action_redirect": "http://sigv4examplebucket.s3.amazonaws.com/successful_upload.html",
		"content-type":            "image/jpeg,image/png", "x-amz-meta-uuid": "14365123651274", "x-amz-server-side-encryption": "AES256", "x-amz-meta-tag": "",
		"policy": "x", "x-amz-signature": "x", "x-ignore-this": "x", "x-amz-checksum-sha256": "x",
	}, now)
	if err != nil || size != (postpolicy.Size{Least: 1 << 20, Most: 10 << 20}) {
		t.Errorf("got %+v, %v; want 1 to 10 MiB", size, err)
	}
}

func TestConditions(t *testing.T) {
	for _, c := range []struct{ condition, field, value, want string }{
		{`{"x": "v"}`, "x", "v", ""},
		{`{"X": "v"}`, "x", "v", ""},
		{`{"x": "v"}`, "x", "V", `Policy Condition failed: ["eq", "$x", "v"]`},
		{`{"x": ""}`, "x", "v", `Policy Condition failed: ["eq", "$x", ""]`},
		{`["eq", "$X", "v"]`, "x", "v", ""},
		{`["eq","$x","HTTP://v"]`, "x", "http://v", `Policy Condition failed: ["eq", "$x", "HTTP://v"]`},
		{`["eq", "x", "v"]`, "x", "v", `Policy Condition failed: ["eq", "x", "v"]`},
		{`["eq", "$x", "a \"b\""]`, "x", "a", `Policy Condition failed: ["eq", "$x", "a \"b\""]`},
		{`["StArTs-WiTh", "$x", "v"]`, "x", "value", ""},
		{`["starts-with", "$x", ""]`, "x", "", ""},
		{`["starts-with", "$x", ""]`, "y", "", `Policy Condition failed: ["starts-with", "$x", ""]`},
		{`["starts-with", "$x", "v"]`, "x", "Value", `Policy Condition failed: ["starts-with", "$x", "v"]`},
		{`["starts-with", "$x", "\\$v"]`, "x", `\$value`, ""},
		{`["starts-with", "$x", "\$v"]`, "x", "$value", ""},
		{`["starts-with", "$Content-Type", "image/"]`, "content-type", "image/png, text/html", `Policy Condition failed: ["starts-with", "$Content-Type", "image/"]`},
		{`["starts-with", "$x", "image/"]`, "x", "image/png, text/html", ""},
		{`["content-length-range", "5", "10"]`, "", "", ""},
		{`["content-length-range", "test", "10"]`, "", "", `Policy Condition failed: ["content-length-range", "test", "10"]`},
		{`{"bucket": "b"}`, "x", "v", "Extra input fields: x"},
		{`{"x": "v"}`, "x-amz-meta-x", "v", `Policy Condition failed: ["eq", "$x", "v"]`},
	} {
		p, err := parse(t, under(`{"bucket": "b"}`, c.condition))
		if err != nil {
			t.Errorf("%s: %v", c.condition, err)
			continue
		}

		fields := map[string]string{"bucket": "b"}
		if c.field != "" {
			fields[c.field] = c.value
		}

		got := ""
		if _, err := p.Check(fields, now); err != nil {
			got = strings.TrimPrefix(err.Error(), "Invalid according to Policy: ")
		}
		if got != c.want {
			t.Errorf("%s of %q: got %q, want %q", c.condition, c.value, got, c.want)
		}
	}
}

// A POST policy without a bucket condition would be valid for all buckets of its access key, so the
// form is rejected.
func TestTheBucketNeedsACondition(t *testing.T) {
	p, err := parse(t, under(`{"key": "k"}`))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Check(map[string]string{"bucket": "b", "key": "k"}, now); err == nil || err.Error() != "Invalid according to Policy: Extra input fields: bucket" {
		t.Error(err)
	}
}

func TestSizeRangeAndExpiration(t *testing.T) {
	p, err := parse(t, under(`["content-length-range", 5, 10]`, `["content-length-range", 0, 8]`))
	if err != nil {
		t.Fatal(err)
	}
	if size, err := p.Check(nil, now); err != nil || size != (postpolicy.Size{Least: 5, Most: 8}) {
		t.Errorf("got %+v, %v; want 5 to 8 bytes", size, err)
	}

	for _, at := range []string{"2026-03-04T05:06:07Z", "2026-03-04T07:06:07.000+02:00", "2007-12-01T12:00:00.000Z"} {
		p, err := parse(t, `{"expiration": "`+at+`", "conditions": []}`)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.Check(nil, now); err == nil || err.Error() != "Invalid according to Policy: Policy expired." {
			t.Errorf("%s: %v", at, err)
		}
		if size, err := p.Check(nil, now.Add(-time.Second)); (err == nil) != (at[:4] == "2026") || size.Most != math.MaxInt64 {
			t.Errorf("%s, a second earlier: %v", at, err)
		}
	}
}

func TestDocumentsThatCannotBeRead(t *testing.T) {
	for doc, want := range map[string]string{
		``:                                 "Invalid JSON.",
		`null`:                             "Policy missing expiration.",
		`[]`:                               "Invalid JSON.",
		`{} {}`:                            "Invalid JSON.",
		`{'a': 'b'}`:                       "Invalid JSON.",
		`{"conditions": []}`:               "Policy missing expiration.",
		`{"expiration": ` + tomorrow + `}`: "Policy missing conditions.",
		`{"expiration": ` + tomorrow + `, "conditions": null}`:                 "Invalid 'conditions' value: must be a List.",
		`{"expiration": ` + tomorrow + `, "conditions": {}}`:                   "Invalid 'conditions' value: must be a List.",
		`{"expiration": ` + tomorrow + `, "CONDITIONS": []}`:                   "Unexpected: 'conditions'",
		`{"Version": "2012-10-17", "Statement": []}`:                           "Unexpected: 'statement'",
		`{"expiration": "2026-09-29 12:00:00", "conditions": []}`:              "Invalid 'expiration' value: '2026-09-29 12:00:00'",
		`{"expiration": 5, "conditions": []}`:                                  "Invalid 'expiration' value: '5'",
		under(`"x"`):                                                           "Invalid condition test: must be a List or Object.",
		under(`{}`):                                                            "Invalid Simple-Condition: Simple-Conditions must have exactly one property specified.",
		under(`{"a": "1", "b": "2"}`):                                          "Invalid Simple-Condition: Simple-Conditions must have exactly one property specified.",
		under(`{"a": 201}`):                                                    "Invalid Simple-Condition: value must be a string.",
		under(`[]`):                                                            "Invalid Condition: missing operation identifier.",
		under(`["ends-with", "$key", "a"]`):                                    "Invalid Condition: unknown operation 'ends-with'.",
		under(`["content-length-range", 0]`):                                   "Invalid content-length-range: wrong number of arguments.",
		under(`["eq", "$key", "a", "b"]`):                                      "Invalid eq: wrong number of arguments.",
		under(`["eq", "$key", 1]`):                                             "Invalid JSON.",
		under(`["content-length-range", 0, 512.0]`):                            "Invalid JSON.",
		under(`["content-length-range", -1, 0]`):                               "Invalid content-length-range: the bounds must not be negative.",
		under(`["content-length-range", 0, 1` + strings.Repeat("0", 20) + `]`): "Invalid JSON.",
	} {
		if _, err := parse(t, doc); err == nil || err.Error() != "Invalid Policy: "+want {
			t.Errorf("%s: got %v, want %s", doc, err, want)
		}
	}
	if _, err := postpolicy.Parse("*"); err == nil || err.Error() != "Invalid Policy: invalid Base64 encoding." {
		t.Error(err)
	}
}

// Every POST policy that parses must reject a form with a field that the policy does not mention,
// and must reject every form once the policy has expired.
func FuzzPolicy(f *testing.F) {
	f.Add(under(`{"key": "k"}`, `["starts-with", "$key", ""]`, `["content-length-range", 1, 2],`), "key", "k")
	f.Add("\uFEFF"+under(`["eq", "$a", "\$\v\\"]`), "a", "$\v\\")
	f.Fuzz(func(t *testing.T, doc, name, value string) {
		p, err := parse(t, doc)
		if err != nil {
			return
		}

		fields := map[string]string{strings.ToLower(name): value}
		size, err := p.Check(fields, now)
		if err != nil {
			return
		}
		if size.Least < 0 || size.Most < 0 {
			t.Errorf("%q allows %+v", doc, size)
		}
		if _, err := p.Check(fields, time.Date(9999, 12, 31, 23, 59, 59, 999999999, time.UTC).AddDate(0, 0, 2)); err == nil {
			t.Errorf("%q never ends", doc)
		}

		fields["\x00"+doc] = ""
		if _, err := p.Check(fields, now); err == nil {
			t.Errorf("%q allows any field", doc)
		}
	})
}
