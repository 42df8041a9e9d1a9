package sigv4

import (
	"errors"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
)

// The policy that AWS's documentation signs for a browser-based upload:
// https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-post-example.html
const examplePolicy = "eyAiZXhwaXJhdGlvbiI6ICIyMDE1LTEyLTMwVDEyOjAwOjAwLjAwMFoiLA0KICAiY29uZGl0aW9ucyI6IFsNCiAgICB7ImJ1Y2tldCI6ICJzaWd2NGV4YW1wbGVidWNrZXQifSwNCiAgICBbInN0YXJ0cy13aXRoIiwgIiRrZXkiLCAidXNlci91c2VyMS8iXSwNCiAgICB7ImFjbCI6ICJwdWJsaWMtcmVhZCJ9LA0KICAgIHsic3VjY2Vzc19hY3Rpb25fcmVkaXJlY3QiOiAiaHR0cDovL3NpZ3Y0ZXhhbXBsZWJ1Y2tldC5zMy5hbWF6b25hd3MuY29tL3N1Y2Nlc3NmdWxfdXBsb2FkLmh0bWwifSwNCiAgICBbInN0YXJ0cy13aXRoIiwgIiRDb250ZW50LVR5cGUiLCAiaW1hZ2UvIl0sDQogICAgeyJ4LWFtei1tZXRhLXV1aWQiOiAiMTQzNjUxMjM2NTEyNzQifSwNCiAgICB7IngtYW16LXNlcnZlci1zaWRlLWVuY3J5cHRpb24iOiAiQUVTMjU2In0sDQogICAgWyJzdGFydHMtd2l0aCIsICIkeC1hbXotbWV0YS10YWciLCAiIl0sDQoNCiAgICB7IngtYW16LWNyZWRlbnRpYWwiOiAiQUtJQUlPU0ZPRE5ON0VYQU1QTEUvMjAxNTEyMjkvdXMtZWFzdC0xL3MzL2F3czRfcmVxdWVzdCJ9LA0KICAgIHsieC1hbXotYWxnb3JpdGhtIjogIkFXUzQtSE1BQy1TSEEyNTYifSwNCiAgICB7IngtYW16LWRhdGUiOiAiMjAxNTEyMjlUMDAwMDAwWiIgfQ0KICBdDQp9"

func TestPolicies(t *testing.T) {
	version4 := PolicySignature{Algorithm: algorithm, Credential: exampleKey + "/20151229/us-east-1/s3/aws4_request",
		Date: "20151229T000000Z", Signature: "8afdbf4008c03f22c2cd3cdb72e4afbb1f6a588f3255ac628749a66d7f09699e"}
	version2 := PolicySignature{KeyID: exampleKey, Signature: "QyigO3Da7gYxPW1IXllc6C7gI74="}
	with := func(s PolicySignature, change func(*PolicySignature)) PolicySignature {
		change(&s)
		return s
	}

	for name, c := range map[string]struct {
		policy string
		s      PolicySignature
		want   error
	}{
		"version 4":         {examplePolicy, version4, nil},
		"version 2":         {examplePolicy, version2, nil},
		"4, another policy": {examplePolicy[1:], version4, ErrSignatureDoesNotMatch},
		"2, another policy": {examplePolicy[1:], version2, ErrSignatureDoesNotMatch},
		"no signature":      {examplePolicy, with(version2, func(s *PolicySignature) { s.Signature = "" }), ErrSignatureDoesNotMatch},
		"another region":    {examplePolicy, with(version4, func(s *PolicySignature) { s.Credential = exampleKey + "/20151229/us-east-2/s3/aws4_request" }), ErrSignatureDoesNotMatch},
		"another service":   {examplePolicy, with(version4, func(s *PolicySignature) { s.Credential = exampleKey + "/20151229/us-east-1/k2v/aws4_request" }), ErrInvalidArgument},
		"no scope":          {examplePolicy, with(version4, func(s *PolicySignature) { s.Credential = exampleKey }), ErrInvalidArgument},
		"no credential":     {examplePolicy, with(version4, func(s *PolicySignature) { s.Credential = "" }), ErrInvalidArgument},
		"algorithm":         {examplePolicy, with(version4, func(s *PolicySignature) { s.Algorithm = "AWS4-ECDSA-P256-SHA256" }), ErrInvalidArgument},
		"date":              {examplePolicy, with(version4, func(s *PolicySignature) { s.Date = "2015-12-29" }), ErrInvalidArgument},
		"token":             {examplePolicy, with(version4, func(s *PolicySignature) { s.Token = "t" }), ErrInvalidToken},
		"unknown, 4":        {examplePolicy, with(version4, func(s *PolicySignature) { s.Credential = "x/20151229/us-east-1/s3/aws4_request" }), ErrInvalidAccessKeyID},
		"unknown, 2":        {examplePolicy, with(version2, func(s *PolicySignature) { s.KeyID = "x" }), ErrInvalidAccessKeyID},
	} {
		id, err := exampleVerifier().VerifyPolicy(c.policy, c.s)
		if !errors.Is(err, c.want) || err == nil && id.KeyID != exampleKey {
			t.Errorf("%s: %+v, %v", name, id, err)
		}
	}
}

// TestPoliciesOfVersion2CanBeRefused: disabling Signature Version 2 also disables it for POST
// policies.
func TestPoliciesOfVersion2CanBeRefused(t *testing.T) {
	v := exampleVerifier()
	v.Version2 = false
	if _, err := v.VerifyPolicy(examplePolicy, PolicySignature{KeyID: exampleKey, Signature: "QyigO3Da7gYxPW1IXllc6C7gI74="}); !errors.Is(err, ErrInvalidRequest) {
		t.Error(err)
	}
}

// A POST policy is rejected if its access key has no secret or cannot be looked up.
func TestPoliciesOfKeysWithoutSecret(t *testing.T) {
	const none = "7Jo5XULHnfUKfNru1gmCeD94IRU=" // the signature with an empty secret
	v := exampleVerifier()
	v.Secret = func(string) (string, error) { return "", nil }
	if _, err := v.VerifyPolicy(examplePolicy, PolicySignature{KeyID: exampleKey, Signature: none}); !errors.Is(err, ErrInvalidAccessKeyID) {
		t.Error(err)
	}
	v.Secret = func(string) (string, error) { return "", fault.New(fault.Unavailable, "no mirror yet") }
	if _, err := v.VerifyPolicy(examplePolicy, PolicySignature{KeyID: exampleKey, Signature: none}); !fault.Is(err, fault.Unavailable) {
		t.Error(err)
	}
}
