package segment

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// unheld is a File that is opened for each read, so that the benchmark can use more files than the
// process's descriptor limit allows.
type unheld struct {
	File // nil; Open does not call the other methods
	path string
}

func (u unheld) ReadAt(b []byte, off int64) (int, error) {
	f, err := os.Open(u.path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.ReadAt(b, off)
}

func (u unheld) Sync() error  { return nil }
func (u unheld) Close() error { return nil }

// BenchmarkOpen measures how long a log with many segments takes to open, which does not depend on
// the size of the segments. The benchmark also reports how long writers are stalled while the
// segments are listed.
func BenchmarkOpen(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			dir, durable := b.TempDir(), make(map[ID]int64, n)
			for id := ID(1); id <= ID(n); id++ {
				header := encodeFileHeader(id)
				if err := os.WriteFile(filepath.Join(dir, id.name()), header[:], 0o600); err != nil {
					b.Fatal(err)
				}
				durable[id] = fileHeader
			}

			o := Options{OpenFile: func(path string, _ bool) (File, error) { return unheld{path: path}, nil }}
			waiting := time.Duration(0)
			for b.Loop() {
				l, err := Open(dir, o, durable)
				if err != nil {
					b.Fatal(err)
				}
				began := time.Now()
				if found := len(l.infos()); found != n {
					b.Fatal(found)
				}
				waiting += time.Since(began)
				if err := l.Close(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(waiting.Microseconds())/float64(b.N), "µs-writers-wait")
		})
	}
}
