package control

import (
	"bytes"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/cputime"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// manyBuckets yields the records of a cluster with n buckets, each with an alias and an access key.
// Some records have a second revision, so that the stream has gaps.
func manyBuckets(n int) iter.Seq2[string, any] {
	made := time.Date(2026, 1, 2, 3, 4, 5, 123456789, time.UTC)
	return func(yield func(string, any) bool) {
		if !yield(keyCluster, catalog.Cluster{ID: "crowd", Region: "r", ReplicationFactor: 1, PartitionBits: 8}) {
			return
		}
		for i := range n {
			b := catalog.Bucket{ID: object.NewBucketID(), Created: made.Add(time.Duration(i) * time.Second)}
			k := catalog.Key{ID: catalog.NewKeyID(), Name: fmt.Sprint("user ", i), Secret: catalog.NewSecret(), Created: b.Created}
			ok := yield(keyOfKey(k.ID), k) && yield(keyOfAlias(fmt.Sprint("bucket-", i)), catalog.Alias{Bucket: b.ID}) && yield(keyOfBucket(b.ID), b)
			b.Keys = map[string]catalog.Permission{k.ID: catalog.AllPermissions}
			if !ok || !yield(keyOfBucket(b.ID), b) {
				return
			}
		}
	}
}

// TestChangeCostIsIndependentOfBucketCount checks that the reads, allocations and writes of a control state change
// or a process start do not grow with the number of buckets.
func TestChangeCostIsIndependentOfBucketCount(t *testing.T) {
	const buckets, changes = 3000, 20
	b := startBrokerThat(t, true)
	b.populate(manyBuckets(buckets))
	s, m := b.store(), b.mirror(MirrorOptions{})
	if v := b.sync(s, m); len(v.BucketIDs()) != buckets || v.KeyCount() != buckets {
		t.Fatalf("%d buckets, %d keys", len(v.BucketIDs()), v.KeyCount())
	}
	kept := &exportFile{file: filepath.Join(t.TempDir(), "control.export"), log: quiet}
	for range 2 { // the first export is rotated before anything is appended
		if err := kept.put(m.View(), nil, true); err != nil {
			t.Fatal(err)
		}
	}
	whole, view, began := kept.size, m.View(), m.nc.Stats()
	questions, err := b.connect().SubscribeSync(ReadSubject)
	if err != nil {
		t.Fatal(err)
	}
	var made []string
	for range changes {
		k, rev, err := s.CreateKey(ctx(t), catalog.Key{})
		if err != nil {
			t.Fatal(err)
		}
		if err := m.WaitRevision(ctx(t), rev); err != nil {
			t.Fatal(err)
		}
		made = append(made, keyOfKey(k.ID))
	}
	if _, err := s.DeleteKey(ctx(t), b.sync(s, m), made[0][len(prefixKey):]); err != nil {
		t.Fatal(err)
	}
	b.sync(s, m)
	if read := (m.nc.Stats().InBytes - began.InBytes) / changes; read > 4<<10 {
		t.Errorf("%d bytes were read for a change", read)
	}
	for n, _, _ := questions.Pending(); n > 0; n-- {
		if q, err := questions.NextMsgWithContext(ctx(t)); err != nil || strings.Contains(string(q.Data), "batch") {
			t.Errorf("for a change NATS goes through all subjects: %s, %v", q.Data, err)
		}
	}
	if len(view.Keys()) != buckets {
		t.Error("a published view changed")
	}

	if err := kept.put(m.View(), made, false); err != nil {
		t.Fatal(err)
	}
	if more := kept.size - whole; more <= 0 || more > 1<<10*changes {
		t.Errorf("%d bytes were written for %d changes", more, changes)
	}
	again := b.mirror(MirrorOptions{PersistTo: kept.file})
	sameView(t, m.View(), b.sync(s, again))
	if read := again.nc.Stats().InBytes; read > 64<<10 {
		t.Errorf("a process that has a copy reads %d bytes", read)
	}

	// Simulate a crash while changes are being appended.
	if err := os.Truncate(kept.file, kept.size-3); err != nil {
		t.Fatal(err)
	}
	if c, err := ReadCopy(kept.file); err != nil || c.Whole || c.Revision != view.Revision {
		t.Errorf("a copy without its end: %+v, %v", c, err)
	}
}

// TestStartFromACopyDetectsMissingRecords checks that a mirror detects records missing from the
// stream, although it reads only the records that are newer than its export.
func TestStartFromACopyDetectsMissingRecords(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	kept, _ := b.createCluster(s, m, "one")
	if _, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "last"}); err != nil {
		t.Fatal(err)
	}

	b.sync(s, m)
	file := filepath.Join(t.TempDir(), "control.export")
	if err := m.Export(file); err != nil {
		t.Fatal(err)
	}
	if err := s.stream.Purge(ctx(t), jetstream.WithPurgeSubject(subjectPrefix+keyOfKey(kept.ID))); err != nil {
		t.Fatal(err)
	}
	started := b.mirror(MirrorOptions{PersistTo: file})
	doubted(t, started, fault.Corrupt)
}

// FuzzShorten checks that decompress restores every compressed value.
func FuzzShorten(f *testing.F) {
	for _, v := range manyBuckets(1) {
		f.Add(require.Value(encodeRecord(v))(f))
	}
	f.Add([]byte("{\n}"))
	f.Add([]byte(strings.Repeat("0123456789abcdef", 100) + "abcABC\x7f\xff"))
	f.Fuzz(func(t *testing.T, value []byte) {
		s := packRecord("key", isDeleted, 7, value)
		if !bytes.Equal(s.value(), value) || s.key() != "key" || s.rev() != 7 || !s.is(isDeleted) {
			t.Errorf("%q became %q", value, s.value())
		}
	})
}

// populate writes records straight into the stream, many at a time.
func (b *broker) populate(records iter.Seq2[string, any]) {
	b.t.Helper()
	b.store() // creates the stream
	js := require.Value(jetstream.New(b.connect(), jetstream.WithPublishAsyncMaxPending(4096)))(b.t)
	for key, v := range records {
		if _, err := js.PublishAsync(subjectPrefix+key, require.Value(encodeRecord(v))(b.t), jetstream.WithStallWait(time.Minute)); err != nil {
			b.t.Fatal(err)
		}
	}
	<-js.PublishAsyncComplete()
}

func heap() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// stateMiB returns the memory that a mirror's state needs for n buckets. It uses no broker, whose
// caches would share the heap.
func stateMiB(b *testing.B, n int) float64 {
	before := heap()
	s := stateOf(b, manyBuckets(n))
	after := heap()
	runtime.KeepAlive(s)
	return (float64(after) - float64(before)) / (1 << 20)
}

// BenchmarkCrowd measures the cost of a large control state for one process:
//
//	go test -run '^$' -bench Crowd -benchtime 1x ./shared/cluster/control
func BenchmarkCrowd(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			b.ReportMetric(stateMiB(b, n), "MiB-mirror")
			br := startBrokerThat(b, true)
			file := filepath.Join(b.TempDir(), "control.export")
			br.populate(manyBuckets(n))
			s := br.store()
			spent := cputime.Process()
			br.restart()
			b.ReportMetric((cputime.Process() - spent).Seconds(), "cpu-s-nats-start")
			spent = cputime.Process()
			m := br.mirror(MirrorOptions{PersistTo: file})
			br.sync(s, m)
			b.ReportMetric((cputime.Process() - spent).Seconds(), "cpu-s-first-sync")
			began := time.Now()
			const changes = 100

			for range changes {
				_, rev, err := s.CreateKey(ctx(b), catalog.Key{})
				if err != nil {
					b.Fatal(err)
				}
				if err := m.WaitRevision(ctx(b), rev); err != nil {
					b.Fatal(err)
				}
			}

			b.ReportMetric(float64(time.Since(began).Microseconds())/changes, "µs-change")
			if err := m.Export(file + ".copy"); err != nil {
				b.Fatal(err)
			}

			spent = cputime.Process()
			late := br.mirror(MirrorOptions{PersistTo: file + ".copy"})
			br.sync(s, late)
			b.ReportMetric((cputime.Process() - spent).Seconds(), "cpu-s-next-start")
		})
	}
}

// BenchmarkChange measures the cost of one change without the network: applying the record,
// publishing a view, and resolving the new alias in it.
func BenchmarkChange(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			s := stateOf(b, manyBuckets(n))
			s.complete = s.revision
			v := s.snapshot(emptyView())
			bucket := v.BucketIDs()[n/2]
			record := require.Value(encodeRecord(catalog.Alias{Bucket: bucket}))(b)
			for i := 0; b.Loop(); i++ {
				name := fmt.Sprint("new-", i%1000)
				s.apply(keyOfAlias(name), record, false, s.revision+1)
				if v = s.snapshot(v); v.Resolve(nil, name) == nil {
					b.Fatal(name)
				}
			}
		})
	}
}
