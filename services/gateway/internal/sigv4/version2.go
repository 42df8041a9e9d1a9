package sigv4

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Signature Version 2 is S3's original scheme: one HMAC-SHA1, keyed with the secret itself, over
// the method, a few headers, the path and the subresources. A Version 2 signature does not cover
// the host, the body or other parameters, and Version 2 presigned URLs have no maximum lifetime.

// readVersion2Headers parses an Authorization header of the form
//
//	AWS <access key>:<signature>
func (s *scratch) readVersion2Headers(r *Request, auth string) (*claim, error) {
	s.claim = claim{version2: true}
	c := &s.claim
	auth = strings.TrimSpace(strings.TrimPrefix(auth, "AWS "))
	at := strings.LastIndexByte(auth, ':')
	if at <= 0 || at > maxKeyIDBytes || len(auth) > maxFieldBytes {
		return nil, invalid(ErrInvalidArgument, "AWS authorization header is invalid. Expected AwsAccessKeyId:signature")
	}

	c.keyID, c.signature = auth[:at], auth[at+1:]
	date, n := r.Headers.Get("x-amz-date")
	if n == 0 {
		date, _ = r.Headers.Get("date")
		c.stamp = strings.TrimSpace(date)
	}

	when, err := time.Parse(stampLayout, basicStamp(date))
	if err != nil {
		return nil, denied(ErrAccessDenied, "AWS authentication requires a valid Date or x-amz-date header")
	}

	c.when = when
	s.finishVersion2(r, c)
	return c, nil
}

// readVersion2Params parses the signature parameters of a presigned URL.
func (s *scratch) readVersion2Params(r *Request) (*claim, error) {
	s.claim = claim{version2: true, presigned: true}
	c := &s.claim
	for name, to := range map[string]*string{"AWSAccessKeyId": &c.keyID, "Expires": &c.stamp, "Signature": &c.signature} {
		value, n := s.param(name)
		if n != 1 || value == "" {
			return nil, denied(ErrAccessDenied, "Query-string authentication requires the Signature, Expires and AWSAccessKeyId parameters")
		}
		*to = value
	}

	// If the client did not escape the signature, each '+' was decoded as a space.
	c.signature = strings.ReplaceAll(c.signature, " ", "+")
	end, err := strconv.ParseInt(c.stamp, 10, 64)
	if err != nil || len(c.keyID) > maxKeyIDBytes {
		return nil, denied(ErrAccessDenied, "Invalid date (should be seconds since epoch): %.32s", c.stamp)
	}

	c.when = time.Unix(end, 0)
	s.finishVersion2(r, c)
	return c, nil
}

// finishVersion2 reads the session token and the payload hash, for both header and query
// authentication.
func (s *scratch) finishVersion2(r *Request, c *claim) {
	c.token = s.version2Header(r, c, "x-amz-security-token")
	c.payload = cmp.Or(s.version2Header(r, c, "x-amz-content-sha256"), UnsignedPayload)
}

// version2Header returns a header as the signature covers it: all its values joined with commas.
// For a presigned URL, a query parameter can take the place of the header.
func (s *scratch) version2Header(r *Request, c *claim, name string) string {
	var values []string
	for _, h := range r.Headers {
		if len(h.Name) == len(name) && strings.EqualFold(h.Name, name) {
			values = append(values, strings.TrimSpace(h.Value))
		}
	}
	if values == nil && c.presigned {
		value, _ := s.fromParam(name)
		return strings.TrimSpace(value)
	}
	return strings.Join(values, ",")
}

func version2Refused() error {
	return invalid(ErrInvalidRequest, "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256.")
}

func (v *Verifier) verifyVersion2(s *scratch, r *Request, c *claim, payload Payload, sum [32]byte) (*Identity, error) {
	if !v.Version2 || payload.Signed() {
		return nil, version2Refused()
	}

	now := v.now()
	switch {
	case !c.presigned:
		if err := v.checkTime(c); err != nil {
			return nil, err
		}
	case now.After(c.when):
		return nil, expired(now, c.when)
	}

	secret, known, err := v.secret(c)
	if err != nil {
		return nil, err
	}

	toSign, matches := s.version2Matches(r, c, secret)
	if former := v.former(c, known && !matches); former != "" {
		if _, matches = s.version2Matches(r, c, former); matches {
			secret = former
		}
	}

	switch {
	case !known:
		return nil, unknownKey(c)
	case !matches:
		return nil, notMatching(c, toSign, "", pathHint(r))
	}

	return &Identity{
		Token: strings.Clone(c.token), KeyID: strings.Clone(c.keyID), Presigned: c.presigned, QuerySigned: c.presigned,
		Date: c.when, Payload: payload, PayloadSHA256: sum, Secret: secret,
	}, nil
}

// version2Matches recomputes the signature for each spelling of the resource that clients use. The
// result toSign is the string to sign for the first spelling, for use in error messages.
func (s *scratch) version2Matches(r *Request, c *claim, secret string) (toSign string, ok bool) {
	head := s.version2Head(r, c)
	for _, resource := range s.version2Resources(r, c) {
		text := head + resource
		toSign = cmp.Or(toSign, text)
		if subtle.ConstantTimeCompare([]byte(version2Sign(secret, text)), []byte(c.signature)) == 1 {
			return toSign, true
		}
	}
	return toSign, false
}

func version2Sign(secret, text string) string {
	mac := hmac.New(sha1.New, []byte(secret))
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// version2Head returns the part of the string to sign that precedes the resource: the method,
// Content-MD5, Content-Type, date and all x-amz- headers.
func (s *scratch) version2Head(r *Request, c *claim) string {
	var names []string
	for _, h := range r.Headers {
		if name := strings.ToLower(h.Name); isAmz(name) && (name == "x-amz-content-sha256" || !addedOnTheWay(name)) {
			names = append(names, name)
		}
	}

	for _, p := range s.params {
		if name := strings.ToLower(string(s.name(p))); c.presigned && isAmz(name) {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	var b strings.Builder
	for _, line := range [...]string{r.Method, s.version2Header(r, c, "content-md5"), s.version2Header(r, c, "content-type"), c.stamp} {
		b.WriteString(line + "\n")
	}

	for _, name := range slices.Compact(names) {
		b.WriteString(name + ":" + s.version2Header(r, c, name) + "\n")
	}
	return b.String()
}

// version2Resources returns the possible spellings of the canonical resource: the bucket and path,
// either as sent or escaped as S3 does, followed by the subresources.
func (s *scratch) version2Resources(r *Request, c *claim) (all []string) {
	bucket := r.HostBucket
	if bucket != "" {
		bucket = "/" + bucket
	}

	paths := []string{bucket + r.RawPath}
	if escaped, ok := s.encodePath(r.RawPath); ok && string(escaped) != r.RawPath {
		paths = append(paths, bucket+string(escaped))
	}
	if bucket == "" && strings.Count(r.RawPath, "/") == 1 && r.RawPath != "/" {
		paths = append(paths, r.RawPath+"/") // clients that use virtual hosts sign a bucket with a trailing slash
	}

	query, short := s.subresources(true), s.subresources(false)
	for _, path := range paths {
		all = append(all, path+query)
		if short != query && !c.presigned {
			all = append(all, path+short)
		}
	}
	return all
}

// version2Params are the query parameters that Signature Version 2 signs. Some clients leave the
// newer parameters, marked true, out of the signature. The omission is accepted for header
// authentication, but not for presigned URLs, whose holders could add such parameters.
var version2Params = map[string]bool{
	"accelerate": false, "acl": false, "analytics": false, "cors": false, "defaultObjectAcl": false, "delete": false,
	"inventory": false, "lifecycle": false, "location": false, "logging": false, "metrics": false, "notification": false,
	"object-lock": false, "partNumber": false, "policy": false, "replication": false, "requestPayment": false,
	"response-cache-control": false, "response-content-disposition": false, "response-content-encoding": false,
	"response-content-language": false, "response-content-type": false, "response-expires": false, "restore": false,
	"select": false, "select-type": false, "storageClass": false, "tagging": false, "torrent": false, "uploadId": false,
	"uploads": false, "versionId": false, "versioning": false, "versions": false, "website": false,

	"abac": true, "append": true, "attributes": true, "default-storage-class": true, "encryption": true,
	"intelligent-tiering": true, "legal-hold": true, "metadataConfiguration": true, "metadataTable": true,
	"ownershipControls": true, "policyStatus": true, "publicAccessBlock": true, "renameObject": true, "retention": true,
	"session": true,
}

// subresources returns the signed part of the query, with unescaped values. If the argument is
// true, the result includes the newer query parameters that some clients do not sign.
func (s *scratch) subresources(newer bool) string {
	var b strings.Builder
	separator := "?"
	for _, p := range s.params { // already sorted
		name := string(s.name(p))
		if recent, ok := version2Params[name]; !ok || recent && !newer {
			continue
		}
		b.WriteString(separator + name)
		separator = "&"
		if value := decode(s.value(p)); value != "" {
			b.WriteString("=" + value)
		}
	}
	return b.String()
}
