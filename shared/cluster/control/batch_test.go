package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// keysFixture is a store with keys whose names a test changes.
type keysFixture struct {
	*broker
	store  *Store
	mirror *Mirror
	ids    []string
}

func newKeysFixture(t *testing.T, keys int) *keysFixture {
	f := &keysFixture{broker: startBrokerThat(t, true)}
	f.store = f.broker.store()
	f.mirror = f.broker.mirror(MirrorOptions{})
	for range keys {
		k, _, err := f.store.CreateKey(ctx(t), catalog.Key{Name: "old"})
		if err != nil {
			t.Fatal(err)
		}
		f.ids = append(f.ids, k.ID)
	}
	return f
}

// rename renames all keys, starting from the given view, and returns the number of write requests.
func (f *keysFixture) rename(v *View) (requests int) {
	t := f.t
	writes := require.Value(f.store.nc.SubscribeSync(subjectPrefix + ">"))(t)
	rev := require.Value(f.store.UpdateKeys(ctx(t), v, f.ids, func(k *catalog.Key) error {
		if k.Name == "new" {
			return catalog.ErrUnchanged
		}
		k.Name = "new"
		return nil
	}))(t)
	if now := f.sync(f.store, f.mirror).Revision; rev != now {
		t.Errorf("UpdateKeys returned revision %d, want %d", rev, now)
	}

	for {
		m, err := writes.NextMsg(0)
		if errors.Is(err, nats.ErrTimeout) {
			return requests
		}
		if err != nil {
			t.Fatal(err)
		}
		if m.Reply != "" {
			requests++
		}
	}
}

func (f *keysFixture) expectRenamed(ids []string) {
	f.t.Helper()
	for _, id := range ids {
		if k := f.mirror.View().Key(id); k == nil || k.Name != "new" {
			f.t.Errorf("key %s: got %v, want the new name", id, k)
		}
	}
}

func TestUpdateKeysWritesBatches(t *testing.T) {
	for keys, want := range map[int]int{minBatchWrites - 1: minBatchWrites - 1, minBatchWrites: 1, 2*maxBatchWrites + 1: 3} {
		t.Run(fmt.Sprint(keys), func(t *testing.T) {
			f := newKeysFixture(t, keys)
			if got := f.rename(f.sync(f.store, f.mirror)); got != want {
				t.Errorf("write requests: got %d, want %d", got, want)
			}
			f.expectRenamed(f.ids)
			if got := f.rename(f.mirror.View()); got != 0 {
				t.Errorf("write requests for unchanged keys: got %d, want 0", got)
			}
		})
	}
}

func TestUpdateKeysKeepsConcurrentChanges(t *testing.T) {
	f := newKeysFixture(t, 20)
	outdated := f.sync(f.store, f.mirror)
	changed, deleted := f.ids[3], f.ids[0]
	if _, _, err := f.store.UpdateKey(ctx(t), changed, func(k *catalog.Key) error { k.AllowCreateBucket = true; return nil }); err != nil {
		t.Fatal(err)
	}
	require.Value(f.store.DeleteKey(ctx(t), outdated, deleted))(t)

	f.rename(outdated)
	f.expectRenamed(f.ids[1:])
	if !f.mirror.View().Key(changed).AllowCreateBucket {
		t.Error("the batch undid a concurrent change")
	}
	if f.mirror.View().Key(deleted) != nil {
		t.Error("the batch brought back a deleted key")
	}
}

func TestUpdateKeysOnAStreamWithoutBatches(t *testing.T) {
	f := newKeysFixture(t, 20)
	config := streamConfig(1)
	config.AllowAtomicPublish = false
	require.Value(f.store.js.UpdateStream(ctx(t), config))(t)
	f.rename(f.sync(f.store, f.mirror))
	f.expectRenamed(f.ids)

	if !f.broker.store().stream.CachedInfo().Config.AllowAtomicPublish {
		t.Error("opening the store did not enable batches")
	}
}

func TestBatchIsObservedAndSurvivesARestart(t *testing.T) {
	f := newKeysFixture(t, 20)
	observed := 0
	observing := Observed(ctx(t), func(key string, before, after json.RawMessage) {
		var was, now catalog.Key
		if json.Unmarshal(before, &was) != nil || json.Unmarshal(after, &now) != nil || was.Name != "old" || now.Name != "new" {
			t.Errorf("%s: observed a change from %s to %s", key, before, after)
		}
		observed++
	})
	require.Value(f.store.UpdateKeys(observing, f.sync(f.store, f.mirror), f.ids, func(k *catalog.Key) error { k.Name = "new"; return nil }))(t)
	if observed != len(f.ids) {
		t.Errorf("observed writes: got %d, want %d", observed, len(f.ids))
	}

	f.restart()
	f.mirror = f.broker.mirror(MirrorOptions{})
	f.sync(f.broker.store(), f.mirror)
	f.expectRenamed(f.ids)
}
