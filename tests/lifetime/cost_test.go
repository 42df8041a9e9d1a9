package lifetime

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/drills"
)

// A disk may hold twice the live data, because files are compacted when half of them is dead, plus
// this slack.
const (
	busySlack  = 128 << 20
	emptySlack = 48 << 20
)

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

// checkIO runs an activity, and compares each disk's I/O with a limit.
func (w *world) checkIO(activity string, limit deviceIO, run func()) {
	w.t.Helper()
	var before []deviceIO
	for _, d := range w.disks {
		before = append(before, w.deviceIO(d))
	}

	run()
	versions, _ := w.live()
	for i, d := range w.disks {
		after := w.deviceIO(d)
		got := deviceIO{after.reads - before[i].reads, after.writtenKiB - before[i].writtenKiB, after.flushes - before[i].flushes}
		w.record("# %s with %d versions, disk %d: %+v", activity, versions, i, got)
		if got.reads > limit.reads || got.writtenKiB > limit.writtenKiB || got.flushes > limit.flushes {
			w.t.Errorf("I/O of %s on disk %d: got %+v, want at most %+v", activity, i, got, limit)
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
	w.checkIO("a day's uploads", uploadLimit, w.uploadDaily)
	for range 2 { // versions expire, and then their delete markers
		w.passDays(monthDays)
		w.finishDeletions()
	}
	w.checkListing()

	w.checkIO("the monthly checks", monthLimit, func() { w.passDays(monthDays) })
	w.uploadDaily()
	w.dropCaches()
	w.checkIO("a night", nightLimit, func() { w.passDays(1) })
}

func (w *world) uploadDaily() {
	for range dailyUploads {
		c := drawContent(w.rng, uploadSize, uploadSize)
		require.NoError(w.t, w.write(name{plainBucket, fmt.Sprint(archivePrefix, c.seed)}, c))
	}
}

// checkSpace gives the store an hour and a half to shrink to its bound.
func (w *world) checkSpace(slack int64) {
	w.t.Helper()
	for i, d := range w.disks {
		_, live := w.live()
		limit := 2*live + slack
		used := w.diskSpace(d, "used")
		if used > limit {
			w.finishDeletions()
			used = w.diskSpace(d, "used")
		}

		w.record("# %d MiB are live, and disk %d holds %d MiB", live>>20, i, used>>20)
		if used > limit {
			w.t.Errorf("space on disk %d for %d MiB of live data: got %d MiB, want at most %d MiB\n%s",
				i, live>>20, used>>20, limit>>20, w.execute("du", "-am", "--threshold=2M", d.Path))
		}
	}
}

// checkIdle expects no I/O outside the maintenance window, even while health is monitored.
func (w *world) checkIdle() {
	w.finishDeletions()
	w.followAdvice()
	w.finishDeletions()
	w.dropCaches()

	// The measurement itself flushes the device.
	w.checkIO("an idle store", deviceIO{flushes: 2}, func() {
		w.finishDeletions()
		require.Value(w.report())(w.t)
	})
}
