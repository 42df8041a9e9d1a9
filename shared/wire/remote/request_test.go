package remote

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Requests to real S3 stores are tested in tests/stores.

func TestRefusalsNameTheRegion(t *testing.T) {
	const malformed = "<Error><Code>AuthorizationHeaderMalformed</Code><Message>"
	for _, c := range []struct{ store, body, want string }{
		{"Amazon", malformed + "The authorization header is malformed; the region 'us-east-1' is wrong; expecting 'eu-west-1'</Message></Error>", "eu-west-1"},
		{"Garage 2.1", malformed + "unexpected scope: '20261222/us-east-1/s3/aws4_request', expected: '20261222/garage/s3/aws4_request'</Message></Error>", "garage"},
		{"Garage 2.2", malformed + "unexpected scope: 20261226/us-east-1/s3/aws4_request</Message><Region>garage</Region></Error>", "garage"},
		{"a store that names none", malformed + "wrong region</Message></Error>", ""},
		{"a region that is a host", malformed + "</Message><Region>example.org/</Region></Error>", ""},
	} {
		if e := parseError(http.StatusBadRequest, nil, []byte(c.body)); e.region != c.want || !strings.Contains(e.Error(), "--region") {
			t.Errorf("%s: region %q in %q, want %q and advice", c.store, e.region, e, c.want)
		}
	}
}

func TestAmazonIsAddressedByRegion(t *testing.T) {
	for name, want := range map[string]string{
		"photos":   "https://photos.s3.eu-west-1.amazonaws.com",
		"a.dotted": "https://s3.eu-west-1.amazonaws.com/a.dotted",
		"":         "https://s3.eu-west-1.amazonaws.com",
	} {
		b, err := Open(Address{Name: name, Region: "eu-west-1"})
		if err != nil {
			t.Fatal(err)
		}
		if got := *b.site.Load(); got != (site{want, "eu-west-1", "s3"}) {
			t.Errorf("%q is at %v, want %s", name, got, want)
		}
	}
}

func TestEqualPartsCoverTheContent(t *testing.T) {
	for _, size := range []int64{equalPartBytes + 1, 2 * equalPartBytes, 5 << 40} {
		pieces := (&copying{src: &Source{Size: size}}).equalParts().pieces
		next := int64(0)
		var parts []Part
		for _, p := range pieces {
			if p.Offset != next || p.Length != p.Size || p.Size <= 0 || p.Size > maxPutBytes {
				t.Fatalf("%d bytes: the part at %d is %+v", size, next, p)
			}
			next, parts = next+p.Size, append(parts, p.Part)
		}
		if next != size || len(parts) > MaxParts || unequal(parts) {
			t.Errorf("%d bytes: %d parts end at %d", size, len(parts), next)
		}
	}
}

// TestMisleadingSuccesses checks that a response with status 200 but the wrong document is an
// error.
func TestMisleadingSuccesses(t *testing.T) {
	const stuck = "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken></ListBucketResult>"
	list := func(b *Bucket) error { _, err := b.Objects(Query{}).Peek(t.Context()); return err }
	for _, c := range []struct {
		body, want string
		ask        func(*Bucket) error
	}{
		{stuck, "does not advance", list},
		{"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>", "does not advance", list},
		{"<html>Welcome</html>", "cannot be read", list},
		{"<Error><Code>InternalError</Code></Error>", "InternalError", func(b *Bucket) error {
			return (&multipart{copying: &copying{b: b, sent: Object{Key: "k"}}}).complete(t.Context())
		}},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, c.body) }))
		b, err := Open(Address{Endpoint: server.URL, Name: "bucket", KeyID: "id", Secret: "secret"})
		if err == nil {
			err = c.ask(b)
		}
		server.Close()
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.body, err, c.want)
		}
	}
}
