// Package failednodes records in an error which storage nodes caused it, for the log and the trace
// of the request. The error's text and kind do not change, so clients learn no node ids from it.
package failednodes

import (
	"errors"
	"fmt"
	"slices"
)

// maxNamed bounds the result of Of, because a whole zone may be unreachable.
const maxNamed = 16

type nodesError struct {
	error
	nodes []fmt.Stringer
}

func (e *nodesError) Unwrap() error { return e.error }

// Wrap records that the nodes failed or did not answer. A nil error stays nil.
func Wrap[ID fmt.Stringer](err error, nodes ...ID) error {
	if err == nil || len(nodes) == 0 {
		return err
	}

	wrapped := &nodesError{error: err, nodes: make([]fmt.Stringer, len(nodes))}
	for i, node := range nodes {
		wrapped.nodes[i] = node
	}
	return wrapped
}

// Of returns the sorted node ids of the outermost Wrap in the chain of err.
func Of(err error) (ids []string) {
	if e, ok := errors.AsType[*nodesError](err); ok {
		for _, n := range e.nodes {
			ids = append(ids, n.String())
		}
	}
	slices.Sort(ids)
	return ids[:min(len(ids), maxNamed)]
}
