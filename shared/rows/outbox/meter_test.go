package outbox_test

import (
	"fmt"
	"testing"

	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// TestFullOutbox checks that a full outbox stores a Gap before any change is dropped, and keeps the
// Gap until the reader has recovered from the dropped changes.
func TestFullOutbox(t *testing.T) {
	const most = 3
	rows := metatest.NewRows()
	q := outbox.Queue{Rows: rows, Bucket: bucket, Reader: reader}
	scope := metaapi.Scope{Admission: metaapi.Internal, Notes: func(*metaapi.Value) []register.Note {
		n, err := outbox.Leave(reader, 0, "change")
		if err != nil {
			t.Error(err)
		}
		return []register.Note{n}
	}}

	for i := range most {
		if m := (outbox.Meter{Rows: rows, Most: most}); m.Full(t.Context(), bucket, reader) {
			t.Fatalf("%d changes are too many", i)
		}
		if _, err := scope.Bind(rows).Put(t.Context(), objectRow(fmt.Sprint(i)), nil); err != nil {
			t.Fatal(err)
		}
	}

	full := func() {
		t.Helper()
		m := outbox.Meter{Rows: rows, Most: most}
		for range 2 { // the first call checks the outbox, and the second uses the cached result
			if !m.Full(t.Context(), bucket, reader) {
				t.Fatal("there is room")
			}
		}
	}

	full()
	gap, err := q.Gap(t.Context())
	if err != nil || gap.Since.IsZero() {
		t.Fatal(gap, err)
	}

	b, err := q.Next(t.Context(), "")
	if err != nil || !b.Gap || len(b.Entries) != most {
		t.Fatalf("got %+v, %v; want a full batch with a gap", b, err)
	}

	full() // a writer drops more changes
	if err := q.Mended(t.Context(), gap); err != nil {
		t.Fatal(err)
	}

	again, err := q.Gap(t.Context())
	if err != nil || !again.Since.Equal(gap.Since) {
		t.Fatalf("a gap that grew was forgotten: %v, %v", again, err)
	}
	if err := q.Mended(t.Context(), again); err != nil {
		t.Fatal(err)
	}
	if gap, err = q.Gap(t.Context()); err != nil || !gap.Since.IsZero() {
		t.Errorf("got %v, %v; want no gap", gap, err)
	}
}
