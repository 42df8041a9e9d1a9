package control

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

func contextWithTimeout(d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), d)
}

func TestMirrorWaitsForTheStream(t *testing.T) {
	b := startBroker(t)
	m := b.mirror(MirrorOptions{})
	if m.View().Revision != 0 || m.View().Key("x") != nil {
		t.Fatal("not empty")
	}
	s := b.store()
	if err := m.WaitSynced(ctx(t)); err != nil {
		t.Fatal(err)
	}
	_, rev, err := s.CreateKey(ctx(t), catalog.Key{Name: "first"})
	if err != nil {
		t.Fatal(err)
	}
	if err := m.WaitRevision(ctx(t), rev); err != nil {
		t.Fatal(err)
	}
	if ks := m.View().Keys(); len(ks) != 1 || ks[0].Name != "first" {
		t.Errorf("got %v", ks)
	}
}

// TestAStreamOfAnEarlierVersion gets what mirrors need of it.
func TestAStreamOfAnEarlierVersion(t *testing.T) {
	b := startBroker(t)
	js := require.Value(jetstream.New(b.connect()))(t)
	cfg := streamConfig(1)
	cfg.AllowDirect, cfg.RePublish = false, nil
	if _, err := js.CreateStream(ctx(t), cfg); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenStore(ctx(t), b.connect(), StoreOptions{Existing: true}); !fault.Is(err, fault.NotFound) {
		t.Errorf("an empty stream counts as one: %v", err)
	}
	s, m := b.store(), b.mirror(MirrorOptions{})
	k, rev, err := s.CreateKey(ctx(t), catalog.Key{Name: "kept"})
	if err != nil {
		t.Fatal(err)
	}
	if err := m.WaitRevision(ctx(t), rev); err != nil || m.View().Key(k.ID) == nil {
		t.Errorf("not followed: %v", err)
	}
}

// TestAMirrorReadsInBatches: more records than one batch has, some deleted.
func TestAMirrorReadsInBatches(t *testing.T) {
	b := startBroker(t)
	s := b.store()
	for i := range minBatch + 10 {
		if _, err := create(ctx(t), s, keyOfAlias(fmt.Sprint("name-", i)), &catalog.Alias{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.remove(ctx(t), keyOfAlias("name-3"), 4); err != nil {
		t.Fatal(err)
	}
	m := b.mirror(MirrorOptions{})
	if v := b.sync(s, m); len(aliases(v)) != minBatch+9 {
		t.Errorf("%d names", len(aliases(v)))
	}
}

func TestMirrorSurvivesARestartOfTheServer(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	k, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "before"})
	if err != nil {
		t.Fatal(err)
	}
	before := b.sync(s, m)
	b.restart()
	if m.View().Key(k.ID) == nil {
		t.Fatal("the view was lost with the server")
	}
	after, rev, err := s.CreateKey(ctx(t), catalog.Key{Name: "after"})
	if err != nil {
		t.Fatal(err)
	}
	if err := m.WaitRevision(ctx(t), rev); err != nil {
		t.Fatal(err)
	}
	if m.View().Key(k.ID) == nil || m.View().Key(after.ID) == nil {
		t.Error("a key is missing")
	}
	if rev <= before.Revision {
		t.Error("the revision went backwards")
	}
}

func TestMirrorFollowsAStreamMadeAnew(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	for range 5 {
		if _, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "old"}); err != nil {
			t.Fatal(err)
		}
	}
	b.sync(s, m)
	deleteStream(t, b.connect())
	k, _, err := b.store().CreateKey(ctx(t), catalog.Key{Name: "new"})
	if err != nil {
		t.Fatal(err)
	}
	for m.View().Key(k.ID) == nil || len(m.View().Keys()) != 1 {
		next := m.Updated()
		if m.View().Key(k.ID) != nil && len(m.View().Keys()) == 1 {
			break
		}
		select {
		case <-next:
		case <-ctx(t).Done():
			t.Fatalf("the mirror still shows %d keys", len(m.View().Keys()))
		}
	}
}

func TestExportAndRestore(t *testing.T) {
	b := startBroker(t)
	file := filepath.Join(t.TempDir(), "control.export")
	s, m := b.store(), b.mirror(MirrorOptions{})
	if err := m.WaitSynced(ctx(t)); err != nil {
		t.Fatal(err)
	}
	k, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "ключ"})
	if err != nil {
		t.Fatal(err)
	}
	gone, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "gone"})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.CreateBucket(ctx(t), NewBucket{Name: "kept", Keys: map[string]catalog.Permission{k.ID: catalog.AllPermissions}}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.DeleteKey(ctx(t), b.sync(s, m), gone.ID); err != nil {
		t.Fatal(err)
	}
	want := b.sync(s, m)
	if err := m.Export(file); err != nil {
		t.Fatal(err)
	}
	if fi, err := os.Stat(file); err != nil || fi.Mode().Perm() != 0o600 {
		t.Fatalf("%v %v", fi.Mode(), err)
	}
	export := require.Value(os.ReadFile(file))(t)

	if _, err := s.Restore(ctx(t), bytes.NewReader(export), false); !fault.Is(err, fault.AlreadyExists) {
		t.Fatalf("a stream in use was restored over: %v", err)
	}
	if _, err := s.Restore(ctx(t), bytes.NewReader(export[:len(export)-2]), true); !fault.Is(err, fault.Corrupt) {
		t.Fatalf("half an export was restored: %v", err)
	}
	if got := b.sync(s, m); len(got.Buckets()) != 1 {
		t.Fatal("a refused restore touched the stream")
	}

	fresh := startBroker(t)
	fs, fm := fresh.store(), fresh.mirror(MirrorOptions{})
	if _, err := fs.Restore(ctx(t), bytes.NewReader(export), false); err != nil {
		t.Fatal(err)
	}
	got := fresh.sync(fs, fm)
	sameView(t, want, got)
	if got.Revision <= want.Revision {
		t.Errorf("restored at revision %d what was exported at %d: an older copy would count as newer", got.Revision, want.Revision)
	}
	later := file + ".later"
	if err := fm.Export(later); err != nil {
		t.Fatal(err)
	}
	if name, _, err := Newest([]string{later, file, file + ".not-there"}); err != nil || name != later {
		t.Errorf("the newest copy is %s, %v", name, err)
	}
	if err := os.WriteFile(file+".damaged", []byte("{\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Newest([]string{file, file + ".damaged"}); !fault.Is(err, fault.Corrupt) {
		t.Errorf("beside a damaged copy: %v", err)
	}
	if _, _, err := Newest([]string{file + ".not-there"}); !fault.Is(err, fault.NotFound) {
		t.Errorf("without a copy: %v", err)
	}

	if _, _, err := s.CreateBucket(ctx(t), NewBucket{Name: "later"}); err != nil {
		t.Fatal(err)
	}
	b.sync(s, m)
	if _, err := s.Restore(ctx(t), bytes.NewReader(export), true); err != nil {
		t.Fatal(err)
	}
	sameView(t, want, b.sync(s, b.mirror(MirrorOptions{})))
}

func sameView(t *testing.T, want, got *View) {
	t.Helper()
	if d := cmp.Diff(want.Keys(), got.Keys()) + cmp.Diff(want.Buckets(), got.Buckets()) + cmp.Diff(aliases(want), aliases(got)); d != "" {
		t.Error(d)
	}
}

func TestMirrorPersistsItself(t *testing.T) {
	b := startBroker(t)
	file := filepath.Join(t.TempDir(), "control.export")
	s := b.store()
	m := require.Value(NewMirror(b.connect(), MirrorOptions{Log: quiet, PersistTo: file}))(t)
	run, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- m.Run(run) }()
	k, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "kept"})
	if err != nil {
		t.Fatal(err)
	}
	b.sync(s, m)
	stop()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if c, err := ReadCopy(file); err != nil || c.state.records.Len() != 1 || revOf(m, keyOfKey(k.ID)) != c.Revision {
		t.Errorf("%+v %v", c, err)
	}
}

func TestWaitSavedSkipsThePauseBetweenExports(t *testing.T) {
	b := startBroker(t)
	file := filepath.Join(t.TempDir(), "control.export")
	s, m := b.store(), b.mirror(MirrorOptions{PersistTo: file})
	for _, name := range []string{"first", "second", "third"} {
		_, rev, err := s.CreateKey(ctx(t), catalog.Key{Name: name})
		require.NoError(t, err)
		require.NoError(t, m.WaitRevision(ctx(t), rev))

		m.WaitSaved(ctx(t), rev)
		if got := require.Value(ReadCopy(file))(t).Revision; got < rev {
			t.Errorf("the export is at revision %d, want %d", got, rev)
		}
	}
}

func TestStateIsIdempotentAndIgnoresTheOld(t *testing.T) {
	s := newState(quiet)
	put := func(name string, rev catalog.Revision) {
		b := require.Value(encodeRecord(catalog.Key{ID: "key-one1", Name: name, Secret: "secret"}))(t)
		s.apply("key.key-one1", b, false, rev)
	}
	put("old", 1)
	put("new", 3)
	put("old", 1)
	s.apply("key.key-one1", nil, true, 2)
	v := s.snapshot(emptyView())
	if k := v.Key("key-one1"); k == nil || k.Name != "new" || v.Revision != 3 {
		t.Errorf("got %+v at %d", k, v.Revision)
	}
	s.apply("key.key-one1", []byte(`{"format":99,"data":{}}`), false, 4)
	if v := s.snapshot(v); v.Key("key-one1") != nil {
		t.Error("a record of an unknown format counts")
	}
	if v.Key("key-one1") == nil {
		t.Error("a published view changed")
	}
}

// TestAccessRevision: changes of keys, buckets and aliases raise it, deletions
// too; nothing else does. A mirror that reads the stream anew, or an export
// restored elsewhere, comes to the right one.
func TestAccessRevision(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	view := func(rev catalog.Revision, err error) *View {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		if err := m.WaitRevision(ctx(t), rev); err != nil {
			t.Fatal(err)
		}
		return m.View()
	}
	raised := func(what string, rev catalog.Revision, err error) {
		t.Helper()
		if v := view(rev, err); v.Access != rev {
			t.Errorf("%s at %d leaves the access revision at %d", what, rev, v.Access)
		}
	}
	left := func(what string, rev catalog.Revision, err error) {
		t.Helper()
		if v := view(rev, err); v.Access >= rev || v.Revision < rev {
			t.Errorf("%s at %d raises the access revision to %d", what, rev, v.Access)
		}
	}
	_, rev, err := s.CreateCluster(ctx(t), catalog.Cluster{ID: "c", Region: "r", ReplicationFactor: 1, PartitionBits: 1})
	left("a new cluster", rev, err)
	k, rev, err := s.CreateKey(ctx(t), catalog.Key{Name: "one"})
	raised("a new key", rev, err)
	bucket, rev, err := s.CreateBucket(ctx(t), NewBucket{Name: "photos"})
	raised("a new bucket", rev, err)
	rev, err = s.Allow(ctx(t), bucket.ID, k.ID, catalog.AllPermissions)
	raised("a permission", rev, err)
	rev, err = s.AddAlias(ctx(t), bucket.ID, "pictures")
	raised("an alias", rev, err)
	rev, err = s.RemoveAlias(ctx(t), bucket.ID, "pictures")
	raised("a removed alias", rev, err)
	rev, err = s.Deny(ctx(t), bucket.ID, k.ID, catalog.AllPermissions)
	raised("a permission taken away", rev, err)
	_, token, rev, err := s.CreateToken(ctx(t), catalog.Token{Name: "files", Scope: []string{"*"}})
	raised("a new admin token", rev, err)
	rev, err = s.DeleteToken(ctx(t), token.ID)
	raised("a deleted admin token", rev, err)
	held, err := s.TryLease(ctx(t), &catalog.Candidate{Holder: "h"})
	if !held {
		t.Fatal("no lease")
	}
	left("a lease", b.sync(s, m).Revision, err)
	rev, err = s.DeleteKey(ctx(t), m.View(), k.ID)
	raised("a deleted key", rev, err)
	last := rev
	if _, err := s.TryLease(ctx(t), &catalog.Candidate{Holder: "h"}); err != nil {
		t.Fatal(err)
	}
	if v := b.sync(s, b.mirror(MirrorOptions{})); v.Access != last || v.Revision <= last {
		t.Errorf("a new mirror at %d has the access revision %d, want %d", v.Revision, v.Access, last)
	}

	file := filepath.Join(t.TempDir(), "control.export")
	if err := m.Export(file); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Restore(ctx(t), bytes.NewReader(require.Value(os.ReadFile(file))(t)), true); err != nil {
		t.Fatal(err)
	}
	if v := b.sync(s, b.mirror(MirrorOptions{})); v.Access <= last || v.Access > v.Revision {
		t.Errorf("after a restore at %d the access revision is %d, it was %d", v.Revision, v.Access, last)
	}
}

// TestMirrorDoesWithoutWhatIsGone: an operator's tool may remove the marker of
// the last change. A new mirror waits for it in vain, for a while.
func TestMirrorDoesWithoutWhatIsGone(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	k, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "one"})
	if err != nil {
		t.Fatal(err)
	}
	kept, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "two"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.DeleteKey(ctx(t), b.sync(s, m), k.ID); err != nil {
		t.Fatal(err)
	}
	if err := s.stream.Purge(ctx(t), jetstream.WithPurgeSubject(subjectPrefix+keyOfKey(k.ID))); err != nil {
		t.Fatal(err)
	}
	late := b.mirror(MirrorOptions{})
	if err := late.WaitSynced(ctx(t)); err != nil {
		t.Fatal(err)
	}
	if v := late.View(); v.Key(kept.ID) == nil || v.Key(k.ID) != nil {
		t.Errorf("it shows %v", v.Keys())
	}
}

func TestNamesOfAKey(t *testing.T) {
	s := newState(quiet)
	rev := catalog.Revision(0)
	put := func(key string, v any) {
		rev++
		s.apply(key, require.Value(encodeRecord(v))(t), false, rev)
	}
	one, two := catalog.Bucket{ID: object.NewBucketID(), Keys: map[string]catalog.Permission{"key-one1": catalog.AllPermissions}},
		catalog.Bucket{ID: object.NewBucketID(), Keys: map[string]catalog.Permission{"key-one1": {Read: true}}}
	put(keyOfBucket(one.ID), one)
	put(keyOfBucket(two.ID), two)
	put(keyOfAlias("photos"), catalog.Alias{Bucket: one.ID})
	put(keyOfAlias("pictures"), catalog.Alias{Bucket: one.ID})
	put(keyOfAlias("dangling"), catalog.Alias{Bucket: object.NewBucketID()})
	put(keyOfKey("key-one1"), catalog.Key{ID: "key-one1", Secret: "secret", Aliases: map[string]object.BucketID{"photos": two.ID}})
	v := s.snapshot(emptyView())
	var got []string
	for n := range v.BucketsOf("key-one1", "") {
		got = append(got, fmt.Sprintf("%s=%v", n.Name, n.Bucket.ID == one.ID))
	}
	if d := cmp.Diff([]string{"photos=false", "pictures=true"}, got); d != "" {
		t.Error(d)
	}
	if b := v.Resolve(v.Key("key-one1"), "photos"); b.ID != two.ID {
		t.Error("the key's own alias does not come first")
	}
	if v.Resolve(nil, "dangling") != nil || v.Resolve(nil, two.ID.String()).ID != two.ID {
		t.Error("Resolve")
	}
}
