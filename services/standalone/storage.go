package standalone

import (
	"context"
	"fmt"
	"path/filepath"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// storageNode holds the dependencies of a metadata or block node in this process.
type storageNode struct {
	process.Runtime
	g     *lifecycle.Group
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
		failing, err = s.startMeta(storageNode{Runtime: s.runtime(n.meta), g: s.g, inlet: s.member.Inlet("rows")}, s.c.Meta, s.member.Refill)
		s.failing = append(s.failing, failing)
	}
	if err == nil && n.blocks != nil && s.member.Runs(membership.Blocks) {
		failing, err = s.startBlocks(storageNode{Runtime: s.runtime(n.blocks), g: s.g, inlet: s.member.Inlet("blocks")}, s.c.Blocks, rows)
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
	deps := meta.Wire(n.Runtime)
	deps.Stirred = s.mirror.Current
	deps.BlocksStarted = s.storageStarted
	m, err := meta.New(c, deps)
	if err != nil {
		return nil, refill(n.g.Context(), err)
	}
	id := identity("meta", s.c, n.Conn, c.Dir)
	if id.Node.Replaces, err = datadir.Before(c.Dir); err != nil {
		return nil, err
	}
	m.Describe(n.Runtime, &id)
	return m.Failing, s.serveNode(n, "metadata", id, func(ctx context.Context) error { return refill(ctx, m.Run(ctx)) }, m.Ready())
}

// startBlocks starts a block node.
func (s *server) startBlocks(n storageNode, c blocks.Config, rows metaapi.Rows) (failing func() error, err error) {
	deps := blocks.Wire(n.Runtime, rows)
	deps.ServerDir = filepath.Dir(c.Dir)
	deps.OpenFormerRows = meta.OpenFormerRows
	b, err := blocks.New(c, deps)
	if err != nil {
		return nil, err
	}

	id := identity("blocks", s.c, n.Conn, c.Dir)
	b.Describe(&id)
	err = s.serveNode(n, "blocks", id, b.Run, b.Ready())
	s.blockNode.Store(b)
	b.Resync()
	return b.Failing, err
}

// serveNode runs a storage node, and announces it once it is ready.
func (s *server) serveNode(n storageNode, name string, id process.Identity, run func(context.Context) error, ready <-chan struct{}) error {
	if err := n.Conn.Open(n.g.Context(), n.inlet); err != nil {
		return err
	}
	if err := process.Serve(n.g, name, run, ready); err != nil {
		return err
	}
	id.Clock = n.Clock
	id.Node.DiskPath = n.disk
	if n.Telemetry != s.t {
		id.Health = n.Telemetry.Health
		id.Node.PID = n.serverPID // the admin service groups the nodes of a server by it
	}
	return s.register(n.g, n.Conn, id)
}
