package corruption

import (
	"context"
	"errors"

	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// RepairFunc is the signature of metaclient.Client.Repair.
type RepairFunc func(ctx context.Context, key metaapi.RowKey, from, with object.NodeID) (metaclient.Repaired, error)

// refiller restores rows that this node has lost. The replication protocol for rows cannot restore
// lost rows by itself, because it treats a node that cannot report a row's state as offline.
type refiller struct {
	caller rpc.Caller
	rows   metaapi.Replica
	repair RepairFunc
}

// NewRefill returns the function with which anti-entropy restores a lost row in rows. repair copies a row
// between two other replicas.
func NewRefill(caller rpc.Caller, rows metaapi.Replica, repair RepairFunc) func(context.Context, metaapi.RowKey, *antientropy.Sources) error {
	return (&refiller{caller: caller, rows: rows, repair: repair}).refill
}

// refillTries is the number of attempts to restore a row. If the other replicas disagree on the
// row, an attempt repairs the outdated replicas instead of restoring the row.
const refillTries = 3

// refill stores a lost row once enough sources have answered, and all of them agree on its value.
func (f *refiller) refill(ctx context.Context, key metaapi.RowKey, from *antientropy.Sources) error {
	for range refillTries {
		row, holder, lacking, err := f.ask(ctx, from, key)
		if err != nil || row.Tag.IsZero() {
			return err
		}
		if !lacking.IsZero() {
			if _, err := f.repair(ctx, key, holder, lacking); err != nil {
				return err
			}
			continue
		}
		return f.store(ctx, key, row, from.Ring.Epoch)
	}
	return fault.New(fault.Unavailable, "the other nodes do not agree on a row yet")
}

// store writes a lost row to this node's table. A refusal is no error: the table refuses only a row that
// it has not lost, or has received again meanwhile.
func (f *refiller) store(ctx context.Context, key metaapi.RowKey, row register.Row, epoch uint64) error {
	reply, err := f.rows.Handle(ctx, key, register.Request{Kind: register.Apply, Epoch: epoch, Row: row, Chosen: true, Refill: true})
	if err == nil && reply.Code != register.Done && reply.Code != register.Refused {
		return fault.New(fault.Unavailable, "the layout of epoch %d is outdated", epoch)
	}
	return err
}

// ask reads a row from the other replicas. It returns the newest value of the row, a replica that
// has that value, and a replica that lacks that value, if there is one.
func (f *refiller) ask(ctx context.Context, from *antientropy.Sources, key metaapi.RowKey) (newest register.Row, holder, lacking object.NodeID, err error) {
	ring := from.Ring
	p := layout.OfRow(key.Bucket, key.Key, ring.Bits)
	target := rpc.Target{Subject: metarpc.RowSubject(ring.Name(p)), Nodes: from.Online(p)}

	q := metarpc.Asked{Key: &key, Request: register.Request{Kind: register.Read, Epoch: ring.Epoch}}
	q.BodyFrom.All = true
	heard := 0
	results := map[object.NodeID]error{}
	gatherErr := f.caller.Gather(ctx, target, q.Message(), func(a rpc.Answer) bool {
		var reply register.Reply
		if a.Err == nil {
			a.Err = metarpc.DecodeRow(a.Message, &reply)
		}
		if a.Err == nil && reply.Code != register.Held {
			a.Err = errors.New("it has a newer layout or control state")
		}
		results[a.From] = a.Err
		if a.Err != nil {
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

	if err := from.Check(p, results); err != nil {
		return newest, holder, lacking, fault.Wrap(fault.Unavailable, errors.Join(err, gatherErr), "reading a lost row")
	}
	return newest, holder, lacking, nil
}
