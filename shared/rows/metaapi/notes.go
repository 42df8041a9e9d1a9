package metaapi

import (
	"context"
	"encoding/binary"
	"hash/fnv"

	"hangar.example/hangar.git/shared/domain/register"
)

// Somebody who wants to hear of each write of an object has an outbox: rows that replicas
// write in the commit that takes the object's row, and that go once they were heard of. They
// have the Key of the object, so the same replicas hold them, and are rows like any other:
// what moves, repairs and lists rows knows nothing of them. See docs/adr/0038.

const (
	// firstOutbox begins the tables of outboxes, of which there are so many. Readers whose
	// names meet share one. Stored format: neither changes.
	firstOutbox Table = 32
	outboxes    Table = 128
)

// CommonOutbox is the table of notes that are for several readers at once. Stored format.
const CommonOutbox = Logs + 1

// OutboxOf is the table of somebody's outbox, in all buckets.
func OutboxOf(reader string) Table {
	h := fnv.New32a()
	_, _ = h.Write([]byte(reader)) // which never fails
	return firstOutbox + Table(h.Sum32()%uint32(outboxes))
}

// NoteKey is the row of a note about a write of key that was taken under a tag. Rows of one
// Key are in the order in which its writes took effect.
func NoteKey(key RowKey, tag register.Tag, n register.Note) RowKey {
	sub := binary.BigEndian.AppendUint64(make([]byte, 0, 17+len(n.Name)), uint64(tag.Time))
	sub = append(binary.BigEndian.AppendUint64(sub, tag.Node), tag.Seq)
	return RowKey{Table: Table(n.List), Bucket: key.Bucket, Key: key.Key, Sub: string(append(sub, n.Name...))}
}

// NoteValue is the value of the row of a note with a text.
func NoteValue(text []byte) *Value {
	return &Value{Head: text, Count: 1, Bytes: int64(len(text))}
}

// Noted are the writes by which a replica that has answered Done to a request writes down its
// notes. It handles them in the same commit, and takes no notice of their replies: of a note
// that is refused, somebody has heard.
func Noted(key RowKey, q *register.Request) []RowRequest {
	writes := make([]RowRequest, len(q.Notes))
	for i, n := range q.Notes {
		row := register.Row{Tag: q.Row.Tag, Op: q.Row.Tag, Value: NoteValue(n.Text)}
		writes[i] = RowRequest{Key: NoteKey(key, q.Row.Tag, n), Request: register.Request{Kind: register.Apply, Epoch: q.Epoch, Row: row}}
	}
	return writes
}

// NoteRow is the row that holds a note about a write of key.
func NoteRow(key RowKey, tag register.Tag, n register.Note) (RowKey, *Value) {
	return NoteKey(key, tag, n), NoteValue(n.Text)
}

// Notes says what is to be noted of a write that leaves a row with a value, nil if it is
// deleted. It may be called more than once.
type Notes func(now *Value) []register.Note

type notesKey struct{}

// WithNotes returns a context in which Put and Update of rows of the table Objects leave
// notes. When they return nil, the notes are as durable as the row. All processes of the
// cluster must know feature.Events.
func WithNotes(ctx context.Context, n Notes) context.Context {
	return context.WithValue(ctx, notesKey{}, n)
}

// NotesOf is what WithNotes was called with; nil for none.
func NotesOf(ctx context.Context) Notes {
	n, _ := ctx.Value(notesKey{}).(Notes)
	return n
}
