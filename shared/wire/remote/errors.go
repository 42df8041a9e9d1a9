package remote

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Error describes a failed request to an S3 store.
type Error struct {
	// Status is the HTTP status, or 0 if there was no response. Code is the S3 error code.
	Status        int
	Code, Message string
	// region is the bucket's correct region, according to the response.
	region string
	// hangar is true if the response came from a Hangar server.
	hangar bool
	// retryAfter is the pause that the response asks for.
	retryAfter time.Duration
	// header is the header of the response, or nil. The pointer keeps Error comparable.
	header *http.Header
	cause  error
}

// Error describes the failure, and refers to the store as the target of a copy. See also Text.
func (e *Error) Error() string {
	switch {
	case errors.Is(e.cause, context.DeadlineExceeded), errors.Is(e.cause, context.Canceled):
		return "the target does not answer in time"
	case e.cause != nil:
		return "the target cannot be reached: " + e.Message
	case e.Status == 0:
		return e.Message
	case e.Status/100 == 3:
		return "the target answers with " + e.text()
	case e.Full():
		return "the target is full: " + e.text()
	}
	return fmt.Sprintf("the target answers %d %s", e.Status, e.text())
}

func (e *Error) text() string {
	switch {
	case e.Status/100 == 3:
		return fmt.Sprintf("a redirect (%d), which is not followed: give the address of the store itself, at Amazon that of the bucket's region", e.Status)
	case slices.Contains(regionCodes, e.Code):
		return e.Code + ": " + e.Message + " (give the store's region: with --region for hangar replicate add, else in AWS_REGION)"
	}
	return strings.Trim(e.Code+": "+e.Message, ": ")
}

// Text describes an error without saying which store has failed.
func Text(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.text()
	}
	return err.Error()
}

var (
	// fullCodes are the error codes of a store that is out of space or quota. generalCodes are the
	// error codes of a store that would refuse requests for other objects too.
	fullCodes    = []string{"QuotaExceeded", "InsufficientStorage", "XMinioStorageFull", "XMinioAdminBucketQuotaExceeded", "cap_exceeded"}
	generalCodes = []string{
		"NoSuchBucket", "InvalidAccessKeyId", "SignatureDoesNotMatch", "RequestTimeTooSkewed",
		"ExpiredToken", "AccountProblem", "AllAccessDisabled", "RequestTimeout", "SlowDown",
	}
	// regionCodes mean that the request was signed for the wrong region.
	regionCodes = []string{"AuthorizationHeaderMalformed", "InvalidRegion", "InvalidRegionName"}
	// digestCodes say that content does not match its checksum. Garage uses InvalidDigest.
	digestCodes = []string{"BadDigest", "InvalidDigest", "XAmzContentChecksumMismatch"}

	expectedRegion = regexp.MustCompile(`expect(?:ing|ed):? '(?:\d{8}/)?([a-zA-Z0-9_-]+)['/]`)
	validRegion    = regexp.MustCompile(`^[a-zA-Z0-9_-]{1,64}$`)
	notSupported   = regexp.MustCompile(`(?i)unsupported|not (supported|implemented)`)
	// Garage and Backblaze B2 report their limits as 403 AccessDenied, so only the message tells.
	quotaReached = regexp.MustCompile(`(?i)quota is reached|storage cap exceeded`)
	capExceeded  = regexp.MustCompile(`(?i)cap[ _]exceeded`)
)

// parseError reads an error response.
func parseError(status int, h http.Header, body []byte) *Error {
	var said struct{ Code, Message, Region string }
	if xml.Unmarshal(body, &said) != nil || said.Code == "" { // the response to a HEAD, or a proxy's page
		said.Code = strings.ReplaceAll(http.StatusText(status), " ", "")
		said.Message = ""
	}

	e := &Error{Status: status, Code: printable(said.Code), Message: printable(said.Message), hangar: fromHangar(h), retryAfter: parseRetryAfter(h), header: &h}
	if !slices.Contains(regionCodes, e.Code) && status != http.StatusMovedPermanently && (status != http.StatusBadRequest || len(body) > 0) {
		return e
	}
	if m := expectedRegion.FindStringSubmatch(said.Message); m != nil {
		said.Region = m[1]
	}

	// Garage 2.2 names its region only in the element Region.
	if region := cmp.Or(h.Get("X-Amz-Bucket-Region"), said.Region); validRegion.MatchString(region) {
		e.region = region
	}
	return e
}

// transportError is the Error for a request without a usable response.
func transportError(cause error) *Error {
	return &Error{Message: printable(cause.Error()), cause: cause}
}

// Full reports whether the store is out of space or quota.
func (e *Error) Full() bool {
	return e.Status == http.StatusInsufficientStorage || slices.Contains(fullCodes, e.Code) ||
		e.Status == http.StatusForbidden && quotaReached.MatchString(e.Message)
}

// Capped reports whether the account has reached its provider's cap on downloads or requests.
func Capped(err error) bool {
	e := asError(err)
	return e.Status == http.StatusForbidden && !e.Full() && capExceeded.MatchString(e.Code+" "+e.Message)
}

// General reports whether requests for other objects would fail too: the store is down, busy or
// full, or the address or the credentials are wrong.
func (e *Error) General() bool {
	switch e.Status {
	case http.StatusUnauthorized, http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	}
	return e.Status < http.StatusBadRequest || e.Status > http.StatusNotImplemented || e.Full() || Capped(e) ||
		slices.Contains(generalCodes, e.Code) || slices.Contains(regionCodes, e.Code)
}

// General reports whether err is an *Error that would affect requests for other objects too.
func General(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.General()
}

// Transient reports whether the same request may succeed a moment later.
func Transient(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return errors.Is(err, ErrCorrupted)
	}
	switch e.Status {
	case 0, http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	}
	return e.Status >= http.StatusInternalServerError && e.Status != http.StatusNotImplemented || e.Code == "RequestTimeout" || WrongDigest(err)
}

// asError returns the *Error in err's chain, or an empty Error if the chain has no *Error.
func asError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return &Error{}
}

// Status returns the HTTP status of a failed request, or 0 for any other error.
func Status(err error) int { return asError(err).Status }

// Code returns the S3 error code of a failed request, or "" for any other error.
func Code(err error) string { return asError(err).Code }

// WrongDigest reports whether the store rejected content because it does not match its checksum.
func WrongDigest(err error) bool { return slices.Contains(digestCodes, Code(err)) }

// Unsupported reports whether the store does not implement a request.
func Unsupported(err error) bool {
	e := asError(err)
	return e.Status == http.StatusNotImplemented || e.Status == http.StatusMethodNotAllowed ||
		e.Status == http.StatusBadRequest && (e.Code == "NotImplemented" || notSupported.MatchString(e.Message))
}

// NotSet reports whether a setting or a subresource is absent, or unknown to the store.
func NotSet(err error) bool {
	return absent(err) || Unsupported(err) || Code(err) == "NoSuchObjectLockConfiguration" // MinIO sends this code with status 400
}

// Wiped reports whether an error suggests that the store has lost the bucket's contents: the
// bucket or the access key no longer exists.
func Wiped(err error) bool { return Code(err) == "NoSuchBucket" || Code(err) == "InvalidAccessKeyId" }

// denied reports whether the access key is valid, but lacks the permission for a request.
func denied(err error) bool { return Status(err) == http.StatusForbidden && !General(err) }

// absent reports whether err means that an object, a version or an upload does not exist.
func absent(err error) bool { return Status(err) == http.StatusNotFound && !General(err) }

// maxErrorText limits the length, in characters, of error text that is taken from another store.
const maxErrorText = 300

// printable truncates text from another store, and replaces the characters that could control a
// terminal.
func printable(words string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, fmt.Sprintf("%.*s", maxErrorText, words))
}
