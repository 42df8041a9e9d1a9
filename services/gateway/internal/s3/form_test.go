package s3_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// fields are the fields of a form in order, as alternating names and values.
type fields []string

func (f fields) without(names ...string) fields {
	var rest fields
	for pair := range slices.Chunk(f, 2) {
		if !slices.Contains(names, pair[0]) {
			rest = append(rest, pair...)
		}
	}
	return rest
}

// signPolicy returns the form fields of a POST policy with the given conditions, signed by the
// access key k.
func signPolicy(k catalog.Key, until time.Time, conditions ...string) fields {
	stamp := time.Now().UTC().Format("20060102T150405Z")
	credential := k.ID + "/" + stamp[:8] + "/us-east-1/s3/aws4_request"
	of := fields{"x-amz-algorithm", "AWS4-HMAC-SHA256", "x-amz-credential", credential, "x-amz-date", stamp}
	for pair := range slices.Chunk(of, 2) {
		conditions = append(conditions, fmt.Sprintf("{%q: %q}", pair[0], pair[1]))
	}

	policy := encodePolicy(until, conditions...)
	key := []byte("AWS4" + k.Secret)
	for _, s := range append(strings.Split(credential, "/")[1:], policy) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(s))
		key = mac.Sum(nil)
	}
	return append(of, "policy", policy, "x-amz-signature", hex.EncodeToString(key))
}

// signPolicy2 is like signPolicy, with Signature Version 2.
func signPolicy2(k catalog.Key, until time.Time, conditions ...string) fields {
	policy := encodePolicy(until, conditions...)
	mac := hmac.New(sha1.New, []byte(k.Secret))
	mac.Write([]byte(policy))
	return fields{"AWSAccessKeyId", k.ID, "policy", policy, "signature", base64.StdEncoding.EncodeToString(mac.Sum(nil))}
}

func encodePolicy(until time.Time, conditions ...string) string {
	return base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration": %q, "conditions": [%s]}`,
		until.UTC().Format(time.RFC3339), strings.Join(conditions, ", ")))
}

// write makes a form with a file at its end.
func write(t *testing.T, f fields, filename, content string) (kind string, body *bytes.Buffer) {
	t.Helper()
	body = new(bytes.Buffer)
	w := multipart.NewWriter(body)
	for pair := range slices.Chunk(f, 2) {
		if err := w.WriteField(pair[0], pair[1]); err != nil {
			t.Fatal(err)
		}
	}

	part, err := w.CreateFormFile("file", filename)
	if err == nil {
		_, err = io.WriteString(part, content)
	}
	if err != nil || w.WriteField("submit", "Upload") != nil || w.Close() != nil {
		t.Fatal("writing a form", err)
	}
	return w.FormDataContentType(), body
}

// post sends a form to a bucket, with either a path-style or a virtual-hosted URL.
func (e *edge) post(at string, f fields, filename, content string, header ...string) *answer {
	e.t.Helper()
	kind, body := write(e.t, f, filename, content)
	r, err := http.NewRequest(http.MethodPost, "http://"+e.addr+"/"+at, body)
	if err != nil {
		e.t.Fatal(err)
	}
	if strings.HasSuffix(at, domain) {
		r.Host, r.URL.Path = at, "/"
	}

	r.Header.Set("Content-Type", kind)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	return e.send(r)
}

var soon = time.Now().Add(time.Hour)

const inPhotos = `{"bucket": "photos"}`

// The test posts the form that AWS's SDK generates for browsers.
func TestFormOfTheSDK(t *testing.T) {
	e := start(t, setup{})
	presign := sdk.NewPresignClient(e.client(owner))
	p, err := presign.PresignPostObject(ctx, &sdk.PutObjectInput{Bucket: aws.String(bucket), Key: aws.String("from/a b.txt")},
		func(o *sdk.PresignPostOptions) { o.Conditions = []any{[]any{"content-length-range", 1, 100}} })
	if err != nil {
		t.Fatal(err)
	}

	var f fields
	for name, value := range p.Values {
		f = append(f, name, value)
	}

	for _, at := range []string{"photos", "photos/", "photos." + domain} {
		a := e.post(at, f, "a b.txt", at)
		host := at // the Location uses the root domain instead of an IP address
		if !strings.HasSuffix(at, domain) {
			host = "photos." + domain + e.addr[strings.LastIndex(e.addr, ":"):]
		}
		if a.StatusCode != http.StatusNoContent || a.body != "" || a.Header.Get("Location") != "http://"+host+"/from%2Fa%20b.txt" || a.Header.Get("ETag") == "" {
			t.Errorf("%s: %d %v %s", at, a.StatusCode, a.Header, a.body)
		}
		if got, _ := content(t, e.client(owner), &sdk.GetObjectInput{Key: aws.String("from/a b.txt")}); got != at {
			t.Errorf("%s: stored %q", at, got)
		}
	}
}

func TestFormFieldsActAsPutHeaders(t *testing.T) {
	e := start(t, setup{})
	f := fields{
		"Key", "k", "Content-Type", "image/${filename}", "cache-control", "no-cache", "Content-Disposition", `inline; filename="ä"`, "Content-Encoding", "br",
		"Expires", "Wed, 01 Jan 2031 00:00:00 GMT", "x-amz-storage-class", "STANDARD_IA", "acl", "private", "tagging", "<Tagging><TagSet></TagSet></Tagging>",
		"x-amz-meta-Note", "zwei\r\nZeilen", "x-amz-meta-a", "1", "x-amz-meta-a", "2", "Content-MD5", "mgNkuembtIDdJeHwKEyFVQ==", "x-amz-checksum-algorithm", "CRC32", "x-amz-checksum-crc32", "/sUwqQ==",
		"x-ignore-me", "x",
	}

	var conditions []string
	for pair := range slices.Chunk(f.without("x-ignore-me", "x-amz-checksum-crc32"), 2) {
		conditions = append(conditions, fmt.Sprintf(`["starts-with", "$%s", ""]`, pair[0]))
	}

	if a := e.post("photos", append(f, signPolicy2(owner, soon, append(conditions, inPhotos)...)...), "png", "content", "x-amz-meta-b", "unsigned"); a.StatusCode != http.StatusNoContent {
		t.Fatalf("got %d %s; want status 204", a.StatusCode, a.body)
	}
	got, out := content(t, e.client(owner), &sdk.GetObjectInput{Key: aws.String("k"), ChecksumMode: "ENABLED"})
	if got != "content" || *out.ContentType != "image/png" || *out.CacheControl != "no-cache" || *out.ContentDisposition != `inline; filename="ä"` || *out.ContentEncoding != "br" ||
		*out.ExpiresString != "Wed, 01 Jan 2031 00:00:00 GMT" || out.StorageClass != "STANDARD_IA" || *out.ChecksumCRC32 != "/sUwqQ==" {
		t.Errorf("got %q with %+v", got, out)
	}
	if m := out.Metadata; len(m) != 2 || !strings.HasPrefix(m["note"], "=?UTF-8?") || m["a"] != "1,2" {
		t.Errorf("metadata %q", m)
	}
}

func TestPostUploadSuccessActions(t *testing.T) {
	e := start(t, setup{})
	const etag = `"9a0364b9e99bb480dd25e1f0284c8555"`
	port := e.addr[strings.LastIndex(e.addr, ":"):]
	for _, c := range []struct {
		f              fields
		status         int
		location, body string
	}{
		{fields{"success_action_status", "200"}, 200, "/a%2Fb+&%3F", ""},
		{fields{"success_action_status", "201"}, 201, "/a%2Fb+&%3F", "<PostResponse><Location>http://photos.s3.localhost" + port + "/a%2Fb+&amp;%3F</Location><Bucket>photos</Bucket><Key>a/b+&amp;?</Key><ETag>&quot;" + strings.Trim(etag, `"`) + "&quot;</ETag></PostResponse>"},
		{fields{"success_action_status", "404"}, 204, "/a%2Fb+&%3F", ""},
		{fields{"success_action_redirect", "https://app.example.org/done?x=a b#top", "success_action_status", "201"}, 303,
			"https://app.example.org/done?x=a%20b&bucket=photos&key=a%2Fb%2B%26%3F&etag=%229a0364b9e99bb480dd25e1f0284c8555%22#top", ""},
		{fields{"redirect", "http://app"}, 303, "http://app?bucket=photos&key=a%2Fb%2B%26%3F&etag=%229a0364b9e99bb480dd25e1f0284c8555%22", ""},
		{fields{"success_action_redirect", "/relative"}, 204, "/a%2Fb+&%3F", ""},
		{fields{"success_action_redirect", "http://app/\r\nSet-Cookie: a=b"}, 204, "/a%2Fb+&%3F", ""},
	} {
		conditions := []string{inPhotos, `["starts-with", "$key", ""]`}
		for pair := range slices.Chunk(c.f, 2) {
			conditions = append(conditions, fmt.Sprintf(`["starts-with", "$%s", ""]`, pair[0]))
		}
		a := e.post("photos", append(append(c.f, "key", "a/b+&?"), signPolicy(owner, soon, conditions...)...), "x", "content")
		if strings.HasPrefix(c.location, "/") {
			c.location = "http://photos.s3.localhost" + port + c.location
		}
		if _, body, _ := strings.Cut(a.body, "?>\n"); a.StatusCode != c.status || a.Header.Get("Location") != c.location || body != c.body || a.Header.Get("ETag") != etag || a.Header.Get("Set-Cookie") != "" {
			t.Errorf("%q: %d %v\n%s", c.f, a.StatusCode, a.Header, a.body)
		}
	}
}

func TestFormsThatAreRefused(t *testing.T) {
	e := start(t, setup{})
	ended := catalog.Key{ID: "GKENDED00001", Secret: "s", Expiration: new(time.Now().Add(-time.Second))}
	e.dir.keys[ended.ID] = &ended
	conditions := []string{inPhotos, `{"key": "k"}`}
	good := append(fields{"key", "k"}, signPolicy(owner, soon, conditions...)...)
	good2 := append(fields{"key", "k"}, signPolicy2(owner, soon, conditions...)...)
	by := func(k catalog.Key) fields { return append(fields{"key", "k"}, signPolicy(k, soon, conditions...)...) }
	under := func(f fields, more ...string) fields {
		return append(append(f, "key", "k"), signPolicy(owner, soon, append(conditions, more...)...)...)
	}
	missing := func(name string) string {
		return "Bucket POST must contain a field named '" + name + "'.  If it is specified, please check the order of the fields.</Message><ArgumentName>" + name + "</ArgumentName><ArgumentValue></ArgumentValue>"
	}

	for name, c := range map[string]struct {
		f       fields
		status  int
		code    string
		message string
	}{
		"no policy":                {fields{"key", "k"}, 403, "AccessDenied", ""},
		"no signature at all":      {good.without("x-amz-signature", "x-amz-algorithm", "x-amz-credential", "x-amz-date"), 403, "AccessDenied", ""},
		"no key":                   {good.without("key"), 400, "InvalidArgument", missing("key")},
		"no signature, 4":          {good.without("x-amz-signature"), 400, "InvalidArgument", missing("X-Amz-Signature")},
		"no credential":            {good.without("x-amz-algorithm", "x-amz-credential"), 400, "InvalidArgument", missing("X-Amz-Algorithm")},
		"no signature, 2":          {good2.without("signature"), 400, "InvalidArgument", missing("Signature")},
		"no access key":            {good2.without("AWSAccessKeyId"), 400, "InvalidArgument", missing("AWSAccessKeyId")},
		"another policy, 4":        {append(good.without("policy"), "policy", encodePolicy(soon)), 403, "SignatureDoesNotMatch", ""},
		"another policy, 2":        {append(good2.without("policy"), "policy", encodePolicy(soon)), 403, "SignatureDoesNotMatch", ""},
		"an unknown key":           {by(catalog.Key{ID: "GKUNKNOWN001", Secret: "s"}), 403, "InvalidAccessKeyId", ""},
		"a key that has expired":   {by(ended), 403, "InvalidAccessKeyId", ""},
		"a key that may only read": {by(reader), 403, "AccessDenied", ""},
		"a key without rights":     {by(nobody), 403, "AccessDenied", ""},
		"a policy that has ended":  {append(fields{"key", "k"}, signPolicy(owner, time.Now().Add(-time.Second), conditions...)...), 403, "AccessDenied", "Invalid according to Policy: Policy expired."},
		"another key":              {append(good.without("key"), "key", "other"), 403, "AccessDenied", `Invalid according to Policy: Policy Condition failed: ["eq", "$key", "k"]`},
		"another bucket":           {append(fields{"key", "k", "bucket", "other"}, signPolicy(owner, soon, `{"key": "k"}`, `{"bucket": "other"}`)...), 403, "AccessDenied", ""},
		"a field too many":         {append(good, "x-amz-meta-a", "b"), 403, "AccessDenied", "Invalid according to Policy: Extra input fields: x-amz-meta-a"},
		"a policy of nonsense":     {under(nil, `{}`), 400, "InvalidPolicyDocument", "Invalid Policy: Invalid Simple-Condition: Simple-Conditions must have exactly one property specified."},
		"too much":                 {under(nil, `["content-length-range", 1, 6]`), 400, "EntityTooLarge", "Your proposed upload exceeds the maximum allowed size</Message><MaxSizeAllowed>6</MaxSizeAllowed><ProposedSize>7</ProposedSize>"},
		"too little":               {under(nil, `["content-length-range", 8, 10]`), 400, "EntityTooSmall", "Your proposed upload is smaller than the minimum allowed size</Message><ProposedSize>7</ProposedSize><MinSizeAllowed>8</MinSizeAllowed>"},
		"a list for the public":    {under(fields{"acl", "public-read"}, `{"acl": "public-read"}`), 400, "AccessControlListNotSupported", ""},
		"a tag with a comma":       {under(fields{"tagging", "<Tagging><TagSet><Tag><Key>a,b</Key><Value>b</Value></Tag></TagSet></Tagging>"}, `["starts-with", "$tagging", ""]`), 400, "InvalidTag", "<TagKey>a,b</TagKey>"},
		"tags that are no XML":     {under(fields{"tagging", "not-xml"}, `{"tagging": "not-xml"}`), 400, "MalformedXML", ""},
		"a broken header":          {under(fields{"Content-Type", "a\r\nb: c"}, `["starts-with", "$content-type", ""]`), 400, "InvalidArgument", ""},
		"a wrong MD5":              {under(fields{"Content-MD5", "1B2M2Y8AsgTpgAmY7PhCfg=="}, `["starts-with", "$content-md5", ""]`), 400, "BadDigest", ""},
		"a wrong checksum":         {under(fields{"x-amz-checksum-crc32", "AAAAAA=="}), 400, "BadDigest", ""},
		"an unreadable checksum":   {under(fields{"x-amz-checksum-sha256", "sailorjerry"}), 400, "InvalidRequest", ""},
		"a checksum not sent":      {under(fields{"x-amz-checksum-algorithm", "CRC32"}), 400, "InvalidRequest", ""},
		"a storage class":          {under(fields{"x-amz-storage-class", "FakeClass"}, `{"x-amz-storage-class": "FakeClass"}`), 400, "InvalidStorageClass", ""},
		"a long key":               {append(fields{"key", strings.Repeat("k", 1025)}, signPolicy(owner, soon, inPhotos, `["starts-with", "$key", ""]`)...), 400, "KeyTooLongError", ""},
		"fields of 30 kB":          {append(fields{"x-ignore-a", strings.Repeat("a", 30_000)}, good...), 400, "MaxPostPreDataLengthExceeded", "<MaxPostPreDataLengthBytes>20480</MaxPostPreDataLengthBytes>"},
	} {
		a := e.post("photos", c.f, "x", "content")
		a.want(t, name, c.status, c.code)
		if !strings.Contains(strings.ReplaceAll(a.body, "&quot;", `"`), c.message) {
			t.Errorf("%s: %s", name, a.body)
		}
		e.wantAbsent("k")
	}

	e.post("nowhere", good, "x", "content").want(t, "no bucket", 404, "NoSuchBucket")
	if a := e.post("photos", good2, "x", "content"); a.StatusCode != http.StatusNoContent {
		t.Errorf("the good one: %d %s", a.StatusCode, a.body)
	}
}

func TestMalformedPostUploads(t *testing.T) {
	e := start(t, setup{})
	post := func(kind, body string) *answer {
		r, err := http.NewRequest(http.MethodPost, "http://"+e.addr+"/photos", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", kind)
		return e.send(r)
	}
	post("text/html", "x").want(t, "text", 412, "PreconditionFailed")
	post("multipart/form-data", "x").want(t, "no boundary", 400, "MalformedPOSTRequest")
	post("multipart/form-data; boundary=x", "").want(t, "nothing", 400, "MalformedPOSTRequest")
	post("multipart/form-data; boundary=x", "--x\r\nContent-Disposition: form-data; name=a\r\n\r\nv\r\n--x--").want(t, "no file", 400, "InvalidArgument")
}

// A form with a precondition does not overwrite the object that the precondition protects.
func TestFormsUnderConditions(t *testing.T) {
	e := start(t, setup{})
	f := append(fields{"key", "k", "If-None-Match", "*"}, signPolicy(owner, soon, inPhotos, `{"key": "k"}`, `{"if-none-match": "*"}`)...)
	if a := e.post("photos", f, "x", "first"); a.StatusCode != http.StatusNoContent {
		t.Fatalf("got %d %s; want status 204", a.StatusCode, a.body)
	}
	e.post("photos", f, "x", "second").want(t, "again", 412, "PreconditionFailed")
	if got, _ := content(t, e.client(owner), &sdk.GetObjectInput{Key: aws.String("k")}); got != "first" {
		t.Errorf("got %q", got)
	}
}

// A large file is streamed, and an interrupted upload stores nothing.
func TestLargeForms(t *testing.T) {
	e := start(t, setup{})
	f := append(fields{"key", "k"}, signPolicy(owner, soon, inPhotos, `{"key": "k"}`, `["content-length-range", 0, 5000000]`)...)
	large := strings.Repeat("0123456789\r\n--", 350_000)
	kind, body := write(t, f, "x", large)
	conn, answers := e.wire(fmt.Sprintf("POST /photos HTTP/1.1\r\nHost: a\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s", kind, body.Len(), body.Bytes()[:4_000_000]))
	conn.(interface{ CloseWrite() error }).CloseWrite()
	if resp, err := http.ReadResponse(answers, nil); err == nil && resp.StatusCode < 400 {
		t.Errorf("half a form: %d", resp.StatusCode)
	}

	e.wantAbsent("k")
	a := e.post("photos", f, "x", large+large)
	a.want(t, "too large by far", 400, "EntityTooLarge")
	if strings.Contains(a.body, "ProposedSize") {
		t.Errorf("a size that was not counted: %s", a.body)
	}

	e.wantAbsent("k")
	if a := e.post("photos", f, "x", large); a.StatusCode != http.StatusNoContent {
		t.Fatalf("got %d %s; want status 204", a.StatusCode, a.body)
	}
	if got, _ := content(t, e.client(owner), &sdk.GetObjectInput{Key: aws.String("k")}); got != large {
		t.Errorf("got %d bytes that differ", len(got))
	}
}

func TestPostUploadResponsesHaveCORSHeaders(t *testing.T) {
	e := start(t, setup{})
	e.share(`<AllowedMethod>POST</AllowedMethod><ExposeHeader>ETag</ExposeHeader>`)
	good := append(fields{"key", "k"}, signPolicy(owner, soon, inPhotos, `{"key": "k"}`)...)
	for _, f := range []fields{good, good.without("policy"), good.without("key")} {
		if a := e.post("photos", f, "x", "content", "Origin", page); a.Header.Get("Access-Control-Allow-Origin") != page || a.Header.Get("Access-Control-Expose-Headers") != "ETag" {
			t.Errorf("got %d %v; want the origin allowed and ETag exposed", a.StatusCode, a.Header)
		}
	}
}

// A POST upload counts against the bucket's quota, although its size is not known in advance.
func TestFormsWithinAQuota(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	e := start(t, setup{store: newStore(metatest.NewRows(), blocktest.NewStore(), log, storeConfig{
		Limits: func(object.BucketID) quota.Limits { return quota.Limits{Bytes: new(int64(3 << 20))} },
	})})
	f := append(fields{"key", "k"}, signPolicy(owner, soon, inPhotos, `{"key": "k"}`)...)
	e.post("photos", f, "x", strings.Repeat("x", 4<<20)).want(t, "too much", 403, "QuotaExceeded")
	e.wantAbsent("k")
	if a := e.post("photos", f, "x", strings.Repeat("x", 2<<20)); a.StatusCode != http.StatusNoContent {
		t.Errorf("got %d %s; want status 204", a.StatusCode, a.body)
	}
}
