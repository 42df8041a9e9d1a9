package antientropy

import (
	"context"
	"errors"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// twoRows is a replica that lists the rows "a" and "b".
type twoRows struct{ Remote }

func (twoRows) Inventory(context.Context, metaapi.InventoryRequest) (metaapi.InventoryReply, error) {
	return metaapi.InventoryReply{Done: true, Rows: []metaapi.InventoryRow{
		{Key: metaapi.RowKey{Table: metaapi.Objects, Key: "a"}}, {Key: metaapi.RowKey{Table: metaapi.Objects, Key: "b"}},
	}}, nil
}

func TestRestoreSucceedsOnlyWithEveryRow(t *testing.T) {
	nodes := []object.NodeID{object.NewNodeID(), object.NewNodeID()}
	for name, c := range map[string]struct {
		failing     string
		interrupted bool
		ok          bool
	}{
		"all rows arrive":                    {ok: true},
		"one row fails":                      {failing: "b"},
		"interrupted while the node is busy": {interrupted: true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()

			w := Worker{
				Self:    nodes[0],
				Ring:    func() *layout.Ring { return &layout.Ring{Epoch: 1, Nodes: nodes, Assign: [][]uint16{{0, 1}}} },
				Remote:  func(object.NodeID) Remote { return twoRows{} },
				Busy:    func() bool { return c.interrupted },
				Pending: func(uint64, layout.Partition) bool { return false },
				Refill: func(_ context.Context, key metaapi.RowKey, _ *Sources) error {
					if key.Key == c.failing {
						return errors.New("timeout")
					}
					return nil
				},
			}

			if c.interrupted {
				cancel()
			}
			if err := w.Restore(ctx, nil, nil, false); (err == nil) != c.ok {
				t.Errorf("Restore returned %v", err)
			}
		})
	}
}

func TestSourcesMustOverlapEveryMajorityUnlessLossIsAccepted(t *testing.T) {
	nodes := []object.NodeID{{'a'}, {'b'}, {'c'}, {'d'}}
	down := fault.New(fault.Unavailable, "no responders")
	corrupt := fault.New(fault.Corrupt, "bad checksum")
	withoutB := [][]uint16{{0, 3, 2}}
	const restores, waits, asks = "restores", "waits", "asks"

	for name, c := range map[string]struct {
		next               [][]uint16
		b, c               error
		want, wantAccepted string
	}{
		"both answer":                   {nil, nil, nil, restores, restores},
		"both answer during a change":   {withoutB, nil, nil, restores, restores},
		"b is offline":                  {nil, down, nil, waits, waits},
		"b is offline and replaced":     {withoutB, down, nil, asks, restores},
		"b is replaced, c is offline":   {withoutB, down, down, waits, waits},
		"b has lost the same key range": {nil, corrupt, nil, asks, restores},
	} {
		for accepted, want := range map[bool]string{false: c.want, true: c.wantAccepted} {
			s := Sources{
				Ring: &layout.Ring{Nodes: nodes, Assign: [][]uint16{{0, 1, 2}}, Next: c.next}, Self: nodes[0],
				AcceptLoss: accepted, listed: map[object.NodeID]error{nodes[1]: c.b, nodes[2]: c.c},
			}

			got := restores
			if err := s.Check(0, s.listed); errors.Is(err, ErrUnrestorable) {
				got = asks
			} else if err != nil {
				got = waits
			}
			if got != want {
				t.Errorf("%s, loss accepted %t: got %q, want %q", name, accepted, got, want)
			}
		}
	}
}
