package command

import "fmt"

// The exit codes of the command line, for scripts.
const (
	ExitFailed      = 1 // the cluster rejected the request, or another error occurred
	ExitUsage       = 2 // wrong arguments, or not confirmed; nothing was changed
	ExitUnreachable = 3 // no response, or a temporary error; a retry may succeed
	ExitRefused     = 4 // the token is missing or lacks permission
	ExitMissing     = 5 // the bucket, key or other resource does not exist
	ExitPartial     = 6 // the command failed for some nodes or objects
)

// Error is an error with the exit code of the process.
type Error struct {
	Code int
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// ExitCode is read by package lifecycle.
func (e *Error) ExitCode() int { return e.Code }

// UsageError gives err the code ExitUsage. It returns nil if err is nil.
func UsageError(err error) error {
	if err == nil {
		return nil
	}
	return &Error{ExitUsage, err}
}

// PartialError gives err the code ExitPartial.
func PartialError(err error) error { return &Error{ExitPartial, err} }

// MissingError formats an error with the code ExitMissing.
func MissingError(format string, args ...any) error {
	return &Error{ExitMissing, fmt.Errorf(format, args...)}
}
