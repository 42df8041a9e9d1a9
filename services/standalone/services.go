package standalone

import (
	"cmp"
	"context"
	"net"
	"path/filepath"
	"sync"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// conns are the services' connections. A server with several disks has no meta and blocks here.
type conns struct{ meta, blocks, admin, gateway *rpc.Conn }

// services starts everything above the broker: control state first, then
// storage, then what clients talk to. It calls ready at the end, which a server that is partitioned
// reaches only after services has returned.
func (s *server) services(ctx context.Context, before datadir.Access, ready func(admin.Bootstrapped) error) error {
	n, err := s.connectServices()
	if err != nil {
		return err
	}
	o := control.MirrorOptions{Log: s.t.Logger, PersistTo: filepath.Join(s.c.Dir, process.ControlCopy), Known: s.startup.Known, Shared: s.member.InCluster}
	o.Alone = func() bool { return !s.member.InCluster() }
	if s.c.disks != nil {
		o.Replicate = s.c.disks.Sync
	}
	s.mirror, err = process.Follow(s.g, n.admin, o)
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
	s.clock = process.GuardClock(s.g, s.t, s.now, s.mirror, "meta", cmp.Or(n.meta, n.admin))
	s.c.localCA().Renew(s.g, s.t.Jobs, s.t.Logger, s.clock)
	return s.serve(ctx, n, before, ready)
}

// connectServices opens a connection for each service.
func (s *server) connectServices() (n conns, err error) {
	open := func(name string, node object.NodeID, failed error) (conn *rpc.Conn) {
		if err = cmp.Or(err, failed); err != nil {
			return nil
		}
		if conn, err = connect(s.g, s.connOptions(name, node)); err == nil {
			s.metrics.Connected(conn)
		}
		return conn
	}
	if s.c.disks == nil {
		node, failed := meta.Identify(s.c.Meta.Dir)
		if n.meta = open("meta", node, failed); err != nil {
			return n, err
		}
		node, failed = blocks.Identify(s.c.Blocks.Dir)
		if n.blocks = open("blocks", node, failed); err == nil {
			err = s.member.SetNodes(n.meta.Node(), node)
		}
	}
	n.admin, n.gateway = open("admin", object.NewNodeID(), nil), open("gateway", object.NewNodeID(), nil)
	return n, err
}

// runtime returns the parts of this process for the service with the given connection.
func (s *server) runtime(conn *rpc.Conn) process.Runtime {
	return process.Runtime{Zone: s.c.Zone, Conn: conn, Mirror: s.mirror, Telemetry: s.t, Now: s.now, Clock: s.clock, Buffers: s.buffers}
}

// serve starts the services once the control state is followed.
func (s *server) serve(ctx context.Context, n conns, before datadir.Access, ready func(admin.Bootstrapped) error) error {
	o := process.ClientOptions{Near: s.c.disks.Has, StragglerBytes: 8 << 20} // each disk has its own copy of these bytes
	self := s.c.disks.ID
	if s.c.disks == nil {
		o = process.ClientOptions{Near: func(node object.NodeID) bool { return node == n.meta.Node() }}
		self = n.meta.Node().String
	}
	clients, err := s.runtime(n.gateway).NewClients(s.g, o)
	if err != nil {
		return err
	}
	s.g.Go("feature level", func(ctx context.Context) error { return process.FollowLevel(ctx, s.mirror) })
	if err := s.member.AwaitCluster(ctx); err != nil {
		return err
	}
	adm, err := s.admin(ctx, n, clients, self())
	if err != nil {
		return err
	}
	nodes := sync.OnceValue(func() error { return s.storage(n, adm, clients.Quorum) })
	storage := sync.OnceValue(func() error {
		if err := nodes(); err != nil {
			return err
		}
		if s.c.disks != nil {
			// Only the disks remember the date. Ask them before anything is dated; the guard retries a failure.
			_, _ = s.clock.Confirm(ctx)
		}
		if err := s.listenBeforeS3(ctx, adm); err != nil {
			return err
		}
		return s.gateway(n, clients, adm)
	})
	management := sync.OnceValue(func() error { return s.management(n, adm) })
	ready, err = s.thenServeGarage(s.thenBackUp(ready, adm, self()), adm, n)
	if err != nil {
		return err
	}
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
			s.g.Go("folders", func(ctx context.Context) error { return s.c.minioVolume().Watch(ctx, s.t, adm, s.c.root()) })
		}
		if s.c.setup != nil {
			return s.runSetup(adm, before, made, ready)
		}
		if err := s.applyAtStart(ctx, adm); err != nil {
			return err
		}
		return ready(made)
	}
	s.member.CheckReplicas(s.g)
	if !s.startup.Partitioned && (!s.member.InCluster() || s.mirror.Doubt() == nil) {
		return finish(ctx)
	}
	return s.servePartitioned(nodes, storage, management, finish)
}

// management starts the Admin API, and lets the control state move.
func (s *server) management(n conns, adm *admin.Service) error {
	s.consolePath = adm.ConsolePath
	id := identity("admin", s.c, n.admin, "")
	id.Node.AdminAddr = s.c.Admin.Addr
	id.Node.Seals = s.seals
	adm.Describe(&id)
	if s.c.disks != nil {
		id.OfflineNodes = s.c.disks.OfflineNodes
	}
	if err := s.register(s.g, n.admin, id); err != nil {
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

// admin makes the admin service, without waiting for the control state.
func (s *server) admin(ctx context.Context, n conns, clients process.Clients, machineID string) (*admin.Service, error) {
	store, err := control.NewStore(n.admin.NATS(), s.mirror, s.member.ControlReplicas)
	if err != nil {
		return nil, err
	}
	deps := admin.Wire(s.runtime(n.admin), clients, s.c.Dir)
	deps.Store = store
	deps.Listener = s.adminPort
	deps.Health = s.t.Health
	deps.Machines = s.member.Peers()
	deps.MachineID = machineID
	deps.TokenReplaced = s.c.tokenReplaced
	deps.MinIOSettings = s.c.minioSettings
	deps.CheckMinIOConfig = s.c.checkMinIOConfig
	deps.CheckMachines = s.member.CheckMigratable
	deps.LiteralBuckets = s.c.literalBuckets
	deps.IgnoreACLs = s.c.garage != nil && s.c.Gateway.IgnoreACLs
	if s.c.disks != nil {
		deps.UpdateDisks = s.c.disks.Update
		deps.Disks = s.c.disks
	}
	return admin.New(ctx, s.c.Admin, deps)
}

// complete writes what the control state lacks: at the first start the cluster, and after a join
// the proposed roles.
func (s *server) complete(ctx context.Context, n conns, adm *admin.Service, before datadir.Access) (made admin.Bootstrapped, err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	in := admin.BootstrapInput{
		Region: s.c.Region, ReplicationFactor: 1, Consistency: s.c.Consistency,
		AccessKey: s.c.AccessKey, SecretKey: s.c.SecretKey, Bucket: s.c.Bucket,
		Keep: s.keep(before), Kept: before.AccessKey, LeaveKeys: s.c.garage != nil,
	}
	if err := s.firstLayout(n, &in); err != nil {
		return made, err
	}
	err = s.retryUnavailable(ctx, func() (err error) {
		if made, err = s.bootstrap(ctx, adm, before, in); err != nil {
			return err
		}
		s.member.MarkMigrated(ctx)
		return s.member.ProposeRoles(ctx, adm, in.Roles)
	})
	return made, err
}

func (s *server) gateway(n conns, clients process.Clients, adm *admin.Service) error {
	if !s.member.Runs(membership.Gateway) {
		return nil
	}
	r := s.runtime(n.gateway)
	deps := gateway.Wire(r, clients, adm.Buckets(), adm.Management())
	deps.Told = adm.SendEvents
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
	id.Node.S3Addr = gw.Addr().String()
	if a := gw.PrivateAddr(); a != nil {
		s.privateS3 = "http://" + a.String()
	}
	s.c.Gateway.S3Addr = bound(s.c.Gateway.S3Addr, gw.Addr())
	if a := gw.K2VAddr(); a != nil {
		id.Node.K2VAddr = a.String()
		s.c.Gateway.K2VAddr = bound(s.c.Gateway.K2VAddr, a)
	}
	id.Node.Seals = s.seals
	gw.Describe(s.g, r, &id)
	return s.register(s.g, n.gateway, id)
}

// register makes a service visible, as it is when it is a process of its own.
func (s *server) register(g *lifecycle.Group, conn *rpc.Conn, id process.Identity) error {
	id.Now, id.Clock = s.now, cmp.Or(id.Clock, s.clock)
	if id.Node.Service == "admin" { // they are those of the process: one of its services tells them
		id.Health = s.t.Health
	}
	stop, err := process.Announce(conn, s.mirror, id)
	if err != nil {
		return err
	}
	g.Defer(id.Node.Service+" presence", func(context.Context) error { return stop() })
	return nil
}

func identity(service string, c Config, conn *rpc.Conn, dir string) process.Identity {
	n := process.Describe(service, c.Version, c.Zone, conn.Node())
	n.MaxLevel = c.Admin.MaxLevel
	return process.Identity{Node: n, DataDir: dir}
}
