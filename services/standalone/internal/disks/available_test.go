package disks

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestAdviceWithTheFirstDiskOffline(t *testing.T) {
	var s Set
	var nodes []object.NodeID
	for i := range byte(3) {
		node := object.NodeID{i + 1}
		nodes = append(nodes, node)
		s.m.Disks = append(s.m.Disks, &disk{Disk: Disk{Meta: node, Blocks: node}, serving: i > 0})
	}

	s.m.Disks[0].failure = errHung

	all, mirror := [][]uint16{{0, 1, 2}}, [][]uint16{{0, 1}}
	for name, c := range map[string]struct {
		assign, next [][]uint16
		available    bool
		advice       string
	}{
		"three replicas":                 {all, nil, true, "mount a new disk"},
		"a mirror":                       {mirror, nil, false, "continue without it"},
		"one copy":                       {[][]uint16{{0}}, nil, false, "only copy"},
		"a conversion from that disk":    {[][]uint16{{0}}, all, false, "only copy"},
		"a conversion from another disk": {[][]uint16{{1}}, all, true, "mount a new disk"},
		"a conversion to a mirror":       {[][]uint16{{1}}, mirror, false, "continue without it"},
	} {
		ring := layout.Ring{Epoch: 1, Nodes: nodes, Assign: c.assign, Next: c.next}
		s.runtime.Layout = func() *catalog.Layout { return &catalog.Layout{Meta: ring, Blocks: ring} }
		if got := s.Available(); got != c.available {
			t.Errorf("%s: available: got %v, want %v", name, got, c.available)
		}
		if got := s.Warnings(); len(got) != 1 || !strings.Contains(got[0], c.advice) {
			t.Errorf("%s: got %q, want one warning with %q", name, got, c.advice)
		}
	}
}

func TestAdviceWithADiskOfflineDuringARebuild(t *testing.T) {
	nodes := []object.NodeID{{1}, {2}, {3}, {4}}
	var s Set
	s.m.Retired = nodes[:1]
	for _, node := range nodes[1:] {
		s.m.Disks = append(s.m.Disks, &disk{Disk: Disk{Meta: node, Blocks: node}, serving: true})
	}
	ring := layout.Ring{Epoch: 1, Nodes: nodes, Assign: [][]uint16{{0, 1, 2}}, Next: [][]uint16{{3, 1, 2}}}
	s.runtime.Layout = func() *catalog.Layout { return &catalog.Layout{Meta: ring, Blocks: ring} }
	if !s.Available() {
		t.Error("with two of three replicas: got unavailable, want available")
	}

	s.m.Disks[0].serving = false
	s.m.Disks[0].failure = errHung
	if s.Available() {
		t.Error("with one of three replicas: got available, want unavailable")
	}
	if got := s.Warnings(); len(got) != 1 || !strings.Contains(got[0], "only copy") {
		t.Errorf("got %q, want one warning about the only copy", got)
	}
}
