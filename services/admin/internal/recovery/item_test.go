package recovery

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/causal"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/record"
)

func itemWrittenAt(micros uint64) causal.Set {
	return causal.Set{}.Insert(1, nil, micros, causal.Value{Data: []byte("value")})
}

func TestItemsAreOrderedByTheirWrites(t *testing.T) {
	const future = 3_600_000_000
	type state struct {
		written uint64
		op      int64
	}
	for name, c := range map[string]struct {
		source, store state
		want          verdict
	}{
		"the store missed an overwrite":             {state{50, 50}, state{40, 40}, missed},
		"the store encrypted its older value later": {state{50, 50}, state{40, 60}, missed},
		"it was overwritten":                        {state{50, 50}, state{60, 60}, obsolete},
		"the source encrypted its older value":      {state{50, 70}, state{60, 60}, obsolete},
		"the source has the higher future tag":      {state{50, future + 1}, state{60, future}, obsolete},
		"it was written while the clock was ahead":  {state{future, future}, state{60, 60}, doubtful},
	} {
		read := func(s state) *history {
			h := &history{op: register.Tag{Time: s.op}}
			require.NoError(t, h.readItem(record.EncodeItemToSeal(itemWrittenAt(s.written))))
			return h
		}
		source := read(c.source)
		if got := read(c.store).judge(&source.versions[0], source); got != c.want {
			t.Errorf("%s: got verdict %d, want %d", name, got, c.want)
		}
	}
}

func TestEncryptedItemNeedsItsKey(t *testing.T) {
	known, unknown := sealkey.ID{1}, sealkey.ID{2}
	missing := map[sealkey.ID]string{unknown: "another root key"}
	r := rowMerge{merge: &merge{Ops: &Ops{MissingKey: func(id sealkey.ID) string { return missing[id] }}}}
	for id, want := range map[sealkey.ID]bool{known: true, unknown: false} {
		value := record.EncodeItemToSeal(itemWrittenAt(50))
		value.Body = append(id[:], "ciphertext"...)
		if got := r.canReadItem(&sourceRow{row: salvage.Row{Value: value}}); got != want {
			t.Errorf("key %v: got readable %t, want %t", id, got, want)
		}
	}
}
