package sigv4

import (
	"crypto/subtle"
	"strings"
	"time"
)

// PolicySignature holds the signature fields of a POST upload's form.
type PolicySignature struct {
	// Signature Version 4 uses Algorithm, Credential and Date. Version 2 uses KeyID.
	Algorithm, Credential, Date, KeyID string
	Token                              string
	Signature                          string
}

// VerifyPolicy verifies the signature of a POST policy, and returns the signer. The policy must be
// passed as the base64 text that was received, because the signature covers that text. The caller
// must parse the policy and check its expiry.
func (v *Verifier) VerifyPolicy(policy string, s PolicySignature) (*Identity, error) {
	c := claim{keyID: s.KeyID, signature: s.Signature, token: s.Token}
	if c.keyID == "" {
		if err := c.readPolicyFields(s); err != nil {
			return nil, err
		}
	} else if !v.Version2 {
		return nil, version2Refused()
	}

	secret, known, err := v.secret(&c)
	if err != nil {
		return nil, err
	}

	// Compute the signature for unknown access keys too, so that timing does not reveal which keys
	// exist.
	matches := c.signed(policy, secret)
	if former := v.former(&c, known && !matches); former != "" && c.signed(policy, former) {
		secret, matches = former, true
	}

	switch {
	case !known:
		return nil, unknownKey(&c)
	case !matches:
		return nil, notMatching(&c, policy, "", "")
	}
	return &Identity{KeyID: strings.Clone(c.keyID), Token: strings.Clone(c.token), Date: c.when, Payload: PayloadUnsigned, Secret: secret}, nil
}

// readPolicyFields parses the fields of Signature Version 4.
func (c *claim) readPolicyFields(s PolicySignature) (err error) {
	if s.Algorithm != algorithm {
		return invalid(ErrInvalidArgument, "X-Amz-Algorithm only supports \"AWS4-HMAC-SHA256\"")
	}
	if c.setCredential(s.Credential) != nil {
		return invalid(ErrInvalidArgument, expectedCredential)
	}
	if c.service != "s3" {
		return invalid(ErrInvalidArgument, "incorrect service %q. This endpoint belongs to \"s3\".", c.service)
	}
	if c.when, err = time.Parse(stampLayout, s.Date); err != nil {
		return invalid(ErrInvalidArgument, "X-Amz-Date must be formatted via ISO8601 Long format")
	}
	return nil
}

// signed reports whether the signature in c is valid for the given policy and secret. A signature
// without a credential scope uses Signature Version 2.
func (c *claim) signed(policy, secret string) bool {
	if c.scope != "" {
		key := deriveKey(secret, c.date, c.region, c.service)
		signature := key.sign([]byte(policy))
		return signature.Equal([]byte(c.signature))
	}
	return subtle.ConstantTimeCompare([]byte(version2Sign(secret, policy)), []byte(c.signature)) == 1
}
