package salvage

import (
	"context"
	"encoding/json"
	"time"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	opList       = "list"
	opScan       = "scan"
	opGet        = "get"
	opBlock      = "block"
	opControl    = "control"
	opMarkMerged = "mark-merged"
	opDiscard    = "discard"

	// repeatRequest is the head of a response that has no result yet.
	repeatRequest = "repeat"

	requestTimeout = time.Minute
)

type request struct {
	Op     string      `json:"op"`
	Path   string      `json:"path,omitempty"`
	Key    Key         `json:"key,omitzero"`
	Hash   object.Hash `json:"hash,omitzero"`
	Offset int64       `json:"offset,omitempty"`
}

// subject matches the NATS permission for repairs, which existing clusters give to admin processes only.
func subject(service string, node object.NodeID) string {
	return rpc.NodeSubject(service, "repair", node) + "-salvage"
}

// Source is a source as another process reaches it. It is safe for concurrent use.
type Source struct {
	Info
	// Host is the running node that offers it.
	Host   nodeapi.Node
	caller rpc.Caller
}

// List returns the sources of a running node.
func List(ctx context.Context, caller rpc.Caller, host nodeapi.Node) (all []Source, err error) {
	s := Source{Info: Info{Path: host.Dir}, Host: host, caller: caller}
	infos, err := ask[[]Info](ctx, s, request{Op: opList})
	for _, info := range infos {
		s.Info = info
		all = append(all, s)
	}
	return all, err
}

func (s Source) String() string { return s.Path + " on " + s.Host.Hostname }

func (s Source) call(ctx context.Context, q request) (rpc.Message, error) {
	q.Path = s.Path
	payload, err := json.Marshal(q)
	if err != nil {
		return rpc.Message{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	to := rpc.Target{Subject: subject(s.Host.Service, s.Host.ID), Nodes: []object.NodeID{s.Host.ID}}
	m, err := s.caller.Call(ctx, to, rpc.Message{Payload: payload})
	return m, fault.Wrap(fault.KindOf(err), err, "%s", s)
}

func ask[T any](ctx context.Context, s Source, q request) (out T, err error) {
	m, err := s.call(ctx, q)
	if err == nil {
		err = json.Unmarshal(m.Payload, &out)
	}
	return out, err
}

// Scan lists the rows of a table that follow a key. Errors: Corrupt if the database cannot be opened.
func (s Source) Scan(ctx context.Context, after Key) (Page, error) {
	return ask[Page](ctx, s, request{Op: opScan, Key: after})
}

// Get reads a row.
func (s Source) Get(ctx context.Context, key metaapi.RowKey) (Row, error) {
	return ask[Row](ctx, s, request{Op: opGet, Key: KeyOf(key)})
}

// Block returns the content of a block, which is empty if the source has no intact copy. The first
// search of a source takes many requests, and progress is called after each.
func (s Source) Block(ctx context.Context, h object.Hash, progress func()) ([]byte, error) {
	for {
		m, err := s.call(ctx, request{Op: opBlock, Hash: h})
		if err != nil || string(m.Head) != repeatRequest {
			return m.Payload, err
		}
		progress()
	}
}

// Control is an extract of a source's copy of the control state.
type Control struct {
	Bucket *control.FormerBucket `json:"bucket,omitempty"`
}

// Control looks up a bucket.
func (s Source) Control(ctx context.Context, bucket object.BucketID) (Control, error) {
	return ask[Control](ctx, s, request{Op: opControl, Key: Key{Bucket: bucket}})
}

// MarkMerged durably sets the state Merged.
func (s Source) MarkMerged(ctx context.Context) error {
	_, err := s.call(ctx, request{Op: opMarkMerged})
	return err
}

// Discard permanently deletes an Outdated source.
func (s Source) Discard(ctx context.Context) error {
	_, err := s.call(ctx, request{Op: opDiscard})
	return err
}
