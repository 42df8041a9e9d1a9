package webapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/outage"
)

// Headers of answers that may be old: since when others cannot be asked, and that a listing
// lacks what only they have. See docs/reference/consistency.md.
const (
	HeaderStale   = "X-Hangar-Stale"
	HeaderPartial = "X-Hangar-Partial"
)

// Code is an error code: its name, the HTTP status it comes with and what it says
// when nothing more precise is known.
type Code struct {
	Name    string
	Status  int
	Message string
}

// NewCode makes a code.
func NewCode(name string, status int, message string) Code { return Code{name, status, message} }

// Error is an error as clients are told of it.
type Error struct {
	Code
	// Detail replaces the message of the code.
	Detail string
	// Header is further fields of the answer, Extra further elements of its
	// document.
	Header, Extra []httpd.Field
	Cause         error
}

func (e *Error) Error() string {
	if e.Cause != nil {
		return e.Name + ": " + e.Cause.Error()
	}
	return e.Name + ": " + e.Text()
}

func (e *Error) Unwrap() error { return e.Cause }

// Text is what the error says to people.
func (e *Error) Text() string { return cmp.Or(e.Detail, e.Message) }

// Fail answers with c; a format replaces its message.
func Fail(c Code, format string, args ...any) error {
	e := &Error{Code: c}
	if format != "" {
		e.Detail = fmt.Sprintf(format, args...)
	}
	return e
}

// Sentinel is the code of an error that another package names.
type Sentinel = struct {
	Err  error
	Code Code
}

// Table says which code an error has.
type Table struct {
	// Sentinels come first, and of them the first that matches.
	Sentinels []Sentinel
	// Kinds is for what no sentinel covers, Otherwise for the rest.
	Kinds     map[fault.Kind]Code
	Otherwise Code
	// Shown are the kinds of error whose own words clients see: those of what the
	// client did wrong, not of what went wrong here.
	Shown []fault.Kind
}

// Describe finds what clients are told of err. An Error stays as it is.
func (t *Table) Describe(err error) *Error {
	if own, ok := errors.AsType[*Error](err); ok {
		return own
	}
	kind := fault.KindOf(err)
	e := &Error{Code: t.code(err, kind), Cause: err}
	var f *fault.Error
	if errors.As(err, &f) && f.Msg != "" && (e.Status < http.StatusInternalServerError || e.Status == http.StatusNotImplemented) && slices.Contains(t.Shown, kind) {
		e.Detail = f.Msg
	}
	if out := outage.Of(err); out != nil && e.Status == http.StatusServiceUnavailable {
		e.Detail = out.Error()
		if kind == fault.Indeterminate {
			e.Detail = e.Message + " " + e.Detail
		}
	}
	return e
}

func (t *Table) code(err error, kind fault.Kind) Code {
	for i := range t.Sentinels {
		if errors.Is(err, t.Sentinels[i].Err) {
			return t.Sentinels[i].Code
		}
	}
	if c, ok := t.Kinds[kind]; ok {
		return c
	}
	return t.Otherwise
}
