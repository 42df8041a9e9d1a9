package control

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// createCluster creates a cluster with two access keys in b, and deletes the second key.
func (b *broker) createCluster(s *Store, m *Mirror, id string) (kept, gone *catalog.Key) {
	b.t.Helper()
	if _, _, err := s.CreateCluster(ctx(b.t), catalog.Cluster{ID: id, Region: "r", ReplicationFactor: 1, PartitionBits: 1}); err != nil {
		b.t.Fatal(err)
	}
	var err error
	if kept, _, err = s.CreateKey(ctx(b.t), catalog.Key{Name: "kept"}); err != nil {
		b.t.Fatal(err)
	}
	if gone, _, err = s.CreateKey(ctx(b.t), catalog.Key{Name: "gone"}); err != nil {
		b.t.Fatal(err)
	}
	b.sync(s, m)
	return kept, gone
}

// swap stops NATS, lets the callback modify the NATS data directory, and restarts NATS.
func (b *broker) swap(prepare func(dir string)) {
	b.t.Helper()
	b.srv.Shutdown()
	prepare(b.dir)
	b.start(b.url[len("nats://"):])
}

func copyTree(t testing.TB, from, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

// doubted waits until m.Doubt returns an error of the given kind.
func doubted(t testing.TB, m *Mirror, want fault.Kind) {
	t.Helper()
	c := ctx(t)
	for m.Doubt() == nil || !fault.Is(m.Doubt(), want) {
		if patience.SleepAbout(c, resyncPause) != nil {
			t.Fatalf("doubt: %v, want kind %v", m.Doubt(), want)
		}
	}
}

func trusted(t testing.TB, m *Mirror) {
	t.Helper()
	c := ctx(t)
	for m.Doubt() != nil {
		if patience.SleepAbout(c, resyncPause) != nil {
			t.Fatalf("doubt: %v", m.Doubt())
		}
	}
}

// TestAnOldStreamIsNotFollowed restarts NATS from a backup that still has a deleted access key.
// Neither a running mirror nor a mirror started from its export file may show the deleted key.
// Writes must fail, and the newer export must be restorable without the force option.
func TestAnOldStreamIsNotFollowed(t *testing.T) {
	b := startBroker(t)
	file := filepath.Join(t.TempDir(), "control.export")
	m := b.mirror(MirrorOptions{PersistTo: file})
	s, err := OpenStore(ctx(t), b.connect(), StoreOptions{Mirror: m})
	if err != nil {
		t.Fatal(err)
	}
	kept, gone := b.createCluster(s, m, "one")
	backup := t.TempDir()
	b.swap(func(dir string) { copyTree(t, dir, backup) })
	if _, err := s.DeleteKey(ctx(t), b.sync(s, m), gone.ID); err != nil {
		t.Fatal(err)
	}
	made, _, err := s.CreateBucket(ctx(t), NewBucket{Name: "since"})
	if err != nil {
		t.Fatal(err)
	}
	b.sync(s, m)
	exported := file + ".exported"
	if err := m.Export(exported); err != nil {
		t.Fatal(err)
	}

	b.swap(func(dir string) { copyTree(t, backup, dir) })
	doubted(t, m, fault.Conflict)
	copyOf := require.Value(os.ReadFile(exported))(t)
	late := filepath.Join(t.TempDir(), "control.export")
	if err := os.WriteFile(late, copyOf, 0o600); err != nil {
		t.Fatal(err)
	}
	started := b.mirror(MirrorOptions{PersistTo: late})
	if err := started.WaitSynced(ctx(t)); err != nil { // the mirror syncs from its export file
		t.Fatal(err)
	}
	doubted(t, started, fault.Conflict)
	for what, m := range map[string]*Mirror{"running": m, "started": started} {
		if v := m.View(); v.Key(gone.ID) != nil || v.Key(kept.ID) == nil || v.Alias("since") == nil {
			t.Errorf("the %s mirror shows what the backup holds: %v, %v, %v at %d", what, v.Key(gone.ID), v.Key(kept.ID), v.Alias("since"), v.Revision)
		}
	}
	if _, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "lost"}); !fault.Is(err, fault.Unavailable) {
		t.Errorf("an old copy was changed: %v", err)
	}
	if _, err := s.Sync(ctx(t), m); !fault.Is(err, fault.Unavailable) {
		t.Errorf("an old copy counts as the state: %v", err)
	}
	if _, err := b.store().Restore(ctx(t), bytes.NewReader(copyOf), false); err != nil {
		t.Fatal(err)
	}
	trusted(t, m)
	trusted(t, started)
	if v := b.sync(s, m); v.Key(gone.ID) != nil || v.Bucket(made.ID) == nil || generation(v.Revision) != 1 {
		t.Errorf("after the restore at %d: %v", v.Revision, v.Keys())
	}
}

// TestOutdatedStreamIsDetectedDespiteAHigherRevision checks that a mirror detects an outdated control
// stream by comparing records, even after the stream's revision has passed the mirror's revision.
func TestOutdatedStreamIsDetectedDespiteAHigherRevision(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	_, gone := b.createCluster(s, m, "one")
	backup := t.TempDir()
	b.swap(func(dir string) { copyTree(t, dir, backup) })
	if _, err := s.DeleteKey(ctx(t), b.sync(s, m), gone.ID); err != nil {
		t.Fatal(err)
	}

	b.sync(s, m)
	b.swap(func(dir string) {
		copyTree(t, backup, dir)
		alone := require.Value(natsd.Start(natsd.Options{Dir: dir, Listen: "127.0.0.1:0", Logger: quiet}))(t)
		defer alone.Shutdown()
		other := &broker{t: t, url: alone.ClientURL()}
		for range 5 {
			if _, err := other.store().TryLease(ctx(t), &catalog.Candidate{Holder: "h"}); err != nil {
				t.Fatal(err)
			}
		}
	})

	doubted(t, m, fault.Corrupt)
	if m.View().Key(gone.ID) != nil {
		t.Error("a deleted key lives again")
	}
}

// deleteStream deletes the control stream. After the deletion of its last stream, NATS removes the
// streams' directory in the background, which can make the next stream creation fail. A second
// stream prevents the removal of the directory.
func deleteStream(t *testing.T, nc *nats.Conn) {
	t.Helper()
	js := require.Value(jetstream.New(nc))(t)
	require.Value(js.CreateStream(ctx(t), jetstream.StreamConfig{Name: "other"}))(t)
	if err := js.DeleteStream(ctx(t), streamName); err != nil {
		t.Fatal(err)
	}
}

// TestALostStreamIsNotForgotten checks that after the control stream is lost, the mirror keeps its
// in-memory state and its export file, and does not accept another cluster.
func TestALostStreamIsNotForgotten(t *testing.T) {
	b := startBroker(t)
	file := filepath.Join(t.TempDir(), "control.export")
	s, m := b.store(), b.mirror(MirrorOptions{PersistTo: file})
	kept, _ := b.createCluster(s, m, "one")
	deleteStream(t, b.connect())
	doubted(t, m, fault.NotFound)
	other := b.store()
	if _, _, err := other.CreateCluster(ctx(t), catalog.Cluster{ID: "two", Region: "r", ReplicationFactor: 1, PartitionBits: 1}); err != nil {
		t.Fatal(err)
	}

	doubted(t, m, fault.Invalid)
	if m.View().Key(kept.ID) == nil || m.View().Cluster.ID != "one" {
		t.Errorf("it shows cluster %s", m.View().Cluster.ID)
	}

	c, err := ReadCopy(file)
	for fault.Is(err, fault.NotFound) && patience.SleepAbout(ctx(t), resyncPause) == nil { // the export is written once a second
		c, err = ReadCopy(file)
	}
	if err != nil || c.Cluster != "one" {
		t.Fatalf("the copy is of cluster %v, %v", c, err)
	}
	if _, err := other.Restore(ctx(t), bytes.NewReader(require.Value(os.ReadFile(file))(t)), false); err != nil {
		t.Errorf("a cluster in which nothing was made is in the way: %v", err)
	}
	trusted(t, m)
}

// TestRecover checks that Recover restores a lost or outdated stream, keeps records that are newer
// than the export, and refuses the stream of another cluster.
func TestRecover(t *testing.T) {
	b := startBroker(t)
	file := filepath.Join(t.TempDir(), "control.export")
	s, m := b.store(), b.mirror(MirrorOptions{})
	kept, gone := b.createCluster(s, m, "one")
	if err := m.Export(file); err != nil {
		t.Fatal(err)
	}

	c := require.Value(ReadCopy(file))(t)
	if why, err := s.Recover(ctx(t), c); why != nil || err != nil {
		t.Fatalf("nothing is wrong: %v, %v", why, err)
	}
	if _, err := s.DeleteKey(ctx(t), b.sync(s, m), gone.ID); err != nil {
		t.Fatal(err)
	}

	since, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "since"})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.stream.Purge(ctx(t), jetstream.WithPurgeSubject(subjectPrefix+keyOfKey(kept.ID))); err != nil {
		t.Fatal(err) // the purge simulates a lost record
	}
	if why, err := s.Recover(ctx(t), c); !fault.Is(why, fault.Corrupt) || err != nil {
		t.Fatalf("a missing record: %v, %v", why, err)
	}

	v := b.sync(s, b.mirror(MirrorOptions{}))
	if v.Key(kept.ID) == nil || v.Key(since.ID) == nil || v.Key(gone.ID) != nil {
		t.Errorf("after the recovery: %v", v.Keys())
	}

	fresh := startBroker(t)
	if why, err := fresh.store().Recover(ctx(t), c); !fault.Is(why, fault.NotFound) || err != nil {
		t.Fatalf("an empty stream: %v, %v", why, err)
	}
	if v := fresh.sync(fresh.store(), fresh.mirror(MirrorOptions{})); v.Cluster.ID != "one" || len(v.Keys()) != 2 {
		t.Errorf("after the recovery: %+v", v.Cluster)
	}

	c.state.cluster.ID = "two"
	if _, err := s.Recover(ctx(t), c); !fault.Is(err, fault.Invalid) {
		t.Errorf("another cluster's state: %v", err)
	}
}

// TestExportFileKeepsOlderExports checks that exportFile keeps older exports, removes leftover files, and never replaces
// an export with an older state.
func TestExportFileKeepsOlderExports(t *testing.T) {
	b := startBroker(t)
	file := filepath.Join(t.TempDir(), "control.export")
	s, m := b.store(), b.mirror(MirrorOptions{})
	b.createCluster(s, m, "one")
	secret := file + ".123" + tempSuffix
	if err := os.WriteFile(secret, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	exportFile := &exportFile{file: file, log: quiet}
	if c, err := exportFile.load(nil); c != nil || err != nil {
		t.Fatalf("got %v, %v; want no state and no error", c, err)
	}
	if _, err := os.Stat(secret); !os.IsNotExist(err) {
		t.Errorf("an unfinished copy stays: %v", err)
	}

	began := time.Now()
	for i := range 2 * olderCopies {
		if _, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "more"}); err != nil {
			t.Fatal(err)
		}
		b.sync(s, m)
		if err := exportFile.put(m.View(), nil, true); err != nil {
			t.Fatal(err)
		}
		then := began.AddDate(0, 0, 2*i)
		if err := os.Chtimes(file, then, then); err != nil {
			t.Fatal(err)
		}
	}

	older := OlderCopies(file)
	if len(older) != olderCopies {
		t.Fatalf("older copies: %v", older)
	}

	last := require.Value(ReadCopy(file))(t).Revision
	for _, name := range older {
		c := require.Value(ReadCopy(name))(t)
		if c.Revision >= last || require.Value(os.Stat(name))(t).Mode().Perm() != 0o600 {
			t.Errorf("%s is of revision %d, after it comes %d", name, c.Revision, last)
		}
		last = c.Revision
	}

	other := startBroker(t)
	om := other.mirror(MirrorOptions{})
	other.createCluster(other.store(), om, "two")
	if err := exportFile.put(om.View(), nil, true); !fault.Is(err, fault.Conflict) || !strings.Contains(err.Error(), "one") {
		t.Errorf("another cluster's state took its place: %v", err)
	}
	if err := os.WriteFile(file, []byte("{}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if c, err := exportFile.load(nil); err == nil {
		t.Errorf("a copy of format 0 was read: %v", c)
	}
}

// TestExportOfAnEarlierReleaseIsRead reads an export that has neither a cluster id in its header nor
// revisions in its records.
func TestExportOfAnEarlierReleaseIsRead(t *testing.T) {
	c, err := ReadCopy(filepath.Join("testdata", "b78d760.export"))
	if err != nil {
		t.Fatal(err)
	}
	if c.Cluster == "" || c.Revision != 10 || c.state.access != 10 || len(c.state.snapshot(emptyView()).Keys()) != 2 {
		t.Errorf("got %+v, want revision 10 with 2 keys", c)
	}
	if head, err := readHeaderOf(c.File); err != nil || head.Cluster != c.Cluster {
		t.Errorf("its header says cluster %s, %v", head.Cluster, err)
	}

	b := startBroker(t)
	s := b.store()
	if _, err := s.Recover(context.Background(), c); err != nil {
		t.Fatal(err)
	}
	if why, err := s.Recover(ctx(t), c); why != nil || err != nil {
		t.Errorf("what was restored is doubted: %v, %v", why, err)
	}
}
