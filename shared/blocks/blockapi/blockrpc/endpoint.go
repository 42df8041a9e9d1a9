package blockrpc

import (
	"context"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockpb"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Endpoint offers a Node to Clients. Safe for concurrent use.
type Endpoint struct {
	self       object.NodeID
	node       blockapi.Node
	partitions *rpc.Partitions
	stop       func() // removes the handlers that belong to no partition
}

// Serve answers requests to the node self and hints to the whole service.
// Follow says which partitions it answers for besides.
func Serve(srv rpc.Server, self object.NodeID, n blockapi.Node) (*Endpoint, error) {
	e := &Endpoint{self: self, node: n}
	e.partitions = rpc.NewPartitions(srv, service, map[string]rpc.Handler{opPut: e.put, opReference: e.reference})
	subjects := map[string]rpc.Handler{
		rpc.NodeSubject(service, opPut, self):       e.put,
		rpc.NodeSubject(service, opGet, self):       e.get,
		rpc.NodeSubject(service, opReference, self): e.reference,
		rpc.ServiceSubject(service, opRelease):      e.release,
		hintSubject(self):                           e.release,
	}
	var err error
	if e.stop, err = rpc.HandleEach(srv.Handle, subjects); err != nil {
		e.partitions.Close()
		return nil, err
	}
	return e, nil
}

// Follow makes the endpoint answer for exactly the partitions that ring gives
// its node. Call it at the start and whenever the ring changes.
func (e *Endpoint) Follow(ring *layout.Ring) error {
	if ring == nil {
		return nil
	}
	return e.partitions.Follow(ring.Names(e.self))
}

// Close stops answering. Requests that were received are still answered.
func (e *Endpoint) Close() {
	e.partitions.Close()
	e.stop()
}

func (e *Endpoint) put(ctx context.Context, m rpc.Message) (rpc.Message, error) {
	p, err := putFromWire(m)
	if err != nil {
		return rpc.Message{}, err
	}
	if stager, ok := e.node.(blockapi.Stager); ok && stages(p.stage, m.Near) {
		return rpc.Message{}, stager.Stage(ctx, p.epoch, p.owner, p.block)
	}
	return rpc.Message{}, e.node.Put(ctx, p.epoch, p.owner, p.block)
}

// maxCopiedRange is the longest range for which a copy costs no more than passing the block's file to
// another process, or the whole block within a process.
const maxCopiedRange = 128 << 10

func (e *Endpoint) get(ctx context.Context, m rpc.Message) (rpc.Message, error) {
	var w blockpb.GetRequest
	var h object.Hash
	if err := unmarshal(m.Head, &w); err != nil {
		return rpc.Message{}, err
	}
	if err := fixed(h[:], w.GetHash(), "hash"); err != nil {
		return rpc.Message{}, err
	}
	if m.TakesFiles && (w.GetLength() == 0 || w.GetLength() > maxCopiedRange) {
		if answer, err := e.open(ctx, h); err == nil {
			return answer, nil
		} // else Get says what is wrong
	}

	var wanted blockapi.Range
	if !m.Near || w.GetLength() <= maxCopiedRange {
		wanted = blockapi.Range{Offset: w.GetOffset(), Length: w.GetLength()}
	}
	b, partial, err := e.read(ctx, h, wanted)
	if now := e.node.Epoch(); fault.Is(err, fault.NotFound) && w.GetEpoch() < now {
		// The block may have moved: the caller needs the newer ring.
		return rpc.Message{}, fault.Wrap(fault.OldEpoch, err, "asked by epoch %d of %d", w.GetEpoch(), now)
	}
	if err != nil {
		return rpc.Message{}, err
	}

	answer := &blockpb.GetAnswer{PlainBytes: b.PlainBytes, Encoding: uint32(b.Encoding)}
	if partial {
		answer.RangeChecksum = new(rangeSum(b, wanted))
	}
	head, err := marshal(answer)
	return rpc.Message{Head: head, Payload: b.Data}, err
}

// read returns a range of a block, or the whole block: see blockapi.RangeNode.
func (e *Endpoint) read(ctx context.Context, h object.Hash, r blockapi.Range) (b blockapi.Block, partial bool, err error) {
	if node, ok := e.node.(blockapi.RangeNode); ok && r.Length > 0 {
		return node.GetRange(ctx, h, r)
	}
	b, err = e.node.Get(ctx, h)
	return b, false, err
}

// open answers a get with the file that holds the block.
func (e *Endpoint) open(ctx context.Context, h object.Hash) (rpc.Message, error) {
	o, ok := e.node.(blockapi.Opener)
	if !ok {
		return rpc.Message{}, fault.New(fault.NotImplemented, "blocks in no files")
	}
	b, err := o.Open(ctx, h)
	if err != nil {
		return rpc.Message{}, err
	}
	head, err := marshal(&blockpb.GetAnswer{PlainBytes: b.PlainBytes, Encoding: uint32(b.Encoding), Checksum: &b.Checksum})
	return rpc.Message{Head: head, File: &rpc.Extent{File: b.File, Offset: b.Offset, Bytes: b.Bytes}}, err
}

func (e *Endpoint) reference(ctx context.Context, m rpc.Message) (rpc.Message, error) {
	var w blockpb.ReferenceRequest
	if err := unmarshal(m.Head, &w); err != nil {
		return rpc.Message{}, err
	}
	if w.GetMissed() {
		e.node.Missed(ctx)
		return rpc.Message{}, nil
	}
	owner, err := ownerFromWire(w.GetOwner())
	if err != nil {
		return rpc.Message{}, err
	}
	hashes, err := hashesFromWire(w.GetHashes())
	if err != nil {
		return rpc.Message{}, err
	}
	var missing []object.Hash
	if stager, ok := e.node.(blockapi.Stager); ok && w.GetCommit() {
		missing, err = stager.Commit(ctx, w.GetEpoch(), owner, hashes)
	} else if len(w.GetFrom()) > 0 {
		var from object.NodeID
		if err = fixed(from[:], w.GetFrom(), "node id"); err == nil {
			err = e.node.Fetch(ctx, w.GetEpoch(), owner, hashes, from)
		}
	} else {
		missing, err = e.node.Reference(ctx, w.GetEpoch(), owner, hashes)
	}
	if err != nil {
		return rpc.Message{}, err
	}
	return toMessage(&blockpb.ReferenceAnswer{Missing: hashesToWire(missing)})
}

func (e *Endpoint) release(ctx context.Context, m rpc.Message) (rpc.Message, error) {
	var w blockpb.Release
	if err := unmarshal(m.Head, &w); err != nil {
		return rpc.Message{}, err
	}
	if len(w.GetReading()) > 0 {
		versions, err := readingFromWire(&w)
		if err == nil {
			e.node.Reading(ctx, versions)
		}
		return rpc.Message{}, fault.Wrap(fault.Invalid, err, "versions that are read")
	}
	for _, one := range append([]*blockpb.Release{&w}, w.GetMore()...) {
		r, err := releaseFromWire(one)
		if err != nil {
			return rpc.Message{}, fault.Wrap(fault.Invalid, err, "hint")
		}
		e.node.Release(ctx, r)
	}
	return rpc.Message{}, nil
}
