package kv_test

import (
	"context"
	"errors"
	"testing"

	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/memkv"
)

// TestSeenRereadsOnlyAfterACommitOrError checks that the store is read again only after a commit or an error.
func TestSeenRereadsOnlyAfterACommitOrError(t *testing.T) {
	store := new(memkv.Store)
	c := kv.NewCommitter(store)
	ctx, cancel := context.WithCancel(t.Context())
	ran := make(chan error)
	go func() { ran <- c.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-ran; err != nil {
			t.Error(err)
		}
	}()

	reads, fails := 0, errors.New("unreadable")
	var s kv.Seen[string]
	get := func(broken error) (string, error) {
		return s.Get(c, func() (value string, err error) {
			reads++
			err = store.View(func(r kv.Reader) error {
				b, _, err := r.Get([]byte("k"))
				value = string(b)
				return errors.Join(err, broken)
			})
			return value, err
		})
	}

	if _, err := get(fails); !errors.Is(err, fails) {
		t.Errorf("got %v", err)
	}
	for i, want := range []string{"", "a", "b"} {
		if i > 0 {
			if err := c.Update(t.Context(), func(tx *kv.Tx) error { tx.Set([]byte("k"), []byte(want)); return nil }); err != nil {
				t.Fatal(err)
			}
		}
		for range 3 {
			if got, err := get(nil); got != want || err != nil {
				t.Errorf("%q, not %q, %v", got, want, err)
			}
		}
	}

	if reads != 4 {
		t.Errorf("%d reads, not 4", reads)
	}
}
