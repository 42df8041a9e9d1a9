package store

import (
	"cmp"
	"os"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestWalkVisitsEachBlockOnce(t *testing.T) {
	for name, spoil := range map[string]func(s *simulation, path string, at segment.Location){
		"intact":         nil,
		"corrupt header": func(s *simulation, path string, at segment.Location) { s.disk.flipBit(path, at.Offset-10) },
		"missing file":   func(s *simulation, path string, _ segment.Location) { s.takeAway(path); s.boot() },
		"truncated file": func(s *simulation, path string, at segment.Location) {
			require.NoError(s.t, os.Truncate(path, at.End()-at.RecordBytes()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t, 0)
			s.uploadInterleaved(6, 50)
			require.NoError(s.t, s.delete())
			if spoil != nil {
				path, at := s.locate(s.objects[0].blocks[5].Hash)
				spoil(s, path, at)
			}

			var order []segment.Location
			visited := make(map[object.Hash]bool)
			for c, more := (bookkeeping.Cursor{}), true; more; c = bookkeeping.DecodeCursor(c.Encode(nil)) {
				var err error
				more, err = s.Scanner.Walk(&c, 0, func(e segment.Entry) error {
					order, visited[e.Hash] = append(order, e.Location), true
					return nil
				})
				require.NoError(s.t, err)
			}

			all, err := s.Inventory.Blocks(object.Hash{}, 1000)
			if err != nil || len(all) < 250 || len(order) != len(all) || len(visited) != len(all) {
				t.Errorf("%d visits to %d of %d blocks: %v", len(order), len(visited), len(all), err)
			}
			if spoil == nil && !slices.IsSortedFunc(order, func(a, b segment.Location) int {
				return cmp.Or(cmp.Compare(a.Segment, b.Segment), cmp.Compare(a.Offset, b.Offset))
			}) {
				t.Error("the walk seeks backwards")
			}
		})
	}
}
