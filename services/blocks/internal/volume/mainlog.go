package volume

import "hangar.example/hangar.git/shared/blocks/segment"

// MainLog returns the log of the main directory, which also holds the index, if the segment belongs
// to it. Otherwise it returns nil.
func (s *Set) MainLog(id segment.ID) *segment.Log {
	if v := s.of(id); v != nil && v.Slot == 0 {
		return v.log
	}
	return nil
}
