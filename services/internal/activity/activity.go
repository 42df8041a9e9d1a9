// Package activity records recently denied requests and the last use of access keys in gateways,
// and lets the admin service query both.
package activity

import (
	"context"
	"encoding/json"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Query selects the parts of a Report.
type Query struct {
	// Denials is the maximum number of denials, and RequestID selects those of one request.
	Denials   int    `json:"denials,omitempty"`
	RequestID string `json:"requestId,omitempty"`
	KeyUse    bool   `json:"keyUse,omitempty"`
}

// Report is the activity that one gateway has in memory.
type Report struct {
	Denials []audit.Entry `json:"denials,omitempty"`
	KeyUse  KeyUse        `json:"keyUse,omitempty"`
}

func subject(gateway object.NodeID) string { return rpc.NodeSubject("gateway", "activity", gateway) }

// Serve answers queries as the gateway with the given id.
func Serve(srv rpc.Server, self object.NodeID, denials *Denials, keys *KeyTracker) (stop func(), err error) {
	return srv.Handle(subject(self), func(_ context.Context, m rpc.Message) (rpc.Message, error) {
		var q Query
		if err := json.Unmarshal(m.Head, &q); err != nil {
			return rpc.Message{}, fault.Wrap(fault.Invalid, err, "decoding an activity query")
		}
		r := Report{Denials: denials.list(q)}
		if q.KeyUse {
			r.KeyUse = keys.unstored()
		}
		head, err := json.Marshal(r)
		return rpc.Message{Head: head}, err
	})
}

// Send sends the query to a gateway.
func (q Query) Send(ctx context.Context, to nodeapi.Remote) (r Report, err error) {
	head, err := json.Marshal(q)
	if err != nil {
		return r, err
	}
	m, err := to.Caller.Call(ctx, rpc.Target{Subject: subject(to.Node), Nodes: []object.NodeID{to.Node}}, rpc.Message{Head: head})
	if err == nil {
		err = json.Unmarshal(m.Head, &r)
	}
	return r, err
}
