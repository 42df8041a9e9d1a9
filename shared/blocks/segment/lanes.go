package segment

import (
	"slices"

	"hangar.example/hangar.git/shared/blocks/blockapi"
)

// Lane selects one of the files that a log appends to. Concurrent writers use different lanes, so
// that the records of each stay together on the disk. Append uses lane 0, and an Ordered log must use
// no other. A lane gets a file with its first record.
type Lane int

const (
	// WriterLanes is the number of lanes for new records, from 0. The AWS CLI sends ten parts at once.
	WriterLanes = 10
	// MovedLane is for compaction. Like AppendMoved, it may use half of the reserve.
	MovedLane Lane = WriterLanes
)

// AppendTo is Append in the given lane.
func (l *Log) AppendTo(lane Lane, b blockapi.Block) (Location, error) {
	if lane == MovedLane {
		return l.append(lane, b, l.opts.ReserveBytes/2)
	}
	return l.append(lane, b, l.opts.ReserveBytes)
}

// The units of writeback. File systems allocate space at writeback, so concurrent writers use long
// runs, or their files would interleave. Their first run is shorter, so that the disk starts early.
const soleRun, firstRun, longRun = 1 << 20, 4 << 20, 16 << 20

// writeBehind lets the disk write the complete runs of s before end, while more blocks arrive. The
// caller holds appending.
func (l *Log) writeBehind(s *file, end int64) {
	run := int64(soleRun)
	if slices.ContainsFunc(l.active[:], func(f *file) bool { return f != nil && f != s && f.unsettled.Load() > 0 }) {
		run = longRun
		if s.unsettled.Load() < firstRun>>20 {
			run = firstRun
		}
	}
	if f, ok := s.f.(cachedFile); ok && end-end%run > s.writeback {
		f.StartWriteback(s.writeback, end-end%run-s.writeback)
		s.writeback = end - end%run
	}
}

// closeSideLane makes s take no more records if it is the file of a lane other than 0. The caller
// holds appending.
func (l *Log) closeSideLane(s ID) {
	for lane, f := range l.active {
		if lane > 0 && f != nil && f.id == s {
			l.active[lane] = nil
		}
	}
}
