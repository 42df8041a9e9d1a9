package webapi

import (
	"cmp"
	"encoding/hex"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/runtime/config"
)

// Account is the AWS account id that Hangar reports for all resources.
const Account = access.Account

// Facts holds the values of the policy condition keys that all APIs share.
type Facts struct {
	now     time.Time
	source  netip.Addr
	secure  bool
	tls     string // TLS version, or empty if unknown
	keyID   string // empty for anonymous requests
	headers sigv4.Headers
	// derived is set for service accounts and temporary credentials, and proxied for a request from
	// a trusted proxy.
	derived, proxied bool
	// These fields are copied from sigv4.Identity, so that long polls do not keep the whole struct in
	// memory.
	region        string // empty for anonymous requests and Signature Version 2
	clusterRegion string
	presigned     bool
	signed        time.Time
	payload       sigv4.Payload
	sha256        [32]byte // hash of the body, if payload is PayloadHash
}

// Facts collects the values of a request's policy condition keys. keyID is the caller's access key,
// and the parameter `identity` describes the signature.
func (o *Options) Facts(r *httpd.Request, headers sigv4.Headers, identity *sigv4.Identity, keyID string) *Facts {
	f := &Facts{now: o.Now(), source: r.Remote.Addr().Unmap(), secure: r.TLS || o.behindTLS(headers), tls: r.TLSVersion, keyID: keyID, headers: headers,
		clusterRegion: o.Region, region: identity.Region, presigned: identity.Presigned, signed: identity.Date,
		payload: identity.Payload, sha256: identity.PayloadSHA256}
	f.derived = identity.KeyID != "" && identity.KeyID != keyID
	f.proxied = config.Networks(o.TrustedProxies).Contains(f.source)
	if f.proxied {
		proto, told := headers.Get("x-forwarded-proto")
		f.secure = f.secure || strings.EqualFold(proto, "https")
		if version := o.forwardedTLS(headers); version != "" || told > 0 {
			f.tls = version // the TLS version of the proxy's own connection is irrelevant
		}
		f.source = o.client(r)
	}
	return f
}

// forwardedTLS returns the client's TLS version as reported by a proxy, or "" if there is no
// report. Proxies use OpenSSL's spelling, such as TLSv1.3. The operator must configure the header's
// name, because a client can forge any header that the proxy does not set.
func (o *Options) forwardedTLS(headers sigv4.Headers) string {
	if o.TLSVersionHeader == "" {
		return ""
	}
	value, _ := headers.Get(o.TLSVersionHeader)
	version := strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(value), "tls"), "v")
	if version == "1" {
		return "1.0"
	}
	return version
}

// Secure reports whether the client is known to have used TLS.
func (f *Facts) Secure() bool { return f.secure }

// behindTLS reports whether a proxy in front of this process terminated TLS. Only the operator's
// setting counts as proof of TLS, because headers can be forged. The header X-Forwarded-Proto: http
// overrides the setting, because a forged "http" can only reduce access.
func (o *Options) behindTLS(headers sigv4.Headers) bool {
	proto, _ := headers.Get("x-forwarded-proto")
	return o.BehindTLS && !strings.EqualFold(proto, "http")
}

// Source returns the client's address.
func (f *Facts) Source() netip.Addr { return f.source }

// Detach copies the values of the condition keys out of the request's buffers, so that f can
// outlive the request.
func (f *Facts) Detach() {
	var kept sigv4.Headers
	for _, name := range [...]string{"user-agent", "referer", "x-forwarded-for", "x-real-ip"} {
		if value, n := f.headers.Get(name); n > 0 {
			kept = append(kept, sigv4.Header{Name: name, Value: strings.Clone(value)})
		}
	}
	f.headers = kept
	f.region = strings.Clone(f.region)
}

// Of returns the values of a condition key, or nil if the key is absent.
func (f *Facts) Of(key string) []string {
	switch key {
	case "aws:currenttime":
		return []string{f.now.UTC().Format(time.RFC3339)}
	case "aws:epochtime":
		return []string{strconv.FormatInt(f.now.Unix(), 10)}
	case "aws:securetransport":
		return []string{strconv.FormatBool(f.secure)}
	case "aws:sourceip":
		if f.source.IsValid() {
			return []string{f.source.String()}
		}
	case policy.MinIOFact + "aws:sourceip": // MinIO believes any client; here the claim can only deny
		if claimed := append(f.header("x-forwarded-for"), f.header("x-real-ip")...); len(claimed) > 0 && !f.proxied {
			first, _, _ := strings.Cut(claimed[0], ",")
			return []string{strings.TrimSpace(first)}
		}
	case "aws:useragent":
		return f.header("user-agent")
	case "aws:referer":
		return f.header("referer")
	case "aws:requestedregion":
		return []string{cmp.Or(f.region, f.clusterRegion)}
	case "s3:tlsversion":
		if f.secure && f.tls != "" {
			return []string{f.tls}
		}
	case "s3:x-amz-content-sha256":
		return []string{f.contentSHA256()}
	case "s3:signatureversion", "s3:signatureage", "s3:authtype":
		return f.signature(key)
	}
	values, _ := access.PrincipalFact(f.keyID, f.derived, key)
	return values
}

// contentSHA256 returns the x-amz-content-sha256 value that describes how the body is really
// verified. The header itself may differ, because presigned URLs and forms ignore it.
func (f *Facts) contentSHA256() string {
	switch f.payload {
	case sigv4.PayloadHash:
		return hex.EncodeToString(f.sha256[:])
	case sigv4.PayloadStreamSigned:
		return sigv4.StreamingSignedPayload
	case sigv4.PayloadStreamSignedTrailer:
		return sigv4.StreamingSignedPayloadTrailer
	case sigv4.PayloadStreamUnsignedTrailer:
		return sigv4.StreamingUnsignedTrailer
	}
	return sigv4.UnsignedPayload
}

// header returns the first value of a header, or nil if it is empty.
func (f *Facts) header(name string) []string {
	if value, _ := f.headers.Get(name); value != "" {
		return []string{value}
	}
	return nil
}

// signature returns the values of the condition keys that describe the request's signature.
func (f *Facts) signature(key string) []string {
	switch {
	case f.keyID == "":
		return nil
	case key == "s3:signatureage" && f.presigned && f.region != "":
		return []string{strconv.FormatInt(f.now.Sub(f.signed).Milliseconds(), 10)}
	case key == "s3:signatureage":
		return nil
	case key == "s3:signatureversion" && f.region == "":
		return []string{"AWS"}
	case key == "s3:signatureversion":
		return []string{"AWS4-HMAC-SHA256"}
	case f.presigned:
		return []string{"REST-QUERY-STRING"}
	}
	return []string{"REST-HEADER"}
}
