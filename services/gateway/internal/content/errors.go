package content

import (
	"errors"

	"hangar.example/hangar.git/services/gateway/internal/chunk"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Why a body was refused, one value per S3 error code. They are wrapped in a
// *fault.Error of kind Invalid. Test with errors.Is. A chunk's wrong signature
// is sigv4.ErrSignatureDoesNotMatch, of kind Denied.
var (
	// ErrIncompleteBody: the body ended early (IncompleteBody). When its kind
	// is Canceled, the connection broke.
	ErrIncompleteBody = chunk.ErrIncomplete
	// ErrMalformedTrailer: a trailer is missing, unannounced or unreadable
	// (MalformedTrailerError).
	ErrMalformedTrailer = chunk.ErrTrailer
	// ErrBadDigest: Content-MD5 or an additional checksum differs (BadDigest).
	ErrBadDigest = errors.New("bad digest")
	// ErrInvalidDigest: Content-MD5 cannot be read (InvalidDigest).
	ErrInvalidDigest = errors.New("invalid digest")
	// ErrSHA256Mismatch: the body is not what x-amz-content-sha256 says
	// (XAmzContentSHA256Mismatch).
	ErrSHA256Mismatch = errors.New("content sha256 mismatch")
	// ErrMissingContentLength: no length was given where one is needed
	// (MissingContentLength).
	ErrMissingContentLength = errors.New("missing content length")
	// ErrEntityTooLarge: more than the caller's limit (EntityTooLarge).
	ErrEntityTooLarge = errors.New("entity too large")
	// ErrRequestTimeout: the client sent nothing for too long
	// (RequestTimeout).
	ErrRequestTimeout = errors.New("request timeout")
	// ErrInvalidRequest: headers that contradict each other, or more body than
	// Content-Length says (InvalidRequest).
	ErrInvalidRequest = errors.New("invalid request")
)

func invalid(sentinel error, format string, args ...any) error {
	return fault.Wrap(fault.Invalid, sentinel, format, args...)
}

// Fact is an additional XML element of an S3 error response.
type Fact struct{ Name, Value string }

// DetailedError is an error of this package with additional elements for the error document.
type DetailedError struct {
	Err   error
	Facts []Fact
}

func (t *DetailedError) Error() string { return t.Err.Error() }

func (t *DetailedError) Unwrap() error { return t.Err }

func withFacts(err error, facts ...Fact) error { return &DetailedError{err, facts} }
