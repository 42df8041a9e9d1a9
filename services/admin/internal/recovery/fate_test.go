package recovery

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

func TestOnlyProvenDeletionsAreRepeated(t *testing.T) {
	plain, versioned := row(50, null(50)), row(50, named(50))
	for name, c := range map[string]struct {
		source, store history
		want          bool
	}{
		"the source never had the object":       {beforeLoss(history{}, 90), beforeLoss(plain, 0), false},
		"the survivor missed the deletion":      {beforeLoss(row(60), 0), beforeLoss(versioned, 0), true},
		"the deletion is older":                 {exact(row(40)), plain, false},
		"a client deleted it elsewhere":         {exact(row(60)), plain, true},
		"garbage collection ran elsewhere":      {row(60), plain, false},
		"other versions were deleted elsewhere": {exact(row(60)), versioned, false},
	} {
		if got := c.source.deletes(&c.store.versions[0], &c.store); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestDeletionOfAVersionThatItsSideMayLackIsAConflict(t *testing.T) {
	store := row(50, null(50))
	for name, c := range map[string]struct {
		fork fork
		want fate
	}{
		"written before the split": {fork{split: true, common: 55}, fate{deleted: true}},
		"written after the split":  {fork{split: true, common: 45}, fate{maybeDeleted: true}},
		// The source's timestamps were ahead, and their date has passed.
		"written after the loss": {fork{common: 40, lostAt: 45}, fate{}},
	} {
		source := exact(row(60))
		source.fork = c.fork
		if got := store.fateOf(&store.versions[0], []*history{&source}, nil, time.Time{}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestChosenAttributesWeakenNoLock(t *testing.T) {
	until := func(mode record.LockMode, second int64) record.Retention {
		return record.Retention{Mode: mode, Until: time.Unix(second, 0)}
	}
	own := record.Attributes{Hold: record.Held, Retention: until(record.Compliance, 100)}
	for rival, want := range map[record.Retention]record.Retention{
		{}:                            own.Retention,
		until(record.Compliance, 50):  own.Retention,
		until(record.Governance, 200): own.Retention,
		until(record.Compliance, 200): until(record.Compliance, 200),
	} {
		f := fate{attributes: own, rival: &record.Attributes{Retention: rival, Readers: 1}}
		if got := f.withRival(true, time.Unix(1, 0)); got.Retention != want || got.Hold != record.Held || got.Readers != 1 {
			t.Errorf("rival %+v: got %+v, want the retention %+v, the legal hold and the rival's ACL", rival, got, want)
		}
	}
}

func TestMissedAlterations(t *testing.T) {
	locked := func(until int64, stamp uint64) record.Attributes {
		return record.Attributes{Retention: record.Retention{Mode: record.Compliance, Until: time.Unix(until, 0)}, Changed: record.Stamps{Retention: stamp}}
	}
	replica := func(tag record.Tag) record.Attributes {
		return record.Attributes{Named: true, Replica: true, Tags: require.Value(record.PackTags([]record.Tag{tag}))(t)}
	}
	plainTags, sealedTags := record.Tag{Key: "k", Value: "v"}, record.Tag{Value: "ciphertext"}
	tagged := func(tag record.Tag, stamp uint64) record.Attributes {
		a := replica(tag)
		a.Changed.Tags = stamp
		return a
	}
	otherTags := record.Tag{Key: "k", Value: "other"}
	private, public := record.Attributes{}, record.Attributes{Readers: 1}
	for name, c := range map[string]struct {
		ours, theirs, want record.Attributes
		certain            bool
	}{
		"the source extended a lock":      {locked(100, 1), locked(200, 2), locked(200, 2), true},
		"the store extended it":           {locked(200, 2), locked(100, 1), locked(200, 2), true},
		"the later lock is shorter":       {locked(200, 1), locked(100, 2), locked(200, 1), false},
		"the store has shortened it":      {locked(100, 2), locked(200, 1), locked(100, 2), false},
		"a replica's tags were encrypted": {replica(sealedTags), replica(plainTags), replica(sealedTags), true},
		"tags follow the store's row":     {tagged(plainTags, 1), tagged(otherTags, 70), tagged(otherTags, 70), true},
		"tags precede the store's row":    {tagged(plainTags, 1), tagged(otherTags, 50), tagged(plainTags, 1), false},
		"encrypted tags precede it":       {tagged(plainTags, 1), tagged(sealedTags, 50), tagged(plainTags, 1), false},
		"tags follow the source's row":    {tagged(plainTags, 55), tagged(otherTags, 1), tagged(plainTags, 55), true},
		"tags precede the source's row":   {tagged(plainTags, 40), tagged(otherTags, 1), tagged(plainTags, 40), false},
		"an ACL differs":                  {public, private, public, false},
	} {
		source, store := row(50), row(60)
		if got, certain := source.mergeAttributes(c.ours, c.theirs, &store, time.Unix(0, 0)); got != c.want || certain != c.certain {
			t.Errorf("%s: got %+v and certain %t, want %+v and %t", name, got, certain, c.want, c.certain)
		}
	}
}

func TestEverySourceIsAskedForMissedLocks(t *testing.T) {
	held := named(50)
	held.Hold, held.Changed.Hold = record.Held, 55
	store := row(80, named(80), named(50))
	later, lost := row(80, named(80), named(50)), beforeLoss(row(55, held), 0)
	if got := store.fateOf(&store.versions[1], []*history{&later, &lost}, nil, time.Time{}); got != (fate{attributes: held.Attributes}) {
		t.Errorf("got %+v, want only the legal hold", got)
	}
}

func TestLockOfASplitDiskOutlastsAnOlderSource(t *testing.T) {
	held := named(50)
	held.Hold, held.Changed.Hold = record.Held, 90
	split := row(90, named(60), held)
	for name, lost := range map[string]history{"has it": row(60, named(60), named(50)), "has deleted it": row(60, named(60))} {
		r := rowMerge{
			merge: &merge{}, store: beforeLoss(row(50, named(50)), 0),
			copies: []*sourceRow{{history: split}, {history: beforeLoss(lost, 0)}},
		}
		r.store.versioned = true
		if got := r.store.fateOf(&r.store.versions[0], r.unmergedStates(), nil, time.Time{}); got.deleted || got.attributes != held.Attributes {
			t.Errorf("the older source %s: got %+v, want the version with its legal hold", name, got)
		}
	}
}

// Versioning is suspended, and the store has missed an overwrite.
func TestNullVersionStaysUntilItsSuccessorIsRestored(t *testing.T) {
	store, source := beforeLoss(row(50, null(50), named(10)), 0), beforeLoss(row(60, null(60), named(10)), 0)
	store.versioned, source.versioned = true, true
	for _, added := range [][]versions.Saved{nil, {{ObjectHead: null(60)}}} {
		if got := store.fateOf(&store.versions[0], []*history{&source}, added, time.Time{}); got.deleted != (added != nil) {
			t.Errorf("with %d restored versions: got deleted %t", len(added), got.deleted)
		}
	}
}
