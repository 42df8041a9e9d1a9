// Package subprocess runs the current binary as a child process, and calls functions in it. Requests
// and responses are JSON on the child's standard input and output, which no other process can reach.
// The parent never depends on the child's progress, so a child may hang in the kernel.
package subprocess

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
)

// message is a request or its response. A request without an ID stops the child, and a response
// without one says why the child ends.
type message struct {
	ID     uint64          `json:",omitempty"`
	Method string          `json:",omitempty"`
	Body   json.RawMessage `json:",omitempty"`
	Err    *remoteError    `json:",omitempty"`
}

// Method names a function of the child.
type Method[In, Out any] string

// None is an empty argument or result.
type None struct{}

// Call runs the method in the child. If ctx ends first, Call returns its cause, and the method goes on.
func (m Method[In, Out]) Call(ctx context.Context, p *Process, in In) (out Out, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	if body, err = p.call(ctx, message{Method: string(m), Body: body}); err != nil {
		return out, err
	}
	err = json.Unmarshal(body, &out)
	return out, err
}

// Handle implements the method. Each call runs on its own goroutine.
func (m Method[In, Out]) Handle(c *Child, handler func(In) (Out, error)) {
	c.handlers[string(m)] = func(body []byte) ([]byte, error) {
		var in In
		if err := json.Unmarshal(body, &in); err != nil {
			return nil, err
		}
		out, err := handler(in)
		if err != nil {
			return nil, err
		}
		return json.Marshal(out)
	}
}

// Action is a Method without a result.
type Action[In any] string

// Call is like Method.Call.
func (a Action[In]) Call(ctx context.Context, p *Process, in In) error {
	_, err := Method[In, None](a).Call(ctx, p, in)
	return err
}

// Handle is like Method.Handle.
func (a Action[In]) Handle(c *Child, handler func(In) error) {
	Method[In, None](a).Handle(c, func(in In) (None, error) { return None{}, handler(in) })
}

// remoteError is an error of the child. It keeps the outermost fault, and errors.Is recognizes
// sentinel errors and error numbers by their text.
type remoteError struct {
	Text   string
	Causes []string
	Kind   fault.Kind
	Reason string
}

func encodeError(err error) *remoteError {
	if err == nil {
		return nil
	}

	e := &remoteError{Text: err.Error(), Causes: causes(err), Kind: fault.KindOf(err)}
	if f, ok := errors.AsType[*fault.Error](err); ok {
		e.Reason = f.Msg
	}
	return e
}

// causes returns the texts of the innermost errors.
func causes(err error) (texts []string) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, inner := range joined.Unwrap() {
			texts = append(texts, causes(inner)...)
		}
		return texts
	}
	if inner := errors.Unwrap(err); inner != nil {
		return causes(inner)
	}
	return []string{err.Error()}
}

func (e *remoteError) Error() string { return e.Text }

func (e *remoteError) Is(target error) bool { return slices.Contains(e.Causes, target.Error()) }

func (e *remoteError) Unwrap() error { return fault.New(e.Kind, "%s", e.Reason) }
