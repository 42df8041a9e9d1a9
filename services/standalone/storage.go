package standalone

import (
	"context"
	"fmt"
	"path/filepath"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// storageNode holds the dependencies of a metadata or block node in this process.
type storageNode struct {
	g     *lifecycle.Group
	t     *telemetry.Instance
	conn  *rpc.Conn
	clock *process.ClockGuard
	inlet rpc.Inlet // at which other processes connect
	// These two are set in the process of a disk.
	disk      string
	serverPID int
}

// firstLayout sets the roles with which this machine founds or joins a cluster.
func (s *server) firstLayout(n conns, in *admin.BootstrapInput) error {
	if s.c.disks != nil {
		plan := s.c.disks.Plan(s.c.Zone)
		in.Roles = plan.Roles
		in.ReplicationFactor, in.MetaCopies = plan.Replicas()
		return nil
	}

	disk, err := process.Disk(s.c.Dir)
	if err != nil {
		return fmt.Errorf("%s: %w", s.c.Dir, err)
	}

	in.Roles = []catalog.Role{
		{Node: n.meta.Node(), Service: membership.Meta, Zone: s.c.Zone, CapacityBytes: disk.TotalBytes},
		{Node: n.blocks.Node(), Service: membership.Blocks, Zone: s.c.Zone, CapacityBytes: s.c.Blocks.Capacity(disk.TotalBytes)},
	}
	return nil
}

// storage starts the storage nodes of this machine.
func (s *server) storage(n conns, adm *admin.Service, rows metaapi.Rows) (err error) {
	s.storageStarted = make(chan struct{})
	s.member.Expose()
	var failing func() error
	if s.c.disks != nil {
		err = s.startDisks(adm)
	}
	if n.meta != nil && s.member.Runs(membership.Meta) {
		failing, err = s.startMeta(storageNode{g: s.g, t: s.t, conn: n.meta, clock: s.clock, inlet: s.member.Inlet("rows")}, s.c.Meta, s.member.Refill)
		s.failing = append(s.failing, failing)
	}
	if err == nil && n.blocks != nil && s.member.Runs(membership.Blocks) {
		failing, err = s.startBlocks(storageNode{g: s.g, t: s.t, conn: n.blocks, clock: s.clock, inlet: s.member.Inlet("blocks")}, s.c.Blocks, rows)
		s.failing = append(s.failing, failing)
	}

	if err == nil {
		close(s.storageStarted)
		s.member.MarkServing()
	}
	return err
}

// startMeta starts a metadata node, and passes the node's errors to refill.
func (s *server) startMeta(n storageNode, c meta.Config, refill func(context.Context, error) error) (failing func() error, err error) {
	m, err := meta.New(c, meta.Deps{
		Server: n.conn, Caller: n.conn, Control: s.mirror, Fresh: s.mirror.Fresh, Telemetry: n.t, Now: s.now, Clock: n.clock,
		Others: true, Stirred: s.mirror.Current, BlocksStarted: s.storageStarted,
	})
	if err != nil {
		return nil, refill(n.g.Context(), err)
	}
	id := identity("meta", s.c, n.conn, c.Dir)
	if id.Node.Replaces, err = datadir.Before(c.Dir); err != nil {
		return nil, err
	}
	id.Failing, id.Age = m.Failing, m.Age
	id.DescribeDisk = m.DescribeDisk
	id.Await = func(ctx context.Context, rev catalog.Revision) error { return m.Await(ctx, s.mirror, rev) }
	return m.Failing, s.serveNode(n, "metadata", id, func(ctx context.Context) error { return refill(ctx, m.Run(ctx)) }, m.Ready())
}

// startBlocks starts a block node.
func (s *server) startBlocks(n storageNode, c blocks.Config, rows metaapi.Rows) (failing func() error, err error) {
	b, err := blocks.New(c, blocks.Deps{
		Server: n.conn, Caller: n.conn, Control: s.mirror, Rows: rows, Verifier: versions.NewVerifier(rows, n.clock.Confirmed),
		Purger: versions.Store{Rows: rows, Now: n.clock.Now, Confirm: n.clock.Confirm}.Purger(),
		Census: versions.NewCensus(rows, func() []object.BucketID { return s.mirror.View().BucketIDs() }), Telemetry: n.t, Buffers: s.buffers,
		ServerDir: filepath.Dir(c.Dir), OpenFormerRows: meta.OpenFormerRows,
	})
	if err != nil {
		return nil, err
	}

	id := identity("blocks", s.c, n.conn, c.Dir)
	id.Failing, id.Disks = b.Failing, b.Disks
	err = s.serveNode(n, "blocks", id, b.Run, b.Ready())
	s.blockNode.Store(b)
	b.Resync()
	return b.Failing, err
}

// serveNode runs a storage node, and announces it once it is ready.
func (s *server) serveNode(n storageNode, name string, id process.Identity, run func(context.Context) error, ready <-chan struct{}) error {
	if err := n.conn.Open(n.g.Context(), n.inlet); err != nil {
		return err
	}
	if err := process.Serve(n.g, name, run, ready); err != nil {
		return err
	}
	id.Log, id.Clock, id.Node.DiskPath = n.t.Logger, n.clock, n.disk
	if n.t != s.t {
		id.Health = n.t.Health
		id.Node.PID = n.serverPID // the admin service groups the nodes of a server by it
	}
	return s.register(n.g, n.conn, id)
}
