package metarpc

import (
	"bytes"
	"math"

	"google.golang.org/protobuf/encoding/protowire"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Every client request causes several single-row messages. For speed, this file encodes and decodes
// single-row messages directly instead of through the generated protobuf structs. meta.proto still
// defines the format of the messages.

// These are the protobuf wire types. A field's key is its number shifted left by three bits,
// combined with its wire type.
const (
	varint = uint64(protowire.VarintType)
	fixed  = uint64(protowire.Fixed64Type)
	text   = uint64(protowire.BytesType)
)

// appendField appends a varint field, unless n is 0.
func appendField(b []byte, number protowire.Number, n uint64) []byte {
	if n == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, number, protowire.VarintType), n)
}

func appendBool(b []byte, number protowire.Number, v bool) []byte {
	return appendField(b, number, protowire.EncodeBool(v))
}

// appendText appends a bytes field, unless v is empty.
func appendText[T ~string | ~[]byte](b []byte, number protowire.Number, v T) []byte {
	if len(v) == 0 {
		return b
	}
	b = protowire.AppendVarint(protowire.AppendTag(b, number, protowire.BytesType), uint64(len(v)))
	return append(b, v...)
}

// appendMessage appends a nested message. The given function appends the message's content.
func appendMessage(b []byte, number protowire.Number, write func([]byte) []byte) []byte {
	b = protowire.AppendTag(b, number, protowire.BytesType)
	start := len(b)
	b = write(append(b, 0)) // reserve one byte for the length, which is usually enough
	size := len(b) - start - 1
	if more := protowire.SizeVarint(uint64(size)) - 1; more > 0 {
		b = append(b, make([]byte, more)...)
		copy(b[start+1+more:], b[start+1:start+1+size])
	}
	protowire.AppendVarint(b[:start], uint64(size))
	return b
}

func appendTag(b []byte, number protowire.Number, t register.Tag) []byte {
	if t.IsZero() {
		return b
	}
	return appendAnyTag(b, number, t)
}

// appendAnyTag appends a field that holds a register.Tag, even if the Tag is zero.
func appendAnyTag(b []byte, number protowire.Number, t register.Tag) []byte {
	return appendMessage(b, number, func(b []byte) []byte {
		if t.Time != 0 {
			b = protowire.AppendFixed64(protowire.AppendTag(b, 1, protowire.Fixed64Type), uint64(t.Time))
		}
		if t.Node != 0 {
			b = protowire.AppendFixed64(protowire.AppendTag(b, 2, protowire.Fixed64Type), t.Node)
		}
		return appendField(b, 3, uint64(t.Seq))
	})
}

// appendOp appends the row's operation id, unless the id equals the row's register.Tag.
func appendOp(b []byte, number protowire.Number, r *register.Row) []byte {
	if r.Op == r.Tag {
		return b
	}
	return appendTag(b, number, r.Op)
}

// appendValue appends a value without its body. It appends nothing for a deleted row.
func appendValue(b []byte, number protowire.Number, v *register.Value) []byte {
	if v == nil {
		return b
	}
	return appendMessage(b, number, func(b []byte) []byte {
		b = appendText(b, 1, v.Head)
		b = appendField(b, 2, uint64(v.Count))
		return appendField(b, 3, uint64(v.Bytes))
	})
}

func headBytes(r *register.Row) int {
	if r.Value == nil {
		return 0
	}
	return len(r.Value.Head)
}

func bodyOf(r *register.Row) []byte {
	if r.Value == nil {
		return nil
	}
	return r.Value.Body
}

// requestBytes returns an upper bound for the number of bytes that appendRequest appends.
func requestBytes(a *Asked) int {
	n := 256 + len(a.Key.Key) + len(a.Key.Sub) + headBytes(&a.Request.Row)
	for i := range a.Request.Notes {
		n += 24 + len(a.Request.Notes[i].Text) + len(a.Request.Notes[i].Name)
	}
	return n
}

// appendRequest appends an encoded RowRequest.
func appendRequest(b []byte, a *Asked) []byte {
	k, q := a.Key, &a.Request
	b = appendField(b, 1, uint64(k.Table))
	b = appendText(b, 2, k.Bucket[:])
	b = appendText(b, 3, k.Key)
	b = appendText(b, 4, k.Sub)
	b = appendField(b, 5, uint64(q.Kind))
	b = appendField(b, 6, q.Epoch)
	b = appendTag(b, 7, q.Ballot)
	b = appendTag(b, 8, q.AskOp)
	b = appendTag(b, 9, q.Row.Tag)
	b = appendOp(b, 10, &q.Row)
	b = appendTag(b, 11, q.Low)
	b = appendValue(b, 12, q.Row.Value)
	if !a.BodyFrom.Node.IsZero() {
		b = appendText(b, 13, a.BodyFrom.Node[:])
	}

	b = appendBool(b, 14, a.BodyFrom.All)
	b = appendField(b, 15, q.Admitted)
	b = appendBool(b, 16, q.Chosen)
	for _, n := range q.Notes {
		b = appendMessage(b, 17, func(b []byte) []byte {
			return appendText(appendText(appendField(b, 1, uint64(n.List)), 2, n.Text), 3, n.Name)
		})
	}
	b = appendBool(b, 18, q.Carried)
	b = appendBool(b, 19, q.Summarize)
	return appendBool(b, 20, q.Stale)
}

// replyBytes returns an upper bound for the number of bytes that appendReply appends.
func replyBytes(r *register.Reply) int {
	return 256 + headBytes(&r.Row) + len(r.Replaced) + len(r.Summary) + 24*len(r.Earlier)
}

// appendReply appends an encoded RowReply.
func appendReply(b []byte, r *register.Reply) []byte {
	b = appendField(b, 1, uint64(r.Code))
	b = appendField(b, 2, r.Epoch)
	b = appendTag(b, 3, r.Row.Tag)
	b = appendOp(b, 4, &r.Row)
	b = appendValue(b, 5, r.Row.Value)
	b = appendBool(b, 6, r.BodyOmitted)
	b = appendTag(b, 7, r.Promise)
	b = appendTag(b, 8, r.High)
	b = appendBool(b, 9, r.Seen)
	b = appendTag(b, 10, r.SeenAt)
	b = appendText(b, 11, r.Replaced)
	b = appendField(b, 12, r.Revision)
	b = appendTag(b, 13, r.ReplacedAt)
	for _, t := range r.Earlier {
		b = appendAnyTag(b, 14, t)
	}
	return appendText(b, 15, r.Summary)
}

// fields decodes a protobuf message field by field.
type fields struct {
	rest []byte
	err  error

	// key, n and text describe the current protobuf field. The key combines the field's number and
	// wire type.
	key  uint64
	n    uint64 // value of a varint or fixed64 field
	text []byte // value of a bytes field; aliases the message
}

// next advances to the next field. It reports false at the end of the message, or if the message is
// malformed.
func (f *fields) next() bool {
	if len(f.rest) == 0 || f.err != nil {
		return false
	}

	key, size := protowire.ConsumeVarint(f.rest)
	if size < 0 || key>>3 < uint64(protowire.MinValidNumber) || key>>3 > uint64(protowire.MaxValidNumber) {
		f.err = fault.New(fault.Invalid, "a field of a message is damaged")
		return false
	}

	f.key, f.rest = key, f.rest[size:]
	switch key & 7 {
	case varint:
		f.n, size = protowire.ConsumeVarint(f.rest)
	case fixed:
		f.n, size = protowire.ConsumeFixed64(f.rest)
	case text:
		f.text, size = protowire.ConsumeBytes(f.rest)
	default: // skip a wire type that only a later release uses
		size = protowire.ConsumeFieldValue(protowire.Number(key>>3), protowire.Type(key&7), f.rest)
	}

	if size < 0 {
		f.err = fault.New(fault.Invalid, "field %d of a message is damaged", key>>3)
		return false
	}
	f.rest = f.rest[size:]
	return true
}

// clamped returns the numeric value of the current field, capped at math.MaxUint32 so that an
// oversized value cannot wrap into a valid value.
func (f *fields) clamped() uint32 { return uint32(min(f.n, math.MaxUint32)) }

// number reads the next varint of a packed repeated field.
func (f *fields) number() uint32 {
	n, size := protowire.ConsumeVarint(f.rest)
	if size < 0 {
		f.err = fault.New(fault.Invalid, "a list of numbers ends early")
		return 0
	}
	f.n, f.rest = n, f.rest[size:]
	return f.clamped()
}

// tag decodes the current field as a Tag.
func (f *fields) tag(into *register.Tag) {
	var time, node uint64
	var seq uint32
	in := fields{rest: f.text}
	for in.next() {
		switch in.key {
		case 1<<3 | fixed:
			time = in.n
		case 2<<3 | fixed:
			node = in.n
		case 3<<3 | varint:
			seq = in.clamped()
		}
	}

	f.err = in.err
	if f.err == nil {
		*into, f.err = newTag(int64(time), node, seq)
	}
}

// value decodes the current field as a Value with the given body.
func (f *fields) value(body []byte) *register.Value {
	v := &register.Value{Body: body}
	in := fields{rest: f.text}
	for in.next() {
		switch in.key {
		case 1<<3 | text:
			v.Head = bytes.Clone(in.text) // a replica may retain the head, which must not pin the whole message
		case 2<<3 | varint:
			v.Count = int64(in.n)
		case 3<<3 | varint:
			v.Bytes = int64(in.n)
		}
	}
	f.err = in.err
	return v
}

// note decodes the current field as a Note.
func (f *fields) note() (n register.Note) {
	in := fields{rest: f.text}
	for in.next() {
		switch in.key {
		case 1<<3 | varint:
			n.List = uint8(min(in.n, math.MaxUint8))
		case 2<<3 | text:
			n.Text = bytes.Clone(in.text)
		case 3<<3 | text:
			n.Name = string(in.text)
		}
	}
	f.err = in.err
	return n
}

// readRequest decodes a RowRequest that the given node has received. The parameter `body` becomes
// the body of the request's value.
func readRequest(self object.NodeID, b, body []byte) (k metaapi.RowKey, q register.Request, err error) {
	var table, kind uint32
	var bucket []byte
	var op *register.Tag
	q.OmitBody = true
	f := fields{rest: b}

	for f.next() {
		switch f.key {
		case 1<<3 | varint:
			table = f.clamped()
		case 2<<3 | text:
			bucket = f.text
		case 3<<3 | text:
			k.Key = string(f.text)
		case 4<<3 | text:
			k.Sub = string(f.text)
		case 5<<3 | varint:
			kind = f.clamped()
		case 6<<3 | varint:
			q.Epoch = f.n
		case 7<<3 | text:
			f.tag(&q.Ballot)
		case 8<<3 | text:
			f.tag(&q.AskOp)
		case 9<<3 | text:
			f.tag(&q.Row.Tag)
		case 10<<3 | text:
			op = new(register.Tag)
			f.tag(op)
		case 11<<3 | text:
			f.tag(&q.Low)
		case 12<<3 | text:
			q.Row.Value = f.value(body)
		case 13<<3 | text:
			q.OmitBody = q.OmitBody && string(f.text) != string(self[:])
		case 14<<3 | varint:
			q.OmitBody = q.OmitBody && f.n == 0
		case 15<<3 | varint:
			q.Admitted = f.n
		case 16<<3 | varint:
			q.Chosen = f.n != 0
		case 17<<3 | text:
			q.Notes = append(q.Notes, f.note())
		case 18<<3 | varint:
			q.Carried = f.n != 0
		case 19<<3 | varint:
			q.Summarize = f.n != 0
		case 20<<3 | varint:
			q.Stale = f.n != 0
		}
	}

	if f.err != nil {
		return k, q, f.err
	}
	q.Row.Op = q.Row.Tag
	if op != nil {
		q.Row.Op = *op
	}
	if kind < uint32(register.Read) || kind > uint32(register.Swap) {
		return k, q, fault.New(fault.Invalid, "kind of request %d", kind)
	}

	q.Kind = register.Kind(kind)
	k.Table, k.Bucket, err = tableFromWire(table, bucket)
	return k, q, err
}

// readReply decodes a RowReply. The parameter `body` becomes the body of the reply's value.
func readReply(b, body []byte, r *register.Reply) error {
	*r = register.Reply{}
	var code uint32
	var op *register.Tag
	f := fields{rest: b}
	for f.next() {
		switch f.key {
		case 1<<3 | varint:
			code = f.clamped()
		case 2<<3 | varint:
			r.Epoch = f.n
		case 3<<3 | text:
			f.tag(&r.Row.Tag)
		case 4<<3 | text:
			op = new(register.Tag)
			f.tag(op)
		case 5<<3 | text:
			r.Row.Value = f.value(body)
		case 6<<3 | varint:
			r.BodyOmitted = f.n != 0
		case 7<<3 | text:
			f.tag(&r.Promise)
		case 8<<3 | text:
			f.tag(&r.High)
		case 9<<3 | varint:
			r.Seen = f.n != 0
		case 10<<3 | text:
			f.tag(&r.SeenAt)
		case 11<<3 | text:
			r.Replaced = bytes.Clone(f.text)
		case 12<<3 | varint:
			r.Revision = f.n
		case 13<<3 | text:
			f.tag(&r.ReplacedAt)
		case 14<<3 | text:
			var t register.Tag
			f.tag(&t)
			r.Earlier = append(r.Earlier, t)
		case 15<<3 | text:
			r.Summary = bytes.Clone(f.text)
		}
	}

	if f.err != nil {
		return f.err
	}
	r.Row.Op = r.Row.Tag
	if op != nil {
		r.Row.Op = *op
	}
	if code < uint32(register.Held) || code > uint32(register.Behind) {
		return fault.New(fault.Invalid, "code of reply %d", code)
	}
	r.Code = register.Code(code)
	return nil
}
