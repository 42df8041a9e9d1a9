package index

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/memkv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// newSetter returns a function that commits one value to a store.
func newSetter(t *testing.T, store kv.Store) func(key, value string, logged bool) {
	c := kv.NewCommitter(store)
	done := make(chan error)
	go func() { done <- c.Run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-done) })

	return func(key, value string, logged bool) {
		require.NoError(t, c.Update(context.Background(), func(tx *kv.Tx) error {
			return tx.Replayable(func() (bool, error) {
				tx.Set([]byte(key), []byte(value))
				return logged, nil
			})
		}))
	}
}

// readAround reads a key, and the keys with its first byte: all and from the key on, in both directions.
func readAround(t *testing.T, store kv.Store, key string) (seen []string) {
	require.NoError(t, store.View(func(r kv.Reader) error {
		value, found, err := r.Get([]byte(key))
		seen = append(seen, fmt.Sprint(string(value), found))
		for _, it := range []kv.Iterator{r.Iterate([]byte(key[:1])), r.IterateReverse([]byte(key[:1]))} {
			for _, start := range []func() bool{it.Next, func() bool { return it.Seek([]byte(key)) }} {
				for ok := start(); ok; ok = it.Next() {
					seen = append(seen, fmt.Sprintf("%s=%s", it.Key(), require.Value(it.Value())(t)))
				}
			}
			it.Close()
		}
		return err
	}))
	return seen
}

func TestBufferReadsLikeAPlainStore(t *testing.T) {
	var base, plain memkv.Store
	buffer := require.Value(NewBuffer(&base))(t)
	setBuffered, setPlain := newSetter(t, buffer), newSetter(t, &plain)
	rnd := rand.New(rand.NewPCG(1, 2))

	for i := range 300 {
		key := fmt.Sprint(100 + rnd.IntN(300))
		logged := rnd.IntN(20) > 0
		setBuffered(key, fmt.Sprint(i), logged)
		setPlain(key, fmt.Sprint(i), logged)

		probe := fmt.Sprint(100 + rnd.IntN(300))
		if got, want := readAround(t, buffer, probe), readAround(t, &plain, probe); !slices.Equal(got, want) {
			t.Fatalf("step %d: got %v, want %v", i, got, want)
		}
		if durable := slices.Equal(readAround(t, &base, key), readAround(t, &plain, key)); durable == logged {
			t.Fatalf("step %d: durable is %t, want %t", i, durable, !logged)
		}
	}
}

// racingStore runs a function once, just before it takes a snapshot.
type racingStore struct {
	memkv.Store
	beforeView func()
}

func (s *racingStore) View(read func(kv.Reader) error) error {
	if race := s.beforeView; race != nil {
		s.beforeView = nil
		race()
	}
	return s.Store.View(read)
}

func TestFlushedValuesDoNotHideANewerSnapshot(t *testing.T) {
	var base racingStore
	buffer := require.Value(NewBuffer(&base))(t)
	set := newSetter(t, buffer)
	set("key", "old", true)

	base.beforeView = func() { set("key", "new", false) }
	if got, want := readAround(t, buffer, "key"), readAround(t, &base, "key"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func FuzzRedo(f *testing.F) {
	at := segment.Location{Segment: 1, Offset: 92, StoredBytes: 3, Checksum: 4}
	want := Redo{blocktest.Owner(), []segment.Entry{{Location: at, Hash: object.Hash{5}, Encoding: 1, PlainBytes: 6}}}
	data := want.Record().Data
	if got := require.Value(DecodeRedo(data))(f); !reflect.DeepEqual(got, want) {
		f.Fatalf("got %+v, want %+v", got, want)
	}

	for _, length := range []int{0, 2, 50, 100, 120, len(data)} {
		f.Add(data[:length])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := DecodeRedo(data); err != nil && !fault.Is(err, fault.Corrupt) {
			t.Errorf("got %v, want Corrupt", err)
		}
	})
}
