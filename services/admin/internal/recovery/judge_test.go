package recovery

import (
	"testing"
	"time"

	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/record"
)

func null(micros int64) record.ObjectHead { return record.ObjectHead{Modified: time.UnixMicro(micros)} }

func named(micros int64) record.ObjectHead {
	h := null(micros)
	h.Named = true
	h.Serial = uint64(micros)
	return h
}

// row returns a row that was written at a time. Without versions it is a tombstone.
func row(micros int64, all ...record.ObjectHead) history {
	return history{op: register.Tag{Time: micros}, versions: all}
}

func beforeLoss(h history, low int64) history {
	h.beforeLoss = true
	h.low = low
	return h
}

func exact(h history) history {
	h.exact = true
	return h
}

func withGap(h history, oldest, newest uint64) history {
	h.gaps = []record.Gap{{Oldest: oldest, Newest: newest}}
	return h
}

func TestWhyTheStoreLacksAVersion(t *testing.T) {
	plain, versioned := row(50, null(50)), row(50, named(50), named(10))
	const future = int64(time.Hour / time.Microsecond)
	undated := row(future, null(future))
	for name, c := range map[string]struct {
		source, store history
		want          verdict
	}{
		"it has the later future date":                  {undated, row(future-1, null(future-1)), doubtful},
		"it has the earlier future date":                {undated, row(future+1, null(future+1)), doubtful},
		"no tombstone was collected since the write":    {plain, history{low: 40}, missed},
		"its tombstone may have been collected":         {plain, history{low: 60}, doubtful},
		"the source saw every collection":               {beforeLoss(plain, 60), history{low: 60}, missed},
		"the source was rolled back past a collection":  {beforeLoss(plain, 55), history{low: 60}, doubtful},
		"the source collected on its own":               {history{op: plain.op, versions: plain.versions, low: 70}, history{low: 60}, doubtful},
		"it is dated in the future":                     {row(50, null(900)), history{low: 60}, doubtful},
		"it was deleted":                                {plain, exact(row(60)), obsolete},
		"garbage collection wrote the tombstone":        {plain, row(60), doubtful},
		"it was written after a deletion":               {plain, exact(row(40)), missed},
		"the source only rewrote it after a deletion":   {row(70, null(50)), exact(row(60)), doubtful},
		"it was overwritten":                            {plain, row(60, null(60)), obsolete},
		"the store missed the overwrite":                {plain, row(40, null(40)), missed},
		"an older object was restored over it":          {plain, row(60, null(40)), doubtful},
		"the version was deleted":                       {versioned, withGap(row(60, named(10)), 50, 50), obsolete},
		"merged gaps surround it":                       {versioned, withGap(row(60, named(10)), 20, 55), doubtful},
		"an older release may have left no gap":         {versioned, row(60, named(60), named(10)), doubtful},
		"a version was added since the loss":            {beforeLoss(versioned, 0), row(60, named(60), named(10)), missed},
		"the object may have been erased and recreated": {versioned, row(60, named(60)), doubtful},
		"a later state of the register lacks it":        {beforeLoss(versioned, 0), beforeLoss(row(60, named(10)), 0), obsolete},
		"a later state is unreadable":                   {plain, history{op: register.Tag{Time: 60}, exact: true, unreadable: true}, doubtful},
	} {
		if got := c.store.judge(&c.source.versions[0], &c.source); got != c.want {
			t.Errorf("%s: got verdict %d, want %d", name, got, c.want)
		}
	}
}

func TestLaterWriteProvesNothingAboutAVersionThatItsSideMayLack(t *testing.T) {
	overwrite := row(60, null(60))
	blind := overwrite
	blind.op.Seq = 1
	for name, c := range map[string]struct {
		fork  fork
		store history
		want  verdict
	}{
		"both sides had it":                   {fork{split: true, common: 50}, blind, obsolete},
		"both sides of a split have written":  {fork{split: true, common: 40}, blind, doubtful},
		"the lost nodes have run on":          {fork{common: 40, lostAt: 45}, blind, doubtful},
		"a PUT has followed the loss":         {fork{common: 40, lostAt: 55}, blind, overwritten},
		"a conditional PUT has followed it":   {fork{common: 40, lostAt: 55}, overwrite, doubtful},
		"its lost predecessor was given up":   {fork{common: 40, lostAt: 55}, exact(row(60)), doubtful},
		"the lost object itself was given up": {fork{common: 50, lostAt: 55}, exact(row(60)), obsolete},
	} {
		source := row(50, null(50))
		source.fork = c.fork
		if got := c.store.weigh(&source.versions[0], &source); got != c.want {
			t.Errorf("%s: got verdict %d, want %d", name, got, c.want)
		}
	}
}

func TestDeletionOfAnAbsentVersionDoesNotApplyToALockedOne(t *testing.T) {
	for name, c := range map[string]struct {
		lock record.Attributes
		want verdict
	}{
		"compliance":         {record.Attributes{Retention: record.Retention{Mode: record.Compliance, Until: time.UnixMicro(200)}}, missed},
		"expired compliance": {record.Attributes{Retention: record.Retention{Mode: record.Compliance, Until: time.UnixMicro(80)}}, doubtful},
		"governance":         {record.Attributes{Retention: record.Retention{Mode: record.Governance, Until: time.UnixMicro(200)}}, doubtful},
		"legal hold":         {record.Attributes{Hold: record.Held}, missed},
	} {
		v := named(50)
		v.Hold, v.Retention = c.lock.Hold, c.lock.Retention
		source := row(50, v)
		source.now = 100
		if got := new(history).judgeDeletionByID(register.Tag{Time: 60}, &v, &source); got != c.want {
			t.Errorf("%s: got verdict %d, want %d", name, got, c.want)
		}
	}
}

func TestDeletionOfAnAbsentVersionRaisesDoubt(t *testing.T) {
	source := row(50, named(50), named(10))
	for name, c := range map[string]struct {
		tombstone, low int64
		want           verdict
	}{
		"nobody has deleted it":                 {0, 40, missed},
		"the deletion had a slow clock":         {45, 40, doubtful},
		"a client has deleted it":               {60, 40, doubtful},
		"its tombstone may have been collected": {0, 60, doubtful},
	} {
		store := row(10, named(10))
		store.low = c.low
		if got := store.judgeDeletionByID(register.Tag{Time: c.tombstone}, &source.versions[0], &source); got != c.want {
			t.Errorf("%s: got verdict %d, want %d", name, got, c.want)
		}
	}
}

func TestRestoredCopyIsNotItsNullVersion(t *testing.T) {
	original, restored := null(50), named(70)
	restored.Modified = original.Modified
	store := row(60, named(60), original)
	store.versioned = true
	if store.find(&restored) != nil || store.find(&original) == nil {
		t.Error("expected the store to have the null version, but not the copy that a restore has added")
	}
	if store.find(new(named(50))) == nil {
		t.Error("expected the null version to match one that was restored from a bucket without versioning")
	}
}

func TestVersionThatWasRestoredAfterItsDeletionIsDoubtful(t *testing.T) {
	v := named(50)
	v.Arrived = 70
	source, store := row(70, v, named(10)), row(80, named(80), named(10))
	store.gaps = []record.Gap{{Oldest: 50, Newest: 50, Deleted: 60}}
	if got := store.judge(&v, &source); got != doubtful {
		t.Errorf("got verdict %d, want %d", got, doubtful)
	}

	store.gaps = append(store.gaps, record.Gap{Oldest: 50, Newest: 50, Deleted: 75})
	if got := store.judge(&v, &source); got != obsolete {
		t.Errorf("after a second deletion: got verdict %d, want %d", got, obsolete)
	}
}

func TestRolledBackSourceDoesNotCoverALoss(t *testing.T) {
	a, b := object.NodeID{1}, object.NodeID{2}
	age := nodeapi.Age(0).Grown(5)
	l := &catalog.Layout{Loss: &catalog.Loss{Nodes: map[string]nodeapi.Age{a.String(): age, b.String(): age}, Tolerated: 1}}
	for info, want := range map[salvage.Info]bool{{Node: a, Age: age}: true, {Node: a, Age: 1}: false, {Age: age}: false} {
		if got := coversLoss(l, []salvage.Source{{Info: info}}); got != want {
			t.Errorf("node %s of age %d: got %t, want %t", info.Node, info.Age, got, want)
		}
	}
}
