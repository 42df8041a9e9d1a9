package stories

import (
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// changeTimeout is how long a layout change may take after the last fault.
const changeTimeout = 90 * time.Second

func (c *cluster) layout() (l adminv2.ClusterLayout) {
	c.t.Helper()
	require.NoError(c.t, c.Admin("GetClusterLayout", nil, &l))
	return l
}

// progress returns a service's part of the running layout change, or the zero value.
func (c *cluster) progress(service string) adminv2.Service {
	c.t.Helper()
	if change := c.layout().Change; change != nil {
		for _, s := range change.Services {
			if s.Service == service {
				return s
			}
		}
	}
	return adminv2.Service{}
}

// stage sets parameters for the next layout change.
func (c *cluster) stage(p adminv2.LayoutParameters) error {
	return c.Admin("UpdateClusterLayout", adminv2.LayoutUpdate{Parameters: &p}, nil)
}

// apply begins a layout change with new parameters.
func (c *cluster) apply(p adminv2.LayoutParameters, roles ...adminv2.RoleChange) {
	c.t.Helper()
	require.NoError(c.t, c.stage(p))
	require.NoError(c.t, c.ChangeLayout(roles...))
}

// successor starts a node, and returns it with the changes that put it in the place of an old one.
func (c *cluster) successor(old *simcluster.Node) (*simcluster.Node, []adminv2.RoleChange) {
	c.t.Helper()
	n := c.Add(old.Service, old.Zone)
	c.AwaitListed(n)
	return n, []adminv2.RoleChange{old.Removal(), n.Role()}
}

func (c *cluster) awaitStable() {
	c.t.Helper()
	require.Eventually(c.t, "the layout change ends", func() error {
		change := c.layout().Change
		return require.That(change == nil, "got %+v", change)
	}, require.Within(changeTimeout), require.Every(500*time.Millisecond))
	c.Logf("the layout is stable")
}
