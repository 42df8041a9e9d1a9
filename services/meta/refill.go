package meta

import (
	"cmp"
	"context"
	"errors"

	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/membership"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// refiller restores rows that this node has lost. The replication protocol for rows cannot restore
// lost rows by itself, because it treats a node that cannot report a row's state as offline.
type refiller struct {
	self   object.NodeID
	ring   func() *layout.Ring
	caller rpc.Caller
	rows   *membership.Members
	repair func(ctx context.Context, key metaapi.RowKey, from, with object.NodeID) (metaclient.Repaired, error)
}

// refillTries is the number of attempts to restore a row. If the other replicas disagree on the
// row, an attempt repairs the outdated replicas instead of restoring the row.
const refillTries = 3

// refill stores a lost row once all responding replicas agree on the row's value. So many replicas
// must respond that each write that this node helped to commit is on at least one of them.
func (f *refiller) refill(ctx context.Context, key metaapi.RowKey) error {
	ring := f.ring()
	if ring == nil || ring.Joint() {
		return fault.New(fault.Unavailable, "the layout is being changed")
	}

	for range refillTries {
		row, holder, lacking, err := f.ask(ctx, ring, key)
		if err != nil || row.Tag.IsZero() {
			return err
		}
		if !lacking.IsZero() {
			if _, err := f.repair(ctx, key, holder, lacking); err != nil {
				return err
			}
			continue
		}
		_, err = f.rows.Handle(ctx, key, register.Request{Kind: register.Apply, Epoch: ring.Epoch, Row: row, Chosen: true})
		return err // a refusal is fine: the node has received a newer row meanwhile
	}
	return fault.New(fault.Unavailable, "the other nodes do not agree on a row yet")
}

// ask reads a row from the other replicas. It returns the newest value of the row, a replica that
// has that value, and a replica that lacks that value, if there is one.
func (f *refiller) ask(ctx context.Context, ring *layout.Ring, key metaapi.RowKey) (newest register.Row, holder, lacking object.NodeID, err error) {
	p := layout.OfRow(key.Bucket, key.Key, ring.Bits)
	set := ring.Sets(p)[0]
	target := rpc.Target{Subject: metarpc.RowSubject(ring.Name(p))}
	for _, n := range set {
		if n != f.self {
			target.Nodes = append(target.Nodes, n)
		}
	}

	q := metarpc.Asked{Key: &key, Request: register.Request{Kind: register.Read, Epoch: ring.Epoch}}
	q.BodyFrom.All = true
	heard := 0
	gatherErr := f.caller.Gather(ctx, target, q.Message(), func(a rpc.Answer) bool {
		var reply register.Reply
		if a.Err == nil {
			a.Err = metarpc.DecodeRow(a.Message, &reply)
		}
		if a.Err != nil || reply.Code != register.Held {
			err = cmp.Or(a.Err, err)
			return false
		}

		heard++
		switch {
		case heard == 1:
			newest, holder = reply.Row, a.From
		case newest.Tag.Less(reply.Row.Tag):
			newest, holder, lacking = reply.Row, a.From, holder
		case reply.Row.Tag.Less(newest.Tag):
			lacking = a.From
		}
		return false
	})

	if heard >= antientropy.RestoreQuorum(len(set)) {
		return newest, holder, lacking, nil
	}
	err = cmp.Or(err, gatherErr, errors.New("the others have a newer layout or control state"))
	return newest, holder, lacking, fault.Wrap(fault.Unavailable, err, "only %d of the other replicas answered a read of a lost row", heard)
}
