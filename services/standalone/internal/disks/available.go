package disks

import (
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// Available reports whether enough disks serve for all requests.
func (s *Set) Available() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.marginWithout(func(d *disk) bool { return !d.serving }).HasQuorum()
}

// offlineAdvice returns the advice for an offline disk, to be followed by its path. The caller
// holds mu.
func (s *Set) offlineAdvice() string {
	switch m := s.marginWithout(func(d *disk) bool { return !d.online() }); {
	case !m.HasAllWrites():
		return "Requests fail, and offline disks may hold the only copy of some data. If this disk is lost, mount a new one there, and see --give-up in docs/guide/recovery.md before you run: hangar disk replace "
	case !m.HasQuorum():
		if s.m.count(func(d *disk) bool { return d.online() && !d.Leaving }) == 0 { // the last disk cannot be removed
			return "Requests fail until this disk is back. If it is lost, mount a new disk there and run: hangar disk replace "
		}
		return "Requests fail until this disk is back. To continue without it, run: hangar disk remove --yes "
	default:
		return "If it is lost, mount a new disk there and run: hangar disk replace "
	}
}

// marginWithout returns the margin of the store without the missing disks. The layout decides, not the
// planned number of copies: during a conversion, one disk still holds the only copy. Until there is a
// layout, no guarantee has ended. The caller holds mu.
func (s *Set) marginWithout(missing func(*disk) bool) layout.Margin {
	if s.runtime.Layout == nil { // before Start
		return layout.Margin{}
	}
	l := s.runtime.Layout()
	if l == nil {
		return layout.Margin{}
	}

	down := map[object.NodeID]bool{}
	for _, node := range s.m.Retired { // in the layout until their replacement is filled
		down[node] = true
	}
	for _, d := range s.m.Disks {
		for _, node := range d.nodes() {
			down[node] = missing(d)
		}
	}
	return layout.MarginOf(func(n object.NodeID) bool { return !down[n] }, &l.Meta, &l.Blocks)
}

// OfflineNodes returns the storage nodes of the offline disks.
func (s *Set) OfflineNodes() (nodes []object.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.m.Disks {
		if !d.online() {
			nodes = append(nodes, d.nodes()...)
		}
	}
	return nodes
}
