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

// offlineAdvice returns the advice for an offline disk. The caller holds mu.
func (s *Set) offlineAdvice() string {
	switch m := s.marginWithout(func(d *disk) bool { return !d.online() }); {
	case !m.HasAllWrites():
		return "Requests fail, and offline disks may hold the only copy of some data. Reconnect or replace them if you can, and run: hangar recover"
	case !m.HasQuorum():
		return "Requests fail until this disk is back. To continue without it, run: hangar recover"
	default:
		return "If it is lost, mount a new disk there and run: hangar recover"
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
