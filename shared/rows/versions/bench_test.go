package versions_test

import (
	"fmt"
	"testing"

	"hangar.example/hangar.git/shared/rows/record"
)

// BenchmarkVersions measures a put, a page of a version listing, and a read of an old version, for
// in-memory objects with different numbers of versions.
func BenchmarkVersions(b *testing.B) {
	for _, n := range []int{1, 1000, 100_000} {
		w, old := newWorld(b), record.VersionName{}
		for i := range n {
			w.put(true, false)
			if i == n/2 {
				old = w.want[0].name
			}
			w.want = w.want[:0]
		}

		b.Run(fmt.Sprint("put/", n), func(b *testing.B) {
			for b.Loop() {
				w.put(true, false)
				w.want = w.want[:0]
			}
		})

		b.Run(fmt.Sprint("list/", n), func(b *testing.B) {
			for b.Loop() {
				if _, _, err := w.s.List(b.Context(), w.at, &old, 100); err != nil {
					b.Fatal(err)
				}
			}
		})

		b.Run(fmt.Sprint("get/", n), func(b *testing.B) {
			for b.Loop() {
				if _, err := w.s.Version(b.Context(), w.at, old); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
