package access

import (
	"context"
	"errors"
	"iter"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// state is control state at a revision; access was last changed at changed.
type state struct {
	revision, changed catalog.Revision
	key               *catalog.Key
	buckets           map[string]*catalog.Bucket
	looks             *int // how often a key was looked up
}

func (s state) AsOf() (revision, changed catalog.Revision)    { return s.revision, s.changed }
func (s state) GlobalAliases(object.BucketID) []string        { return nil }
func (s state) BucketsOf(_, _ string) iter.Seq[control.Named] { return nil }

func (s state) Key(string) *catalog.Key {
	*s.looks++
	return s.key
}

func (s state) Resolve(_ *catalog.Key, name string) *catalog.Bucket { return s.buckets[name] }

// letIn is a request that writes to "to" and reads "from", let in at revision 5,
// and the state that it is judged by later.
func letIn(t *testing.T) (a *Admission, now *state) {
	t.Helper()
	bucket := func(p catalog.Permission) *catalog.Bucket {
		return &catalog.Bucket{ID: object.NewBucketID(), Keys: map[string]catalog.Permission{"k": p}}
	}
	now = &state{revision: 5, changed: 3, key: &catalog.Key{ID: "k", Secret: "s"}, looks: new(int), buckets: map[string]*catalog.Bucket{
		"to": bucket(catalog.Permission{Write: true}), "from": bucket(catalog.Permission{Read: true}),
	}}
	a = new(Admission)
	if _, err := a.Admit(t.Context(), Source{View: func() Directory { return *now }}, time.Now, *now, Who{KeyID: "k"}); err != nil {
		t.Fatal(err)
	}
	for name, need := range map[string]Need{"to": Write, "from": Read} {
		if _, err := a.Bucket(t.Context(), Ask{Bucket: name, Need: need}); err != nil {
			t.Fatal(err)
		}
	}
	return a, now
}

func TestAdmissionHolds(t *testing.T) {
	a, now := letIn(t)
	looks := *now.looks
	for _, s := range []struct{ revision, changed, looks int }{
		{5, 3, 0}, // as it was
		{8, 3, 0}, // something else has changed
		{9, 9, 1}, // access has, but nothing that matters here
		{9, 9, 0}, // which need not be found out again
		{2, 1, 1}, // the control state was made anew
	} {
		now.revision, now.changed = catalog.Revision(s.revision), catalog.Revision(s.changed)
		got, err := a.Current(t.Context(), 0)
		if err != nil || got != now.revision || *now.looks-looks != s.looks {
			t.Errorf("%+v: %d, %v after %d looks", s, got, err, *now.looks-looks)
		}
		looks = *now.looks
	}
}

func TestAdmissionEnds(t *testing.T) {
	past := time.Now().Add(-time.Second)
	for name, c := range map[string]struct {
		change func(*state)
		want   error // nil: of its kind only
	}{
		"key deleted":     {func(s *state) { s.key = nil }, ErrNoSuchKey},
		"key expired":     {func(s *state) { s.key = &catalog.Key{ID: "k", Secret: "s", Expiration: &past} }, ErrNoSuchKey},
		"another secret":  {func(s *state) { s.key = &catalog.Key{ID: "k", Secret: "other"} }, nil},
		"may not write":   {func(s *state) { s.buckets["to"].Keys = nil }, nil},
		"may not read":    {func(s *state) { s.buckets["from"].Keys = nil }, nil},
		"being deleted":   {func(s *state) { s.buckets["to"].State = catalog.BucketDeleting }, ErrBucketBusy},
		"bucket is gone":  {func(s *state) { delete(s.buckets, "from") }, ErrNoSuchBucket},
		"another's name":  {func(s *state) { s.buckets["to"].ID = object.NewBucketID() }, ErrNoSuchBucket},
		"another bucket":  {func(s *state) { s.buckets["to"] = s.buckets["from"] }, nil},
		"the source's id": {func(s *state) { s.buckets["from"].ID = object.NewBucketID() }, ErrNoSuchBucket},
	} {
		a, now := letIn(t)
		// The states are the same objects: what was let in must remember.
		now.revision, now.changed = 7, 6
		key := *now.key
		now.key = &key
		c.change(now)
		got, err := a.Current(t.Context(), 0)
		if !fault.Is(err, fault.Denied) || got != 0 || c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%s: %d, %v", name, got, err)
		}
	}
}

func TestAdmissionWaits(t *testing.T) {
	a, now := letIn(t)
	a.from.Await = func(ctx context.Context, revision catalog.Revision) error {
		if revision > 6 {
			return context.DeadlineExceeded
		}
		now.revision, now.changed = 6, 6
		return nil
	}
	if got, err := a.Current(t.Context(), 6); got != 6 || err != nil {
		t.Errorf("got %d, %v; want revision 6", got, err)
	}
	if _, err := a.Current(t.Context(), 7); !fault.Is(err, fault.Unavailable) {
		t.Errorf("a wait in vain: %v", err)
	}
}

func BenchmarkCurrent(b *testing.B) {
	now := state{revision: 5, changed: 3, key: &catalog.Key{ID: "k"}, looks: new(int)}
	var view Directory = now
	from := Source{View: func() Directory { return view }}
	b.ReportAllocs()
	for b.Loop() {
		var a Admission
		if _, err := a.Admit(b.Context(), from, time.Now, view, Who{KeyID: "k"}); err != nil {
			b.Fatal(err)
		}
		if _, err := a.Current(b.Context(), 0); err != nil {
			b.Fatal(err)
		}
	}
}

// TestExpiryEndsWhatRuns: no change of the control state says that a key has ended.
func TestExpiryEndsWhatRuns(t *testing.T) {
	now, view := time.Now(), state{revision: 5, changed: 3, looks: new(int)}
	end := now.Add(time.Minute)
	view.key = &catalog.Key{ID: "k", Secret: "s", Expiration: &end}
	var a Admission
	if _, err := a.Admit(t.Context(), Source{View: func() Directory { return view }}, func() time.Time { return now }, view, Who{KeyID: "k"}); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Current(t.Context(), 0); err != nil {
		t.Error(err)
	}
	now = end
	if _, err := a.Current(t.Context(), 0); !errors.Is(err, ErrNoSuchKey) || !fault.Is(err, fault.Denied) {
		t.Errorf("after its end: %v", err)
	}
}

// TestNoWantsProof: a process that is behind looks again before it says no, and says
// no only if it can.
func TestNoWantsProof(t *testing.T) {
	id := object.NewBucketID()
	old := state{revision: 5, changed: 3, looks: new(int)}
	newer := state{revision: 7, changed: 7, looks: new(int), key: &catalog.Key{ID: "k", Secret: "s"}, buckets: map[string]*catalog.Bucket{
		"new": {ID: id, Keys: map[string]catalog.Permission{"k": {Read: true}}},
	}}
	view, asked, failing := old, 0, error(nil)
	from := Source{View: func() Directory { return view }, Fresh: func(context.Context) error {
		if asked++; failing == nil {
			view = newer
		}
		return failing
	}}
	var a Admission
	if _, err := a.Admit(t.Context(), from, time.Now, old, Who{KeyID: "k"}); err != nil || asked != 1 {
		t.Fatalf("a new key: %v after %d questions", err, asked)
	}
	if b, err := a.Bucket(t.Context(), Ask{Bucket: "new", Need: Read}); err != nil || b.ID != id || asked != 1 {
		t.Errorf("a new bucket: %v after %d questions", err, asked)
	}
	if _, err := a.Bucket(t.Context(), Ask{Bucket: "new", Need: Write}); !fault.Is(err, fault.Denied) || asked != 2 {
		t.Errorf("no right: %v after %d questions", err, asked)
	}
	if _, err := a.Bucket(t.Context(), Ask{Bucket: "none", Need: Read}); !errors.Is(err, ErrNoSuchBucket) {
		t.Errorf("no bucket: %v", err)
	}
	failing = fault.New(fault.Unavailable, "cut off")
	if _, err := a.Bucket(t.Context(), Ask{Bucket: "none", Need: Read}); !fault.Is(err, fault.Unavailable) || errors.Is(err, ErrNoSuchBucket) {
		t.Errorf("while it cannot be known: %v", err)
	}
	if _, err := a.Admit(t.Context(), from, time.Now, old, Who{KeyID: "k"}); !fault.Is(err, fault.Unavailable) {
		t.Errorf("a key while it cannot be known: %v", err)
	}
}

// TestRenewalLetsRequestsGoOn: what rests on the old secret of a key ends with that secret,
// which no change of the control state says, and what rests on the new one goes on.
func TestRenewalLetsRequestsGoOn(t *testing.T) {
	now, view := time.Now(), state{revision: 5, changed: 3, looks: new(int), key: &catalog.Key{ID: "k", Secret: "old"}}
	from := Source{View: func() Directory { return view }}
	admit := func(secret string) *Admission {
		a := new(Admission)
		if _, err := a.Admit(t.Context(), from, func() time.Time { return now }, view, Who{KeyID: "k", Secret: secret}); err != nil {
			t.Fatal(err)
		}
		return a
	}
	before := admit("old")
	end := now.Add(time.Minute)
	view.revision, view.changed = 7, 7
	view.key = &catalog.Key{ID: "k", Secret: "new", Former: &catalog.FormerSecret{Secret: "old", Until: end}}
	all := map[string]*Admission{"begun before": before, "old": admit("old"), "new": admit("new")}
	for name, a := range all {
		if _, err := a.Current(t.Context(), 0); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	now = end
	for name, a := range all {
		if _, err := a.Current(t.Context(), 0); fault.Is(err, fault.Denied) != (name != "new") {
			t.Errorf("%s, after the end of the old secret: %v", name, err)
		}
	}
}
