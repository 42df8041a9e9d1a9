package outbox_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// TestNoteIsCopiedBeforeItArrives has a layout change copy an outbox row while its write is in
// flight.
func TestNoteIsCopiedBeforeItArrives(t *testing.T) {
	for name, common := range map[string]bool{"private outbox": false, "common outbox": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Hour) // lets requests in the background time out
				w := newWorld(t, 0)
				var first sync.Once
				w.beforeNotes = func(key metaapi.RowKey, q register.Request) {
					first.Do(func() {
						if err := w.client.Recommit(t.Context(), metaapi.NoteKey(key, q.Row.Tag, q.Notes[0])); err != nil {
							t.Error(err)
						}
					})
				}

				scope := metaapi.Scope{Admission: metaapi.Internal, Notes: func(*metaapi.Value) []register.Note { return w.notes(1, common) }}
				require.Value(scope.Bind(w.client).Put(context.Background(), objectRow("photo"), &metaapi.Value{Head: []byte("1"), Count: 1}))(t)
				w.deliverAll()

				for _, r := range readers {
					if got := w.received[r+" photo"]; !slices.Contains(got, 1) {
						t.Errorf("%s received the writes %v, want the acknowledged write 1", r, got)
					}
				}
			})
		})
	}
}
