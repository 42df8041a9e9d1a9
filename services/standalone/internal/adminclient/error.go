package adminclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/neterr"
	"hangar.example/hangar.git/shared/wire/certificate"
)

// Error is an operation that failed.
type Error struct {
	Operation string
	// Status of HTTP; 0 when there was no answer.
	Status int
	// Code is the API's, such as NoSuchBucket; may be empty.
	Code string
	// Message says what is wrong.
	Message string

	mayHaveApplied bool // a change was sent, and got no response
}

// Error implements error.
func (e *Error) Error() string { return e.Message }

// Unreachable says that the operation may succeed when it is tried again: there
// was no answer, or one that says so.
func (e *Error) Unreachable() bool {
	return e.Status == 0 || e.Status == http.StatusServiceUnavailable || e.Status == http.StatusBadGateway || e.Status == http.StatusGatewayTimeout
}

// Refused says that the token does not allow the operation.
func (e *Error) Refused() bool {
	return e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
}

// Missing says that what the operation is about does not exist.
func (e *Error) Missing() bool { return e.Status == http.StatusNotFound }

// IsUnreachable reports whether err is an Error that is Unreachable.
func IsUnreachable(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Unreachable()
}

// HasStatus reports whether err is an *Error with one of the given HTTP statuses.
func HasStatus(err error, statuses ...int) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && slices.Contains(statuses, e.Status)
}

// failure reads an error answer.
func failure(op string, status int, body []byte) *Error {
	e := &Error{Operation: op, Status: status}
	var said struct{ Code, Message string }
	if json.Unmarshal(body, &said) == nil {
		e.Code, e.Message = said.Code, said.Message
	}
	switch {
	case e.Refused() && (e.Message == "" || e.Message == "a valid bearer token for this operation is needed"): // other denials have the same code
		e.Message = fmt.Sprintf("the admin token is wrong or does not allow %s: pass another one with --token or HANGAR_ADMIN_TOKEN", op)
	case bytes.HasPrefix(body, []byte(certificate.PlainHTTPMessage)):
		e.Message = "the Admin API serves HTTPS: begin --endpoint or HANGAR_ADMIN_ENDPOINT with https://, or name the server's data directory with --data"
	case status == http.StatusNotImplemented && !strings.Contains(e.Message, "feature level"): // that message has the remedy
		e.Message = fmt.Sprintf("this cluster does not offer %s: it may run an older version", op)
	case e.Message == "" && status < http.StatusInternalServerError: // such as S3's port
		e.Message = "the endpoint is not an Admin API: check --endpoint and HANGAR_ADMIN_ENDPOINT"
	case e.Message == "":
		e.Message = fmt.Sprintf("%s: status %d: %.200s", op, status, bytes.TrimSpace(body))
	}
	return e
}

// unanswered says why there is no answer, and what may have happened.
func unanswered(ctx context.Context, endpoint string, r Request, connected bool, err error) error {
	e := &Error{Operation: r.Operation}
	dial, ok := errors.AsType[*net.OpError](err)
	sent := connected && (!ok || dial.Op != "dial")
	switch {
	case sent && r.Method == http.MethodPost:
		e.mayHaveApplied = true
		e.Message = fmt.Sprintf("no response from the Admin API at %s: %v; the request may have taken effect: check before you repeat it", endpoint, cause(err))
	case ctx.Err() != nil:
		return ctx.Err()
	case neterr.IsConnRefused(err):
		e.Message = fmt.Sprintf("nothing listens at %s, where the Admin API should be: is the server running?", endpoint)
	default:
		e.Message = fmt.Sprintf("cannot reach the Admin API at %s: %v", endpoint, cause(err))
	}
	return e
}

// cause is what went wrong with a request, without its address, which is named
// already.
func cause(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}
