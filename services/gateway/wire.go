package gateway

import (
	"context"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/runtime/process"
)

// Wire returns the dependencies of a gateway, in any kind of process. The last two parameters lead
// to an admin service.
func Wire(r process.Runtime, c process.Clients, buckets adminapi.Buckets, management adminapi.Management) Deps {
	return Deps{
		Host: r.Host, Bus: r.Conn, Conn: r.Conn, Telemetry: r.Telemetry, Now: r.Now, Clock: r.Clock,
		Rows: c.Rows, While: c.Rows.While, Blocks: c.Blocks, Buckets: buckets, Management: management,
		View: r.Mirror.View, LayoutChanged: r.Mirror.Changed,
		Await: r.Mirror.WaitRevision,
		Fresh: func(ctx context.Context) error { return c.Rows.Outages().Explain(ctx, r.Mirror.Fresh) },
	}
}

// Describe connects a gateway that is ready to the identity that its process announces. It also
// starts the re-encryption in the group, because the identity reports its progress.
func (g *Gateway) Describe(group *lifecycle.Group, r process.Runtime, id *process.Identity) {
	id.Node.RequestsOnly = g.cfg.RequestsOnly
	id.Sealing = g.SealBacklog(group, id.Node.ID)
	id.Traffic = g.Traffic
	id.Await = func(ctx context.Context, rev catalog.Revision) error { return g.Await(ctx, r.Mirror, rev) }
}
