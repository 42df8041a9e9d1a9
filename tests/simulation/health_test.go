package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

const (
	// detectionTime is how long health may lag behind. A hung disk takes longest: it is probed every
	// ten seconds, and counts as stalled after ten more.
	detectionTime = 25 * time.Second
	probeTimeout  = time.Minute
	probes        = 4
)

// checkHealth compares health with requests, while only the lasting faults of storage nodes are left.
func (g *game) checkHealth() {
	if !slices.ContainsFunc(g.events, func(e event) bool { return e.lasting }) {
		return
	}

	var traffic sync.WaitGroup
	traffic.Go(func() { g.probe() }) // a node notices a broken disk only when it writes
	time.Sleep(detectionTime)
	g.compareHealth()
	traffic.Wait()
}

// compareHealth judges only if health is the same before and after the requests.
func (g *game) compareHealth() {
	var layout adminv2.ClusterLayout
	require.NoError(g.t, g.c.Admin("GetClusterLayout", nil, &layout))
	before := g.c.Health()
	failures := g.probe()
	h := g.c.Health()
	g.c.Logf("health is %s, with a quorum in %d of %d partitions, and %d of %d probes fail", h.Status, h.PartitionsQuorum, h.Partitions, len(failures), probes)

	down := func(n *simcluster.Node) bool { return !n.Serving() && hasRole(layout, n.ID().Long()) }
	switch {
	case h.Status != before.Status || h.PartitionsQuorum != before.PartitionsQuorum || unreadableMetadata(h) != unreadableMetadata(before):
	case unreadableMetadata(h) && !slices.ContainsFunc(g.c.Meta, func(n *simcluster.Node) bool { return g.hits(n.Name, corrupt) }):
		g.violation("health", "it reports corrupt metadata, but there is none: %v", h.Reasons)
	case h.Status != "unavailable" && !unreadableMetadata(h) && len(failures) > 0:
		g.violation("health", "it is %s (%v), but requests fail: %v", h.Status, h.Reasons, errors.Join(failures...))
	case h.PartitionsQuorum == 0 && len(failures) == 0 && g.cluster.Storage == g.cluster.Copies && !g.has(changeLayout):
		// With more nodes, the row and the block of a probe may be in partitions that each lack only the other quorum.
		g.violation("health", "no partition has a quorum (%v), but requests succeed", h.Reasons)
	case h.Status == "healthy" && slices.ContainsFunc(g.c.Nodes(), down):
		g.violation("health", "it is healthy, but a node of the layout is down")
	}
}

func unreadableMetadata(h adminv2.ClusterHealth) bool {
	return slices.ContainsFunc(h.Problems, func(p adminv2.Problem) bool { return p.Name == "unreadable-metadata" })
}

// probe writes and reads new objects with a block, through all gateways.
func (g *game) probe() (failures []error) {
	ctx, cancel := context.WithTimeout(g.t.Context(), probeTimeout)
	defer cancel()

	var all sync.WaitGroup
	results := make([]error, probes)
	for i := range results {
		all.Go(func() {
			client := bucketmodel.Client{S3: g.c.S3(i % len(g.c.Gateways)), Bucket: harness.Bucket}
			content := bucketmodel.Seeded{Seed: uint64(time.Now().UnixNano()) + uint64(i), Size: 40_000}
			key := fmt.Sprint("probe/", content.Seed)
			began := time.Now()
			_, results[i] = client.Put(ctx, key, content)
			if results[i] == nil {
				_, results[i] = client.Read(ctx, key, nil, content)
			}
			g.availability.judge(g.c.Gateways[i%len(g.c.Gateways)], began, "a probe", results[i])
		})
	}
	all.Wait()
	return slices.DeleteFunc(results, func(err error) bool { return err == nil })
}
