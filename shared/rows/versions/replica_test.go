package versions_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// sent is a version on its way to another store.
type sent struct {
	head    record.ObjectHead
	content []byte
}

// foreign generates a version from another store, with either a UUID or a Hangar id.
func foreign(r *rand.Rand, serial uint64) sent {
	head, content := newVersion(true, fmt.Sprint("foreign ", r.Uint64()))
	head.Serial = serial
	if r.IntN(2) == 0 {
		head.Given.UUID = object.NewVersionID()
	} else {
		head.Given.Serial = serial
		binary.BigEndian.PutUint64(head.Given.Unique[:], r.Uint64())
	}
	if r.IntN(5) == 0 {
		head.Marker, head.Size, content = true, 0, nil
	}
	return sent{head, content}
}

// receive stores a replicated version as gateways do.
func (w *world) receive(s sent) {
	w.t.Helper()
	head := s.head
	head.Given = s.head.Name()
	head.Version = object.NewVersionID()
	head.Replica = true
	head.Apart = !head.Marker
	if head.Serial == 0 {
		head.Serial = uint64(head.Modified.UnixMicro())
	}

	w.update(func(c *versions.Change) error {
		if found, err := c.Original(&head, func(found *record.ObjectHead) bool { return found.MD5 == head.MD5 }); err != nil || found != nil {
			return err
		}
		if head.Apart {
			if err := w.s.ContentRow(w.t.Context(), w.at, &head, s.content); err != nil {
				return err
			}
		}
		return c.Insert(head, s.content)
	})
}

// all returns all versions with their contents, newest first. It pages through the listing by sort
// key.
func (w *world) all() (all []sent) {
	w.t.Helper()
	var after *record.VersionName
	for more := true; more; {
		page, rest, err := w.s.List(w.t.Context(), w.at, after, 37)
		if err != nil {
			w.t.Fatal(err)
		}

		for _, h := range page {
			f, err := w.s.Version(w.t.Context(), w.at, h.Name())
			if err != nil {
				w.t.Fatal(err)
			}
			all, after = append(all, sent{h, f.Content}), new(h.Place())
			if h.Serial == 0 {
				after = new(h.Name())
			}
		}
		more = rest
	}
	return all
}

func describe(all []sent) (lines []string) {
	for _, s := range all {
		lines = append(lines, fmt.Sprintf("%s %v %q", s.head.Name(), s.head.Marker, s.content))
	}
	return lines
}

func inOrder(all []sent) (h history) {
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b sent) int {
		if a.head.Place().Above(b.head.Place()) {
			return -1
		}
		return 1
	})
	for _, s := range all {
		h = append(h, known{name: s.head.Name(), marker: s.head.Marker, content: s.content})
	}
	return h
}

// TestReplicasInAnyOrder checks that replicated versions end up sorted by time and id in whatever
// order they arrive, even with duplicates, equal times and interleaved deletes.
func TestReplicasInAnyOrder(t *testing.T) {
	for seed := range uint64(6) {
		r, w := rand.New(rand.NewPCG(2, seed)), newWorld(t)
		times := []int{3, 100, 1 << 30}[seed%3]
		var have []sent
		for step := range 500 {
			switch n := len(have); {
			case n == 0 || r.IntN(8) > 1:
				have = append(have, foreign(r, uint64(1+r.IntN(times))))
				w.receive(have[n])
			case r.IntN(2) == 0:
				w.receive(have[r.IntN(n)])
			default:
				i := r.IntN(n)
				w.update(func(c *versions.Change) error {
					_, err := c.Withdraw(have[i].head.Name(), versions.Warrant{})
					return err
				})
				have = slices.Delete(have, i, i+1)
			}
			if step%25 == 24 {
				w.want = inOrder(have)
				w.check(r)
			}
		}

		w.put(true, false) // a local write becomes the latest version
		w.check(r)
		w.checkRows()
	}
}

// TestManyReplicas checks that rows stay small when replicated versions arrive newest first, as
// MinIO sends existing versions. Rows must also stay small when all replicated versions sort
// between the same two versions.
func TestManyReplicas(t *testing.T) {
	r, w := rand.New(rand.NewPCG(3, 1)), newWorld(t)
	var have []sent
	for i := range uint64(3000) {
		serial := 1e6 - i
		if i%2 == 0 {
			serial = 1 + i
		}
		s := foreign(r, serial)
		s.head.Given = record.VersionName{Serial: serial} // so that the test need not search for UUIDs
		have = append(have, s)
		w.receive(s)
	}

	w.want = inOrder(have)
	w.check(r)
	w.checkRows()
	w.checkRowSizes(16 << 10)
}

// TestTwoStoresAgree checks that two stores converge. The stores have different clocks and may each
// start with an object from before versioning was enabled. Both stores write, and replicate their
// versions to each other in random order.
func TestTwoStoresAgree(t *testing.T) {
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(4, seed))
		stores := [2]*world{newWorld(t), newWorld(t)}
		written := 0
		for i, w := range stores {
			if r.IntN(3) > 0 {
				head, content := newVersion(false, fmt.Sprint("before versions", make([]int, i)))
				head.Modified = w.now.Add(-time.Duration(1+r.IntN(2)) * time.Hour).UTC()
				w.update(func(c *versions.Change) error { return c.Put(head, content) })
				written++
			}
		}

		send := func(from, most int) {
			all := stores[from].all()
			for _, i := range r.Perm(len(all))[:min(most, len(all))] {
				stores[1-from].receive(all[i])
			}
		}

		for range r.IntN(5) * r.IntN(40) {
			i := r.IntN(2)
			stores[i].now = stores[i].now.Add(time.Duration(r.IntN(3)-1) * time.Microsecond)
			stores[i].put(true, r.IntN(5) == 0)
			written++
			if r.IntN(8) == 0 {
				send(i, 5)
			}
		}

		send(0, written)
		send(1, written)
		a, b := describe(stores[0].all()), describe(stores[1].all())
		if len(a) != written || !slices.Equal(a, b) {
			t.Fatalf("seed %d: of %d versions the stores have\n%q and\n%q", seed, written, a, b)
		}
		stores[0].checkRows()
	}
}

// TestReplicaDisplacesNoVersion checks that a replicated version cannot displace an existing version that
// has the same time and nearly the same id.
func TestReplicaDisplacesNoVersion(t *testing.T) {
	w := newWorld(t)
	w.put(true, false)
	w.put(true, false)
	for _, s := range w.all() {
		head := record.ObjectHead{Version: object.NewVersionID(), Attributes: record.Attributes{Serial: s.head.Serial, Named: true, Marker: true}}
		copy(head.Given.UUID[:], s.head.Version[:8])
		_, err := w.s.Update(t.Context(), w.at, func(c *versions.Change) error { return c.Insert(head, nil) })
		if !errors.Is(err, versions.ErrOtherVersion) {
			t.Errorf("a second version in the place of %s: %v", s.head.Name(), err)
		}
	}
}

func TestMerge(t *testing.T) {
	type attributes = record.Attributes
	now := newWorld(t).now
	retained := func(mode record.LockMode, hours int, stamp uint64) attributes {
		a := attributes{Changed: record.Stamps{Retention: stamp}}
		if mode != record.Unlocked {
			a.Retention = record.Retention{Mode: mode, Until: now.Add(time.Duration(hours) * time.Hour).UTC()}
		}
		return a
	}

	tagged := func(value string, stamp uint64) attributes {
		a := attributes{Changed: record.Stamps{Tags: stamp}}
		if value != "" {
			a.Tags, _ = record.PackTags([]record.Tag{{Key: "k", Value: value}})
		}
		return a
	}

	held := func(h record.Hold, stamp uint64) attributes {
		return attributes{Hold: h, Changed: record.Stamps{Hold: stamp}}
	}
	none, all := versions.Warrant{}, versions.Warrant{Bypass: true, Lift: true}
	for name, c := range map[string]struct {
		have, theirs   attributes
		warrant        versions.Warrant
		replica, taken bool
	}{
		"later tags":                {tagged("a", 1), tagged("b", 2), none, false, true},
		"earlier tags":              {tagged("a", 2), tagged("b", 1), none, true, false},
		"tags removed":              {tagged("a", 1), tagged("", 2), none, true, true},
		"tie at the replica":        {tagged("a", 1), tagged("b", 1), none, true, true},
		"tie at the original":       {tagged("a", 1), tagged("b", 1), none, false, false},
		"nothing said of tags":      {tagged("a", 0), attributes{}, all, true, false},
		"nothing said of retention": {retained(record.Governance, 1, 0), attributes{}, all, true, false},
		"longer":                    {retained(record.Compliance, 1, 1), retained(record.Compliance, 2, 2), none, true, true},
		"stricter":                  {retained(record.Governance, 1, 1), retained(record.Compliance, 1, 2), none, true, true},
		"compliance shortened":      {retained(record.Compliance, 2, 1), retained(record.Compliance, 1, 2), all, true, false},
		"compliance to governance":  {retained(record.Compliance, 1, 1), retained(record.Governance, 2, 2), all, true, false},
		"governance cleared":        {retained(record.Governance, 1, 1), retained(record.Unlocked, 0, 2), none, true, false},
		"governance bypassed":       {retained(record.Governance, 1, 1), retained(record.Unlocked, 0, 2), all, true, true},
		"ended retention cleared":   {retained(record.Compliance, -1, 1), retained(record.Unlocked, 0, 2), none, true, true},
		"hold set":                  {attributes{}, held(record.Held, 1), none, true, true},
		"hold lifted":               {held(record.Held, 1), held(record.Lifted, 2), all, true, true},
		"hold lifted without right": {held(record.Held, 1), held(record.Lifted, 2), none, true, false},
		"hold lifted earlier":       {held(record.Held, 2), held(record.Lifted, 1), all, true, false},
	} {
		w := newWorld(t)
		head, content := newVersion(true, "x")
		head.Attributes = c.have
		head.Named, head.Replica = true, c.replica
		id := w.update(func(ch *versions.Change) error { return ch.Put(head, content) }).Latest.Name()
		w.update(func(ch *versions.Change) error {
			_, err := ch.Merge(id, c.theirs, c.warrant)
			return err
		})
		want, got := c.have, w.all()[0].head
		if c.taken {
			want = c.theirs
		}

		if got.Own() != want.Own() || got.Changed != want.Changed {
			t.Errorf("%s: %+v, want %+v", name, got.Attributes, want)
		}
	}
}

// checkRowSizes fails the test if the object's row or one of its pages is larger than the given
// number of bytes.
func (w *world) checkRowSizes(most int) {
	w.t.Helper()
	keys := []metaapi.RowKey{record.ObjectKey(w.at.Bucket, w.at.Key)}
	r := (metaapi.Range{Table: metaapi.Versions, Bucket: w.at.Bucket, Limit: metaapi.MaxScanLimit})
	for {
		page, err := w.rows.Scan(w.t.Context(), r)
		if err != nil {
			w.t.Fatal(err)
		}
		for _, e := range page.Entries {
			keys = append(keys, metaapi.RowKey{Table: r.Table, Bucket: r.Bucket, Key: e.Key, Sub: e.Sub})
			r.FromKey, r.FromSub, r.FromExcluded = e.Key, e.Sub, true
		}
		if !page.More {
			break
		}
	}

	for _, got := range w.rows.GetMany(w.t.Context(), keys) {
		if got.Err != nil || len(got.Value.Body) > most {
			w.t.Fatalf("a row of %d bytes: %v", len(got.Value.Body), got.Err)
		}
	}
}
