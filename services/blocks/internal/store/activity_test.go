package store

import (
	"testing"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
)

// The blocks of a dead manifest are collected after blockapi.ReadingTime if the manifest is known
// to be completely written. If the manifest may still be written, they are collected after the full
// grace period. In both cases, collection waits while the object version is being read.
func TestCollectionWaitsForBlocksInUse(t *testing.T) {
	w := newWorld(t, func(o *storage.Options) { o.Settled = blockapi.ReadingTime })
	w.pass(grace) // let the startup period pass
	owners, hashes := map[string]blockapi.Owner{}, map[string]object.Hash{}
	for _, name := range []string{"settled", "replaced", "settled and read", "replaced and read"} {
		o := blocktest.Owner()
		owners[name], hashes[name] = o, w.put(t, o, blocktest.Random(1000))
		w.kill(o)
	}

	for name, o := range owners {
		r := blockapi.Released{Bucket: o.Bucket, Key: o.Key, Version: o.Version, Settled: name[0] == 's'}
		if err := w.Collector.SuspectReleased(t.Context(), r); err != nil {
			t.Fatal(err)
		}
	}

	gone := map[string]time.Duration{}
	for passed := time.Duration(0); passed < 2*grace; passed += blockapi.ReadingEvery {
		if passed < grace+grace/2 {
			w.Reading(t.Context(), []object.VersionID{owners["settled and read"].Version, owners["replaced and read"].Version})
		}
		w.collect(t)
		for name, h := range hashes {
			if gone[name] == 0 && !w.has(t, h) {
				gone[name] = passed
			}
		}
		w.pass(blockapi.ReadingEvery)
	}

	read := grace + grace/2 + blockapi.ReadingTime - blockapi.ReadingEvery
	for name, want := range map[string]time.Duration{
		"settled": blockapi.ReadingTime, "replaced": grace, "settled and read": read, "replaced and read": read,
	} {
		if gone[name] != want {
			t.Errorf("%s: gone after %v, want %v", name, gone[name], want)
		}
	}
}

// A node that has just started collects no garbage until gateways have had time to announce their
// running reads.
func TestCollectionWaitsForReadAnnouncementsAfterStart(t *testing.T) {
	w := newWorld(t, func(o *storage.Options) { o.Settled = blockapi.ReadingTime })
	w.pass(grace)
	o := blocktest.Owner()
	h := w.put(t, o, blocktest.Random(1000))
	w.kill(o)
	if err := w.Collector.SuspectReleased(t.Context(), blockapi.Released{Bucket: o.Bucket, Key: o.Key, Version: o.Version, Settled: true}); err != nil {
		t.Fatal(err)
	}

	w.pass(grace)
	w.restart(t)
	w.collect(t)
	if !w.has(t, h) {
		t.Error("a block went that somebody may read")
	}

	w.pass(blockapi.ReadingTime)
	w.collect(t)
	if w.has(t, h) {
		t.Error("a dead block stays")
	}
}
