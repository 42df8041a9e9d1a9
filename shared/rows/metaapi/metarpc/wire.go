package metarpc

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metapb"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// The operations of the metadata service's subjects.
const (
	service     = "meta"
	opRow       = "row"
	opRows      = "rows"
	opScan      = "scan"
	opCounters  = "counters"
	opIndex     = "index"
	opInventory = "inventory"
)

// RowSubject is where all members of the partition with a name hear a Message of Asked.
func RowSubject(p layout.Partition) string { return rpc.PartitionSubject(service, opRow, p) }

// RowsSubject is where all members of the partition with a name hear a RowsMessage.
func RowsSubject(p layout.Partition) string { return rpc.PartitionSubject(service, opRows, p) }

// BodyFrom says who answers with the body: one node, everybody, or nobody.
type BodyFrom struct {
	Node object.NodeID
	All  bool
}

// Asked is a request about a row and who is to answer it with the body. The
// request is a copy: a coordinator that has heard enough makes the next one of
// its own while a slow member still reads this.
type Asked struct {
	Key      *metaapi.RowKey
	Request  register.Request
	BodyFrom BodyFrom
}

func marshal(m proto.Message, payload []byte) (rpc.Message, error) {
	head, err := proto.Marshal(m)
	if err != nil {
		return rpc.Message{}, fault.Wrap(fault.Internal, err, "encoding %T", m)
	}
	return rpc.Message{Head: head, Payload: payload}, nil
}

func unmarshal(m rpc.Message, into proto.Message) error {
	return fault.Wrap(fault.Invalid, proto.Unmarshal(m.Head, into), "decoding %T", into)
}

func tagToWire(t register.Tag) *metapb.Tag {
	if t.IsZero() {
		return nil
	}
	return &metapb.Tag{Time: t.Time, Node: t.Node, Seq: uint32(t.Seq)}
}

func tagFromWire(t *metapb.Tag) (register.Tag, error) {
	return newTag(t.GetTime(), t.GetNode(), t.GetSeq())
}

func newTag(time int64, node uint64, seq uint32) (register.Tag, error) {
	if time < 0 || time > register.MaxTime || seq > 1 {
		return register.Tag{}, fault.New(fault.Invalid, "tag %d.%x.%d", time, node, seq)
	}
	return register.Tag{Time: time, Node: node, Seq: uint8(seq)}, nil
}

// Message makes one for RowSubject. It leaves the value where it is: the message
// must be sent before the caller may change that.
func (a *Asked) Message() rpc.Message { return rpc.Message{Decoded: a} }

// Encode implements rpc.Encoder.
func (a *Asked) Encode() (rpc.Message, error) {
	head := appendRequest(make([]byte, 0, requestBytes(a)), a)
	return rpc.Message{Head: head, Payload: bodyOf(&a.Request.Row)}, nil
}

// of returns what self is asked, with nothing but the body shared: a replica may
// keep the rest.
func (a *Asked) of(self object.NodeID) (metaapi.RowKey, register.Request) {
	q := a.Request
	q.OmitBody = !a.BodyFrom.All && a.BodyFrom.Node != self
	if v := q.Row.Value; v != nil {
		own := *v
		own.Head = bytes.Clone(v.Head)
		q.Row.Value = &own
	}
	return *a.Key, q
}

// decodeRowRequest returns what self is asked. The body aliases m.
func decodeRowRequest(self object.NodeID, m rpc.Message) (k metaapi.RowKey, q register.Request, err error) {
	if near, ok := m.Decoded.(*Asked); ok {
		k, q = near.of(self)
		return k, q, nil
	}
	return readRequest(self, m.Head, m.Payload)
}

func tableFromWire(table uint32, bucket []byte) (t metaapi.Table, b object.BucketID, err error) {
	if table == 0 || table > 255 || len(bucket) != len(b) {
		return t, b, fault.New(fault.Invalid, "table %d with a bucket id of %d bytes", table, len(bucket))
	}
	return metaapi.Table(table), object.BucketID(bucket), nil
}

// rowAnswer is what a member says of a row.
type rowAnswer struct{ register.Reply }

// Encode implements rpc.Encoder.
func (a *rowAnswer) Encode() (rpc.Message, error) {
	head := appendReply(make([]byte, 0, replyBytes(&a.Reply)), &a.Reply)
	return rpc.Message{Head: head, Payload: bodyOf(&a.Row)}, nil
}

// DecodeRow reads the answer of a member to a Message of Asked. Errors: Invalid.
func DecodeRow(m rpc.Message, r *register.Reply) error {
	if near, ok := m.Decoded.(*rowAnswer); ok {
		*r = near.Reply
		return nil
	}
	return readReply(m.Head, m.Payload, r)
}

func encodeScanRequest(q *metaapi.ScanRequest) (rpc.Message, error) {
	return marshal(&metapb.ScanRequest{
		Epoch: q.Epoch, Admitted: q.Admitted, Stale: q.Stale, Table: uint32(q.Table), Bucket: q.Bucket[:], Prefix: []byte(q.Prefix),
		Key: []byte(q.Key), Delimiter: []byte(q.Delimiter), FromKey: []byte(q.FromKey),
		FromSub: []byte(q.FromSub), Limit: int32(q.Limit), MaxBytes: int32(q.MaxBytes),
		UntilSub: []byte(q.UntilSub), Reverse: q.Reverse,
		Changes: q.Changes, Incarnation: q.Incarnation, After: q.After, BodyBytes: int32(q.BodyBytes), Current: q.Current, Live: q.Live,
		SkipDeleted: q.SkipDeleted,
	}, nil)
}

func decodeScanRequest(m rpc.Message) (q metaapi.ScanRequest, err error) {
	var w metapb.ScanRequest
	if err := unmarshal(m, &w); err != nil {
		return q, err
	}
	q = metaapi.ScanRequest{
		Epoch: w.Epoch, Admitted: w.Admitted, Stale: w.Stale, Prefix: string(w.Prefix), Key: string(w.Key), Delimiter: string(w.Delimiter),
		FromKey: string(w.FromKey), FromSub: string(w.FromSub), Limit: int(w.Limit), MaxBytes: int(w.MaxBytes),
		UntilSub: string(w.UntilSub), Reverse: w.Reverse,
		Changes: w.Changes, Incarnation: w.Incarnation, After: w.After, BodyBytes: int(w.BodyBytes), Current: w.Current, Live: w.Live,
		SkipDeleted: w.SkipDeleted,
	}
	if q.Table, q.Bucket, err = tableFromWire(w.Table, w.Bucket); err != nil {
		return q, err
	}
	return q, q.Check()
}

// scanAnswer is a page of rows.
type scanAnswer metaapi.ScanReply

func encodeScanReply(r *metaapi.ScanReply) (rpc.Message, error) {
	return rpc.Message{Decoded: (*scanAnswer)(r)}, nil
}

// Encode implements rpc.Encoder.
func (r *scanAnswer) Encode() (rpc.Message, error) {
	w := metapb.ScanReply{
		Old: r.Old, Behind: r.Behind, Epoch: r.Epoch, Exhausted: r.Exhausted, Incarnation: r.Incarnation, Last: r.Last,
	}
	rows := make([]metapb.ScanRow, len(r.Rows))
	w.Rows = make([]*metapb.ScanRow, len(r.Rows))
	bodies := make([][]byte, len(r.Rows))
	for i := range r.Rows {
		row, out := &r.Rows[i], &rows[i]
		out.Key, out.Sub, out.Head = []byte(row.Key), []byte(row.Sub), row.Head
		out.Time, out.Node, out.Seq = row.Tag.Time, row.Tag.Node, uint32(row.Tag.Seq)
		out.Deleted, out.Folded, out.Change = row.Deleted, row.Folded, row.Change
		out.BodyBytes = uint32(len(row.Body))
		bodies[i] = row.Body
		w.Rows[i] = out
	}
	return marshal(&w, slices.Concat(bodies...))
}

func decodeScanReply(m rpc.Message) (r metaapi.ScanReply, err error) {
	if near, ok := m.Decoded.(*scanAnswer); ok {
		return metaapi.ScanReply(*near), nil
	}
	var w metapb.ScanReply
	if err := unmarshal(m, &w); err != nil {
		return r, err
	}
	r = metaapi.ScanReply{
		Old: w.Old, Behind: w.Behind, Epoch: w.Epoch, Exhausted: w.Exhausted, Rows: make([]metaapi.ScanRow, len(w.Rows)),
		Incarnation: w.Incarnation, Last: w.Last,
	}
	for i, in := range w.Rows {
		tag, err := newTag(in.Time, in.Node, in.Seq)
		if err != nil {
			return r, err
		}
		body, err := cut(&m.Payload, in.BodyBytes)
		if err != nil {
			return r, err
		}
		r.Rows[i] = metaapi.ScanRow{Key: string(in.Key), Sub: string(in.Sub), Tag: tag, Deleted: in.Deleted, Folded: in.Folded, Head: in.Head, Body: body, Change: in.Change}
	}
	return r, nil
}

// countersRequest asks for the counters of a table and bucket.
type countersRequest struct {
	table  metaapi.Table
	bucket object.BucketID
}

func encodeCountersRequest(q *countersRequest) (rpc.Message, error) {
	return marshal(&metapb.CountersRequest{Table: uint32(q.table), Bucket: q.bucket[:]}, nil)
}

func decodeCountersRequest(m rpc.Message) (q countersRequest, err error) {
	var w metapb.CountersRequest
	if err := unmarshal(m, &w); err != nil {
		return q, err
	}
	q.table, q.bucket, err = tableFromWire(w.Table, w.Bucket)
	return q, err
}

func encodeCounters(c *metaapi.PartitionCounters) (rpc.Message, error) {
	w := metapb.CountersReply{Partitions: make([]*metapb.PartitionCounter, len(*c))}
	for i, p := range *c {
		w.Partitions[i] = &metapb.PartitionCounter{Partition: uint32(p.Partition), Count: p.Count, Bytes: p.Bytes}
	}
	return marshal(&w, nil)
}

func decodeCounters(m rpc.Message) (metaapi.PartitionCounters, error) {
	var w metapb.CountersReply
	if err := unmarshal(m, &w); err != nil {
		return nil, err
	}
	c := make(metaapi.PartitionCounters, len(w.Partitions))
	for i, p := range w.Partitions {
		if p.Partition >= 2<<layout.MaxBits {
			return nil, fault.New(fault.Invalid, "partition %d", p.Partition)
		}
		c[i] = metaapi.PartitionCounter{Partition: layout.Partition(p.Partition), Counters: metaapi.Counters{Count: p.Count, Bytes: p.Bytes}}
	}
	return c, nil
}

func encodeIndexRequest(q *metaapi.IndexRequest) (rpc.Message, error) {
	return marshal(&metapb.IndexRequest{
		Epoch: q.Epoch, Admitted: q.Admitted, Stale: q.Stale, Table: uint32(q.Table), Bucket: q.Bucket[:],
		From: []byte(q.From), Until: []byte(q.Until), Reverse: q.Reverse, Limit: int32(q.Limit),
	}, nil)
}

func decodeIndexRequest(m rpc.Message) (q metaapi.IndexRequest, err error) {
	var w metapb.IndexRequest
	if err := unmarshal(m, &w); err != nil {
		return q, err
	}
	q = metaapi.IndexRequest{
		Epoch: w.Epoch, Admitted: w.Admitted, Stale: w.Stale,
		From: string(w.From), Until: string(w.Until), Reverse: w.Reverse, Limit: int(w.Limit),
	}
	if q.Table, q.Bucket, err = tableFromWire(w.Table, w.Bucket); err != nil {
		return q, err
	}
	return q, q.Check()
}

func encodeIndexReply(r *metaapi.IndexReply) (rpc.Message, error) {
	w := metapb.IndexReply{Old: r.Old, Behind: r.Behind, Epoch: r.Epoch, Exhausted: r.Exhausted}
	for _, e := range r.Rows {
		w.Rows = append(w.Rows, &metapb.IndexRow{
			Key: []byte(e.Key), Entries: uint64(e.Entries), Conflicts: uint64(e.Conflicts),
			Values: uint64(e.Values), Bytes: uint64(e.Bytes),
		})
	}
	return marshal(&w, nil)
}

func decodeIndexReply(m rpc.Message) (r metaapi.IndexReply, err error) {
	var w metapb.IndexReply
	if err := unmarshal(m, &w); err != nil {
		return r, err
	}
	r = metaapi.IndexReply{Old: w.Old, Behind: w.Behind, Epoch: w.Epoch, Exhausted: w.Exhausted}
	for _, in := range w.Rows {
		r.Rows = append(r.Rows, metaapi.IndexEntry{Key: string(in.Key), ItemCounters: metaapi.ItemCounters{
			Entries: int64(in.Entries), Conflicts: int64(in.Conflicts), Values: int64(in.Values), Bytes: int64(in.Bytes),
		}})
	}
	return r, nil
}
