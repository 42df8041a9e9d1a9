package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// operator changes the layout through the Admin API, and tries again until it is as wanted.
type operator struct {
	c *simcluster.Cluster

	mu      sync.Mutex // guards the rest
	leaving []string   // node ids
	joining []*simcluster.Node
	pending bool
}

// replace asks for a layout without the present ids of some nodes, and with other nodes.
func (o *operator) replace(leaving, joining []*simcluster.Node) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, n := range leaving {
		o.leaving = append(o.leaving, n.ID().Long())
	}
	o.joining = append(o.joining, joining...)
	o.pending = true
}

func (o *operator) run(ctx context.Context) {
	for patience.Sleep(ctx, time.Second) == nil {
		o.mu.Lock()
		pending := o.pending
		o.mu.Unlock()
		if pending {
			_ = o.step() // it may fail during faults, and checkConvergence repeats it
		}
	}
}

// step applies the missing changes. It returns nil once the layout is as wanted and stable.
func (o *operator) step() error {
	var layout adminv2.ClusterLayout
	if err := o.c.Admin("GetClusterLayout", nil, &layout); err != nil {
		return err
	}
	if layout.Change != nil {
		return fmt.Errorf("the layout is changing: %+v", *layout.Change)
	}

	changes, err := o.missing(layout)
	if len(changes) == 0 {
		return err
	}
	return errors.Join(errors.New("the layout had to be changed"), o.c.ChangeLayout(changes...))
}

func (o *operator) missing(layout adminv2.ClusterLayout) (changes []adminv2.RoleChange, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, n := range o.joining {
		if !n.Serving() {
			return nil, fmt.Errorf("%s does not serve: %w", n, n.Err())
		}
		if !hasRole(layout, n.ID().Long()) {
			changes = append(changes, n.Role())
		}
	}
	for _, id := range o.leaving {
		if hasRole(layout, id) {
			changes = append(changes, adminv2.RoleChange{ID: id, Remove: new(true)})
		}
	}
	o.pending = len(changes) > 0
	return changes, nil
}

func hasRole(layout adminv2.ClusterLayout, id string) bool {
	return slices.ContainsFunc(layout.Roles, func(r adminv2.LayoutRole) bool { return r.ID == id })
}

// unblock follows the guide for a change that waits for a lost node: it skips the dead nodes, and
// aborts the change if that is refused.
func (o *operator) unblock() error {
	var layout adminv2.ClusterLayout
	if err := o.c.Admin("GetClusterLayout", nil, &layout); err != nil || layout.Change == nil {
		return err
	}

	at := adminv2.AtVersion{Version: &layout.Version}
	err := o.c.Admin("ClusterLayoutSkipDeadNodes", at, nil)
	o.c.Logf("skipping dead nodes: error %v", err)
	if err == nil {
		return nil
	}
	return o.c.Admin("AbortClusterLayoutChange", at, nil)
}

// repair starts a repair on all nodes that know it.
func (o *operator) repair(repairType any) error {
	var result adminv2.PerNode[any]
	if err := o.c.Admin("LaunchRepairOperation?node=*", map[string]any{"repairType": repairType}, &result); err != nil {
		return err
	}
	return require.That(len(result.Success) > 0, "no node has started the repair: %v", result.Error)
}
