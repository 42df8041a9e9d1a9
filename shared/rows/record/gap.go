package record

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// Gap stands for permanently deleted versions of an object. Without it, an object whose older
// version has expired would look like a new object. All times are Unix microseconds.
type Gap struct {
	// Oldest is the lowest HistoryMicros of the versions, and Newest the highest WrittenMicros.
	Oldest, Newest uint64
	// Deleted is the time of the last deletion.
	Deleted uint64
}

// Union returns the smallest gap that includes g and other.
func (g Gap) Union(other Gap) Gap {
	return Gap{min(g.Oldest, other.Oldest), max(g.Newest, other.Newest), max(g.Deleted, other.Deleted)}
}

// Hides reports whether a version of the gap may have been the latest at the given time, instead of
// the version found, which may be nil.
func (g Gap) Hides(micros uint64, found *ObjectHead) bool {
	return g.Oldest <= micros && micros < g.Deleted && (found == nil || g.Newest > found.WrittenMicros())
}

// maxGaps bounds History.Gaps, and is part of the stored format.
const maxGaps = 4

// AddGap records a gap. Beyond maxGaps it merges the two oldest, which can only widen them. The
// result differs from both, so that its value identifies the merge.
func (h *History) AddGap(g Gap) {
	h.Gaps = append(h.Gaps, g)
	slices.SortFunc(h.Gaps, func(a, b Gap) int { return cmp.Compare(a.Oldest, b.Oldest) })
	if len(h.Gaps) > maxGaps {
		a, b := h.Gaps[0], h.Gaps[1]
		merged := a.Union(b)
		if merged == a || merged == b {
			merged.Deleted++
		}
		h.Gaps = slices.Replace(h.Gaps, 0, 2, merged)
	}
}

// WrittenMicros returns when the version was written, in Unix microseconds. It prefers Serial,
// because a client can choose the modification time of an upload.
func (h *ObjectHead) WrittenMicros() uint64 {
	return cmp.Or(h.Serial, uint64(max(h.Modified.UnixMicro(), 1)))
}

func appendGaps(b []byte, all []Gap) []byte {
	for _, g := range all {
		for _, n := range [...]uint64{g.Oldest, g.Newest, g.Deleted} {
			b = binary.AppendUvarint(b, n)
		}
	}
	return b
}

func (d *decoder) gaps() (all []Gap) {
	for len(d.rest) > 0 && len(all) < maxGaps {
		all = append(all, Gap{d.uint(1<<64 - 1), d.uint(1<<64 - 1), d.uint(1<<64 - 1)})
	}
	return all
}
