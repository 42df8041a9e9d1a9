package layouts

import (
	"errors"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestChangeUsesTheFreeSpaceOrIsRefused(t *testing.T) {
	const reserve, held = 1 << 30, 120 << 30
	o := newOps(t)
	four := require.Value(o.Place(&catalog.Layout{}, &catalog.StagedLayout{Changes: diskRoles(&catalog.Layout{}, 4), Copies: 2}))(t).Layout

	for _, c := range []struct {
		name string
		free []int64 // above the reserve, for each disk after the change
		fits bool
	}{
		{"a disk is added to full ones", []int64{0, 0, 0, 0, held}, true},
		{"its share needs a little of its reserve", []int64{0, 0, 0, 0, held/128*100 - reserve/10}, true},
		{"its share needs half of its reserve", []int64{0, 0, 0, 0, held/128*100 - reserve/2}, false},
		{"a disk is removed beside a full one", []int64{0, held, held}, true},
		{"a disk is removed from full ones", []int64{0, held / 4, held / 4}, false},
	} {
		u := usage{nodes: map[object.NodeID]ops.Node{}, held: map[object.NodeID]int64{}}
		for _, id := range four.Blocks.Nodes {
			u.held[id] = held
		}
		for i, free := range c.free {
			n := ops.Node{Up: true, TotalBytes: 1 << 40, AvailableBytes: reserve + free}
			n.Disk = &nodeapi.Disk{ReserveBytes: reserve}
			u.nodes[object.NodeID{'b', byte(i)}] = n
		}

		p, err := o.placeWithin(u, &four, &catalog.StagedLayout{Changes: diskRoles(&four, len(c.free))})
		if c.fits != (err == nil) || !c.fits && !errors.As(err, new(*NoSpaceError)) {
			t.Errorf("%s: got %v, want fits=%t", c.name, err, c.fits)
		}
		for _, m := range p.Moves {
			if c.fits && m.To == (object.NodeID{'b'}) {
				t.Errorf("%s: the full disk receives %d partitions, want none", c.name, m.Partitions)
			}
		}
	}
}

// With two copies on three disks, a survivor lacks exactly the partitions that have no replica left.
func TestRebuildNeedsRoomOnlyForSurvivingBlocks(t *testing.T) {
	const reserve = 1 << 30
	o := newOps(t)
	three := require.Value(o.Place(&catalog.Layout{}, &catalog.StagedLayout{Changes: diskRoles(&catalog.Layout{}, 3), Copies: 2}))(t).Layout
	one := require.Value(o.Place(&three, &catalog.StagedLayout{Changes: diskRoles(&three, 1), Copies: 1, MetaCopies: 1}))(t).Layout

	survivor, second, third := object.NodeID{'b', 0}, object.NodeID{'b', 1}, object.NodeID{'b', 2}
	full := ops.Node{Up: true, TotalBytes: 1 << 40, AvailableBytes: reserve}
	full.Disk = &nodeapi.Disk{ReserveBytes: reserve}
	u := usage{nodes: map[object.NodeID]ops.Node{survivor: full}, held: map[object.NodeID]int64{survivor: 120 << 30}}

	u.lost = []object.NodeID{second, third}
	require.NoError(t, u.checkFit(&three, &one))

	u.lost = []object.NodeID{second}
	if err := u.checkFit(&three, &one); !errors.As(err, new(*NoSpaceError)) {
		t.Errorf("with blocks to copy from the third disk: got %v, want a NoSpaceError", err)
	}
}
