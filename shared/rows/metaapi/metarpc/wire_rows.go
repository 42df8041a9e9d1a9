package metarpc

import (
	"errors"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// How much of heads and bodies one message about several rows carries: what does
// not fit into an answer is read on its own.
const (
	MaxBatchBytes  = 1 << 20
	maxAnswerBytes = 4 << 20
)

// cut takes the next n bytes of a payload.
func cut(payload *[]byte, n uint32) ([]byte, error) {
	if uint64(n) > uint64(len(*payload)) {
		return nil, fault.New(fault.Invalid, "a body of %d bytes, of which %d are there", n, len(*payload))
	}
	if n == 0 {
		return nil, nil
	}
	body := (*payload)[:n:n]
	*payload = (*payload)[n:]
	return body, nil
}

// askedRows are requests about rows that the same nodes hold.
type askedRows []Asked

// RowsMessage makes one for RowsSubject of up to MaxBatchRows requests. With
// several, their heads and bodies should not be more than MaxBatchBytes. It
// leaves values where they are, as Asked.Message does.
func RowsMessage(asked []Asked) rpc.Message { return rpc.Message{Decoded: askedRows(asked)} }

// Encode implements rpc.Encoder.
func (all askedRows) Encode() (rpc.Message, error) {
	var head, sizes []byte
	bodies := make([][]byte, len(all))
	for i := range all {
		head = appendMessage(head, 1, func(b []byte) []byte { return appendRequest(b, &all[i]) })
		bodies[i] = bodyOf(&all[i].Request.Row)
		sizes = protowire.AppendVarint(sizes, uint64(len(bodies[i])))
	}
	return rpc.Message{Head: appendText(head, 2, sizes), Payload: slices.Concat(bodies...)}, nil
}

// decodeRowsRequest returns what self is asked. The bodies alias m.
func decodeRowsRequest(self object.NodeID, m rpc.Message) ([]metaapi.RowRequest, error) {
	if near, ok := m.Decoded.(askedRows); ok {
		rows := make([]metaapi.RowRequest, len(near))
		for i := range near {
			rows[i].Key, rows[i].Request = near[i].of(self)
		}
		return rows, nil
	}
	var requests [][]byte
	var sizes fields // a list of numbers only
	f := fields{rest: m.Head}
	for f.next() {
		switch f.key {
		case 1<<3 | text:
			requests = append(requests, f.text)
		case 2<<3 | text:
			sizes.rest = f.text
		}
	}
	if n := len(requests); f.err == nil && (n == 0 || n > metaapi.MaxBatchRows) {
		f.err = fault.New(fault.Invalid, "%d rows in one request", n)
	}
	if f.err != nil {
		return nil, f.err
	}
	rows := make([]metaapi.RowRequest, len(requests))
	for i, in := range requests {
		body, err := cut(&m.Payload, sizes.number())
		if err == nil {
			rows[i].Key, rows[i].Request, err = readRequest(self, in, body)
		}
		if err != nil {
			return nil, err
		}
	}
	if sizes.err != nil || len(sizes.rest) > 0 {
		return nil, fault.New(fault.Invalid, "the bodies of %d rows are not as many", len(rows))
	}
	return rows, nil
}

// rowsAnswer is what a member says of several rows.
type rowsAnswer []metaapi.RowReply

// message leaves out what would make the answer too large: then the coordinator
// reads those rows on their own.
func (rows rowsAnswer) message() rpc.Message {
	size := 0
	for i := range rows {
		r := &rows[i]
		if r.Err != nil {
			r.Err = fault.New(settledKind(r.Err), "%v", r.Err)
			continue
		}
		if v := r.Row.Value; v != nil {
			rowBytes := len(v.Head) + len(v.Body) + len(r.Summary)
			if size += rowBytes; size > maxAnswerBytes && i > 0 {
				size -= rowBytes
				*r = metaapi.RowReply{Err: fault.New(fault.Indeterminate, "there is no room for the answer")}
				continue
			}
		}
		if size += len(r.Replaced); size > maxAnswerBytes {
			size -= len(r.Replaced)
			r.Replaced = nil // a hint
		}
	}
	return rpc.Message{Decoded: rows}
}

// Encode implements rpc.Encoder.
func (rows rowsAnswer) Encode() (rpc.Message, error) {
	var head []byte
	bodies := make([][]byte, len(rows))
	for i := range rows {
		r := &rows[i]
		head = appendMessage(head, 1, func(b []byte) []byte {
			if r.Err != nil {
				b = appendField(b, 3, 1+uint64(fault.KindOf(r.Err)))
				return appendText(b, 4, strings.ToValidUTF8(r.Err.Error(), "\ufffd"))
			}
			bodies[i] = bodyOf(&r.Row)
			b = appendMessage(b, 1, func(b []byte) []byte { return appendReply(b, &r.Reply) })
			return appendField(b, 2, uint64(len(bodies[i])))
		})
	}
	return rpc.Message{Head: head, Payload: slices.Concat(bodies...)}, nil
}

// settledKind is the kind of an error; one that is nobody's word that nothing
// happened says that something may have.
func settledKind(err error) fault.Kind {
	var e *fault.Error
	kind := fault.KindOf(err)
	if !errors.As(err, &e) && (kind == fault.Canceled || kind == fault.Unavailable) {
		return fault.Indeterminate
	}
	return kind
}

// DecodeRows reads a member's answers to the n requests of a RowsMessage.
// The bodies alias m. Errors: Invalid.
func DecodeRows(m rpc.Message, n int) ([]metaapi.RowReply, error) {
	if near, ok := m.Decoded.(rowsAnswer); ok {
		return near, nil
	}
	rows := make([]metaapi.RowReply, 0, n)
	f := fields{rest: m.Head}
	for f.next() {
		if f.key != 1<<3|text {
			continue
		}
		if len(rows) == n {
			return nil, fault.New(fault.Invalid, "more answers than %d requests", n)
		}
		rows = append(rows, metaapi.RowReply{})
		if err := readResult(f.text, &m.Payload, &rows[len(rows)-1]); err != nil {
			return nil, err
		}
	}
	if f.err == nil && len(rows) < n {
		f.err = fault.New(fault.Invalid, "%d answers to %d requests", len(rows), n)
	}
	return rows, f.err
}

// readResult reads a RowResult, whose body is the next of the payload.
func readResult(b []byte, payload *[]byte, r *metaapi.RowReply) error {
	var kind, size uint32
	var reply, message []byte
	f := fields{rest: b}
	for f.next() {
		switch f.key {
		case 1<<3 | text:
			reply = f.text
		case 2<<3 | varint:
			size = f.clamped()
		case 3<<3 | varint:
			kind = f.clamped()
		case 4<<3 | text:
			message = f.text
		}
	}
	if f.err != nil {
		return f.err
	}
	if kind != 0 {
		r.Err = fault.New(fault.Kind(min(kind-1, 255)), "%s", message)
		return nil
	}
	body, err := cut(payload, size)
	if err != nil {
		return err
	}
	return readReply(reply, body, &r.Reply)
}
