package main

import (
	"crypto/rand"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/bench/load"
	"hangar.example/hangar.git/internal/test/require"
)

// BenchmarkPointInTime compares rewind and clone with the PUTs that filled the bucket, on the binary
// in bin/. Run it with -benchtime 1x; HANGAR_SEAL_KEY in the environment adds encryption.
func BenchmarkPointInTime(b *testing.B) {
	for _, c := range []struct{ objects, size, clients int }{{10_000, 4 << 10, 64}, {100_000, 4 << 10, 64}, {2560, 4 << 20, 4}} {
		b.Run(fmt.Sprintf("%dx%dKiB", c.objects, c.size>>10), func(b *testing.B) {
			bin, err := filepath.Abs("../../../bin")
			require.NoError(b, err)
			o, s := options{bin: bin}, &side{name: "hangar", dir: b.TempDir()}
			defer s.stop()

			require.NoError(b, s.startOne(b.Context(), o, s.dataDir()))
			hangar := func(args ...string) error { return s.operator(o).do(b.Context(), args...) }
			put := func(size int) error {
				var next atomic.Int64
				_, err := load.Run(s.pids(), c.clients, time.Hour, int64(c.objects), func(int, int) (int64, int64, error) {
					body := make([]byte, size)
					rand.Read(body)
					_, err := s.client.Do(http.MethodPut, fmt.Sprint(next.Add(1)), "", body, false)
					return int64(size), 1, err
				})
				return err
			}

			measure := func(name string, f func() error) {
				before, err := load.CPU(s.pids()...)
				require.NoError(b, err)
				began := time.Now()
				require.NoError(b, f())
				b.ReportMetric(float64(c.objects)/time.Since(began).Seconds(), name+"/s")
				after, err := load.CPU(s.pids()...)
				require.NoError(b, err)
				b.ReportMetric(float64((after-before).Microseconds())/float64(c.objects), name+"-cpu-µs")
				private, err := load.PrivateMemory(s.pids()[0]) // without the mapped tables, which grow with the store
				require.NoError(b, err)
				b.ReportMetric(float64(private>>20), name+"-private-MiB")
			}

			stored := func() (bytes float64) {
				require.NoError(b, filepath.Walk(s.dataDir(), func(_ string, info fs.FileInfo, err error) error {
					if err == nil { // compaction may delete a file meanwhile
						bytes += float64(info.Size())
					}
					return nil
				}))
				return bytes
			}

			require.NoError(b, hangar("bucket", "set", bucket, "--history", "30d"))
			measure("put", func() error { return put(c.size) })
			good, before := time.Now().Format(time.RFC3339Nano), stored()
			measure("clone", func() error { return hangar("bucket", "clone", bucket, "clone") })
			b.ReportMetric(100*(stored()-before)/float64(c.objects)/float64(c.size), "clone-disk-%")
			require.NoError(b, put(100))
			measure("rewind", func() error { return hangar("bucket", "rewind", bucket, "--to", good, "--yes") })
		})
	}
}
