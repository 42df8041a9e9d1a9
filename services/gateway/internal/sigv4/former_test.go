package sigv4

import (
	"errors"
	"net/url"
	"testing"
	"time"
)

// TestFormerSecrets checks that every kind of signature is accepted with an access key's current
// secret, and with the former secret until the former secret expires.
func TestFormerSecrets(t *testing.T) {
	chunked := plainRequest()
	testSigner.Sign(chunked, StreamingSignedPayload, testTime)
	link := version2Link(t, "GET", "/bucket/key", url.Values{}, testTime.Add(time.Hour))
	toSign := "cG9saWN5"
	scope := testTime.Format("20060102") + "/" + testRegion + "/s3/aws4_request"
	key := deriveKey(testSecret, testTime.Format("20060102"), testRegion, "s3")
	form := PolicySignature{Algorithm: algorithm, Credential: testKey + "/" + scope, Date: testTime.Format(stampLayout), Signature: key.sign([]byte(toSign)).String()}
	request := func(r *Request) func(v *Verifier) (*Identity, error) {
		return func(v *Verifier) (*Identity, error) { return v.Verify(r) }
	}

	for name, c := range map[string]struct {
		old    string
		verify func(v *Verifier) (*Identity, error)
	}{
		"header":  {testSecret, request(signedRequest())},
		"link":    {testSecret, request(presignedRequest())},
		"chunks":  {testSecret, request(chunked)},
		"link, 2": {version2Secret, request(link)},
		"form":    {testSecret, func(v *Verifier) (*Identity, error) { return v.VerifyPolicy(toSign, form) }},
		"form, 2": {testSecret, func(v *Verifier) (*Identity, error) {
			return v.VerifyPolicy(toSign, PolicySignature{KeyID: testKey, Signature: version2Sign(testSecret, toSign)})
		}},
	} {
		newest, former, asked := c.old, "", 0
		v := &Verifier{Service: "s3", Version2: true, Now: func() time.Time { return testTime },
			Secret: func(string) (string, error) { return newest, nil },
			Former: func(string) string { asked++; return former }}
		if id, err := c.verify(v); err != nil || id.Secret != c.old || asked > 0 {
			t.Errorf("%s: %v, asked %d times for another secret", name, err, asked)
		}

		newest, former = "new", c.old
		id, err := c.verify(v)
		if err != nil || id.Secret != c.old {
			t.Errorf("%s, with the old secret: %v", name, err)
		} else if id.Chain != nil && id.Chain.key != key {
			t.Errorf("%s: the chunks are expected to be signed with another secret", name)
		}

		former = ""
		if _, err := c.verify(v); !errors.Is(err, ErrSignatureDoesNotMatch) {
			t.Errorf("%s, after the end of the old secret: %v", name, err)
		}
	}
}
