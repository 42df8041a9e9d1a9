package table_test

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Every collected tombstone raises the low mark above the older rows of its partition.
func TestOnlyALostRowIsRefilledBelowTheLowMark(t *testing.T) {
	lost, deleted := objectKey("lost"), objectKey("deleted")
	store := openStore(t, t.TempDir())
	n := start(t, store)

	var corruption kv.Batch
	corruption.Set(record.RowKey(lost), []byte{0xff})
	require.NoError(t, store.Commit(&corruption))

	lows := map[layout.Partition]register.Tag{}
	for p := range layout.Partition(1 << bits) {
		lows[p] = tag(1000)
	}
	require.NoError(t, n.Settle(t.Context(), 0, bits, nil, lows))

	large := &register.Value{Head: []byte("head"), Body: make([]byte, 2*record.MaxInlineBody)}
	for _, c := range []struct {
		name   string
		key    metaapi.RowKey
		refill bool
		want   register.Code
	}{
		{"a delayed repair of a lost row", lost, false, register.Refused},
		{"a refill of a row that is known to be absent", deleted, true, register.Refused},
		{"a refill of a lost row", lost, true, register.Done},
	} {
		q := applyOf(10, large)
		q.Chosen = true
		q.Refill = c.refill
		if got := n.handle(t, c.key, q).Code; got != c.want {
			t.Errorf("%s: got code %d, want %d", c.name, got, c.want)
		}
	}

	if got := n.handle(t, lost, register.Request{Kind: register.Read}).Row; got.Tag != tag(10) || len(got.Value.Body) != len(large.Body) {
		t.Errorf("got the row %v, want the refilled one with its body", got.Tag)
	}

	if got := n.handle(t, lost, register.Request{Kind: register.Prepare, Ballot: tag(2000), AskOp: tag(500)}); !got.Seen {
		t.Errorf("got the reply %+v, want an operation below the low mark to count as seen", got)
	}
}
