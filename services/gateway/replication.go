package gateway

import (
	"context"

	"hangar.example/hangar.git/services/gateway/internal/replicator"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
)

func (g *Gateway) newReplicator() *replicator.Replicator {
	return replicator.New(replicator.Options{
		Rows: g.deps.Rows, View: func() replicator.Directory { return g.deps.View() }, Log: g.deps.Telemetry.Logger,
		Cluster: func() catalog.Cluster { return g.deps.View().Cluster }, Worker: g.workers.replication, Jobs: g.workers.Set,
	})
}

func (g *Gateway) replicationStatus(ctx context.Context, scope metaapi.Scope, b *catalog.Bucket, r *catalog.Remote) (replication.Status, error) {
	return replication.Route{Rows: scope.Bind(g.deps.Rows), Bucket: b.ID, Target: r.ID}.Status(ctx, r.Round)
}
