package objects

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

func TestRewindNamesExactlyTheErasedObjects(t *testing.T) {
	w := newTimeline(t, versioned(t, new(Enabled)))
	const erased, planted = MaxListed + 100, MaxListed + 50
	key := func(i int, kind string) string { return fmt.Sprintf("files/%04d-%s", i, kind) }
	empty := w.moment()

	var ids []string
	for i := range erased {
		ids = append(ids, w.store(t, key(i, "scratch"), "x"))
	}
	full := w.moment()
	for i, id := range ids {
		w.deleteByID(t, key(i, "scratch"), id)
	}
	emptyAgain := w.moment()
	for i := range planted {
		w.store(t, key(i-20, "planted"), "x")
	}

	w.run(pointintime.Request{At: full, DryRun: true}, outcomeCounts{pointintime.Erased: erased, pointintime.Deleted: planted})
	w.run(pointintime.Request{At: full, Clone: object.NewBucketID()}, outcomeCounts{pointintime.Erased: erased})
	w.run(pointintime.Request{At: full, Prefix: "files/109"}, outcomeCounts{pointintime.Erased: 10})
	w.run(pointintime.Request{At: empty, DryRun: true}, outcomeCounts{pointintime.Deleted: planted})
	w.run(pointintime.Request{At: emptyAgain}, outcomeCounts{pointintime.Deleted: planted})
}

func TestRewindKnowsWhenAPurgedObjectWasDeleted(t *testing.T) {
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		w := newTimeline(t, versioned(t, new(Enabled)))
		ids := []string{w.store(t, "k", "first")}
		first := w.moment()
		ids = append(ids, require.Value(w.Delete(t.Context(), w.at("k"), WriteConditions{}))(t).VersionID)
		deleted := w.moment()
		ids = append(ids, w.store(t, "k", "second"))
		second := w.moment()
		for _, i := range order {
			w.deleteByID(t, "k", ids[i])
		}

		w.run(pointintime.Request{At: first}, outcomeCounts{pointintime.Erased: 1})
		w.run(pointintime.Request{At: deleted}, outcomeCounts{})
		w.run(pointintime.Request{At: second}, outcomeCounts{pointintime.Erased: 1})
	}
}

func TestRewindIgnoresTheDatesThatAClientSupplies(t *testing.T) {
	for _, year := range []int{2001, 2099} {
		w := newTimeline(t, versioned(t, new(Enabled)))
		date := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
		named := record.VersionName{Serial: uint64(date.UnixMicro())}
		replicate := func(key string, id record.VersionName) {
			r := &Replica{ID: id, Modified: date, ByArrival: true}
			require.Value(w.Put(t.Context(), PutInput{Location: w.at(key), Body: bodyOf([]byte("bad")), Replica: r}))(t)
		}

		w.store(t, "overwritten", "good")
		w.store(t, "deleted", "good")
		want, good := w.objects(w.bucket), w.moment()
		for _, key := range []string{"overwritten", "deleted", "withdrawn"} {
			replicate(key, named)
			w.store(t, key, "bad")
		}
		replicate("null version", record.VersionName{})
		w.remove(t, "deleted", WriteConditions{})
		w.moment()
		w.deleteByID(t, "withdrawn", named.String())

		w.run(pointintime.Request{At: good}, outcomeCounts{pointintime.Reverted: 1, pointintime.Undeleted: 1, pointintime.Deleted: 2})
		w.wantObjects(w.bucket, want)

		// Later versions sort above the replica, and must still count from their own time.
		w.moment()
		w.store(t, "overwritten", "later work")
		later := w.moment()
		require.Value(w.Put(t.Context(), PutInput{Location: w.at("overwritten"), Body: bodyOf([]byte("backdated")), Modified: good}))(t)
		w.run(pointintime.Request{At: later}, outcomeCounts{pointintime.Reverted: 1, pointintime.Unchanged: 1})
		w.wants(t, "overwritten", []byte("later work"))
	}
}

func TestRewindIgnoresIdenticalTags(t *testing.T) {
	w := newTimeline(t, oldWorld(t, new(Enabled), 0))
	w.allSealed(t, w.clientView(t))
	tag := func(tags ...Tag) {
		require.Value(w.Alter(t.Context(), w.at("tagged"), Alteration{Tags: &tags}))(t)
	}
	a, b := Tag{Key: "a", Value: "1"}, Tag{Key: "b", Value: "2"}
	w.store(t, "tagged", "content")
	tag(a, b)

	r := pointintime.Request{At: w.moment(), Prefix: "tagged"}
	tag(b, a)
	w.run(r, outcomeCounts{pointintime.Unchanged: 1})
	tag(a, Tag{Key: "b", Value: "3"})
	w.run(r, outcomeCounts{pointintime.Retagged: 1})
}

func TestRewindFindsTheVersionsBetweenManyDeletedOnes(t *testing.T) {
	for seed := range uint64(10) {
		w := newTimeline(t, versioned(t, new(Enabled)))
		var ids []string
		var times []time.Time
		for range 20 {
			ids = append(ids, w.store(t, "k", "earlier"))
			times = append(times, w.moment())
		}
		w.store(t, "k", "latest")

		order := rand.New(rand.NewPCG(seed, 0)).Perm(len(ids))
		deleted, kept := order[:12], order[12:]
		for _, i := range deleted {
			w.deleteByID(t, "k", ids[i])
		}
		for _, i := range kept {
			w.run(pointintime.Request{At: times[i], DryRun: true}, outcomeCounts{pointintime.Reverted: 1})
		}
		for _, i := range deleted {
			w.run(pointintime.Request{At: times[i], DryRun: true}, outcomeCounts{pointintime.Unknown: 1})
		}

		// A deletion whose record is missing must still count.
		name, _ := record.ParseVersionName(ids[kept[0]])
		require.Value(w.storage.versions.Update(t.Context(), w.at("k").object(), func(c *versions.Change) error {
			_, err := c.Remove(name, false)
			return err
		}))(t)
		w.run(pointintime.Request{At: times[kept[0]], DryRun: true}, outcomeCounts{pointintime.Unknown: 1})
	}
}
