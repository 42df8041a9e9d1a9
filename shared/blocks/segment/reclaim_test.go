package segment

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// disk simulates the segments on a disk, excluding the reserved space.
type disk struct {
	size, segmentBytes int64
	segments           []Waste // the last segment is active
	next               ID
	moved              int64
}

// fill returns a disk of the given size that is full of live data.
func fill(size int64) *disk {
	d := &disk{size: size, segmentBytes: max(fitSegmentBytes(1<<30, size), size/1000)}
	for d.free() > 0 {
		d.write(min(d.free(), d.segmentBytes))
	}
	return d
}

func (d *disk) free() int64 {
	free := d.size
	for _, s := range d.segments {
		free -= s.TakenBytes
	}
	return free
}

func (d *disk) dead() (n int64) {
	for _, s := range d.segments {
		n += s.TakenBytes - s.NeededBytes
	}
	return n
}

// write appends n bytes, which must fit into one segment.
func (d *disk) write(n int64) {
	for n > 0 {
		last := len(d.segments) - 1
		if last < 0 || d.segments[last].TakenBytes >= d.segmentBytes || !d.segments[last].Active {
			if last >= 0 {
				d.segments[last].Active = false
			}
			d.next++
			d.segments, last = append(d.segments, Waste{ID: d.next, Active: true}), last+1
		}
		s := &d.segments[last]
		part := min(n, d.segmentBytes-s.TakenBytes)
		s.TakenBytes, s.NeededBytes, n = s.TakenBytes+part, s.NeededBytes+part, n-part
	}
}

// compact compacts segments until no segment qualifies. The parameter `spare` is the space
// available for copies.
func (d *disk) compact(t *testing.T, spare int64) {
	for turns, most := 0, 10*len(d.segments); ; turns++ {
		free := d.free()
		w, found := Room{d.size, max(free, 0)}.Worst(d.segments, 0.5, d.segmentBytes, spare+free)
		if !found {
			return
		}
		if turns > most {
			t.Fatalf("no end: %d segments of %d bytes, %d dead", len(d.segments), d.segmentBytes, d.dead())
		}

		at := slices.IndexFunc(d.segments, func(s Waste) bool { return s.ID == w.ID })
		if w.Active {
			d.segments[at].Active = false
			continue
		}

		d.write(w.NeededBytes)
		d.segments = slices.Delete(d.segments, at, at+1)
		d.moved += w.NeededBytes
	}
}

// sizes are disk sizes from 2 GB to 20 TB.
var sizes = []int64{2e9, 8e9, 64e9, 500e9, 4e12, 20e12}

// On a full disk, deletions in any pattern free space, with bounded write amplification. A reserve
// of one segment is enough.
func TestDeletionsFreeSpaceOnAFullDisk(t *testing.T) {
	patterns := map[string]func(i int) float64{
		"2 % everywhere":      func(int) float64 { return 0.02 },
		"a third everywhere":  func(int) float64 { return 1. / 3 },
		"40 % at random":      func(int) float64 { return 0.3 + 0.2*rand.Float64() },
		"here and there":      func(i int) float64 { return []float64{0, 0, 0, 0.3}[i%4] },
		"nearly all":          func(int) float64 { return 0.95 },
		"the oldest tenth":    func(i int) float64 { return []float64{1, 0}[min(i/100, 1)] },
		"anything, at random": func(int) float64 { return rand.Float64() },
	}
	for name, dead := range patterns {
		for _, size := range sizes {
			t.Run(fmt.Sprintf("%s/%d GB", name, size/1e9), func(t *testing.T) {
				d := fill(size)
				for i := range d.segments {
					d.segments[i].NeededBytes -= int64(dead(i) * float64(d.segments[i].TakenBytes))
				}

				was := d.dead()
				d.compact(t, d.segmentBytes)
				regained := was - d.dead()
				if left := d.dead(); d.free() < min(size/scarceDivisor, scarceBytes) && left > size/100+d.segmentBytes/activeDivisor {
					t.Errorf("%d bytes free, %d dead of %d", d.free(), left, was)
				}
				if regained <= 0 || float64(d.moved) > float64(regained)/minDeadShare {
					t.Errorf("%d bytes moved for %d regained", d.moved, regained)
				}

				moved := d.moved
				d.compact(t, d.segmentBytes)
				if d.moved != moved {
					t.Errorf("%d more bytes are moved although nothing was deleted", d.moved-moved)
				}
			})
		}
	}
}

// A disk keeps accepting writes while its objects are overwritten indefinitely, with bounded write
// amplification.
func TestEndlessOverwritesDoNotFillTheDisk(t *testing.T) {
	for _, size := range sizes {
		d := fill(size)
		for i := range d.segments { // a fifth of the disk is free at first
			d.segments[i].NeededBytes = d.segments[i].TakenBytes * 4 / 5
		}

		d.compact(t, d.segmentBytes)
		var written int64
		for d.moved = 0; written < 2*size; {
			n := min(d.segmentBytes/4, size/1000)
			if d.free() < n {
				t.Fatalf("%d GB: full after %d bytes, %d dead", size/1e9, written, d.dead())
			}
			for left := n; left > 0; {
				s := &d.segments[rand.IntN(len(d.segments))]
				part := min(left, s.NeededBytes, n/8+1)
				s.NeededBytes, left = s.NeededBytes-part, left-part
			}
			d.write(n)
			written += n
			d.compact(t, d.segmentBytes)
		}

		if d.moved > 5*written {
			t.Errorf("%d GB: %d bytes moved for %d written", size/1e9, d.moved, written)
		}
		t.Logf("%d GB: %.1f bytes moved for each one written", size/1e9, float64(d.moved)/float64(written))
	}
}

// The compaction threshold never falls as free space grows.
func TestCompactionThresholdGrowsWithFreeSpace(t *testing.T) {
	for _, size := range sizes {
		last := 0.
		for i := range int64(201) {
			r := Room{size, size / 1000 * i}
			share := r.DeadShare(0.5)
			if share < last || share < minDeadShare || share > 0.5 {
				t.Fatalf("%+v: %v after %v", r, share, last)
			}
			last = share
		}
		if last != 0.5 || (Room{size, 0}).DeadShare(0.5) != minDeadShare {
			t.Errorf("%d: %v at last", size, last)
		}
	}
}

// An idle store never fills its active segment, and must free the space of deletions all the same.
func TestActiveSegmentIsCompactedOnAnEmptyDisk(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		taken, needed int64
		want          bool
	}{{300 * mib, 0, true}, {20 * mib, 10 * mib, true}, {300 * mib, 200 * mib, false}, {7 * mib, 0, false}} {
		active := []Waste{{ID: 1, TakenBytes: c.taken, NeededBytes: c.needed, Active: true}}
		if _, got := (Room{1e12, 9e11}).Worst(active, 0.5, 1024*mib, 9e11); got != c.want {
			t.Errorf("%d of %d MiB are live: got compaction = %t, want %t", c.needed/mib, c.taken/mib, got, c.want)
		}
	}
}

// An upload indexes its blocks every 64 MiB. Until then they seem dead, and must not close its segment.
func TestRunningUploadKeepsItsSegment(t *testing.T) {
	const mib = 1 << 20
	uploading := []Waste{{ID: 1, TakenBytes: 63 * mib, Active: true, Unsettled: true}}
	for _, free := range []int64{9e11, 1e10} {
		if _, found := (Room{1e12, free}).Worst(uploading, 0.5, 1024*mib, free); found {
			t.Errorf("with %d bytes free: the segment is compacted", free)
		}
	}
}
