package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// keysFixture is a cluster with signed records, and keys whose names a test changes.
type keysFixture struct {
	*broker
	store   *Store
	mirror  *Mirror
	ids     []string
	cluster *signedCluster
}

func newKeysFixture(t *testing.T, keys int) *keysFixture {
	c := newSignedCluster(t, false)
	f := &keysFixture{broker: c.broker, store: c.s, mirror: c.m, cluster: c}
	for range keys {
		k, _, err := f.store.CreateKey(ctx(t), catalog.Key{Name: "old"})
		if err != nil {
			t.Fatal(err)
		}
		f.ids = append(f.ids, k.ID)
	}
	return f
}

func giveNewName(k *catalog.Key) error {
	if k.Name == "new" {
		return catalog.ErrUnchanged
	}
	k.Name = "new"
	return nil
}

// rename renames all keys, starting from the given view, and returns the number of write requests.
func (f *keysFixture) rename(v *View) (requests int) {
	t := f.t
	writes := require.Value(f.store.nc.SubscribeSync(subjectPrefix + ">"))(t)
	rev := require.Value(f.store.UpdateKeys(ctx(t), v, f.ids, giveNewName))(t)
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
	f.cluster.wantRefused()
	for _, id := range ids {
		if k := f.mirror.View().Key(id); k == nil || k.Name != "new" || Unopened(k.Secret) {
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

	var observed []string
	observing := Observed(ctx(t), func(key string, _, _ json.RawMessage) { observed = append(observed, key) })
	require.Value(f.store.UpdateKeys(observing, outdated, f.ids, giveNewName))(t)
	if len(observed) != len(f.ids)-1 || slices.Contains(observed, keyOfKey(deleted)) {
		t.Errorf("observed writes: got %v, want each key once, except the deleted one", observed)
	}

	f.sync(f.store, f.mirror)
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
	require.Value(f.store.js.UpdateStream(ctx(t), streamConfig(1)))(t)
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
	require.Value(f.store.UpdateKeys(observing, f.sync(f.store, f.mirror), f.ids, giveNewName))(t)
	if observed != len(f.ids) {
		t.Errorf("observed writes: got %d, want %d", observed, len(f.ids))
	}

	f.restart()
	f.cluster.restart()
	f.mirror = f.cluster.m
	f.sync(f.cluster.s, f.mirror)
	f.expectRenamed(f.ids)
}

func TestBatchChecksThePrecondition(t *testing.T) {
	f := newKeysFixture(t, 20)
	v := f.sync(f.store, f.mirror)
	base := require.Value(RequireBase(fmt.Sprint(v.Revision - 1)))(t)
	if _, err := f.store.UpdateKeys(WithBase(ctx(t), base), v, f.ids, giveNewName); !errors.Is(err, ErrOutdated) {
		t.Errorf("got %v, want %v", err, ErrOutdated)
	}
	if now := f.sync(f.store, f.mirror).Revision; now != v.Revision {
		t.Errorf("revision: got %d, want %d", now, v.Revision)
	}
}
