package bodies

import (
	"sync/atomic"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
)

// RoomFor returns a StorageFull error unless n bytes fit above the reserve.
func (l *Log) RoomFor(n int) error {
	err := l.log.RoomFor(int64(n))
	if err == nil && l.borrowed.Load()+l.retagged.Load() != 0 {
		l.borrowed.Store(0)
		l.retagged.Store(0)
	}
	return err
}

// Borrow reports whether a row of n bytes from another replica may use the reserve. Until the disk has
// room again, such rows get a sixteenth of compaction's part: it needs the rest to copy a segment.
func (l *Log) Borrow(n int) bool { return l.charge(&l.borrowed, n) }

// AdmitRetag returns a StorageFull error unless a stored row of n bytes may get a new tag. Compaction frees
// the journal record again, so retags are unlimited while AppendUrgent has room. Below that they get an
// allowance like Borrow's, but a separate one, because a layout change retags every row.
func (l *Log) AdmitRetag(n int) error {
	if err := l.WritableUrgently(); err != nil && !l.charge(&l.retagged, n) {
		return err
	}
	return nil
}

// charge adds a row of n bytes to the used part of an allowance, and reports whether it fits.
func (l *Log) charge(used *atomic.Int64, n int) bool {
	const overhead = 256 // about the size of a journal record
	size := int64(n + overhead)
	if used.Add(size) <= l.log.Spare()/16 {
		return true
	}

	used.Add(-size)
	return false
}

// AppendBorrowed is Append for bodies that have each passed Borrow or another check for room.
func (l *Log) AppendBorrowed(all []Body) ([]segment.Location, error) {
	return l.appendWith(l.appendInReserve, all)
}

func (l *Log) appendInReserve(records []blockapi.Block) (places []segment.Location, err error) {
	for _, record := range records {
		at, err := l.log.AppendMoved(record)
		if err != nil {
			for _, unused := range places {
				l.log.Settle(unused)
			}
			return nil, err
		}
		places = append(places, at)
	}
	return places, nil
}
