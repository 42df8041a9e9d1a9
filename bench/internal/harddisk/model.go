// Package harddisk simulates a 7,200 rpm hard disk below a real ext4 file system. A FUSE process
// keeps the disk's image in memory and delays each request, and a loop device turns the image into
// a block device. So the page cache, read-ahead, I/O scheduler and journal are the kernel's own.
//
// The model has one head, a write cache and a read cache. It has no command queueing, no slower
// inner tracks and no shingled recording.
package harddisk

import (
	"slices"
	"time"
)

// BytesPerSecond is the disk's sequential speed.
const BytesPerSecond = 180_000_000

const (
	seek      = 10 * time.Millisecond // includes the rotational delay
	shortSeek = 4 * time.Millisecond  // between cached writes, which the disk sorts
	rotation  = time.Minute / 7200

	// The read cache holds the last runBytes of each of cachedRuns sequential runs.
	cachedRuns, runBytes = 8, 8 << 20
	// The write cache holds dirtyRegions regions. Writes within regionBytes share a region.
	dirtyRegions, regionBytes = 64, 1 << 20
)

type extent struct{ start, end int64 }

// model computes the service time of each request.
type model struct {
	head  int64
	runs  []extent // the read cache, oldest first
	dirty []int64  // the end of the latest write in each region
}

func transfer(bytes int64) time.Duration {
	return time.Duration(float64(bytes) / BytesPerSecond * float64(time.Second))
}

func (m *model) read(offset, size int64) time.Duration {
	end := offset + size
	for _, r := range m.runs { // only the rest of a partly cached range is read
		if max(r.start, r.end-runBytes) <= offset && offset < r.end {
			offset = r.end
		}
	}
	if offset >= end {
		return 0
	}

	from := m.head
	m.head = end
	// The head passes over a short gap faster than it seeks.
	if last := len(m.runs) - 1; last >= 0 && m.runs[last].end == from && from <= offset && transfer(offset-from) <= seek {
		m.runs[last].end = end
		return transfer(end - from)
	}
	m.runs = append(m.runs[max(0, len(m.runs)+1-cachedRuns):], extent{offset, end})
	return seek + transfer(end-offset)
}

func (m *model) write(offset, size int64) time.Duration {
	cost := transfer(size)
	if len(m.dirty) == dirtyRegions {
		cost += m.flush()
	}
	if i := slices.IndexFunc(m.dirty, func(end int64) bool { return max(offset-end, end-offset) <= regionBytes }); i >= 0 {
		m.dirty[i] = offset + size
	} else {
		m.dirty = append(m.dirty, offset+size)
	}
	return cost
}

func (m *model) flush() time.Duration {
	last := len(m.dirty) - 1
	if last < 0 {
		return 0
	}
	m.head, m.dirty = m.dirty[last], nil
	return rotation + time.Duration(last)*shortSeek
}
