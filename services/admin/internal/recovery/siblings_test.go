package recovery

import (
	"fmt"
	"slices"
	"testing"

	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/domain/causal"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// insert writes a value without a causality token, and replace with one. The value is the time as text.
func insert(set causal.Set, time uint64) causal.Set {
	return set.Insert(1, nil, time, causal.Value{Data: fmt.Append(nil, time)})
}

func replace(set causal.Set, times ...uint64) causal.Set {
	for _, time := range times {
		set = set.Insert(1, set.Context(), time, causal.Value{Data: fmt.Append(nil, time)})
	}
	return set
}

func join(t *testing.T, store causal.Set, source *history) (joined causal.Set, result verdict) {
	own := &history{values: store}
	missing, result := own.missingValues(source, nil)
	joined, fits := withSiblings(store, source.replacedValues(own), missing)
	if !fits {
		t.Fatalf("%v does not fit", joined)
	}
	return joined, result
}

func texts(set causal.Set) (all []string) {
	for _, v := range set.Values() {
		all = append(all, string(v.Data))
	}
	slices.Sort(all)
	return all
}

func TestConcurrentValuesBecomeSiblings(t *testing.T) {
	base := insert(nil, 10)
	split := fork{split: true, common: 15}
	for name, c := range map[string]struct {
		fork          fork
		source, store causal.Set
		want          []string
		verdict       verdict
	}{
		"the store lacks the item":          {split, base, nil, []string{"10"}, missed},
		"only the source has replaced it":   {split, replace(base, 20, 30), base, []string{"30"}, missed},
		"only the store has replaced it":    {split, base, replace(base, 20, 30), []string{"30"}, missed},
		"both have added a value":           {split, insert(base, 20), insert(base, 30), []string{"10", "20", "30"}, missed},
		"the store has the later writes":    {split, replace(base, 20), replace(base, 30, 40), []string{"20", "40"}, missed},
		"the source has the later writes":   {split, replace(base, 30, 40), replace(base, 20), []string{"20", "40"}, missed},
		"the survivor was behind":           {fork{common: 15, missedFrom: 15, lostAt: 25}, replace(base, 20), replace(base, 30, 40), []string{"20", "40"}, missed},
		"the survivor may have been behind": {fork{common: 15, lostAt: 25}, replace(base, 20), replace(base, 30, 40), []string{"20", "40"}, doubtful},
		"a token names the value":           {fork{lostAt: 25}, base, replace(base, 30), []string{"30"}, missed},
	} {
		source := &history{fork: c.fork, values: c.source}
		joined, result := join(t, c.store, source)
		if got := texts(joined); !slices.Equal(got, c.want) || result != c.verdict {
			t.Errorf("%s: got %q and verdict %d, want %q and %d", name, got, result, c.want, c.verdict)
		}

		again, result := join(t, replace(joined, 50, 60), source)
		if got := texts(again); result == missed && !slices.Equal(got, []string{"60"}) {
			t.Errorf("%s: a repeated merge gives %q, want only the client's later value", name, got)
		}
	}
}

func TestEarlierTokenDoesNotReplaceARestoredValue(t *testing.T) {
	store := insert(nil, 30)
	joined, _ := join(t, store, &history{values: insert(nil, 20)})
	written := joined.Insert(1, store.Context(), 40, causal.Value{Data: []byte("40")})
	if got, want := texts(written), []string{"20", "40"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSiblingsBeyondTheLimitDoNotFit(t *testing.T) {
	var full causal.Set
	for time := range uint64(record.MaxItemValues) {
		full = insert(full, 100+time)
	}
	if _, fits := withSiblings(full, nil, insert(nil, 20)[0].Dots); fits {
		t.Error("a full item has taken another value")
	}
}

func TestItemWithoutItsKeyIsUnreadable(t *testing.T) {
	value := record.EncodeItemToSeal(insert(nil, 50))
	value.Body = []byte("key id and ciphertext")
	var withoutKeys *seal.Ring
	if _, err := decodeItem(withoutKeys, metaapi.RowKey{}, value); !fault.Is(err, fault.Corrupt) {
		t.Errorf("got %v, want a Corrupt error", err)
	}
}
