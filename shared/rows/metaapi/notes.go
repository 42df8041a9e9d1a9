package metaapi

import (
	"context"
	"encoding/binary"
	"hash/fnv"

	"hangar.example/hangar.git/shared/domain/register"
)

// Each consumer of object changes, such as an event target, has a transactional outbox. A record in
// an outbox is called a note. Replicas write an outbox record in the same commit as the object's
// row, and the consumer deletes the record after delivery. An outbox record has the same Key as its
// object, so both are stored on the same replicas. An outbox record is an ordinary row, which
// rebalancing, repair and listings handle like any other row. See docs/adr/0038.

const (
	// firstOutbox is the number of the first outbox table, and the constant `outboxes` is the number
	// of outbox tables. Consumers share a table if their names hash to the same table. Both constants
	// are part of the stored format and must not change.
	firstOutbox Table = 32
	outboxes    Table = 128
)

// CommonOutbox is the table of the outbox records that are addressed to several consumers. The
// table's number is part of the stored format.
const CommonOutbox = Logs + 1

// IsOutbox reports whether the table holds outbox records.
func (t Table) IsOutbox() bool {
	return t == CommonOutbox || t >= firstOutbox && t < firstOutbox+outboxes
}

// OutboxOf returns the table that holds a consumer's outbox, in all buckets.
func OutboxOf(reader string) Table {
	h := fnv.New32a()
	_, _ = h.Write([]byte(reader)) // a hash's Write never fails
	return firstOutbox + Table(h.Sum32()%uint32(outboxes))
}

// NoteKey returns the row key of an outbox record, given the key of the written row and the
// register.Tag of the write. The outbox records of one object sort in the order in which the
// object's writes took effect.
func NoteKey(key RowKey, tag register.Tag, n register.Note) RowKey {
	sub := binary.BigEndian.AppendUint64(make([]byte, 0, 17+len(n.Name)), uint64(tag.Time))
	sub = append(binary.BigEndian.AppendUint64(sub, tag.Node), tag.Seq)
	return RowKey{Table: Table(n.List), Bucket: key.Bucket, Key: key.Key, Sub: string(append(sub, n.Name...))}
}

// NoteValue returns the row value of an outbox record with the given text.
func NoteValue(text []byte) *Value {
	return &Value{Head: text, Count: 1, Bytes: int64(len(text))}
}

// Noted returns the writes that store the outbox records of a request. A replica that accepts the
// request applies these writes in the same commit. If it refuses one, it replies with NoteRefused.
//
// The writes ignore promises. A record has only one possible value, and a replica that stores the
// object's row must also store its records.
func Noted(key RowKey, q *register.Request) []RowRequest {
	writes := make([]RowRequest, len(q.Notes))
	for i, n := range q.Notes {
		row := register.Row{Tag: q.Row.Tag, Op: q.Row.Tag, Value: NoteValue(n.Text)}
		writes[i] = RowRequest{Key: NoteKey(key, q.Row.Tag, n), Request: register.Request{Kind: register.Apply, Epoch: q.Epoch, Row: row, Chosen: true}}
	}
	return writes
}

// NoteRefused returns the reply of a replica that accepted a request's row but refused one of its
// outbox records. Usually the record has been delivered and deleted already, but a layout change under
// release 1.3 can also have committed its row as empty.
//
// The reply means "accepted, but do not count it". The coordinator then determines the outcome of its
// write with a Prepare, and stores the outbox records again. The reply does not name the replaced
// value, so the background sweep releases its content.
func NoteRefused(q *register.Request) register.Reply {
	return register.Reply{Code: register.Refused, High: q.Row.Tag, SeenAt: q.Row.Tag}
}

// NoteRow returns the key and value of the outbox row that records a write of the given row.
func NoteRow(key RowKey, tag register.Tag, n register.Note) (RowKey, *Value) {
	return NoteKey(key, tag, n), NoteValue(n.Text)
}

// Notes returns the outbox records for a write, given the row's new value, which is nil for a
// delete. The function may be called more than once for the same write.
type Notes func(now *Value) []register.Note

type notesKey struct{}

// NotesOf tells an implementation of Rows the Scope.Notes of a call, or nil.
func NotesOf(ctx context.Context) Notes {
	n, _ := ctx.Value(notesKey{}).(Notes)
	return n
}
