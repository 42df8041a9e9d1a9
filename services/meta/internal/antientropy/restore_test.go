package antientropy

import (
	"context"
	"errors"
	"testing"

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
				Self:   nodes[0],
				Ring:   func() *layout.Ring { return &layout.Ring{Epoch: 1, Nodes: nodes, Assign: [][]uint16{{0, 1}}} },
				Remote: func(object.NodeID) Remote { return twoRows{} },
				Busy:   func() bool { return c.interrupted },
				Refill: func(_ context.Context, key metaapi.RowKey) error {
					if key.Key == c.failing {
						return errors.New("timeout")
					}
					return nil
				},
			}

			if c.interrupted {
				cancel()
			}
			if err := w.Restore(ctx, nil, nil); (err == nil) != c.ok {
				t.Errorf("Restore returned %v", err)
			}
		})
	}
}
