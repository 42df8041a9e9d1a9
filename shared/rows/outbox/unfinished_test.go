package outbox_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// TestUnfinishedWriteTakesEffectWithItsNotes has a gateway crash after its write has reached one replica.
// A layout change overlooks the outbox records there, another operation completes the write, and the
// replica is then lost.
func TestUnfinishedWriteTakesEffectWithItsNotes(t *testing.T) {
	key := objectRow("photo")
	completions := map[string]func(*testing.T, *world) error{
		"read": func(t *testing.T, w *world) error {
			_, err := w.client.Get(t.Context(), key)
			return err
		},
		"batch": func(t *testing.T, w *world) error {
			return w.client.GetMany(t.Context(), []metaapi.RowKey{key, objectRow("other")})[0].Err
		},
		"conditional write": func(t *testing.T, w *world) error {
			_, err := w.client.Update(t.Context(), key, func(now metaapi.Row) (*metaapi.Value, error) { return now.Value, nil })
			return err
		},
		"layout change": func(t *testing.T, w *world) error { return w.client.Recommit(t.Context(), key) },
		"anti-entropy": func(t *testing.T, w *world) error {
			_, err := w.client.Repair(t.Context(), key, w.members[0], w.members[1])
			return err
		},
	}

	for name, complete := range completions {
		for outbox, common := range map[string]bool{"private outbox": false, "common outbox": true} {
			t.Run(name+", "+outbox, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					defer time.Sleep(time.Hour) // lets requests in the background time out
					w := newWorld(t, 0)
					w.leaveUnfinishedWrite(key, w.notes(1, common))

					w.net.Cut(w.members[2], true)
					require.NoError(t, complete(t, w))
					w.heal()
					w.net.Cut(w.members[0], true)

					if row := require.Value(w.client.Get(t.Context(), key))(t); row.Value == nil {
						t.Fatal("the write has not taken effect")
					}
					w.deliverAll()
					for _, r := range readers {
						if got := w.received[r+" photo"]; !slices.Equal(got, []int{1}) {
							t.Errorf("%s received the writes %v, want write 1 once", r, got)
						}
					}
				})
			})
		}
	}
}

func TestUnfinishedWriteIsDroppedWithoutRoomForItsNotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour) // lets requests in the background time out
		w, key := newWorld(t, 0), objectRow("photo")
		w.full = map[*metatest.Replica]bool{w.replicas[w.members[1]]: true, w.replicas[w.members[2]]: true}
		w.leaveUnfinishedWrite(key, w.notes(1, false))

		require.NoError(t, w.client.Recommit(t.Context(), key))
		if row := require.Value(w.client.Get(t.Context(), key))(t); row.Value != nil {
			t.Errorf("got %+v, want no object without its outbox records", row.Value)
		}
	})
}

// leaveUnfinishedWrite stores a write on the first member only, and copies its outbox rows with a quorum
// that excludes this member.
func (w *world) leaveUnfinishedWrite(key metaapi.RowKey, notes []register.Note) {
	tag := register.Tag{Time: time.Now().UnixMicro() - 1, Node: 1, Seq: 1}
	row := register.Row{Tag: tag, Op: tag, Value: &metaapi.Value{Head: []byte("1"), Count: 1}}
	write := register.Request{Kind: register.Apply, Epoch: w.epoch, Row: row, Notes: notes}
	require.Value(w.replicas[w.members[0]].Handle(w.t.Context(), key, write))(w.t)

	w.net.Cut(w.members[0], true)
	for _, note := range notes {
		require.NoError(w.t, w.client.Recommit(w.t.Context(), metaapi.NoteKey(key, tag, note)))
	}
	w.heal()
}
