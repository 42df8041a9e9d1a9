package outbox_test

import (
	"context"
	"fmt"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
)

func leave(t *testing.T, rows metaapi.Rows, key string, n register.Note) {
	t.Helper()
	scope := metaapi.Scope{Admission: metaapi.Internal, Notes: func(*metaapi.Value) []register.Note { return []register.Note{n} }}
	if _, err := scope.Bind(rows).Put(t.Context(), objectRow(key), nil); err != nil {
		t.Fatal(err)
	}
}

var forBoth = outbox.LeaveCommon([]outbox.Reader{{Name: readers[0], Terms: "first"}, {Name: readers[1], Terms: "second"}}, 0, []byte("1"))

func takeNone(_ context.Context, _ string, all []outbox.Entry) []outbox.Entry { return all }

// TestCommonOutboxStoredFormat checks the stored format of records in the shared outbox, and that a
// truncated record is rejected.
func TestCommonOutboxStoredFormat(t *testing.T) {
	const head = "\x02\x06reader\x05first\x07another\x06second"
	if string(forBoth.Text) != head+"1" || forBoth.List != 161 || forBoth.Name != "\x81\x1c\x9d\xc5\x00\x00" {
		t.Errorf("got %q, want the text, list and name of the stored format", forBoth)
	}
	for cut := range len(head) {
		rows, short := metatest.NewRows(), forBoth
		short.Text = []byte(head[:cut])
		leave(t, rows, "k", short)
		if _, _, err := (outbox.Common{Rows: rows, Bucket: bucket}).Sort(t.Context(), "", takeNone); !fault.Is(err, fault.Corrupt) {
			t.Errorf("%d bytes: %v", cut, err)
		}
	}
}

// TestOwnEntriesWaitForCommonEntries checks that an object's earlier change is delivered first,
// regardless of its position in the shared outbox. It also checks that a change has the same
// sub-key in the shared and in the private outbox.
func TestOwnEntriesWaitForCommonEntries(t *testing.T) {
	const many = metaapi.MaxScanLimit + 10
	rows := metatest.NewRows()
	own, err := outbox.Leave(reader, 0, 2)
	if err != nil {
		t.Fatal(err)
	}

	for i := range many {
		leave(t, rows, fmt.Sprint("m", i), forBoth)
	}
	leave(t, rows, "a", own)
	leave(t, rows, "z", forBoth)
	leave(t, rows, "z", own)
	q := outbox.Queue{Rows: rows, Bucket: bucket, Reader: reader, Common: true}
	if b, err := q.Next(t.Context(), ""); err != nil || len(b.Entries) != 1 || b.Entries[0].Key != "a" {
		t.Fatalf("got %+v, %v; want one entry for a", b, err)
	}

	if n, err := q.Backlog(t.Context()); n != many+3 || err != nil {
		t.Errorf("%d wait, %v", n, err)
	}
	unsorted, err := q.Unsorted(t.Context(), "z")
	if err != nil {
		t.Fatal(err)
	}
	if free, err := q.Free(t.Context(), unsorted.Entries); len(free) > 0 || err != nil {
		t.Errorf("free although an own note waits: %+v, %v", free, err)
	}

	if n, _, err := (outbox.Common{Rows: rows, Bucket: bucket}).Sort(t.Context(), "z", takeNone); n != 1 || err != nil {
		t.Fatal(n, err)
	}
	b, err := q.Next(t.Context(), "z")
	if err != nil || len(b.Entries) != 2 || fmt.Sprint(b.Entries[0]) != fmt.Sprint(unsorted.Entries[0]) || b.Entries[0].Terms != "first" {
		t.Errorf("got %+v, %v; want 2 entries, the first unchanged", b, err)
	}
}

// TestFullCommonOutbox checks that writers fall back to one outbox record per reader when the
// shared outbox is full.
func TestFullCommonOutbox(t *testing.T) {
	rows := metatest.NewRows()
	has := func() bool { return (&outbox.Meter{Rows: rows, Most: 1}).HasCommon(t.Context(), bucket) }
	if !has() {
		t.Error("an empty common outbox takes no notes")
	}
	leave(t, rows, "k", forBoth)
	if has() {
		t.Error("a full common outbox takes notes")
	}
}
