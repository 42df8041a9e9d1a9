package policy

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

const photos = "arn:aws:s3:::photos"

// bucketPolicy returns a policy for the bucket photos with the given statements.
func bucketPolicy(t testing.TB, statements ...string) *Document {
	t.Helper()
	d, err := ForBucket([]byte(`{"Version":"2012-10-17","Statement":[`+strings.Join(statements, ",")+`]}`), "photos")
	if err != nil {
		t.Fatalf("%s: %v", statements, err)
	}
	return d
}

// facts builds a Request.Facts from alternating keys and values.
func facts(pairs ...string) func(string) []string {
	return func(key string) (values []string) {
		for i := 0; i < len(pairs); i += 2 {
			if pairs[i] == key {
				values = append(values, pairs[i+1])
			}
		}
		return values
	}
}

func TestAuthorizationMatrix(t *testing.T) {
	for _, c := range []struct {
		statement string
		request   Request
		want      Verdict
	}{
		{`"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"` + photos + `/*"`, Request{Action: "s3:GetObject", Key: "a/b"}, Allowed},
		{`"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"` + photos + `/*"`, Request{Action: "s3:PutObject", Key: "a/b"}, Silent},
		{`"Effect":"Allow","Principal":"*","Action":"S3:get*","Resource":"` + photos + `/public/*"`, Request{Action: "s3:GetObject", Key: "public/x"}, Allowed},
		{`"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"` + photos + `/public/*"`, Request{Action: "s3:GetObject", Key: "publicly"}, Silent},
		{`"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"` + photos + `"`, Request{Action: "s3:ListBucket"}, Allowed},
		{`"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"` + photos + `/*"`, Request{Action: "s3:ListBucket"}, Silent},
		{`"Effect":"Allow","Principal":{"AWS":"GK1"},"Action":"*","Resource":"*"`, Request{Action: "s3:ListBucket", Principal: "GK1"}, Allowed},
		{`"Effect":"Allow","Principal":{"AWS":["arn:aws:iam::123456789012:user/GK1"]},"Action":"*","Resource":"*"`, Request{Action: "s3:ListBucket", Principal: "GK2"}, Silent},
		{`"Effect":"Allow","Principal":{"AWS":["GK1"]},"Action":"*","Resource":"*"`, Request{Action: "s3:ListBucket"}, Silent},
		{`"Effect":"Deny","NotPrincipal":{"AWS":"GK1"},"Action":"*","Resource":"*"`, Request{Action: "s3:ListBucket", Principal: "GK1"}, Silent},
		{`"Effect":"Deny","NotPrincipal":{"AWS":"GK1"},"Action":"*","Resource":"*"`, Request{Action: "s3:ListBucket"}, Denied},
		{`"Effect":"Deny","Principal":"*","NotAction":"s3:Get*","Resource":"` + photos + `/*"`, Request{Action: "s3:GetObject", Key: "k"}, Silent},
		{`"Effect":"Deny","Principal":"*","NotAction":"s3:Get*","Resource":"` + photos + `/*"`, Request{Action: "s3:DeleteObject", Key: "k"}, Denied},
		{`"Effect":"Deny","Principal":"*","Action":"s3:*","NotResource":"` + photos + `/kept/*"`, Request{Action: "s3:GetObject", Key: "kept/k"}, Silent},
		{`"Effect":"Deny","Principal":"*","Action":"s3:*","NotResource":"` + photos + `/kept/*"`, Request{Action: "s3:GetObject", Key: "k"}, Denied},
		{`"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"` + photos + `/${aws:username}/*"`, Request{Action: "s3:GetObject", Key: "ann/k", Facts: facts("aws:username", "ann")}, Allowed},
		{`"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"` + photos + `/${aws:username}/*"`, Request{Action: "s3:GetObject", Key: "bob/k", Facts: facts("aws:username", "*")}, Silent},
		{`"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"` + photos + `/${aws:username, 'guest'}/*"`, Request{Action: "s3:GetObject", Key: "guest/k"}, Allowed},
		{`"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"` + photos + `/a${*}b"`, Request{Action: "s3:GetObject", Key: "aXb"}, Silent},
		{`"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"` + photos + `/a${*}b"`, Request{Action: "s3:GetObject", Key: "a*b"}, Allowed},
		{`"Effect":"Allow","Principal":"*","Action":"k2v:ReadItem","Resource":"` + photos + `/part"`, Request{Action: "k2v:ReadItem", Key: "part"}, Allowed},
		{`"Effect":"Allow","Principal":"*","Action":"*","Resource":"*"`, Request{Action: "s3:Invented"}, Denied},
	} {
		if got := bucketPolicy(t, "{"+c.statement+"}").Judge(&c.request); got != c.want {
			t.Errorf("%s\nof %+v: %d, want %d", c.statement, c.request, got, c.want)
		}
	}
}

func TestConditions(t *testing.T) {
	for _, c := range []struct {
		condition string
		facts     string // key=value, separated by commas
		want      bool
	}{
		{`"StringEquals":{"s3:prefix":["a/","b/"]}`, "s3:prefix=b/", true},
		{`"StringEquals":{"s3:prefix":["a/","b/"]}`, "s3:prefix=b", false},
		{`"StringEquals":{"s3:prefix":"a/"}`, "", false},
		{`"StringEqualsIfExists":{"S3:Prefix":"a/"}`, "", true},
		{`"StringNotEquals":{"s3:prefix":["a/","b/"]}`, "s3:prefix=b/", false},
		{`"StringNotEquals":{"s3:prefix":"a/"}`, "", true},
		{`"StringEqualsIgnoreCase":{"s3:prefix":"ÄB"}`, "s3:prefix=äb", true},
		{`"StringNotEqualsIgnoreCase":{"s3:prefix":"ab"}`, "s3:prefix=AB", false},
		{`"StringLike":{"s3:prefix":"home/${aws:username}/*"}`, "s3:prefix=home/ann/x,aws:username=ann", true},
		{`"StringLike":{"s3:prefix":"home/${aws:username}/*"}`, "s3:prefix=home/ann/x", false},
		{`"StringNotLike":{"s3:prefix":"a*"}`, "s3:prefix=abc", false},
		{`"StringLike":{"s3:ExistingObjectTag/Owner":"a?c"}`, "s3:existingobjecttag/Owner=abc", true},
		{`"StringLike":{"s3:ExistingObjectTag/owner":"a?c"}`, "s3:existingobjecttag/Owner=abc", false},
		{`"IpAddress":{"aws:SourceIp":["192.0.2.0/24","2001:db8::/32"]}`, "aws:sourceip=192.0.2.77", true},
		{`"IpAddress":{"aws:SourceIp":["192.0.2.0/24","2001:db8::/32"]}`, "aws:sourceip=::ffff:192.0.2.77", true},
		{`"IpAddress":{"aws:SourceIp":["192.0.2.0/24","2001:db8::/32"]}`, "aws:sourceip=2001:db8:1::1", true},
		{`"IpAddress":{"aws:SourceIp":"192.0.2.1"}`, "aws:sourceip=192.0.2.2", false},
		{`"NotIpAddress":{"aws:SourceIp":"192.0.2.0/24"}`, "aws:sourceip=198.51.100.1", true},
		{`"Bool":{"aws:SecureTransport":"false"}`, "aws:securetransport=false", true},
		{`"Bool":{"aws:SecureTransport":false}`, "aws:securetransport=true", false},
		{`"Null":{"s3:x-amz-server-side-encryption":"true"}`, "", true},
		{`"Null":{"s3:x-amz-server-side-encryption":true}`, "s3:x-amz-server-side-encryption=AES256", false},
		{`"Null":{"s3:x-amz-server-side-encryption":"false"}`, "s3:x-amz-server-side-encryption=AES256", true},
		{`"NumericLessThanEquals":{"s3:max-keys":10}`, "s3:max-keys=10", true},
		{`"NumericLessThanEquals":{"s3:max-keys":10}`, "s3:max-keys=NaN", false},
		{`"NumericGreaterThan":{"s3:signatureAge":"600000"}`, "s3:signatureage=600000", false},
		{`"NumericNotEquals":{"s3:max-keys":"10"}`, "s3:max-keys=11", true},
		{`"DateLessThan":{"aws:CurrentTime":"2026-06-01"}`, "aws:currenttime=2026-05-31T23:59:59Z", true},
		{`"DateGreaterThanEquals":{"aws:CurrentTime":"2026-06-01T00:00:00+02:00"}`, "aws:currenttime=2026-05-31T22:00:00Z", true},
		{`"DateGreaterThan":{"aws:EpochTime":"1780000000"}`, "aws:epochtime=1780000001", true},
		{`"ForAllValues:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}`, "s3:requestobjecttagkeys=a,s3:requestobjecttagkeys=b", true},
		{`"ForAllValues:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}`, "s3:requestobjecttagkeys=a,s3:requestobjecttagkeys=c", false},
		{`"ForAllValues:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}`, "", true},
		{`"ForAnyValue:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}`, "s3:requestobjecttagkeys=a,s3:requestobjecttagkeys=c", true},
		{`"ForAnyValue:StringNotEquals":{"s3:RequestObjectTagKeys":["a","b"]}`, "s3:requestobjecttagkeys=a", false},
		{`"ForAnyValue:StringEquals":{"s3:RequestObjectTagKeys":["a","b"]}`, "", false},
		{`"StringNotEquals":{"s3:RequestObjectTagKeys":"a"}`, "s3:requestobjecttagkeys=b,s3:requestobjecttagkeys=a", false},
		{`"StringEquals":{"s3:prefix":"a","s3:delimiter":"/"}`, "s3:prefix=a", false},
		{`"StringEquals":{"s3:prefix":"a"},"Bool":{"aws:SecureTransport":"true"}`, "s3:prefix=a,aws:securetransport=true", true},
		{`"BinaryEquals":{"s3:x-amz-content-sha256":"YWJj"}`, "s3:x-amz-content-sha256=YWJj", true},
		{`"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::*:user/GK1"}`, "aws:principalarn=arn:aws:iam::1:user/GK1", true},
	} {
		var pairs []string
		for fact := range strings.SplitSeq(c.facts, ",") {
			key, value, _ := strings.Cut(fact, "=")
			pairs = append(pairs, key, value)
		}
		d := bucketPolicy(t, `{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":"*","Condition":{`+c.condition+`}}`)
		got := d.Judge(&Request{Action: "s3:ListBucket", Facts: facts(pairs...)})
		if (got == Denied) != c.want {
			t.Errorf("%s with %q: %d", c.condition, c.facts, got)
		}
	}
}

func TestRefused(t *testing.T) {
	const rest = `"Principal":"*","Resource":"` + photos + `/*"`
	one := func(statement string) string { return `{"Version":"2012-10-17","Statement":{` + statement + `}}` }
	for text, reason := range map[string]string{
		``: "Policies must be valid JSON", `[]`: "Policies must be valid JSON", `{"Version":`: "Policies must be valid JSON", `{} {}`: "Policies must be valid JSON",
		`{"Version":"2012-10-17"}`:                                                                                            "Missing required field Statement",
		`{"Version":"2012-10-17","Statement":[]}`:                                                                             "Could not parse the policy",
		`{"Version":"2020-01-01","Statement":[]}`:                                                                             "The policy must contain a valid version string",
		`{"version":"2012-10-17","Statement":[]}`:                                                                             "Unknown field version",
		one(`"Action":"s3:GetObject",` + rest):                                                                                "Missing required field Effect",
		one(`"Effect":"allow","Action":"*",` + rest):                                                                          "Invalid effect",
		one(`"Effect":"Allow","Action":"s3:GetObject","Resource":"*"`):                                                        "Missing required field Principal",
		one(`"Effect":"Allow","Effect":"Deny","Action":"s3:GetObject",` + rest):                                               "Invalid policy syntax.: \"Effect\" appears twice",
		one(`"Effect":"Allow",` + rest):                                                                                       "Missing required field Action",
		one(`"Effect":"Allow","Action":"s3:GetObjekt",` + rest):                                                               "Policy has invalid action: \"s3:GetObjekt\"",
		one(`"Effect":"Allow","Action":[],` + rest):                                                                           "Policy has invalid action",
		one(`"Effect":"Allow","Action":"s3:*","NotAction":"s3:*",` + rest):                                                    "Invalid policy syntax.",
		one(`"Effect":"Allow","Action":"s3:ListBucket",` + rest):                                                              "Action does not apply to any resource(s) in statement",
		one(`"Effect":"Allow","Action":"s3:*","Principal":"*"`):                                                               "Missing required field Resource",
		one(`"Effect":"Allow","Action":"s3:*","Principal":"*","Resource":"arn:aws:s3:::other/*"`):                             "Policy has invalid resource",
		one(`"Effect":"Allow","Action":"s3:*","Principal":"*","Resource":"photos/*"`):                                         "Policy has invalid resource",
		one(`"Effect":"Allow","Action":"s3:*","Principal":"GK1","Resource":"*"`):                                              "Invalid principal in policy",
		one(`"Effect":"Allow","Action":"s3:*","Principal":{"Service":"x"},"Resource":"*"`):                                    "Invalid principal in policy",
		one(`"Effect":"Allow","Action":"s3:*","Principal":{"AWS":"GK*"},"Resource":"*"`):                                      "Invalid principal in policy",
		one(`"Effect":"Allow","Action":"s3:*","NotPrincipal":{"AWS":"GK1"},"Resource":"*"`):                                   "Invalid principal in policy",
		one(`"Effect":"Allow","Action":"s3:*",` + rest + `,"Condition":{"StringIs":{"s3:prefix":"a"}}`):                       "Invalid Condition type : StringIs",
		one(`"Effect":"Allow","Action":"s3:*",` + rest + `,"Condition":{"StringEquals":{"aws:SourceVpce":"a"}}`):              "Policy has an invalid condition key",
		one(`"Effect":"Allow","Action":"s3:*",` + rest + `,"Condition":{"IpAddress":{"aws:SourceIp":"here"}}`):                "Invalid condition value for aws:SourceIp",
		one(`"Effect":"Allow","Action":"s3:*",` + rest + `,"Condition":{"Bool":{"aws:SecureTransport":"yes"}}`):               "Invalid condition value for aws:SecureTransport",
		one(`"Effect":"Allow","Action":"s3:*",` + rest + `,"Condition":{"NumericLessThan":{"s3:max-keys":"NaN"}}`):            "Invalid condition value for s3:max-keys",
		one(`"Effect":"Allow","Action":"s3:*","Principal":"*","Resource":"` + photos + `/${aws:home}/*"`):                     "Policy has invalid resource",
		`{"Statement":"` + strings.Repeat("x", MaxBytes) + `"}`:                                                               "A policy has at most",
		one(`"Effect":"Allow","Action":"s3:*",` + rest + `,"Condition":{"StringEquals":{"s3:prefix":"a"},"StringEquals":{}}`): "Invalid policy syntax.",
		one(`"Effect":"Allow","Action":"s3:*",` + rest + `,"Condition":{"StringEquals":{"s3:prefix":{"a":"b"}}}`):             "Invalid condition value",
		one(`"Effect":"Allow","Action":"s3:*","Principal":"*","Resource":"` + photos + `/*","Extra":1`):                       "Unknown field Extra",
	} {
		_, err := ForBucket([]byte(text), "photos")
		e, ok := errors.AsType[*Error](err)
		if !ok || !strings.HasPrefix(e.Error(), reason) {
			t.Errorf("%.200s: %v, want %s", text, err, reason)
		}
	}

	if _, err := ForKey([]byte(one(`"Effect":"Allow","Action":"s3:*",` + rest))); err == nil {
		t.Error("a key's policy names a principal")
	}
}

func TestKeysOfABucketWithManyNames(t *testing.T) {
	d, err := ForKey([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"},{"Effect":"Deny","Action":"s3:*","Resource":"arn:aws:s3:::photos/secret/*"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	r := &Request{Action: "s3:GetObject", Principal: "GK1", Buckets: []string{"pictures", "photos"}, Key: "secret/x"}
	if d.Judge(r) != Denied {
		t.Error("another name passes a denial")
	}
	if r := (&Request{Action: "s3:ListAllMyBuckets", Principal: "GK1"}); d.Judge(r) != Allowed {
		t.Error("a request about no bucket is not covered by *")
	}
}

func TestPublic(t *testing.T) {
	const all = `{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"*"`
	for statement, public := range map[string]bool{
		all + `}`: true,
		all + `,"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}}`:                   false,
		all + `,"Condition":{"IpAddress":{"aws:SourceIp":["192.0.2.0/24","0.0.0.0/0"]}}}`:     true,
		all + `,"Condition":{"NotIpAddress":{"aws:SourceIp":"192.0.2.0/24"}}}`:                true,
		all + `,"Condition":{"StringLike":{"aws:username":"a*"}}}`:                            true,
		all + `,"Condition":{"StringEquals":{"aws:userid":"GK1"}}}`:                           false,
		all + `,"Condition":{"StringEquals":{"aws:Referer":"https://example.org"}}}`:          true,
		`{"Effect":"Allow","Principal":{"AWS":"GK1"},"Action":"s3:GetObject","Resource":"*"}`: false,
		`{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"*"}`:            false,
	} {
		if got := bucketPolicy(t, statement).Public(); got != public {
			t.Errorf("%s: %t", statement, got)
		}
	}
}

// TestDenyWins: an explicit Deny overrides all other statements, and a request that no statement
// allows is not allowed.
func TestDenyWins(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	pick := func(of ...string) string { return of[rng.IntN(len(of))] }
	random := func(effect string) string {
		return fmt.Sprintf(`{"Effect":%q,"Principal":%s,"%s":%q,"%s":"%s%s"}`, effect, pick(`"*"`, `{"AWS":"GK1"}`, `{"AWS":["GK2","GK3"]}`),
			pick("Action", "Action", "NotAction"), pick("s3:*", "s3:GetObject", "s3:Put*", "s3:*Object"), pick("Resource", "Resource", "NotResource"), photos, pick("/*", "/a/*", "*", "/?"))
	}

	for range 2000 {
		allow, deny := random("Allow"), random("Deny")
		r := &Request{Action: pick("s3:GetObject", "s3:PutObject", "s3:DeleteObject"), Principal: pick("", "GK1", "GK2"), Key: pick("a", "a/b", "ab")}
		both := bucketPolicy(t, allow, deny).Judge(r)
		one := bucketPolicy(t, allow).Judge(r)
		other := bucketPolicy(t, deny).Judge(r)
		if both != one.And(other) || other == Allowed || one == Denied {
			t.Fatalf("%s and %s of %+v: %d, alone %d and %d", allow, deny, r, both, one, other)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`{"Version":"2012-10-17","Statement":[{"Sid":"a","Effect":"Deny","Principal":{"AWS":["GK1"]},"Action":["s3:*"],"Resource":"` + photos + `/${aws:username}/*","Condition":{"ForAnyValue:StringLike":{"s3:prefix":["a*"]},"Null":{"s3:delimiter":true}}}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		d, err := ForBucket([]byte(text), "photos")
		if err != nil {
			return
		}
		d.Judge(&Request{Action: "s3:GetObject", Key: text[:len(text)%50], Facts: facts("aws:username", text)})
		again, err := ForBucket([]byte(d.String()), "photos")
		if err != nil || again.String() != d.String() {
			t.Errorf("%q became %q: %v", text, d, err)
		}
	})
}

func BenchmarkJudge(b *testing.B) {
	statements := make([]string, 20)
	for i := range statements {
		statements[i] = fmt.Sprintf(`{"Effect":"Allow","Principal":{"AWS":"GK%d"},"Action":["s3:GetObject","s3:Put*"],"Resource":["%s/team-%d/*","%s/shared/*"],"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}}`, i%2, photos, i, photos)
	}
	d := bucketPolicy(b, statements...)
	r := &Request{Action: "s3:GetObject", Principal: "GK1", Key: "team-19/2026/holiday/picture-0001.jpg", Facts: facts("aws:sourceip", "192.0.2.7")}
	b.ReportAllocs()
	for b.Loop() {
		if d.Judge(r) != Allowed {
			b.Fatal("not allowed")
		}
	}
}
