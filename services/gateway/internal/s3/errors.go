package s3

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/runtime/process"
)

var code = webapi.NewCode

// The codes that handlers answer themselves. Those that follow from an error
// of another package stand in the tables below.
var (
	accessDenied         = code("AccessDenied", http.StatusForbidden, "Access Denied")
	bucketExists         = code("BucketAlreadyExists", http.StatusConflict, "The requested bucket name is not available. The bucket namespace is shared by all users of the system. Please select a different name and try again.")
	bucketOwned          = code("BucketAlreadyOwnedByYou", http.StatusConflict, "Your previous request to create the named bucket succeeded and you already own it.")
	headersTooLarge      = code("RequestHeaderSectionTooLarge", http.StatusRequestHeaderFieldsTooLarge, "The request line and headers exceed the maximum allowed size.")
	internalError        = code("InternalError", http.StatusInternalServerError, "We encountered an internal error. Please try again.")
	invalidArgument      = code("InvalidArgument", http.StatusBadRequest, "")
	invalidBucketName    = code("InvalidBucketName", http.StatusBadRequest, "The specified bucket is not valid.")
	invalidLocation      = code("InvalidLocationConstraint", http.StatusBadRequest, "The specified location-constraint is not valid")
	invalidRedirect      = code("InvalidRedirectLocation", http.StatusBadRequest, "The website redirect location must have a prefix of 'http://' or 'https://' or '/'.")
	invalidRequest       = code("InvalidRequest", http.StatusBadRequest, "Invalid request.")
	invalidStorageClass  = code("InvalidStorageClass", http.StatusBadRequest, "The storage class you specified is not valid")
	invalidURI           = code("InvalidURI", http.StatusBadRequest, "Couldn't parse the specified URI.")
	keyTooLong           = code("KeyTooLongError", http.StatusBadRequest, "Your key is too long")
	malformedXML         = code("MalformedXML", http.StatusBadRequest, "The XML you provided was not well-formed or did not validate against our published schema")
	metadataTooLarge     = code("MetadataTooLarge", http.StatusBadRequest, "Your metadata headers exceed the maximum allowed metadata size")
	methodNotAllowed     = code("MethodNotAllowed", http.StatusMethodNotAllowed, "The specified method is not allowed against this resource.")
	missingContentLength = code("MissingContentLength", http.StatusLengthRequired, "You must provide the Content-Length HTTP header.")
	noSuchConfiguration  = code("NoSuchConfiguration", http.StatusNotFound, "The specified configuration does not exist.")
	noSuchUpload         = code("NoSuchUpload", http.StatusNotFound, "The specified upload does not exist. The upload ID may be invalid, or the upload may have been aborted or completed.")
	noSuchVersion        = code("NoSuchVersion", http.StatusNotFound, "The specified version does not exist.")
	notImplemented       = code("NotImplemented", http.StatusNotImplemented, "A header you provided implies functionality that is not implemented")
	requestTimeout       = code("RequestTimeout", http.StatusBadRequest, "Your socket connection to the server was not read from or written to within the timeout period.")
	slowDown             = code("SlowDown", http.StatusServiceUnavailable, "Please reduce your request rate.")
	badRequest           = code("BadRequest", http.StatusBadRequest, "The request is not valid HTTP.")
)

// sentinels maps the errors other packages name to S3's codes. The first match
// counts.
var sentinels = []webapi.Sentinel{
	{sigv4.ErrNoCredentials, accessDenied},
	{sigv4.ErrAccessDenied, accessDenied},
	{sigv4.ErrInvalidAccessKeyID, invalidAccessKeyID},
	{sigv4.ErrSignatureDoesNotMatch, code("SignatureDoesNotMatch", http.StatusForbidden, "The request signature we calculated does not match the signature you provided. Check your key and signing method.")},
	{sigv4.ErrRequestTimeTooSkewed, code("RequestTimeTooSkewed", http.StatusForbidden, "The difference between the request time and the current time is too large.")},
	{sigv4.ErrAuthorizationHeaderMalformed, code("AuthorizationHeaderMalformed", http.StatusBadRequest, "The authorization header is malformed.")},
	{sigv4.ErrAuthorizationQueryParameters, code("AuthorizationQueryParametersError", http.StatusBadRequest, "The authorization query parameters are malformed.")},
	{sigv4.ErrInvalidRequest, invalidRequest},
	{sigv4.ErrInvalidArgument, invalidArgument},
	{sigv4.ErrExpiredToken, code("ExpiredToken", http.StatusBadRequest, "The provided token has expired.")},
	{sigv4.ErrInvalidToken, code("InvalidToken", http.StatusBadRequest, "The provided token is malformed or otherwise invalid.")},
	{sigv4.ErrInvalidURI, invalidURI},
	{sigv4.ErrNotImplemented, notImplemented},

	{httpd.ErrBodyTimeout, requestTimeout}, // before what it leads to
	{httpd.ErrTruncated, incompleteBody},
	{content.ErrIncompleteBody, incompleteBody},
	{content.ErrBadDigest, badDigest},
	{content.ErrInvalidDigest, code("InvalidDigest", http.StatusBadRequest, "The Content-MD5 you specified was invalid.")},
	{content.ErrSHA256Mismatch, code("XAmzContentSHA256Mismatch", http.StatusBadRequest, "The provided 'x-amz-content-sha256' header does not match what was computed.")},
	{content.ErrMissingContentLength, missingContentLength},
	{content.ErrRequestTimeout, requestTimeout},
	{content.ErrEntityTooLarge, entityTooLarge},
	{content.ErrMalformedTrailer, code("MalformedTrailerError", http.StatusBadRequest, "The request contained trailing data that was not well-formed or did not conform to our published schema.")},
	{content.ErrInvalidRequest, invalidRequest},

	{access.ErrNoSuchKey, invalidAccessKeyID},
	{access.ErrNoSuchBucket, code("NoSuchBucket", http.StatusNotFound, "The specified bucket does not exist")},
	{access.ErrBucketBusy, code("SlowDown", http.StatusServiceUnavailable, access.Busy)}, // which clients repeat
	{process.ErrClockInDoubt, code("ServiceUnavailable", http.StatusServiceUnavailable, "The server's clock is in doubt, so the bucket's compliance lock could end too early or too late. See hangar status.")},
	{process.ErrClockBehind, code("ServiceUnavailable", http.StatusServiceUnavailable, "The server's clock is far behind, so the object would expire or lose its retention early. Set the clock; see hangar status.")},

	{setting.ErrMalformed, malformedXML},
	{setting.ErrArgument, invalidArgument},
	{setting.ErrTag, invalidTag},
	{setting.ErrTooManyTags, code("BadRequest", http.StatusBadRequest, "")},
	{setting.ErrPublic, accessDenied},
	{setting.ErrState, bucketState},
	{setting.ErrNoStatus, code("IllegalVersioningConfigurationException", http.StatusBadRequest, "The Versioning element must be specified")},

	{objects.ErrNoSuchKey, noSuchKey},
	{objects.ErrNoSuchVersion, noSuchVersion},
	{objects.ErrInvalidVersion, invalidArgument},
	{objects.ErrDeleteMarker, methodNotAllowed},
	{objects.ErrNoSuchUpload, noSuchUpload},
	{objects.ErrInvalidPart, code("InvalidPart", http.StatusBadRequest, "One or more of the specified parts could not be found.  The part may not have been uploaded, or the specified entity tag may not match the part's entity tag.")},
	{objects.ErrInvalidPartOrder, code("InvalidPartOrder", http.StatusBadRequest, "The list of parts was not in ascending order. Parts must be ordered by part number.")},
	{objects.ErrEntityTooSmall, code("EntityTooSmall", http.StatusBadRequest, "Your proposed upload is smaller than the minimum allowed size")},
	{objects.ErrEntityTooLarge, entityTooLarge},
	{objects.ErrInvalidRange, code("InvalidRange", http.StatusRequestedRangeNotSatisfiable, "The requested range is not satisfiable")},
	{objects.ErrCopyRange, invalidArgument},
	{objects.ErrInvalidPartNum, code("InvalidPartNumber", http.StatusRequestedRangeNotSatisfiable, "The requested partnumber is not satisfiable")},
	{objects.ErrNotModified, code("NotModified", http.StatusNotModified, "Not Modified.")},
	{objects.ErrConflict, code("ConditionalRequestConflict", http.StatusConflict, "The conditional request cannot succeed due to a conflicting operation against this resource.")},
	{objects.ErrBadDigest, badDigest},
	{objects.ErrVersionsRemain, forceDeleteRefused("versions of this object would remain. To erase them permanently, delete each by its id, as `mc rm --force --versions ALIAS/BUCKET/KEY` does.")},
	{objects.ErrFolderRemains, forceDeleteRefused("the contents of this folder would remain. To erase them permanently, delete each version, as `mc rm --force --recursive --versions ALIAS/BUCKET/FOLDER/` does.")},
	{objects.ErrObjectRemains, forceDeleteRefused("the object of this name without the final slash would remain. Delete the key that you mean without that header.")},
	{objects.ErrLocked, locked},
	{objects.ErrOtherVersion, replicaConflict},
	{sealkey.ErrUnknown, code("KMS.NotFoundException", http.StatusBadRequest, "There is no such key.")},
	{sealkey.ErrRetired, code("KMS.DisabledException", http.StatusBadRequest, "The key is retired.")},
	{seal.ErrNoKey, code("KMS.NotFoundException", http.StatusBadRequest, "The key that the object is encrypted with is missing.")},
}

// The codes that several errors lead to.
var (
	bucketNotEmpty     = code("BucketNotEmpty", http.StatusConflict, "The bucket you tried to delete is not empty")
	bucketState        = code("InvalidBucketState", http.StatusConflict, "The request is not valid for the current state of the bucket.")
	badDigest          = code("BadDigest", http.StatusBadRequest, "The Content-MD5 you specified did not match what we received.")
	entityTooLarge     = code("EntityTooLarge", http.StatusBadRequest, "Your proposed upload exceeds the maximum allowed size")
	incompleteBody     = code("IncompleteBody", http.StatusBadRequest, "You did not provide the number of bytes specified by the Content-Length HTTP header.")
	invalidAccessKeyID = code("InvalidAccessKeyId", http.StatusForbidden, "The AWS Access Key Id you provided does not exist in our records.")
	invalidTag         = code("InvalidTag", http.StatusBadRequest, "")
	locked             = code("AccessDenied", http.StatusForbidden, "Access Denied because object protected by object lock.")
	noSuchKey          = code("NoSuchKey", http.StatusNotFound, "The specified key does not exist.")
	operationAborted   = code("OperationAborted", http.StatusConflict, "A conflicting conditional operation is currently in progress against this resource. Try again.")
	serviceUnavailable = code("ServiceUnavailable", http.StatusServiceUnavailable, "Service is unable to handle the request. Please try again.")
)

// kinds maps what no sentinel covers.
var kinds = map[fault.Kind]webapi.Code{
	fault.Internal:       internalError,
	fault.NotFound:       noSuchKey,
	fault.AlreadyExists:  bucketExists,
	fault.Precondition:   code("PreconditionFailed", http.StatusPreconditionFailed, "At least one of the pre-conditions you specified did not hold"),
	fault.Invalid:        invalidRequest,
	fault.Denied:         accessDenied,
	fault.Unavailable:    serviceUnavailable,
	fault.Indeterminate:  code("ServiceUnavailable", http.StatusServiceUnavailable, "It is not known whether the request took effect. Please try again."),
	fault.Overloaded:     slowDown,
	fault.StorageFull:    code("InsufficientStorage", http.StatusInsufficientStorage, "The storage refuses writes: it is full, or its disks are read-only. Existing data can still be read."),
	fault.Corrupt:        code("InternalError", http.StatusInternalServerError, "The stored data could not be verified."),
	fault.OldEpoch:       serviceUnavailable,
	fault.Canceled:       serviceUnavailable,
	fault.NotImplemented: notImplemented,
	fault.Conflict:       operationAborted,
	fault.QuotaExceeded:  code("QuotaExceeded", http.StatusForbidden, "The quota of this bucket does not allow this request."),
	fault.NotEmpty:       bucketNotEmpty,
}

// problems maps what the server below could not even hand to a handler.
var problems = map[httpd.Problem]webapi.Code{
	httpd.Malformed:       badRequest,
	httpd.HeadersTooLarge: headersTooLarge,
	httpd.Stalled:         requestTimeout,
	httpd.Truncated:       incompleteBody,
	httpd.MethodUnknown:   methodNotAllowed,
	httpd.Overloaded:      slowDown,
	httpd.Panicked:        internalError,
}

// table words every error.
var table = webapi.Table{
	Sentinels: sentinels, Kinds: kinds, Otherwise: internalError,
	Shown: []fault.Kind{fault.Invalid, fault.Denied, fault.NotImplemented, fault.QuotaExceeded, fault.NotEmpty},
}

// describe finds what S3 calls err. Where an error comes with facts, these and the
// words of its code say all.
func describe(err error) *webapi.Error {
	e := table.Describe(err)
	if e.Name == bucketNotEmpty.Name && strings.HasSuffix(e.Detail, "it has objects") {
		e.Detail = "" // S3's words will do where a listing shows why
	}
	if errors.Is(e.Cause, setting.ErrMalformed) || e.Code == locked {
		e.Detail = "" // S3 does not say more
	}
	if facts := errorElements(e.Cause); e.Extra == nil && facts != nil {
		if e.Extra = facts; e.Code != invalidArgument { // which has no words of its own
			e.Detail = ""
		}
	}
	if r, ok := errors.AsType[*objects.Refusal](e.Cause); ok && errors.Is(r, objects.ErrWrongSize) {
		e.Detail = fmt.Sprintf("The provided 'x-amz-mp-object-size' header value %d does not match what was computed: %d", r.Limit, r.Size)
	}
	if tag, ok := errors.AsType[*setting.TagError](e.Cause); ok {
		e.Extra = append(e.Extra, httpd.Field{Name: "TagKey", Value: tag.Key})
		if tag.Value != nil {
			e.Extra = append(e.Extra, httpd.Field{Name: "TagValue", Value: *tag.Value})
		}
	}
	return e
}

// fail answers with c; a format replaces its message.
func fail(c webapi.Code, format string, args ...any) error { return webapi.Fail(c, format, args...) }

// failWith answers with c, and with further elements: names and texts in turn.
func failWith(c webapi.Code, message string, elements ...string) *webapi.Error {
	e := &webapi.Error{Code: c, Detail: message}
	for pair := range slices.Chunk(elements, 2) {
		e.Extra = append(e.Extra, httpd.Field{Name: pair[0], Value: pair[1]})
	}
	return e
}

// badArgument refuses a parameter, header or field for what it says.
func badArgument(name, value, message string) error {
	return failWith(invalidArgument, message, "ArgumentName", name, "ArgumentValue", value)
}

// longKey refuses a key of more bytes than S3 allows.
func longKey(key string) error {
	return failWith(keyTooLong, "", "Size", strconv.Itoa(len(key)), "MaxSizeAllowed", strconv.Itoa(object.MaxKeyBytes))
}

// errorResponse renders err for the client. HEAD answers have no body, and
// neither has 304.
func errorResponse(r *httpd.Request, e *webapi.Error) *httpd.Response {
	resp := &httpd.Response{Status: e.Status, Header: idHeaders(r, len(e.Header)+2)}
	resp.Header = append(resp.Header, e.Header...)
	if e.Status == http.StatusServiceUnavailable {
		setRetryAfter(resp, e.Code)
	}
	if r.Method == http.MethodHead || e.Status == http.StatusNotModified {
		return resp
	}
	x := s3xml.New()
	x.Start("Error")
	x.Element("Code", e.Name)
	x.Echo("Message", e.Text())
	for _, f := range e.Extra {
		x.Echo(f.Name, f.Value)
	}
	x.Element("RequestId", r.ID)
	x.Element("HostId", hostID)
	x.End("Error")
	resp.Set(hdrContentType, xmlType)
	// AWS's old Java SDK shows only what follows the last quote that is escaped.
	resp.Body = bytes.ReplaceAll(x.Bytes(), []byte("&quot;"), []byte(`"`))
	return resp
}

// failover is the length of the outage that an AWS SDK with default settings must survive by
// retrying. AWS SDKs make three or four attempts, and by default may wait only a few milliseconds
// between attempts. docs/reference/s3-compatibility.md lists how each SDK reacts.
const failover = 2 * time.Second

// setRetryAfter adds both retry headers to a 503 response. The two headers state the same delay,
// because the JavaScript SDK obeys whichever header comes first.
func setRetryAfter(resp *httpd.Response, c webapi.Code) {
	delay := time.Second
	if c.Name == serviceUnavailable.Name {
		delay = failover
	}
	resp.Set("Retry-After", strconv.Itoa(int(delay/time.Second)))
	resp.Set("x-amz-retry-after", strconv.FormatInt(delay.Milliseconds(), 10))
}

// delayLastRetry delays a ServiceUnavailable response to AWS's Go SDK when the SDK has one attempt
// left, until the current attempt has lasted as long as a failover. By default the Go SDK ignores
// both retry headers, and in one case out of four its random backoff uses up all attempts within
// two seconds.
func (r *request) delayLastRetry(elapsed time.Duration) {
	if r.refusal != serviceUnavailable.Name || !strings.HasPrefix(r.req.Header("User-Agent"), "aws-sdk-go-v2/") {
		return
	}
	var attempt, limit int
	if _, err := fmt.Sscanf(r.req.Header("Amz-Sdk-Request"), "attempt=%d; max=%d", &attempt, &limit); err != nil || attempt != limit-1 {
		return
	}
	patience.Doze(r.ctx, failover-elapsed, nil)
}
