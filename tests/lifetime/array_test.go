package lifetime

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// hangDisks freezes each disk in turn, and expects the logs that it has missed to expire. The replicas
// take daily turns at expiry, and the year is a multiple of three days, so it is once the frozen disk's.
func (w *world) hangDisks() {
	for _, d := range w.disks {
		w.hangDisk(d)
		w.followAdvice()
		w.passDays(366)
		w.checkData(sample)
		w.followAdvice()
	}
}

// hangDisk freezes one disk while the page cache is cold. No request may fail.
func (w *world) hangDisk(d *drills.Disk) {
	w.dropCaches()
	w.damagedDisk = true
	w.missedDeletions = true

	w.record("fsfreeze --freeze %s", d.Path)
	d.Hang(func() {
		w.awaitReport("health reports the hung disk", func(r report) bool { return r.has("disk-offline") && !r.mayFail() })
		for i := range 1500 { // so that the disk is still catching up when health is restored
			require.NoError(w.t, w.write(name{plainBucket, fmt.Sprint(logPrefix, "missed/", i)}, drawContent(w.rng, 100, 200)))
		}
		w.exerciseClients()
		w.checkData(everything)
	})
	w.record("fsfreeze --unfreeze %s", d.Path)
}

// rotDisk corrupts many blocks on one disk. The scrub repairs them all, but health must name the disk.
func (w *world) rotDisk() {
	const corruptBlocks = 12 // ten errors are a problem
	d := pick(w.rng, w.disks)
	dir := filepath.Join(d.Path, "blocks", "segments")
	rng := rand.New(rand.NewPCG(w.rng.Uint64(), 0)) // the number of draws depends on the layout
	replicated := func(piece []byte) {
		w.await("two replicas are intact", func() error {
			intact := w.replicas(piece)
			return require.That(len(intact) >= 2, "intact replicas are in %q", intact)
		})
	}

	var pieces [][]byte
	for len(pieces) < corruptBlocks {
		c := drawContent(rng, 40_000, 60_000)
		require.NoError(w.t, w.write(name{plainBucket, fmt.Sprint("cold/", c.Seed)}, c))

		piece := c.Bytes()[1000:1064]
		if intact := w.replicas(piece); len(intact) == 2 && slices.Contains(intact, dir) {
			drills.CorruptContent(w.t, dir, string(piece))
			pieces = append(pieces, piece)
		}
	}

	w.record("# overwrite 64 bytes in each of %d blocks in %s", corruptBlocks, dir)
	w.damagedDisk = true
	w.passDays(monthDays)
	for _, piece := range pieces {
		replicated(piece)
	}
	w.awaitReport("health names the rotting disk", func(r report) bool { return r.has("disk-errors") && strings.Contains(r.String(), d.Path) })
}

// growFullArray adds a disk when uploads are refused, while the clients keep trying. It drains the disk
// again once the others have room.
func (w *world) growFullArray() {
	_, added := drills.NewDisksOfSize(w.t, 1, diskSize)
	rng := rand.New(rand.NewPCG(w.rng.Uint64(), 0)) // the number of draws depends on timing
	kind := pick(w.rng, []struct{ reserve, size int }{{1 << 30, 500_000}, {512 << 20, 30_000}})

	var written []name
	upload := func() error {
		n := name{plainBucket, fmt.Sprint("bulk/", len(written))}
		written = append(written, n)
		return w.write(n, drawContent(rng, kind.size, kind.size))
	}

	w.duringOutage(func() {
		w.addFillers(w.disks, int64(kind.reserve)+30<<20)
		w.record("# upload objects of %d bytes until the array is full", kind.size)
		for refused := 0; refused < 10; {
			if upload() != nil {
				refused++
			}
		}

		w.missedDeletions = true
		w.hangar("disk", "add", added[0])
		w.await("uploads succeed again", upload)
		w.removeFillers(w.disks)
	})
	w.checkData(everything)

	for _, n := range written {
		require.NoError(w.t, w.write(n, deletion))
	}
	w.hangar("disk", "remove", "--yes", added[0])
}

// splitMirror reduces the array to a mirror, lets each half run alone, and merges them as Hangar advises.
func (w *world) splitMirror() {
	kept, other, spare := w.disks[0], w.disks[1], w.disks[2]
	w.hangar("disk", "remove", "--yes", spare.Path)
	w.unmount(spare)

	w.duringOutage(func() {
		w.paused(func() {
			w.resolveDoubts()
			w.stop(w.servers[0])
			w.unmount(kept)
			v := w.runOtherHalf(other, kept)

			w.unmount(other)
			w.mount(kept)
			w.start(w.servers[0])
			w.runAdvice(w.awaitAdvice(), "--yes")
			w.editProject(historyBucket)

			w.mount(other)
			w.awaitReport("health reports the split", func(r report) bool { return r.has("split-mirror") })
			w.hangarFails("may have the only copy", "disk", "add", other.Path)
			w.buckets[plainBucket].Record(v)
			w.mergeFormerData()
			require.Value(w.read(w.s3, name{plainBucket, v.Key}, nil, v.Content))(w.t)
		})

		w.deleteFormerData()
		w.mountNew(spare)
		w.hangar("disk", "add", spare.Path)
	})
	w.checkData(everything)
}

// runOtherHalf starts one half of a mirror on another computer, and stores an object there.
func (w *world) runOtherHalf(half, missing *drills.Disk) bucketmodel.Version {
	s := w.newServer(w.t.TempDir(), "HANGAR_DISKS="+half.Path+","+missing.Path)
	w.start(s)
	w.hangarOn(s, "disk", "remove", "--yes", missing.Path)

	began := w.now()
	c := drawContent(w.rng, 1000, 100_000)
	v := require.Value(w.putOn(connect(s), name{plainBucket, fmt.Sprint("other-half/", c.Seed)}, c))(w.t)
	v.Written = began
	w.stop(s)
	return v
}
