package outbox_test

import (
	"fmt"
	"testing"

	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// TestReadersShareAnOutbox checks that readers that hash to the same outbox table each receive all
// changes of a write in order, regardless of which reader consumes first.
func TestReadersShareAnOutbox(t *testing.T) {
	other := ""
	for i := 0; other == ""; i++ {
		if name := fmt.Sprint("reader", i); metaapi.OutboxOf(name) == metaapi.OutboxOf(reader) {
			other = name
		}
	}

	rows := metatest.NewRows()
	const changes = 3
	scope := metaapi.Scope{Admission: metaapi.Internal, Notes: func(*metaapi.Value) (all []register.Note) {
		for i := range changes {
			for _, who := range []string{reader, other} {
				n, err := outbox.Leave(who, i, i)
				if err != nil {
					t.Error(err)
				}
				all = append(all, n)
			}
		}
		return all
	}}

	if _, err := scope.Bind(rows).Put(t.Context(), objectRow("k"), nil); err != nil {
		t.Fatal(err)
	}
	for _, who := range []string{reader, other} {
		q := outbox.Queue{Rows: rows, Bucket: bucket, Reader: who}
		b, err := q.Next(t.Context(), "")
		if err != nil || len(b.Entries) != changes {
			t.Fatalf("%s hears %+v, %v", who, b, err)
		}

		for i, e := range b.Entries {
			if string(e.Change) != fmt.Sprint(i) {
				t.Errorf("change %d is %s", i, e.Change)
			}
		}

		if err := q.Take(t.Context(), b.Entries); err != nil {
			t.Fatal(err)
		}
	}
}
