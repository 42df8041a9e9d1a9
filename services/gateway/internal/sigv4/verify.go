// Package sigv4 decides who signed an S3 request, by AWS Signature Version 4
// in all the forms S3 has for it: Authorization header, presigned query, and
// the chain of signatures through a body sent in chunks; and by Version 2, which
// many programs still make links with. It knows nothing of HTTP servers: it
// works on the bytes of the request line and the headers as they came, because a
// signature covers those and not what a router makes of them.
package sigv4

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/simtime"
)

// Verifier checks requests for one service. Its fields are set before the first
// use; Verify is safe for concurrent use.
type Verifier struct {
	Service string // "s3", or any other: see matches
	// Version2 takes signatures of that version as well.
	Version2 bool
	// OptionalHash accepts a request without x-amz-content-sha256 that is signed with the hash of an
	// empty body, as curl 7 sends it. Its body counts as unsigned.
	OptionalHash bool
	// Secret returns the secret of an access key. An error of kind
	// fault.NotFound means that there is no such key or that it is disabled;
	// any other is passed on.
	Secret func(keyID string) (secret string, err error)
	// Former returns another secret of an access key, which the key had before and which is
	// still valid; empty for none. It is asked for when a signature is not that of Secret.
	// Nil: no key has two.
	Former func(keyID string) (secret string)
	// Session returns the secret of a temporary access key, which came with a token. Its
	// errors are ErrInvalidToken and ErrExpiredToken. Nil: there are no such keys.
	Session func(keyID, token string) (secret string, err error)
	// Now is the clock; nil means time.Now.
	Now func() time.Time

	keys    keyCache
	scratch sync.Pool // of *scratch
}

// MaxSkew is how far the client's clock may be off.
const MaxSkew = 15 * time.Minute

// MaxExpires is the longest a presigned request may be valid.
const MaxExpires = 7 * 24 * time.Hour

// Limits on what is looked at before a signature is believed. They lie above
// anything S3's own limits allow.
const (
	maxTargetBytes   = 16 << 10 // of path and query each
	maxHeaders       = 256
	maxSignedHeaders = 128
	maxParams        = 256
	maxFieldBytes    = 8 << 10 // of one header or parameter that is parsed
	maxKeyIDBytes    = 128
	maxScopeBytes    = 256
)

// Verify finds out who signed r. The error is ErrNoCredentials itself for a
// request that carries no signature at all, which the caller may then treat as
// anonymous; otherwise it wraps one of the Err values of this package.
func (v *Verifier) Verify(r *Request) (*Identity, error) {
	s, _ := v.scratch.Get().(*scratch)
	if s == nil {
		s = new(scratch)
	}
	defer v.scratch.Put(s)

	if len(r.RawPath) > maxTargetBytes || len(r.RawQuery) > maxTargetBytes {
		return nil, invalid(ErrInvalidURI, "the request target is too long")
	}
	if len(r.Headers) > maxHeaders {
		return nil, invalid(ErrInvalidRequest, "too many headers")
	}
	if err := s.parseQuery(r.RawQuery); err != nil {
		return nil, err
	}
	c, err := s.readClaim(r, v.OptionalHash)
	if err != nil {
		return nil, err
	}
	payload, sum, err := ParsePayload(c.payload)
	if err != nil {
		return nil, err
	}
	if c.version2 {
		return v.verifyVersion2(s, r, c, payload, sum)
	}
	if err := v.checkScope(c); err != nil {
		return nil, err
	}
	if err := v.checkTime(c); err != nil {
		return nil, err
	}
	if err := s.checkSigned(r, c); err != nil {
		return nil, err
	}
	secret, known, err := v.secret(c)
	if err != nil {
		return nil, err
	}
	key := v.signingKey(c, secret, known)
	matches := s.matchesAny(r, c, &key)
	if former := v.former(c, known && !matches); former != "" {
		if older := v.signingKey(c, former, true); s.matchesAny(r, c, &older) {
			secret, key, matches = former, older, true
		}
	}
	switch {
	case !known:
		return nil, unknownKey(c)
	case !matches && s.signedAsHead(r, c, &key):
		return nil, errors.Join(s.mismatch(r, c), ErrHeadAsGet)
	case !matches:
		return nil, s.mismatch(r, c)
	}
	if c.framed != "" { // its signature does not say so
		if payload, sum, err = ParsePayload(c.framed); err != nil {
			return nil, err
		}
	}
	id := &Identity{
		KeyID: strings.Clone(c.keyID), Token: strings.Clone(c.token),
		Presigned: c.presigned, QuerySigned: true,
		Region:  strings.Clone(c.region),
		Date:    c.when,
		Payload: payload, PayloadSHA256: sum,
		Secret: secret,
	}
	if payload.Signed() {
		id.Chain = &Chain{key: key, date: strings.Clone(c.stamp), scope: strings.Clone(c.scope),
			prev: Signature([]byte(c.signature))}
	}
	return id, nil
}

func (v *Verifier) now() time.Time {
	if v.Now != nil {
		return v.Now()
	}
	return time.Now()
}

// checkScope holds the credential scope against what this verifier serves. Its region
// may be any: the signature is checked with the one that it names.
func (v *Verifier) checkScope(c *claim) error {
	switch {
	case c.service != v.Service:
		return c.wrong("incorrect service %q. This endpoint belongs to %q.", c.service, v.Service)
	case c.date != c.stamp[:len("20060102")]:
		return c.wrong("Invalid credential date %q. This date is not the same as X-Amz-Date: %q.", c.date, c.stamp[:len("20060102")])
	}
	return nil
}

func (v *Verifier) checkTime(c *claim) error {
	now := v.now()
	if !c.presigned {
		// When a test skips time, its clients keep the real clock.
		if d := now.Sub(c.when); d > MaxSkew+simtime.Skipped() || d < -MaxSkew {
			return &Refusal{denied(ErrRequestTimeTooSkewed,
				"The difference between the request time and the current time is too large."), Headers{
				{"RequestTime", c.when.UTC().Format(stampLayout)}, {"ServerTime", now.UTC().Format(time.RFC3339)},
				{"MaxAllowedSkewMilliseconds", strconv.FormatInt(MaxSkew.Milliseconds(), 10)},
			}}
		}
		return nil
	}
	if c.when.After(now.Add(MaxSkew)) {
		return denied(ErrAccessDenied, "Request is not valid yet")
	}
	if end := c.when.Add(c.expires); now.After(end) {
		return expired(now, end, Header{"X-Amz-Expires", strconv.FormatInt(int64(c.expires/time.Second), 10)})
	}
	return nil
}

// expired refuses a link after its end.
func expired(now, end time.Time, more ...Header) error {
	return &Refusal{denied(ErrAccessDenied, "Request has expired"), append(more,
		Header{"Expires", end.UTC().Format(time.RFC3339)}, Header{"ServerTime", now.UTC().Format(time.RFC3339)})}
}

// checkSigned makes sure that the signature covers all that acts on S3: the
// host and every x-amz- header. (The query, method and path always are.)
func (s *scratch) checkSigned(r *Request, c *claim) error {
	s.signed = s.signed[:0]
	for name := range strings.SplitSeq(c.signedHeaders, ";") {
		if name == "" || strings.ContainsFunc(name, notHeaderName) {
			return invalid(c.malformed(), "SignedHeaders must be lower-case header names separated by ';'")
		}
		if len(s.signed) == maxSignedHeaders {
			return invalid(c.malformed(), "too many signed headers")
		}
		s.signed = append(s.signed, name)
	}
	if !s.isSigned("host") {
		return denied(ErrAccessDenied, "The host header must be signed.")
	}
	if !c.presigned && c.dateHeader && !s.isSigned("date") {
		return denied(ErrAccessDenied, "The date header must be signed.")
	}
	var unsigned []string
	for _, h := range r.Headers {
		if isAmz(h.Name) && !s.isSigned(h.Name) && !addedOnTheWay(h.Name) && !s.repeatsParam(r, h) {
			unsigned = append(unsigned, strings.ToLower(h.Name))
		}
	}
	if unsigned == nil {
		return nil
	}
	slices.Sort(unsigned)
	names := strings.Clone(strings.Join(slices.Compact(unsigned), ", "))
	return &Refusal{denied(ErrAccessDenied, "There were headers present in the request which were not signed"),
		Headers{{"HeadersNotSigned", names}}}
}

func isAmz(name string) bool {
	return len(name) > len("x-amz-") && strings.EqualFold(name[:len("x-amz-")], "x-amz-")
}

// addedOnTheWay reports the x-amz- headers that need no signature, as they ask for
// nothing: what CDNs and gateways note for themselves, and how the body was hashed,
// which the signature covers without the header or not at all.
func addedOnTheWay(name string) bool {
	name = strings.ToLower(name)
	return name == "x-amz-content-sha256" || strings.HasPrefix(name, "x-amz-cf-") || strings.HasPrefix(name, "x-amz-apigw-")
}

// repeatsParam reports whether a header says again, once, what a parameter says,
// which is signed.
func (s *scratch) repeatsParam(r *Request, h Header) bool {
	value, ok := s.fromParam(h.Name)
	_, n := r.Headers.Get(h.Name)
	return ok && n == 1 && value == strings.Trim(h.Value, " \t")
}

func (s *scratch) isSigned(name string) bool {
	for _, n := range s.signed {
		if len(n) == len(name) && strings.EqualFold(n, name) {
			return true
		}
	}
	return false
}

// notHeaderName reports the runes that no lower-case header name has.
func notHeaderName(c rune) bool {
	return c <= ' ' || c >= 0x7f || 'A' <= c && c <= 'Z' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, c)
}

// matchesAny is matches for a request as it came, and as some clients sign it.
func (s *scratch) matchesAny(r *Request, c *claim, key *signingKey) bool {
	if s.matches(r, c, key) {
		return true
	}
	if other := spaced(r); other != nil && s.matches(other, c, key) {
		return true
	}
	if slices.ContainsFunc(s.beforeProxy(r), func(sent *Request) bool { return s.matches(sent, c, key) }) {
		return true
	}
	// MinIO's clients sign repeated parameters in the order in which they send them.
	if !s.sortParams(true) {
		return false
	}
	defer s.sortParams(false)
	return s.matches(r, c, key)
}

// matches recomputes the signature. S3's rule is to decode the path and encode
// it again; some clients sign the path as they send it. Both spell the same
// key, so either may be what was signed. All other services have the path as it
// is sent encoded once more, and nothing else will do: the two ways together
// would let one signature stand for two keys.
func (s *scratch) matches(r *Request, c *claim, key *signingKey) bool {
	if c.service != "s3" {
		return s.signature(r, c, key, s.encodeAgain(r.RawPath)).Equal([]byte(c.signature))
	}
	path, ok := s.encodePath(r.RawPath)
	if ok && s.signature(r, c, key, path).Equal([]byte(c.signature)) {
		return true
	}
	if ok && string(path) == r.RawPath {
		return false
	}
	return s.signature(r, c, key, []byte(r.RawPath)).Equal([]byte(c.signature))
}

// spaced is a request with spaces where its headers have tabs, nil if they have none: some
// clients sign them so, and send the tabs all the same.
func spaced(r *Request) *Request {
	if !slices.ContainsFunc(r.Headers, func(h Header) bool { return strings.Contains(h.Value, "\t") }) {
		return nil
	}
	other := *r
	other.Headers = slices.Clone(r.Headers)
	for i := range other.Headers {
		other.Headers[i].Value = strings.ReplaceAll(other.Headers[i].Value, "\t", " ")
	}
	return &other
}

func (s *scratch) signature(r *Request, c *claim, key *signingKey, path []byte) *Signature {
	sig := s.mac.sign(key, s.stringToSign(c, sha256.Sum256(s.canonicalRequest(r, c, path))))
	return &sig
}

// stringToSign is what the signing key signs: when, for whom, and the hash of the
// canonical request.
func (s *scratch) stringToSign(c *claim, request [sha256.Size]byte) []byte {
	b := append(s.request[:0], algorithm...)
	b = append(b, '\n')
	b = append(b, c.stamp...)
	b = append(b, '\n')
	b = append(b, c.scope...)
	b = append(b, '\n')
	s.request = hex.AppendEncode(b, request[:])
	return s.request
}

// mismatch says what the signature should have covered.
func (s *scratch) mismatch(r *Request, c *claim) error {
	path, ok := s.encodePath(r.RawPath)
	if !ok || c.service != "s3" {
		path = s.encodeAgain(r.RawPath)
	}
	canonical := string(s.canonicalRequest(r, c, path))
	return notMatching(c, string(s.stringToSign(c, sha256.Sum256([]byte(canonical)))), canonical, proxyHint(r)+s.headerHint(r, c))
}
