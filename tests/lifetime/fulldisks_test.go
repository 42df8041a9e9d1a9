package lifetime

import (
	"fmt"
	"os"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// While only one disk has space, a write fails with 503 but stays on that disk. A listing that asks the
// other two omits the write, and a later read or anti-entropy completes it. So a listing decides the
// outcome only after the replicas have compared their rows.

// addFillers leaves the given number of bytes free on each disk.
func (w *world) addFillers(disks []*drills.Disk, left int64) {
	for _, d := range disks {
		size := fmt.Sprint(w.diskSpace(d, "avail") - left)
		w.record("fallocate -l %s %s/filler", size, d.Path)
		w.execute("fallocate", "-l", size, d.Path+"/filler")
	}
}

// checkDataOnFullDisks lists and reads objects, and leaves the failed writes undecided.
func (w *world) checkDataOnFullDisks() {
	w.paused(func() {
		for _, b := range w.buckets {
			require.NoError(w.t, b.Clone().Reconcile(w.t.Context(), w.s3, w.landed))
		}
		w.checkContent(sample)
	})
}

// removeFillers frees the space, and then decides the outcome of the failed writes.
func (w *world) removeFillers(disks []*drills.Disk) {
	for _, d := range disks {
		w.record("rm %s/filler", d.Path)
		require.NoError(w.t, os.Remove(d.Path+"/filler"))
	}
	w.awaitReport("every node accepts writes", func(r report) bool { return !r.has("read-only") && !r.has("node-unwritable") })

	w.paused(func() {
		landed := w.landed // it dates the failed writes
		w.compareReplicas()
		w.landed = landed
		w.resolveDoubts()
	})
}

func TestWritesThatOnlyOneDiskAccepts(t *testing.T) {
	harness.Long(t)
	w := newWorld(t, 0)
	w.install(threeDisks, false)
	w.createBuckets()
	upload := func(i int) error {
		return w.write(name{plainBucket, fmt.Sprint("hot/", i)}, drawContent(w.rng, 24_000, 30_000))
	}

	const objects = 4 * sample // so that most of them are not read while the disks are full
	for i := range objects {
		require.NoError(t, upload(i))
	}

	for first := range w.disks {
		full := []*drills.Disk{w.disks[first], w.disks[(first+1)%len(w.disks)]}
		w.addFillers(full, 300<<20)
		w.await("uploads fail", func() error { return require.That(upload(0) != nil, "an upload has succeeded") })
		for i := range objects {
			if upload(i) == nil {
				t.Fatal("expected an upload to fail while two of three disks are full")
			}
		}

		w.checkDataOnFullDisks()
		w.removeFillers(full)
		w.passDays(2)
		w.checkData(everything)
	}
}
