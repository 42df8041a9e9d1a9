package versions_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// backup returns all versions in the form in which a backup stores them.
func (w *world) backup() (all []versions.Saved) {
	w.t.Helper()
	for i, k := range w.want {
		f, err := w.s.Version(w.t.Context(), w.at, k.name)
		if err != nil {
			w.t.Fatal(err)
		}
		head, err := record.DecodeObjectHead(f.Portable())
		if err != nil {
			w.t.Fatal(err)
		}
		all = append(all, versions.Saved{ObjectHead: head, Content: f.Content, Current: i == 0 && !k.marker})
	}
	return all
}

func restoreRules(versioned, overwrite bool) versions.RestoreRules {
	return versions.RestoreRules{
		Versioned: versioned, Enabled: versioned, Overwrite: overwrite,
		SameTags: func(a, b record.Tags) bool { return a == b },
	}
}

func (w *world) restore(rules versions.RestoreRules, saved ...versions.Saved) (results []versions.Restored) {
	w.t.Helper()
	w.update(func(c *versions.Change) (err error) {
		results, _, err = c.Restore(saved, rules)
		return err
	})
	return results
}

func (w *world) wantResults(got []versions.Restored, want ...versions.Restored) {
	w.t.Helper()
	if !slices.Equal(got, want) {
		w.t.Errorf("the results are %v, want %v", got, want)
	}
}

// A restore recreates the same history, regardless of which versions still exist and of the order
// in which the saved versions arrive.
func TestRestoreKeepsIDsAndOrder(t *testing.T) {
	for seed := range uint64(24) {
		r, w := rand.New(rand.NewPCG(seed, 7)), newWorld(t)
		for range []int{3, 12, 140}[seed%3] {
			switch i := r.IntN(8*len(w.want) + 1); {
			case i >= len(w.want) || w.want[i].marker:
				w.put(r.IntN(6) > 0, r.IntN(5) == 0)
			case i%2 == 0:
				w.restoreAsReleased(i)
			default:
				w.tag(i)
			}
		}

		saved, want := w.backup(), slices.Clone(w.want)
		for range r.IntN(len(want) + 1) {
			w.remove(r.IntN(len(w.want)))
		}

		r.Shuffle(len(saved), func(i, j int) { saved[i], saved[j] = saved[j], saved[i] })
		for some := range slices.Chunk(saved, 1+r.IntN(50)) {
			w.restore(restoreRules(true, seed%2 == 0), some...)
		}

		w.want = want
		w.check(r)
		w.readAll()
		w.checkRows()
		w.wantResults(w.restore(restoreRules(true, true), saved...), make([]versions.Restored, len(saved))...)
	}
}

func TestRestoreKeepsNewerVersions(t *testing.T) {
	w, r := newWorld(t), rand.New(rand.NewPCG(1, 1))
	w.put(true, false)
	saved := w.backup()
	w.put(true, true)
	w.wantResults(w.restore(restoreRules(true, false), saved...), versions.Written)
	w.want = w.want[1:] // the delete marker is gone
	w.check(r)

	w.put(true, false)
	w.wantResults(w.restore(restoreRules(true, false), saved...), versions.Superseded)
	w.check(r)

	early, old := restoreRules(true, true), errors.New("refused")
	early.RefuseSharing = old
	_, err := w.s.Update(t.Context(), w.at, func(c *versions.Change) error { _, _, err := c.Restore(saved, early); return err })
	if !errors.Is(err, old) {
		t.Errorf("with RefuseSharing: %v", err)
	}
	w.wantResults(w.restore(restoreRules(true, true), saved...), versions.Written)
	w.wantResults(w.restore(restoreRules(true, true), saved...), versions.Present)
	latest, err := w.s.Latest(t.Context(), w.at)
	if err != nil {
		t.Fatal(err)
	}
	w.want = append(history{{name: latest.Name(), content: saved[0].Content}}, w.want...)
	w.check(r)
	w.remove(2)
	w.put(true, false)
	w.readAll()
}

func TestRestoreOfABackupWithoutIDs(t *testing.T) {
	w := newWorld(t)
	w.put(true, false)
	saved := w.backup()[0]
	saved.Attributes, saved.Anonymous = saved.Own(), true
	w.wantResults(w.restore(restoreRules(true, false), saved), versions.Present)
	w.remove(0)
	w.put(true, false)
	saved.MD5[0]++ // otherwise the test's versions would all look like the same write
	w.wantResults(w.restore(restoreRules(true, false), saved), versions.Superseded)
	name := record.VersionName{Serial: uint64(saved.Modified.UnixMicro()), Unique: [8]byte(saved.Version[:8])}
	w.want = append(w.want, known{name: name, content: saved.Content})
	w.check(rand.New(rand.NewPCG(1, 1)))
}

func TestRestoreIntoABucketWithoutVersions(t *testing.T) {
	w := newWorld(t)
	w.put(true, false)
	w.put(true, false)
	saved := w.backup()
	saved[0].MD5[0]++
	w = newWorld(t)
	w.put(false, false)
	w.wantResults(w.restore(restoreRules(false, false), saved...), versions.Superseded, versions.Unversioned)
	saved[0].Undecryptable = true
	w.wantResults(w.restore(restoreRules(false, true), saved[0]), versions.Superseded)
	w.readAll()
	saved[0].Undecryptable = false
	w.wantResults(w.restore(restoreRules(false, true), saved...), versions.Written, versions.Unversioned)
	w.want = history{{content: saved[0].Content}}
	w.check(rand.New(rand.NewPCG(1, 1)))
	w.checkRows()
}

func TestRestoreRepairsALostVersion(t *testing.T) {
	w := newWorld(t)
	w.put(true, false)
	w.put(true, false)
	saved := w.backup()[1]
	if err := w.s.DropContentRow(t.Context(), w.at, &saved.ObjectHead); err != nil {
		t.Fatal(err)
	}
	if m, err := w.s.Match(t.Context(), w.at, &saved, true); err != nil || !m.Lost {
		t.Fatalf("got %+v, %v; want a lost version", m, err)
	}

	// The backup has the version under another content id, as a backup of a replication target does.
	saved.Given, saved.Version, saved.Repair = saved.Name(), record.NextContentID(saved.Version), true
	w.wantResults(w.restore(restoreRules(true, false), saved), versions.Written)
	w.readAll()
	w.checkRows()
}

func TestRestoreNeverLoosensALock(t *testing.T) {
	w := newWorld(t)
	lock := func(mode record.LockMode, hours time.Duration) record.Retention {
		return record.Retention{Mode: mode, Until: w.now.Add(hours * time.Hour).UTC()}
	}
	for _, c := range []struct{ have, saved, want record.Retention }{
		{lock(record.Compliance, 2), record.Retention{}, lock(record.Compliance, 2)},
		{lock(record.Compliance, 2), lock(record.Governance, 9), lock(record.Compliance, 2)},
		{lock(record.Governance, 2), lock(record.Compliance, 1), lock(record.Governance, 2)},
		{lock(record.Governance, 2), lock(record.Compliance, 3), lock(record.Compliance, 3)},
		{record.Retention{}, lock(record.Governance, 1), lock(record.Governance, 1)},
	} {
		w.put(true, false)
		saved := w.backup()[0]
		saved.Retention, saved.Changed = c.saved, record.Stamps{Retention: 9, Hold: 9}
		w.update(func(change *versions.Change) error {
			return change.Alter(saved.Name(), func(a *record.Attributes) error { a.Retention, a.Hold = c.have, record.Held; return nil })
		})
		w.restore(restoreRules(true, true), saved)
		f, err := w.s.Latest(t.Context(), w.at)
		if err != nil || f.Retention != c.want || f.Hold != record.Held || !bytes.Equal(f.Content, saved.Content) {
			t.Errorf("%+v over %+v gives %+v: %v", c.saved, c.have, f, err)
		}
	}
}
