package segment

import "math"

// This file holds the policy that selects segments for compaction. The policy does no I/O, and must
// suit disks from a few gigabytes to many terabytes.
//
// A segment with a large share of dead bytes is cheap to compact, because few bytes are copied for
// each byte reclaimed. While free space is plentiful, only segments with a large dead share are
// compacted. As free space shrinks, the required dead share falls, down to minDeadShare on a nearly
// full disk. The minimum bounds write amplification: at most 1/minDeadShare bytes are written per
// byte reclaimed, and nothing is written if nothing was deleted.

const (
	// minDeadShare is the lowest share of dead bytes at which a segment is ever compacted.
	minDeadShare = 0.01
	// Free space is plentiful while at least 1/plentyDivisor of the disk is free. Free space is
	// scarce below 1/scarceDivisor of the disk or scarceBytes, whichever is less.
	plentyDivisor = 10
	scarceDivisor = 50
	scarceBytes   = 8 << 30
	// The active segment is closed for compaction once activeDeadBytes of it are dead, or
	// 1/activeDivisor of a full segment if that is less.
	activeDeadBytes = 8 << 20
	activeDivisor   = 8
	// A segment takes at most 1/segmentDivisor of its disk, so that a copy of the segment fits into
	// the reserved space during compaction. The size limit of a segment is never below
	// minFittedBytes.
	segmentDivisor = 64
	minFittedBytes = 16 << 20
)

// fitSegmentBytes returns the configured segment size, reduced if necessary for a small disk.
func fitSegmentBytes(configured, disk int64) int64 {
	return min(configured, max(disk/segmentDivisor, minFittedBytes))
}

// Room describes the disk space that is available to a segment log.
type Room struct {
	// SizeBytes is the log's total capacity, and FreeBytes is the part that is still free. Both
	// values exclude the reserved space.
	SizeBytes, FreeBytes int64
}

// Short reports whether less than a tenth of the capacity is free.
func (r Room) Short() bool { return r.FreeBytes < r.SizeBytes/plentyDivisor }

// DeadShare returns the share of dead bytes at which a segment is compacted. The argument is the
// threshold that applies while free space is plentiful. The result never decreases as free space
// grows.
func (r Room) DeadShare(plenty float64) float64 {
	scarce := min(r.SizeBytes/scarceDivisor, scarceBytes)
	switch {
	case !r.Short():
		return plenty
	case r.FreeBytes <= scarce:
		return min(minDeadShare, plenty)
	}
	// The square root makes the threshold rise quickly once space is no longer scarce. With linear
	// interpolation, a large disk would rewrite most of its data to gain space that is not needed
	// yet.
	part := float64(r.FreeBytes-scarce) / float64(r.SizeBytes/plentyDivisor-scarce)
	return min(max(plenty*math.Sqrt(part), minDeadShare), plenty)
}

// Waste describes a segment by its size on disk and the size of its live records.
type Waste struct {
	ID                      ID
	TakenBytes, NeededBytes int64
	// Active is true for the segment that records are being appended to.
	Active bool
	// Unsettled is true if the segment has records of running writes, which NeededBytes omits.
	Unsettled bool
}

// deadShare returns the fraction of the segment that is dead.
func (w Waste) deadShare() float64 {
	if w.TakenBytes <= 0 {
		return 1 // an empty file
	}
	return float64(w.TakenBytes-w.NeededBytes) / float64(w.TakenBytes)
}

// worthClosing reports whether enough of an active segment is dead to close it. The blocks of running
// uploads seem dead until they are indexed, so a segment with such blocks is closed only if space is short.
func (r Room) worthClosing(w Waste, segmentBytes int64) bool {
	dead := w.TakenBytes - w.NeededBytes
	if w.Unsettled {
		return r.Short() && dead >= segmentBytes/activeDivisor
	}
	return dead >= min(activeDeadBytes, segmentBytes/activeDivisor)
}

// Worst returns the segment to compact next. The choice is the segment with the largest share of
// dead bytes, if that share reaches DeadShare(plenty). A segment is skipped if its live bytes
// exceed the given spare space, because the segment could not be copied.
//
// The active segment has to be closed before compaction. To avoid closing segments constantly, it
// also needs a minimum of dead bytes.
func (r Room) Worst(all []Waste, plenty float64, segmentBytes, spare int64) (worst Waste, found bool) {
	most := r.DeadShare(plenty)
	for _, w := range all {
		if w.NeededBytes > spare || w.Active && !r.worthClosing(w, segmentBytes) {
			continue
		}
		if share := w.deadShare(); share > most || !found && share == most {
			worst, most, found = w, share, true
		}
	}
	return worst, found
}
