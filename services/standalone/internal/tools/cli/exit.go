package cli

import (
	"context"
	"errors"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/tools/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/tools/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/tools/items"
	"hangar.example/hangar.git/services/standalone/internal/tools/terminal"
)

const exitCodes = `Exit codes: 0 success; 1 failure; 2 usage error, or not confirmed; 3 the API is
unreachable or temporarily unavailable; 4 the token or key is missing or lacks
permission; 5 not found; 6 partial failure, such as on some nodes.`

// printable is an error whose text is safe to print.
type printable struct{ error }

func (p printable) Error() string { return terminal.Clean(p.error.Error()) }
func (p printable) Unwrap() error { return p.error }

// classify gives any error its exit code.
func classify(err error) error {
	if err == nil {
		return nil
	}
	code := command.ExitFailed
	if e, ok := errors.AsType[*command.Error](err); ok {
		code = e.Code
	} else if errors.Is(err, membership.ErrRemoved) {
		code = command.ExitMissing // after which the unit of the package does not start the server again
	} else if e, ok := errors.AsType[*adminclient.Error](err); ok {
		switch {
		case e.Refused():
			code = command.ExitRefused
		case e.Unreachable():
			code = command.ExitUnreachable
		case e.Missing():
			code = command.ExitMissing
		}
	} else {
		code, err = classifyItems(err)
	}
	return &command.Error{Code: code, Err: printable{err}}
}

// classifyItems is classify for errors of hangar k2v, and those of nobody.
func classifyItems(err error) (int, error) {
	_, usage := errors.AsType[items.Usage](err)
	switch {
	case usage:
		return command.ExitUsage, err
	case errors.Is(err, k2v.ErrDenied):
		return command.ExitRefused, err
	case errors.Is(err, k2v.ErrUnavailable), errors.Is(err, k2v.ErrIndeterminate):
		return command.ExitUnreachable, err
	case errors.Is(err, k2v.ErrNotFound), errors.Is(err, k2v.ErrNoBucket):
		return command.ExitMissing, err
	case errors.Is(err, context.Canceled):
		return command.ExitFailed, errors.New("interrupted")
	}
	return command.ExitFailed, err
}
