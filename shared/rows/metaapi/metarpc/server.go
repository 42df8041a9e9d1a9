package metarpc

import (
	"context"

	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Server offers a Replica over rpc: to coordinators on the subject of each
// partition that the node is a member of, and on the node's own subjects.
type Server struct {
	self       object.NodeID
	replica    metaapi.Replica
	summarizer Summarizer // may be nil
	partitions *rpc.Partitions
	stop       func() // removes the handlers that belong to no partition
}

// Summarizer returns the summary of a row's body, or false if the row has none.
type Summarizer func(metaapi.RowKey, *metaapi.Value) ([]byte, bool)

// Serve starts to offer r as node self. It serves no partition yet: see Follow. Unless the summarizer
// is nil, reads that accept summaries get them.
func Serve(srv rpc.Server, self object.NodeID, r metaapi.Replica, summarizer Summarizer) (*Server, error) {
	s := &Server{self: self, replica: r, summarizer: summarizer}
	s.partitions = rpc.NewPartitions(srv, service, map[string]rpc.Handler{opRow: s.row, opRows: s.rows})
	handlers := map[string]rpc.Handler{
		rpc.NodeSubject(service, opScan, self):      serve(decodeScanRequest, r.Scan, encodeScanReply),
		rpc.NodeSubject(service, opIndex, self):     serve(decodeIndexRequest, r.Index, encodeIndexReply),
		rpc.NodeSubject(service, opInventory, self): serve(decodeInventoryRequest, r.Inventory, encodeInventoryReply),
		rpc.NodeSubject(service, opCounters, self): serve(decodeCountersRequest, func(ctx context.Context, q countersRequest) (metaapi.PartitionCounters, error) {
			return r.Counters(ctx, q.table, q.bucket)
		}, encodeCounters),
	}
	var err error
	if s.stop, err = rpc.HandleEach(srv.Handle, handlers); err != nil {
		s.partitions.Close()
		return nil, err
	}
	return s, nil
}

// Follow serves the partitions that ring gives the node, in either assignment,
// and no others. It is called again whenever the ring changes. After an error
// some partitions may not be served; calling it again tries again.
func (s *Server) Follow(ring *layout.Ring) error { return s.partitions.Follow(ring.Names(s.self)) }

// Close stops serving. Requests that have begun run on.
func (s *Server) Close() {
	s.partitions.Close()
	s.stop()
}

func (s *Server) row(ctx context.Context, m rpc.Message) (rpc.Message, error) {
	key, q, err := decodeRowRequest(s.self, m)
	if err != nil {
		return rpc.Message{}, err
	}
	reply, err := s.replica.Handle(ctx, key, q)
	if err == nil && q.Summarize && m.Decoded == nil { // within a process, the body is shared at no cost
		s.summarize(key, &reply)
	}
	return rpc.Message{Decoded: &rowAnswer{reply}}, err
}

func (s *Server) rows(ctx context.Context, m rpc.Message) (rpc.Message, error) {
	rows, err := decodeRowsRequest(s.self, m)
	if err != nil {
		return rpc.Message{}, err
	}
	replies := s.replica.HandleMany(ctx, rows)
	for i := range replies {
		if replies[i].Err == nil && rows[i].Summarize {
			s.summarize(rows[i].Key, &replies[i].Reply)
		}
	}
	return rowsAnswer(replies).message(), nil
}

// minSummarizedBytes is the size from which a summary saves more than it costs.
const minSummarizedBytes = 512

// summarize replaces the body in a reply with its summary, if it has one. The replica has already
// verified the checksum of the whole body.
func (s *Server) summarize(key metaapi.RowKey, r *register.Reply) {
	v := r.Row.Value
	if s.summarizer == nil || v == nil || len(v.Body) < minSummarizedBytes {
		return
	}
	if summary, ok := s.summarizer(key, v); ok {
		r.Row.Value = &register.Value{Head: v.Head, Count: v.Count, Bytes: v.Bytes}
		r.BodyOmitted = true
		r.Summary = summary
	}
}

// ServePeer offers p as node self.
func ServePeer(srv rpc.Server, self object.NodeID, p metaapi.Peer) (stop func(), err error) {
	return rpc.HandleEach(srv.Handle, map[string]rpc.Handler{
		rpc.NodeSubject(service, opDigests, self): serve(decodeDigestsRequest, p.Digests, encodeDigestsReply),
		rpc.NodeSubject(service, opStates, self):  serve(decodeStatesRequest, p.States, encodeStatesReply),
		rpc.NodeSubject(service, opForget, self):  serve(decodeForgetRequest, p.Forget, encodeForgetReply),
	})
}

// serve is the handler of one operation.
func serve[Q, R any](decode func(rpc.Message) (Q, error), do func(context.Context, Q) (R, error), encode func(*R) (rpc.Message, error)) rpc.Handler {
	return func(ctx context.Context, m rpc.Message) (rpc.Message, error) {
		q, err := decode(m)
		if err != nil {
			return rpc.Message{}, err
		}
		r, err := do(ctx, q)
		if err != nil {
			return rpc.Message{}, err
		}
		return encode(&r)
	}
}
