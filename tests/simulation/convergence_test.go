package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

const (
	convergenceTimeout = 5 * time.Minute
	convergencePoll    = 5 * time.Second
	// operatorPatience is how long the operator watches a layout change after a node was lost.
	operatorPatience = 30 * time.Second

	blockRepairInterval = 30 * time.Second
)

// converges ends the story unless a check passes in time.
func (g *game) converges(expected string, check func() error) {
	if err := require.Poll(g.t.Context(), check, require.Within(convergenceTimeout), require.Every(convergencePoll)); err != nil {
		g.violation("convergence", "expected that %s: %v", expected, err)
		g.t.FailNow()
	}
	g.c.Logf("%s", expected)
}

// checkConvergence expects the cluster to repair itself. The operator only replaces lost nodes, and
// starts the monthly verifications early if there was bit rot.
func (g *game) checkConvergence() {
	g.converges("all nodes serve", func() error {
		for _, n := range g.c.Nodes() {
			if !n.Serving() {
				return fmt.Errorf("%s does not: %w", n, n.Err())
			}
		}
		return nil
	})

	waiting := time.Now()
	g.converges("the layout is stable and the cluster healthy", func() error {
		if time.Since(waiting) > operatorPatience && (g.has(wipe) || g.has(rollBack) || g.has(corrupt)) {
			waiting = time.Now()
			if err := g.operator.unblock(); err != nil {
				return err
			}
		}
		g.restartAfterFullDisk()
		if err := g.operator.step(); err != nil {
			return err
		}
		h := g.c.Health()
		return require.That(h.Status == "healthy" && !h.Changing, "it is %s: %+v", h.Status, h.Problems)
	})

	if g.has(corrupt) {
		require.NoError(g.t, g.operator.repair(map[string]string{"scrub": "start"}))
		require.NoError(g.t, g.operator.repair("tables"))
	}

	time.Sleep(blockRepairInterval / 2) // block nodes remember unfinished uploads as dead for that long
	g.awaitComparisons()
	g.availability.converged()
	g.compareHealth()
}

// finishEncryption expects the secrets and all objects to get encrypted. Failed uploads in plaintext would
// prevent that.
func (g *game) finishEncryption() {
	g.abortUploads(g.objects.model.Name)
	g.encryption.Throttle(0)
	g.converges("the existing data is encrypted", g.encryption.CheckFinished)
}

// restartAfterFullDisk restarts a metadata node if health says that it needs that. It does if its
// disk has filled up during a commit, between the journal and the rows. See docs/reference/disks.md.
func (g *game) restartAfterFullDisk() {
	for _, n := range g.c.Meta {
		if !g.hits(n.Name, fillDisk) {
			continue
		}
		for _, p := range g.c.Health().Problems {
			if strings.Contains(p.Message, n.ID().String()) && strings.Contains(p.Message, "refused until a restart") {
				n.Stop()
				n.Start()
			}
		}
	}
}

// members returns those of the nodes that have a role.
func (g *game) members(nodes []*simcluster.Node) []*simcluster.Node {
	var layout adminv2.ClusterLayout
	require.NoError(g.t, g.c.Admin("GetClusterLayout", nil, &layout))
	return slices.DeleteFunc(slices.Clone(nodes), func(n *simcluster.Node) bool { return !hasRole(layout, n.ID().Long()) })
}

// awaitComparisons waits until each node has compared its data again, and has nothing left to fetch.
func (g *game) awaitComparisons() {
	began := time.Now()
	waiting := g.members(slices.Concat(g.c.Meta, g.c.Blocks))
	before := map[*simcluster.Node]adminv2.NodeStatistics{}
	for _, n := range waiting {
		before[n] = g.statistics(n)
	}

	g.converges("the replicas agree", func() error {
		for ; len(waiting) > 0; waiting = waiting[1:] {
			n := waiting[0]
			s := g.statistics(n)
			if rows := s.Rows; rows != nil && (rows.Comparing.LastSuccess < began.Unix() || rows.Comparing.Differing > 0) {
				return fmt.Errorf("%s: %+v", n, rows.Comparing)
			}
			if blocks := s.Blocks; blocks != nil && (blocks.Comparing.Rounds == before[n].Blocks.Comparing.Rounds || blocks.Wanted > g.corruptGarbage(n)) {
				return fmt.Errorf("%s: %+v", n, *blocks)
			}
		}
		return nil
	})
}

// corruptGarbage counts the blocks that a node cannot repair after bit rot, and that only deleted
// versions refer to. They stay in its resync queue until they are collected.
func (g *game) corruptGarbage(n *simcluster.Node) (count int64) {
	if !g.hits(n.Name, corrupt) {
		return 0
	}

	live := func(v adminv2.BlockVersion) bool { return !v.VersionDeleted }
	for _, failure := range require.Value(askNode[[]adminv2.BlockError](g.c, n, "ListBlockErrors", nil))(g.t) {
		info, err := askNode[adminv2.BlockInfo](g.c, n, "GetBlockInfo", adminv2.WhichBlock{BlockHash: &failure.BlockHash})
		if err == nil && !slices.ContainsFunc(info.Versions, live) {
			g.c.Logf("%s cannot repair a block of deleted versions: %s", n, failure.Message)
			count++
		}
	}
	return count
}

func (g *game) statistics(n *simcluster.Node) adminv2.NodeStatistics {
	return require.Value(askNode[adminv2.NodeStatistics](g.c, n, "GetNodeStatistics", nil))(g.t)
}

// askNode calls an operation of the Admin API for one node.
func askNode[T any](c *simcluster.Cluster, n *simcluster.Node, operation string, in any) (answer T, err error) {
	var all adminv2.PerNode[T]
	id := n.ID().Long()
	if err := c.Admin(operation+"?node="+id, in, &all); err != nil {
		return answer, err
	}

	answer, answered := all.Success[id]
	return answer, require.That(answered, "%s of %s: %v", operation, n, all.Error)
}

// checkReplication does not rely on the nodes' own reports. It reads all objects from as few nodes
// as a complete replication allows: one replica of the blocks, and a bare majority of the rows.
// The nodes that have lost data are among them.
func (g *game) checkReplication() {
	random := g.random(2)
	some := func(nodes []*simcluster.Node, count int) []*simcluster.Node {
		nodes = slices.DeleteFunc(nodes, func(n *simcluster.Node) bool { return g.hits(n.Name, wipe, rollBack, corrupt) })
		random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		return nodes[:count]
	}
	copies := g.cluster.Copies
	g.c.Kill(slices.Concat(some(g.members(g.c.Blocks), copies-1), some(g.members(g.c.Meta), copies/2))...)

	if err := g.objects.model.CheckObjects(g.t.Context(), g.objects.gateways[1]); err != nil {
		g.violation("convergence", "the remaining replicas are incomplete: %v", err)
	}
}

// checkLog finds the panics that a server has caught.
func (g *game) checkLog() {
	log := require.Value(os.ReadFile(filepath.Join(g.c.Evidence, "cluster.log")))(g.t)
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, "panic") {
			g.violation("an invariant", "%s", line)
		}
	}
}
