package lifetime

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
)

// A disk may hold twice the live data, because files are compacted when half of them is dead, plus
// this slack: the two segment files that are being written, of 1/64 of the disk each, and the databases.
const slack = (2*22 + 30) << 20

// dailyUploads of uploadSize bytes are the changes of a measured day.
const (
	dailyUploads = 20
	uploadSize   = 50_000
)

// The limits for each disk do not depend on the number of objects.
var (
	uploadLimit = deviceIO{reads: 100, writtenKiB: 6 * dailyUploads * uploadSize >> 10, flushes: 10 * dailyUploads}
	nightLimit  = deviceIO{reads: 150, writtenKiB: 4 << 10, flushes: 150}
	// The monthly checks may read everything.
	monthLimit = deviceIO{reads: 1 << 30, writtenKiB: 8 << 10, flushes: 300}
)

// deviceIO holds counters of a block device.
type deviceIO struct{ reads, writtenKiB, flushes int64 }

func (a deviceIO) minus(b deviceIO) deviceIO {
	return deviceIO{a.reads - b.reads, a.writtenKiB - b.writtenKiB, a.flushes - b.flushes}
}

func (a deviceIO) max(b deviceIO) deviceIO {
	return deviceIO{max(a.reads, b.reads), max(a.writtenKiB, b.writtenKiB), max(a.flushes, b.flushes)}
}

func (w *world) number(text string) int64 { return require.Value(strconv.ParseInt(text, 10, 64))(w.t) }

// diskSpace returns a column of df, in bytes.
func (w *world) diskSpace(d *drills.Disk, column string) int64 {
	return w.number(strings.Fields(w.execute("df", "-B1", "--output="+column, d.Path))[1])
}

// deviceIO writes back the dirty pages of a disk, and then reads the kernel's counters.
func (w *world) deviceIO(d *drills.Disk) deviceIO {
	device := w.execute("sh", "-c", `sync -f "$0" && mountpoint -d "$0"`, d.Path)
	stat := require.Value(os.ReadFile(filepath.Join("/sys/dev/block", strings.TrimSpace(device), "stat")))(w.t)
	fields := strings.Fields(string(stat))
	return deviceIO{reads: w.number(fields[0]), writtenKiB: w.number(fields[6]) / 2, flushes: w.number(fields[15])}
}

// dropCaches evicts the store's files from the page cache, except for the pages that it has mapped.
func (w *world) dropCaches() {
	for _, d := range w.disks {
		w.execute("sh", "-c", `sync -f "$0" && find "$0" -ignore_readdir_race -type f -size +64k -exec dd if={} iflag=nocache count=0 \;`, d.Path)
	}
}

// preallocation is the length of the zeros that a block node writes ahead while syncs are slow. The load of
// the machine decides when that happens.
const preallocation = 4 << 20

// segmentSizes returns the sizes of a disk's segment files by path, of both blocks and metadata.
func (w *world) segmentSizes(d *drills.Disk) map[string]int64 {
	sizes := map[string]int64{}
	for _, path := range require.Value(glob.In(w.dataDir(d), "*/*/*.seg"))(w.t) {
		if info, err := os.Stat(path); err == nil { // else it was compacted meanwhile
			sizes[path] = info.Size()
		}
	}
	return sizes
}

// preallocatedBytes estimates how much of a block segment's growth is preallocated zeros.
func (w *world) preallocatedBytes(d *drills.Disk, path string, gained int64) int64 {
	if gained == 0 || !slices.Contains(w.segments(d), path) {
		return 0
	}
	if data, err := os.ReadFile(path); err != nil || !bytes.HasSuffix(data, make([]byte, 64)) {
		return 0
	}
	return min(gained, preallocation)
}

// compactionRead is the assumed average size of a compaction's reads: the kernel's default read-ahead.
const compactionRead = 128 << 10

// incidentalIO returns the I/O of preallocation and compaction since the segments had the given sizes.
// Any write may fill a segment that earlier deletions have left half dead. So the result covers one
// removed segment per directory: reading it once, and copying half of it. Flushes are not covered.
func (w *world) incidentalIO(d *drills.Disk, before map[string]int64) (allowed deviceIO) {
	after := w.segmentSizes(d)
	grown := map[string]int64{}
	for path, size := range after {
		gained := max(0, size-before[path])
		zeros := w.preallocatedBytes(d, path, gained)
		allowed.writtenKiB += zeros >> 10
		grown[filepath.Dir(path)] += gained - zeros
	}

	removed := map[string]int64{}
	for path, size := range before {
		if _, kept := after[path]; !kept {
			w.record("# compaction removed %s, of %d KiB", path, size>>10)
			removed[filepath.Dir(path)] = max(removed[filepath.Dir(path)], size)
		}
	}

	for dir, size := range removed {
		allowed.reads += size / compactionRead
		allowed.writtenKiB += min(grown[dir], size/2) >> 10
	}
	return allowed
}

// measureIO runs an activity, and returns the highest count of each kind among the disks: in
// total, and without the incidental I/O.
func (w *world) measureIO(activity string, run func()) (total, adjusted deviceIO) {
	w.t.Helper()
	var before []deviceIO
	var sizes []map[string]int64
	for _, d := range w.disks {
		sizes = append(sizes, w.segmentSizes(d))
		before = append(before, w.deviceIO(d))
	}

	run()
	for i, d := range w.disks {
		counted := w.deviceIO(d).minus(before[i])
		total = total.max(counted)
		adjusted = adjusted.max(counted.minus(w.incidentalIO(d, sizes[i])))
	}

	versions, _ := w.live()
	w.record("# I/O of %s with %d versions: %+v", activity, versions, total)
	return total, adjusted
}

func (w *world) checkIO(activity string, limit deviceIO, run func()) {
	w.t.Helper()
	marker := filepath.Join(w.t.TempDir(), "began")
	require.NoError(w.t, os.WriteFile(marker, nil, 0o600))
	if _, got := w.measureIO(activity, run); got.max(limit) != limit {
		w.t.Errorf("I/O of %s: got %+v, want at most %+v", activity, got, limit)
		for _, d := range w.disks {
			w.t.Logf("the files written on %s, with their sizes in KiB:\n%s", d.Path,
				w.execute("find", d.Path, "-ignore_readdir_race", "-type", "f", "-newer", marker, "-printf", `%k %P\n`))
		}
	}
}

// finishDeletions passes the grace periods of blocks and tombstones, and the compactions after them.
func (w *world) finishDeletions() {
	for _, minutes := range []time.Duration{11, 61, 11, 11} {
		w.pass(minutes * time.Minute)
	}
}

// checkBackgroundCost measures a month without changes, and a day with a few. The clients have stopped.
func (w *world) checkBackgroundCost() {
	for range 2 { // versions expire, and then their delete markers
		w.passDays(monthDays)
	}
	w.finishDeletions()
	w.checkListing()

	w.checkIO("the monthly checks", monthLimit, func() { w.passDays(monthDays) })
	w.checkDailyCost()
}

func (w *world) checkDailyCost() {
	w.checkIO("a day's uploads", uploadLimit, w.uploadDaily)
	w.dropCaches()
	w.checkIO("a night", nightLimit, func() { w.passDays(1) })
}

func (w *world) uploadDaily() {
	for range dailyUploads {
		c := drawContent(w.rng, uploadSize, uploadSize)
		require.NoError(w.t, w.write(name{plainBucket, fmt.Sprint(archivePrefix, c.Seed)}, c))
	}
}

// checkSpace expects every disk to shrink to its bound within hours, without a restart.
func (w *world) checkSpace() {
	w.t.Helper()
	began := w.now()
	for i, d := range w.disks {
		for {
			used := w.diskSpace(d, "used")
			_, live := w.live()
			if used <= 2*live+slack {
				w.record("# %d MiB are live, and disk %d holds %d MiB", live>>20, i, used>>20)
				break
			}

			if w.now().Sub(began) > 4*time.Hour {
				w.t.Errorf("space on disk %d for %d MiB of live data: got %d MiB, want at most %d MiB\n%s",
					i, live>>20, used>>20, (2*live+slack)>>20, w.execute("du", "-am", "--threshold=2M", d.Path))
				return
			}
			w.pass(11 * time.Minute)
		}
	}
}

// checkIdle expects an hour without I/O before the next maintenance window, although health is monitored.
// Each skip advances a chain of jobs by only one link, so this takes longer than in real time.
func (w *world) checkIdle() {
	for w.now().Sub(w.lastNight) < 22*time.Hour {
		w.dropCaches()
		got, _ := w.measureIO("an idle hour", func() {
			w.pass(31 * time.Minute)
			require.Value(w.report())(w.t)
			w.pass(31 * time.Minute)
		})
		if got.reads == 0 && got.writtenKiB == 0 { // the measurement itself flushes
			return
		}
	}

	w.t.Errorf("expected an idle store to stop using its disks, got I/O in every hour. The last files written:\n%s",
		w.execute("sh", "-c", `find "$0" -type f -printf '%TT %P\n' | sort | tail`, w.disks[0].Path))
}

// Most of a segment is deleted in the evening, so that its compaction falls into a measurement.
func TestCostOfANightWithCompaction(t *testing.T) {
	w := newWorld(t, 0)
	w.install(singleServer, false)
	w.createBuckets()

	disk := w.disks[0]
	segmentBytes := w.diskSpace(disk, "size") / 64
	const size = 200_000
	var doomed []name
	for i := range segmentBytes / 2 / size {
		n := name{plainBucket, fmt.Sprint(archivePrefix, i)}
		require.NoError(t, w.write(n, drawContent(w.rng, size, size)))
		if i%4 > 0 {
			doomed = append(doomed, n)
		}
	}
	w.passDays(monthDays)
	w.finishDeletions()

	segments := w.segments(disk)
	if len(segments) != 1 {
		t.Fatalf("got the segments %v before the deletions, want one", segments)
	}
	for _, n := range doomed {
		w.deleteObject(n)
	}
	w.checkDailyCost()
	if slices.Contains(w.segments(disk), segments[0]) {
		t.Errorf("expected %s to be compacted", segments[0])
	}
}
