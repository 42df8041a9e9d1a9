package k2v

import (
	"errors"
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/fault"
)

var code = webapi.NewCode

// The codes. Names are those that clients of Garage know, where it has one.
var (
	accessDenied        = code("AccessDenied", http.StatusForbidden, "The operation is not allowed for this key.")
	badDigest           = code("InvalidDigest", http.StatusBadRequest, "The body does not match its checksum.")
	incompleteBody      = code("InvalidRequest", http.StatusBadRequest, "The body ended before its declared length.")
	internalError       = code("InternalError", http.StatusInternalServerError, "Internal error. If the request was a write, it may have taken effect.")
	invalidBase64       = code("InvalidBase64", http.StatusBadRequest, "The value is not base64.")
	invalidNonMonotonic = code("InvalidNonMonotonicRead", http.StatusBadRequest, "")
	invalidRequest      = code("InvalidRequest", http.StatusBadRequest, "The request is not valid.")
	invalidToken        = code("CausalityToken", http.StatusBadRequest, "Invalid causality token.")
	invalidUTF8         = code("InvalidUtf8String", http.StatusBadRequest, "The path is not UTF-8.")
	methodNotAllowed    = code("MethodNotAllowed", http.StatusMethodNotAllowed, "K2V supports GET, PUT, POST, DELETE and SEARCH.")
	noSuchBucket        = code("NoSuchBucket", http.StatusNotFound, "The bucket does not exist, or the key may not see it.")
	noSuchKey           = code("NoSuchKey", http.StatusNotFound, "Key not found")
	notAcceptable       = code("NotAcceptable", http.StatusNotAcceptable, "Accept must contain application/json or application/octet-stream, or both.")
	requestTimeout      = code("RequestTimeout", http.StatusBadRequest, "The request did not arrive in time.")
	slowDown            = code("SlowDown", http.StatusServiceUnavailable, "Too many requests at once: try again later.")
	tooLarge            = code("EntityTooLarge", http.StatusRequestEntityTooLarge, "The body is too large.")
	unavailable         = code("ServiceUnavailable", http.StatusServiceUnavailable, "Not enough of the cluster can be reached; nothing was written. Try again.")
	headersTooLarge     = code("RequestHeaderSectionTooLarge", http.StatusRequestHeaderFieldsTooLarge, "The request line and headers are too large.")
)

// sentinels maps the errors other packages name. The first match counts.
var sentinels = []webapi.Sentinel{
	{sigv4.ErrNoCredentials, code("AccessDenied", http.StatusForbidden, "K2V has no anonymous access: the request must be signed, for the service k2v.")},
	{sigv4.ErrInvalidAccessKeyID, code("InvalidAccessKeyId", http.StatusForbidden, "No such access key.")},
	{sigv4.ErrSignatureDoesNotMatch, code("SignatureDoesNotMatch", http.StatusForbidden, "The signature does not match.")},
	{sigv4.ErrRequestTimeTooSkewed, code("RequestTimeTooSkewed", http.StatusForbidden, "The clocks differ by too much.")},
	{sigv4.ErrAuthorizationHeaderMalformed, code("AuthorizationHeaderMalformed", http.StatusBadRequest, "The authorization header is malformed.")},
	{sigv4.ErrAuthorizationQueryParameters, code("AuthorizationHeaderMalformed", http.StatusBadRequest, "The signature in the query is malformed.")},
	{httpd.ErrBodyTimeout, requestTimeout},
	{httpd.ErrTruncated, incompleteBody},
	{content.ErrIncompleteBody, incompleteBody},
	{content.ErrBadDigest, badDigest},
	{content.ErrInvalidDigest, badDigest},
	{content.ErrSHA256Mismatch, badDigest},
	{content.ErrRequestTimeout, requestTimeout},
	{content.ErrEntityTooLarge, tooLarge},
	{access.ErrNoSuchKey, code("InvalidAccessKeyId", http.StatusForbidden, "No such access key.")},
	{access.ErrNoSuchBucket, noSuchBucket},
	{access.ErrBucketBusy, code("SlowDown", http.StatusServiceUnavailable, access.Busy)},
	{items.ErrNoSuchItem, noSuchKey},
	{items.ErrItemFull, code("TooManyValues", http.StatusBadRequest, "")},
	{items.ErrTooLarge, tooLarge},
}

// kinds maps what no sentinel covers.
var kinds = map[fault.Kind]webapi.Code{
	fault.NotFound:      noSuchKey,
	fault.Invalid:       invalidRequest,
	fault.Denied:        accessDenied,
	fault.Unavailable:   unavailable,
	fault.OldEpoch:      unavailable,
	fault.Canceled:      unavailable,
	fault.Conflict:      unavailable,
	fault.Indeterminate: code("ServiceUnavailable", http.StatusServiceUnavailable, "It is not known whether the write happened. It can be repeated: equal values are read as one."),
	fault.Overloaded:    slowDown,
	fault.StorageFull:   code("InsufficientStorage", http.StatusInsufficientStorage, "The storage refuses writes: it is full, or its disks are read-only. Existing data can still be read."),
	fault.Corrupt:       code("InternalError", http.StatusInternalServerError, "The stored data could not be verified."),
}

// problems maps what the server below could not even hand to a handler.
var problems = map[httpd.Problem]webapi.Code{
	httpd.Malformed:       code("InvalidRequest", http.StatusBadRequest, "The request is not valid HTTP."),
	httpd.HeadersTooLarge: headersTooLarge,
	httpd.Stalled:         requestTimeout,
	httpd.Truncated:       incompleteBody,
	httpd.MethodUnknown:   methodNotAllowed,
	httpd.Overloaded:      slowDown,
	httpd.Panicked:        internalError,
}

// table words every error.
var table = webapi.Table{
	Sentinels: sentinels, Kinds: kinds, Otherwise: internalError, Shown: []fault.Kind{fault.Invalid, fault.Denied},
}

// describe finds what clients are told of err.
func describe(err error) *webapi.Error {
	e := table.Describe(err)
	if f, ok := errors.AsType[*fault.Error](err); ok && errors.Is(err, items.ErrPartial) && f.Msg != "" {
		// How far a batch came is told, whatever went wrong.
		e.Detail = f.Msg
		if e.Status >= http.StatusInternalServerError {
			e.Detail += ". The batch can be repeated: equal values are read as one"
		}
	}
	e.Detail = sentence(e.Detail)
	return e
}

// fail answers with c; a format replaces its message.
func fail(c webapi.Code, format string, args ...any) error { return webapi.Fail(c, format, args...) }

// sentence makes one of what an error says.
func sentence(s string) string {
	if s == "" {
		return s
	}
	s = strings.ToUpper(s[:1]) + s[1:]
	if strings.HasSuffix(s, ".") || strings.HasSuffix(s, "?") {
		return s
	}
	return s + "."
}

// errorBody is the document of an error.
type errorBody struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Region  string `json:"region"`
	Path    string `json:"path"`
}

func (a *API) errorResponse(r *httpd.Request, e *webapi.Error) *httpd.Response {
	resp := response(r, e.Status)
	if e.Status == http.StatusServiceUnavailable {
		resp.Set("Retry-After", "1")
	}
	if r.Method == http.MethodHead {
		return resp
	}
	resp.Body = encode(errorBody{e.Name, e.Text(), a.Region, r.RawPath})
	resp.Set(hdrContentType, typeJSON)
	return resp
}
