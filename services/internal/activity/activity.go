// Package activity implements the request record, the live view of requests, and the last use of
// access keys. Gateways write them, and the admin service reads them from rows and from the gateways'
// memory. docs/format/audit.md describes the stored formats.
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
	Search *Search `json:"search,omitempty"`
	Watch  *Watch  `json:"watch,omitempty"`
	KeyUse bool    `json:"keyUse,omitempty"`
}

// Report is the activity that one gateway has in memory. A gateway of release 1.3 sets only KeyUse.
type Report struct {
	Found   *audit.Found `json:"found,omitempty"`
	Watched *Watched     `json:"watched,omitempty"`
	KeyUse  KeyUse       `json:"keyUse,omitempty"`
}

// Gateway is the activity of one gateway. It is safe for concurrent use.
type Gateway struct {
	Requests *Record
	Watchers Watchers
	Keys     KeyTracker
}

// Answer returns the parts of the report that q selects.
func (g *Gateway) Answer(q Query) (r Report, err error) {
	if q.KeyUse {
		r.KeyUse = g.Keys.unstored()
	}
	if q.Search != nil {
		r.Found = new(audit.Found)
		*r.Found, err = g.Requests.unstored(*q.Search)
	}
	if q.Watch != nil && err == nil {
		r.Watched = new(Watched)
		*r.Watched, err = g.Watchers.poll(*q.Watch)
	}
	return r, err
}

func subject(gateway object.NodeID) string { return rpc.NodeSubject("gateway", "activity", gateway) }

// Serve answers queries as the gateway with the given id.
func (g *Gateway) Serve(srv rpc.Server, self object.NodeID) (stop func(), err error) {
	return srv.Handle(subject(self), func(_ context.Context, m rpc.Message) (rpc.Message, error) {
		var q Query
		if err := json.Unmarshal(m.Head, &q); err != nil {
			return rpc.Message{}, fault.Wrap(fault.Invalid, err, "decoding an activity query")
		}
		if q.Watch != nil && q.Watch.Except == self.String() {
			head, err := json.Marshal(Report{Watched: new(Watched)})
			return rpc.Message{Head: head}, err
		}

		r, err := g.Answer(q)
		if err != nil {
			return rpc.Message{}, err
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
