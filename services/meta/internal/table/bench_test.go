package table_test

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/cputime"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// benchNode is a table as it runs in production, on dir.
func benchNode(b *testing.B) *table.Table {
	b.Helper()
	return nodeWith(b, segment.Options{SegmentBytes: 256 << 20})
}

func nodeWith(b *testing.B, o segment.Options) *table.Table {
	b.Helper()
	dir := b.TempDir()
	s, err := badgerkv.Open(filepath.Join(dir, "rows"), badgerkv.Options{NoSync: true})
	if err != nil {
		b.Fatal(err)
	}
	return startWith(b, disk{Base: s, bodies: filepath.Join(dir, "bodies")}, o).Table
}

func BenchmarkApply(b *testing.B) {
	for _, bodyBytes := range []int{0, 4 << 10} {
		for _, writers := range []int{1, 16, 64} {
			b.Run(fmt.Sprintf("body=%d/writers=%d", bodyBytes, writers), func(b *testing.B) {
				t := benchNode(b)
				body := make([]byte, bodyBytes)
				head := make([]byte, 200)
				var next atomic.Int64
				b.ResetTimer()
				began := cputime.Process()
				var wg sync.WaitGroup
				for range writers {
					wg.Go(func() {
						for i := next.Add(1); i <= int64(b.N); i = next.Add(1) {
							v := &register.Value{Head: head, Body: body, Count: 1, Bytes: int64(bodyBytes)}
							q := register.Request{Kind: register.Apply, Row: register.Row{Tag: tag(i), Op: tag(i), Value: v}}
							if _, err := t.Handle(context.Background(), objectKey(fmt.Sprintf("some/path/%09d", i*7919%1e9)), q); err != nil {
								b.Error(err)
								return
							}
						}
					})
				}
				wg.Wait()
				b.ReportMetric(float64((cputime.Process()-began).Microseconds())/float64(b.N), "cpu-µs/op")
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "op/s")
			})
		}
	}
}

// fillBench writes n rows of 200 bytes of head.
func fillBench(b *testing.B, t *table.Table, n int) {
	b.Helper()
	var wg sync.WaitGroup
	var next atomic.Int64
	for range 64 {
		wg.Go(func() {
			for i := next.Add(1); i <= int64(n); i = next.Add(1) {
				v := &register.Value{Head: make([]byte, 200), Count: 1}
				q := register.Request{Kind: register.Apply, Row: register.Row{Tag: tag(i), Op: tag(i), Value: v}}
				if _, err := t.Handle(context.Background(), objectKey(fmt.Sprintf("some/path/%09d", i)), q); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}

func BenchmarkScan1000(b *testing.B) {
	t := benchNode(b)
	fillBench(b, t, 20_000)
	b.ResetTimer()
	b.ReportAllocs()
	for _, live := range []bool{true, false} {
		b.Run(fmt.Sprintf("live=%v", live), func(b *testing.B) {
			for i := range b.N {
				q := metaapi.ScanRequest{Table: metaapi.Objects, Bucket: bucket, FromKey: fmt.Sprintf("some/path/%09d", i*613%19_000), Limit: 1000, MaxBytes: metaapi.MaxScanBytes, Live: live}
				if r, err := t.Scan(context.Background(), q); err != nil || len(r.Rows) != 1000 {
					b.Fatal(len(r.Rows), err)
				}
			}
		})
	}
}

// BenchmarkListings lists a bucket of a million objects, of which half were deleted, and as
// many hide behind a delete marker of their own: docs/reference/sizing.md.
func BenchmarkListings(b *testing.B) {
	t := benchNode(b)
	const all, gone = 1_000_000, 500_000
	many := func(from, to int64, q func(i int64) register.Request) {
		var next atomic.Int64
		next.Store(from)
		var wg sync.WaitGroup
		for range 64 {
			wg.Go(func() {
				for i := next.Add(1); i <= to; i = next.Add(1) {
					if _, err := t.Handle(context.Background(), objectKey(fmt.Sprintf("some/path/%09d", i)), q(i)); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		wg.Wait()
	}
	write := func(at int64, v *register.Value) register.Request {
		return register.Request{Kind: register.Apply, Row: register.Row{Tag: tag(at), Op: tag(at), Value: v}}
	}
	tend := func() {
		for more := true; more; {
			var err error
			if more, err = t.MaintainListIndex(context.Background()); err != nil {
				b.Fatal(err)
			}
		}
	}
	list := func(state string) {
		for _, look := range []struct {
			name string
			q    metaapi.ScanRequest
			want int
		}{
			{"page", metaapi.ScanRequest{Limit: 1000}, 1000},
			{"one", metaapi.ScanRequest{Limit: 1}, 1},
			{"empty", metaapi.ScanRequest{Limit: 1, Prefix: "some/path/0001"}, 0},
		} {
			if state == "full" && look.want == 0 {
				continue
			}
			q := look.q
			q.Table, q.Bucket, q.MaxBytes, q.Live, q.Current = metaapi.Objects, bucket, metaapi.MaxScanBytes, true, true
			b.Run(state+"/"+look.name, func(b *testing.B) {
				began := cputime.Process()
				for range b.N {
					if r, err := t.Scan(context.Background(), q); err != nil || len(r.Rows) != look.want {
						b.Fatal(len(r.Rows), err)
					}
				}
				b.ReportMetric(float64((cputime.Process()-began).Microseconds())/float64(b.N), "cpu-µs/op")
			})
		}
	}
	many(0, all, func(i int64) register.Request { return write(i, &register.Value{Head: make([]byte, 200), Count: 1}) })
	list("full")
	hidden := append([]byte{2, 1, 1, 0}, make([]byte, 200)...)
	many(0, gone, func(i int64) register.Request { return write(1<<30+i, &register.Value{Head: hidden}) })
	tend()
	list("hidden")
	many(0, gone, func(i int64) register.Request { return write(1<<31+i, nil) })
	tend()
	list("deleted")
	many(0, gone, func(i int64) register.Request {
		return register.Request{Kind: register.Forget, Row: register.Row{Tag: tag(1<<31 + i)}, Low: tag(1 << 32)}
	})
	tend()
	list("forgotten")
}

func BenchmarkRead(b *testing.B) {
	t := benchNode(b)
	fillBench(b, t, 20_000)
	for name, n := range map[string]int{"found": 20_000, "missing": 1 << 30} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := range b.N {
				key := objectKey(fmt.Sprintf("some/path/%09d", n-i*613%19_000))
				if _, err := t.Handle(context.Background(), key, register.Request{Kind: register.Read}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkCrowd says what a metadata node needs for so many objects: docs/reference/sizing.md.
func BenchmarkCrowd(b *testing.B) {
	for _, n := range []int{100_000, 500_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for range b.N {
				t := nodeWith(b, segment.Options{SegmentBytes: 256 << 20, NoSync: true})
				fillBench(b, t, n)
				runtime.GC()
				var m runtime.MemStats
				runtime.ReadMemStats(&m)
				began := cputime.Process()
				const reads = 20_000
				for i := range reads {
					if _, err := t.Handle(context.Background(), objectKey(fmt.Sprintf("some/path/%09d", 1+i*7919%n)), register.Request{Kind: register.Read}); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64((cputime.Process()-began).Microseconds())/reads, "cpu-µs/read")
				b.ReportMetric(float64(m.HeapAlloc)/(1<<20), "heap-MiB")
				b.ReportMetric(float64(t.DiskBytes())/float64(n), "disk-B/object")
			}
		})
	}
}

// BenchmarkBuckets measures what a node pays for many buckets with four objects each: to
// count them all, as for statistics of the cluster, to add all counters up once after the
// start, and to check them. deleted is the look into a bucket with as many K2V items that
// were deleted.
func BenchmarkBuckets(b *testing.B) {
	const each, writers = 4, 64
	for _, n := range []int{1000, 10_000, 100_000} {
		t := benchNode(b)
		var filling sync.WaitGroup
		write := func(key metaapi.RowKey, at int, v *register.Value) {
			q := register.Request{Kind: register.Apply, Row: register.Row{Tag: tag(int64(at)), Op: tag(int64(at)), Value: v}}
			if _, err := t.Handle(b.Context(), key, q); err != nil {
				b.Error(err)
			}
		}
		for w := range writers {
			filling.Go(func() {
				for i := w; i < n; i += writers {
					id := object.BucketID{byte(i), byte(i >> 8), byte(i >> 16), 1}
					for o := range each {
						write(metaapi.RowKey{Table: metaapi.Objects, Bucket: id, Key: fmt.Sprint(o)}, 1, &register.Value{Head: make([]byte, 200), Count: 1, Bytes: 1})
					}
					item := metaapi.RowKey{Table: metaapi.Items, Bucket: bucket, Key: fmt.Sprint(i), Sub: "s"}
					write(item, 1, &register.Value{Head: metaapi.AppendItemCounters(nil, metaapi.ItemCounters{Entries: 1}), Count: 1})
					write(item, 2, nil)
				}
			})
		}
		filling.Wait()
		count := func(of metaapi.Table, in object.BucketID, want int) func(*testing.B) {
			return func(b *testing.B) {
				for b.Loop() {
					sums, err := t.Counters(b.Context(), of, in)
					found := 0
					for _, s := range sums {
						found += int(s.Count)
					}
					if err != nil || found != want {
						b.Fatal(found, err)
					}
				}
			}
		}
		b.Run(fmt.Sprint("count/", n), count(metaapi.Objects, object.BucketID{}, each*n))
		b.Run(fmt.Sprint("start/", n), func(b *testing.B) {
			began := cputime.Process()
			defer func() { b.ReportMetric(float64((cputime.Process()-began).Milliseconds())/float64(b.N), "cpu-ms/op") }()
			for b.Loop() {
				t.Uncounted(false) // it begins anew
				if err := t.Total(b.Context(), func(ctx context.Context, _ time.Duration) error { return ctx.Err() }); err != nil {
					b.Fatal(err)
				}
			}
		})
		b.Run(fmt.Sprint("deleted/", n), count(metaapi.Items, bucket, 0))
		b.Run(fmt.Sprint("check/", n), func(b *testing.B) {
			defer debug.SetGCPercent(debug.SetGCPercent(2)) // so that little of what is seen is garbage
			runtime.GC()
			before := heapBytes()
			most, done, watched := before, make(chan struct{}), make(chan struct{})
			go func() {
				defer close(watched)
				for every := time.Tick(time.Millisecond); ; {
					select {
					case <-every:
						most = max(most, heapBytes())
					case <-done:
						return
					}
				}
			}()
			for b.Loop() {
				if wrong, err := t.Recount(b.Context(), table.Sums, func(ctx context.Context, _ time.Duration) error { return ctx.Err() }); err != nil || wrong != 0 {
					b.Fatal(wrong, err)
				}
			}
			close(done)
			<-watched
			b.ReportMetric(float64(most-before)/(1<<20), "MiB-more")
		})
	}
}

// heapBytes is what objects take in memory, garbage included.
func heapBytes() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}
