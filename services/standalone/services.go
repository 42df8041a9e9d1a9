package standalone

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"sync"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// conns are the services' connections.
type conns struct{ meta, blocks, admin, gateway *rpc.Conn }

// services starts everything above the broker: control state first, then
// storage, then what clients talk to. It calls ready at the end, which a server that is partitioned
// reaches only after services has returned.
func (s *server) services(ctx context.Context, before datadir.Access, ready func(admin.Bootstrapped) error) error {
	metaNode, err := meta.Identify(s.c.Meta.Dir)
	if err != nil {
		return err
	}
	blocksNode, err := blocks.Identify(s.c.Blocks.Dir)
	if err != nil {
		return err
	}
	if err := s.member.SetNodes(metaNode, blocksNode); err != nil {
		return err
	}
	var n conns
	for _, x := range []struct {
		name string
		node object.NodeID
		into **rpc.Conn
	}{{"meta", metaNode, &n.meta}, {"blocks", blocksNode, &n.blocks}, {"admin", object.NewNodeID(), &n.admin}, {"gateway", object.NewNodeID(), &n.gateway}} {
		if *x.into, err = s.connect(ctx, x.name, x.node); err != nil {
			return err
		}
	}
	s.mirror, err = process.Follow(s.g, n.admin, control.MirrorOptions{
		Log: s.t.Logger, PersistTo: filepath.Join(s.c.Dir, process.ControlCopy), Known: s.startup.Known, Shared: s.member.InCluster,
	})
	s.startup.Known = nil
	if err != nil {
		return err
	}
	s.member.Attach(membership.Local{
		Mirror: s.mirror, Admin: n.admin, Meta: membership.Node{Dir: s.c.Meta.Dir, Conn: n.meta}, Blocks: membership.Node{Dir: s.c.Blocks.Dir, Conn: n.blocks},
	})
	s.metrics.Follow(s.mirror)
	if s.seals, err = process.Unlock(ctx, s.g, s.mirror, s.c.Gateway.Seal, s.t.Logger); err != nil {
		return err
	}
	process.WarnOfDates(s.t.Health, s.now, s.c.Dir, s.c.Meta.Dir, s.c.Blocks.Dir)
	s.clock = process.GuardClock(s.g, s.t, s.now, s.mirror, "meta", n.meta)
	return s.serve(ctx, n, before, ready)
}

// serve starts the services once the control state is followed.
func (s *server) serve(ctx context.Context, n conns, before datadir.Access, ready func(admin.Bootstrapped) error) error {
	clock := register.NewClock(register.NewNode(), s.now)
	rings := process.Rings{Mirror: s.mirror}
	near := func(node object.NodeID) bool { return node == n.meta.Node() }
	rows := metaclient.New(n.gateway, rings, clock, metaclient.Options{Near: near, Zones: s.zones(n.gateway)})
	// Only the gateway trades consistency: what decides over bodies and buckets
	// does not.
	loose := metaclient.New(n.gateway, rings, clock, metaclient.Options{Near: near, ReadOne: rings.ReadOne, WriteOne: rings.WriteOne, Zones: s.zones(n.gateway)})
	content, err := blockrpc.NewClient(n.gateway, rings.Blocks, blockrpc.Options{
		Buffers: s.buffers, WriteOne: rings.WriteOne, Together: rings.HintsTogether, Far: rings.Far(s.c.Zone), Away: loose.Away,
	})
	if err != nil {
		return err
	}
	s.g.Defer("block client", func(context.Context) error { content.Close(); return nil })
	s.g.Go("feature level", func(ctx context.Context) error { return process.FollowLevel(ctx, s.mirror) })
	if err := s.member.AwaitCluster(ctx); err != nil {
		return err
	}
	adm, err := s.admin(ctx, n, rows, loose, content)
	if err != nil {
		return err
	}
	storage := sync.OnceValue(func() error {
		if err := s.storage(ctx, n, rows); err != nil {
			return err
		}
		if err := s.listenBeforeS3(ctx, adm); err != nil {
			return err
		}
		return s.gateway(n, loose, content, adm)
	})
	management := sync.OnceValue(func() error { return s.management(n, adm) })
	ready = s.thenBackUp(ready, adm, n.meta.Node())
	finish := func(ctx context.Context) error {
		made, err := s.complete(ctx, n, adm, before)
		if err == nil {
			err = s.rememberBeforeS3(before, made)
		}
		if err == nil {
			err = storage()
		}
		if err == nil {
			err = management()
		}
		if err != nil {
			return err
		}
		if s.c.volume != "" {
			s.g.Go("folders", func(ctx context.Context) error { return s.watchFolders(ctx, adm) })
		}
		if s.c.setup != nil {
			return s.runSetup(adm, before, made, ready)
		}
		if err := s.applyAtStart(ctx, adm); err != nil {
			return err
		}
		return ready(made)
	}
	if !s.startup.Partitioned && (!s.member.InCluster() || s.mirror.Doubt() == nil) {
		return finish(ctx)
	}
	return s.servePartitioned(storage, management, finish)
}

// storage starts the storage nodes of this machine.
func (s *server) storage(ctx context.Context, n conns, rows metaapi.Rows) error {
	if err := s.member.Expose(ctx); err != nil {
		return err
	}
	if err := s.meta(ctx, n); err != nil {
		return err
	}
	if err := s.blocks(n, rows); err != nil {
		return err
	}
	s.member.MarkServing()
	return nil
}

// management starts the Admin API, and lets the control state move.
func (s *server) management(n conns, adm *admin.Service) error {
	s.consolePath = adm.ConsolePath
	id := identity("admin", s.c, n.admin, "")
	id.Node.AdminAddr, id.Node.Targets, id.Node.Seals = s.c.Admin.Addr, adm.Targets(), s.seals
	id.Node.Alerts = adm.Alerts()
	if err := s.register(n.admin, id); err != nil {
		return err
	}
	if err := process.Serve(s.g, "admin", adm.Run, adm.Ready()); err != nil {
		return err
	}
	s.c.Admin.Addr = bound(s.c.Admin.Addr, adm.Addr())
	// Last: nobody's start is to be disturbed by a control state that moves.
	s.member.Maintain(s.g)
	return nil
}

// bound is the address that was configured, with the port that was chosen for it
// if it left that open.
func bound(configured string, chosen net.Addr) string {
	if _, port, err := net.SplitHostPort(configured); err == nil && port != "0" {
		return configured
	}
	return chosen.String()
}

// admin makes the admin service, without waiting for the control state. Backups read through loose,
// so that they work after hangar layout rescue.
func (s *server) admin(ctx context.Context, n conns, rows, loose *metaclient.Client, content blockapi.Store) (*admin.Service, error) {
	store, err := control.NewStore(n.admin.NATS(), s.mirror, s.member.ControlReplicas)
	if err != nil {
		return nil, err
	}
	return admin.New(ctx, s.c.Admin, admin.Deps{
		Conn: n.admin, Store: store, Listener: s.adminPort, Mirror: s.mirror, Rows: rows, LeftRows: loose, Blocks: content, Dir: s.c.Dir,
		Registry: s.t.Registry, Health: s.t.Health, Warn: s.t.Health.Warn, Log: s.t.Logger, Now: s.now, Clock: s.clock,
		Machines: s.member.Peers(), Outages: rows.Outages(),
	})
}

// complete writes what the control state lacks: at the first start the cluster, and after a join
// the proposed roles.
func (s *server) complete(ctx context.Context, n conns, adm *admin.Service, before datadir.Access) (made admin.Bootstrapped, err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	disk, err := process.Disk(s.c.Dir)
	if err != nil {
		return made, fmt.Errorf("%s: %w", s.c.Dir, err)
	}
	role := func(node object.NodeID, service string) catalog.Role {
		return catalog.Role{Node: node, Service: service, Zone: s.c.Zone, CapacityBytes: disk.TotalBytes}
	}
	in := admin.BootstrapInput{
		Region: s.c.Region, ReplicationFactor: 1, Consistency: s.c.Consistency,
		Roles:     []catalog.Role{role(n.meta.Node(), "meta"), role(n.blocks.Node(), "blocks")},
		AccessKey: s.c.AccessKey, SecretKey: s.c.SecretKey, Bucket: s.c.Bucket,
		Keep: s.keep(before), Kept: before.AccessKey,
	}
	err = s.retryUnavailable(ctx, func() (err error) {
		if made, err = s.bootstrap(ctx, adm, before, in); err != nil {
			return err
		}
		return s.member.ProposeRoles(ctx, adm, in.Roles)
	})
	return made, err
}

// meta starts the node that keeps rows, if this machine runs one.
func (s *server) meta(ctx context.Context, n conns) error {
	if !s.member.Runs(membership.Meta) {
		return nil
	}
	m, err := meta.New(s.c.Meta, meta.Deps{Server: n.meta, Caller: n.meta, Control: s.mirror, Fresh: s.mirror.Fresh, Telemetry: s.t, Now: s.now, Clock: s.clock, Others: true, Stirred: s.mirror.Current})
	if err != nil {
		return s.member.Refill(ctx, err)
	}
	run := func(ctx context.Context) error { return s.member.Refill(ctx, m.Run(ctx)) }
	if err := process.Serve(s.g, "metadata", run, m.Ready()); err != nil {
		return err
	}
	id := identity("meta", s.c, n.meta, s.c.Meta.Dir)
	if id.Node.Replaces, err = shared.Before(s.c.Meta.Dir); err != nil {
		return err
	}
	id.Failing, id.Age, id.Log = m.Failing, m.Age, s.t.Logger
	id.Await = func(ctx context.Context, rev catalog.Revision) error { return m.Await(ctx, s.mirror, rev) }
	s.failing = append(s.failing, m.Failing)
	return s.register(n.meta, id)
}

// blocks starts the node that keeps blocks, if this machine runs one.
func (s *server) blocks(n conns, rows metaapi.Rows) error {
	if !s.member.Runs(membership.Blocks) {
		return nil
	}
	b, err := blocks.New(s.c.Blocks, blocks.Deps{
		Server: n.blocks, Caller: n.blocks, Control: s.mirror, Verifier: versions.NewVerifier(rows, s.clock.Confirmed),
		Purger: versions.Store{Rows: rows, Now: s.clock.Now, Confirm: s.clock.Confirm}.Purger(),
		Census: versions.NewCensus(rows, func() []object.BucketID { return s.mirror.View().BucketIDs() }), Telemetry: s.t, Buffers: s.buffers,
	})
	if err != nil {
		return err
	}
	if err := process.Serve(s.g, "blocks", b.Run, b.Ready()); err != nil {
		return err
	}
	id := identity("blocks", s.c, n.blocks, s.c.Blocks.Dir)
	id.Failing, id.Disks, id.Log = b.Failing, b.Disks, s.t.Logger
	s.failing = append(s.failing, b.Failing)
	return s.register(n.blocks, id)
}

func (s *server) gateway(n conns, rows *metaclient.Client, content blockapi.Store, adm *admin.Service) error {
	if !s.member.Runs(membership.Gateway) {
		return nil
	}
	deps := gateway.Deps{
		Rows: rows, While: rows.While, Blocks: content, View: s.mirror.View, Await: s.mirror.WaitRevision, Telemetry: s.t, Now: s.now, Clock: s.clock, Bus: n.gateway,
		Conn: n.gateway, Fresh: func(ctx context.Context) error { return rows.Outages().Explain(ctx, s.mirror.Fresh) },
	}
	deps.Buckets, deps.Management, deps.Told = adm.Buckets(), adm.Management(), adm.SendEvents
	if s.holdsClients() {
		s.hold = make(chan struct{})
		deps.Hold = s.hold
	}
	gw, err := gateway.New(s.c.Gateway, deps)
	if err != nil {
		return err
	}
	if err := process.Serve(s.g, "gateway", gw.Run, gw.Ready()); err != nil {
		return err
	}
	adm.UseGateway(gw.Endpoint(""))
	id := identity("gateway", s.c, n.gateway, "")
	id.Node.S3Addr, id.Node.RequestsOnly = gw.Addr().String(), s.c.Gateway.RequestsOnly
	if a := gw.PrivateAddr(); a != nil {
		s.privateS3 = "http://" + a.String()
	}
	s.c.Gateway.S3Addr = bound(s.c.Gateway.S3Addr, gw.Addr())
	if a := gw.K2VAddr(); a != nil {
		id.Node.K2VAddr = a.String()
		s.c.Gateway.K2VAddr = bound(s.c.Gateway.K2VAddr, a)
	}
	id.Node.Seals, id.Sealing = s.seals, gw.SealBacklog(s.g, id.Node.ID)
	id.Await = func(ctx context.Context, rev catalog.Revision) error { return gw.Await(ctx, s.mirror, rev) }
	id.Traffic = gw.Traffic
	return s.register(n.gateway, id)
}

// register makes a service visible, as it is when it is a process of its own.
func (s *server) register(conn *rpc.Conn, id process.Identity) error {
	id.Now, id.Clock = s.now, s.clock
	if id.Node.Service == "admin" { // they are those of the process: one of its services tells them
		id.Health = s.t.Health
	}
	stop, err := process.Announce(conn, s.mirror, id)
	if err != nil {
		return err
	}
	s.g.Defer(id.Node.Service+" presence", func(context.Context) error { return stop() })
	return nil
}

func identity(service string, c Config, conn *rpc.Conn, dir string) process.Identity {
	n := process.Describe(service, c.Version, c.Zone, conn.Node())
	n.MaxLevel = c.Admin.MaxLevel
	return process.Identity{Node: n, DataDir: dir}
}
