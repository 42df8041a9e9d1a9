package console

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"hangar.example/hangar.git/shared/domain/fault"
)

// S3Request is an S3 request to be presigned.
type S3Request struct {
	Method string            `json:"method"`
	Bucket string            `json:"bucket"`
	Key    string            `json:"key,omitempty"`
	Query  map[string]string `json:"query,omitempty"`
	// CRC32 is the body's checksum in S3's encoding. The request must send the checksum in
	// ChecksumHeader.
	CRC32 string `json:"crc32,omitempty"`
	// Seconds is the lifetime of the URL; 0 means DefaultSeconds.
	Seconds int `json:"seconds,omitempty"`
	// Endpoint is the S3 address for a URL that is shared with other people, if that address differs
	// from the address that this browser uses. The signature is valid only for the S3 address in the
	// URL.
	Endpoint string `json:"endpoint,omitempty"`
}

// Credentials sign the S3 requests of a session.
type Credentials = aws.Credentials

// ChecksumHeader is the HTTP header that carries S3Request.CRC32.
const ChecksumHeader = "X-Amz-Checksum-Crc32"

// DefaultSeconds is the default lifetime of a presigned URL.
const DefaultSeconds = 3600

// maxSeconds is the longest lifetime of a presigned URL: a week, as in S3.
const maxSeconds = 7 * 24 * 3600

// OriginParam is the query parameter of a presigned URL that names the origin which may use the URL
// from a browser. Gateways allow the named origin through CORS, because the signature covers the
// parameter.
const OriginParam = "x-hangar-origin"

// Presign returns a presigned URL for a request. origin is the origin of the page that will use the
// URL, or empty.
func Presign(ctx context.Context, endpoint, region, origin string, credentials Credentials, a S3Request, now time.Time) (string, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return "", fault.New(fault.Invalid, "the S3 URL must begin with http:// or https://, and include a host")
	}

	switch a.Method {
	case http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete:
	default:
		return "", fault.New(fault.Invalid, "a presigned URL is for GET, HEAD, PUT, POST or DELETE")
	}

	if a.Seconds < 0 || a.Seconds > maxSeconds {
		return "", fault.New(fault.Invalid, "a presigned URL is valid for at most a week")
	}
	query := url.Values{}
	for name, value := range a.Query {
		query.Set(name, value)
	}

	if origin != "" {
		query.Set(OriginParam, origin)
	}
	query.Set("X-Amz-Expires", strconv.Itoa(cmp.Or(a.Seconds, DefaultSeconds)))
	path := "/" + escape(a.Bucket)
	if a.Key != "" {
		path += "/" + escape(a.Key)
	}

	r, err := http.NewRequestWithContext(ctx, a.Method, u.Scheme+"://"+u.Host+path+"?"+strings.ReplaceAll(query.Encode(), "+", "%20"), nil)
	if err != nil {
		return "", fault.Wrap(fault.Invalid, err, "link")
	}
	if a.CRC32 != "" {
		r.Header.Set(ChecksumHeader, a.CRC32)
	}

	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping, o.DisableHeaderHoisting = true, true })
	link, _, err := signer.PresignHTTP(ctx, credentials, r, "UNSIGNED-PAYLOAD", "s3", region, now)
	return link, fault.Wrap(fault.Internal, err, "presign a URL")
}

// escape percent-encodes an object key for an S3 path, and leaves its slashes unchanged.
func escape(key string) string {
	return strings.NewReplacer("%2F", "/", "+", "%20").Replace(url.QueryEscape(key))
}
