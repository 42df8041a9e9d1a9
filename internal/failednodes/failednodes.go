// Package failednodes records in an error which storage nodes caused it, for the log and the trace
// of the request. The error's text and kind do not change, so clients learn no node ids from it.
package failednodes

import (
	"errors"
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
)

// maxNamed bounds the result of Of, because a whole zone may be unreachable.
const maxNamed = 16

type nodesError struct {
	error
	nodes []object.NodeID
}

func (e *nodesError) Unwrap() error { return e.error }

// Wrap records that the nodes failed or did not answer. A nil error stays nil.
func Wrap(err error, nodes ...object.NodeID) error {
	if err == nil || len(nodes) == 0 {
		return err
	}
	return &nodesError{err, slices.Clone(nodes)}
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
