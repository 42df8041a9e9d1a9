package nodeapi

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// opControlCopy fetches a node's export of the control state. An admin process uses this operation
// when NATS has an outdated control state and the admin process has no newer export file.
const opControlCopy = "control-copy"

const (
	// controlPartBytes is the size of the part of an export in one response.
	controlPartBytes = 512 << 10
	// maxControlCopyBytes bounds the size of a control state export, and is enough for millions of
	// buckets and access keys.
	maxControlCopyBytes = 4 << 30
)

type controlPart struct {
	Offset int64 `json:"offset"`
}

// ServeControlCopy lets other processes fetch this node's export file of the control state.
func ServeControlCopy(srv rpc.Server, service string, self object.NodeID, file string) (stop func(), err error) {
	return serve(srv, service, self, offer{opControlCopy, func(_ context.Context, m rpc.Message) (rpc.Message, error) {
		var want controlPart
		if err := json.Unmarshal(m.Head, &want); err != nil || want.Offset < 0 {
			return rpc.Message{}, fault.New(fault.Invalid, "the request for a copy of the control state has no valid offset")
		}

		f, err := os.Open(file)
		if errors.Is(err, os.ErrNotExist) {
			return rpc.Message{}, fault.Wrap(fault.NotFound, err, "copy of the control state")
		}
		if err != nil {
			return rpc.Message{}, fault.Wrap(fault.Denied, err, "copy of the control state")
		}
		defer f.Close()

		part := make([]byte, controlPartBytes)
		n, err := f.ReadAt(part, want.Offset)
		if err != nil && !errors.Is(err, io.EOF) {
			return rpc.Message{}, fault.Wrap(fault.Internal, err, "copy of the control state")
		}
		return rpc.Message{Payload: part[:n]}, nil
	}})
}

// ControlCopy fetches the node's export of the control state in parts. The node may replace the
// file during the transfer, which the export's checksum reveals. Errors: NotFound (the node has no
// export); Unavailable.
func (r Remote) ControlCopy(ctx context.Context) (whole []byte, err error) {
	for int64(len(whole)) < maxControlCopyBytes {
		head, err := json.Marshal(controlPart{Offset: int64(len(whole))})
		if err != nil {
			return nil, fault.Wrap(fault.Internal, err, "ask for the control state")
		}

		to := rpc.Target{Subject: rpc.NodeSubject(r.Service, opControlCopy, r.Node), Nodes: []object.NodeID{r.Node}}
		m, err := r.Caller.Call(ctx, to, rpc.Message{Head: head})
		if err != nil {
			return nil, err
		}
		if len(m.Payload) == 0 {
			return whole, nil
		}
		whole = append(whole, m.Payload...)
	}
	return nil, fault.New(fault.Invalid, "the copy of the control state of node %s exceeds the size limit", r.Node)
}
