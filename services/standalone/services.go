package standalone

import (
	"context"
	"fmt"
	"net"
	"path/filepath"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/machines"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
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
// storage, then what clients talk to.
func (s *server) services(ctx context.Context, before datadir.Access) (admin.Bootstrapped, error) {
	var made admin.Bootstrapped
	metaNode, err := meta.Identify(s.c.Meta.Dir)
	if err != nil {
		return made, err
	}
	blocksNode, err := blocks.Identify(s.c.Blocks.Dir)
	if err != nil {
		return made, err
	}
	if err := s.net.Stores([]string{metaNode.String(), blocksNode.String()}); err != nil {
		return made, err
	}
	var n conns
	for _, x := range []struct {
		name string
		node object.NodeID
		into **rpc.Conn
	}{{"meta", metaNode, &n.meta}, {"blocks", blocksNode, &n.blocks}, {"admin", object.NewNodeID(), &n.admin}, {"gateway", object.NewNodeID(), &n.gateway}} {
		if *x.into, err = s.connect(ctx, x.name, x.node); err != nil {
			return made, err
		}
	}
	s.mirror, err = process.Follow(s.g, n.admin, control.MirrorOptions{Log: s.t.Logger, PersistTo: filepath.Join(s.c.Dir, process.ControlCopy), Known: s.known})
	s.known = nil
	if err != nil {
		return made, err
	}
	s.metrics.Follow(s.mirror)
	if s.seals, err = process.Unlock(ctx, s.g, s.mirror, s.c.Gateway.Seal, s.t.Logger); err != nil {
		return made, err
	}
	process.WarnOfDates(s.t.Health, s.now, s.c.Dir, s.c.Meta.Dir, s.c.Blocks.Dir)
	return s.serve(ctx, n, before)
}

// serve starts the services once the control state is followed.
func (s *server) serve(ctx context.Context, n conns, before datadir.Access) (made admin.Bootstrapped, err error) {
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
		return made, err
	}
	s.g.Defer("block client", func(context.Context) error { content.Close(); return nil })
	if err := s.awaitCluster(ctx, n); err != nil {
		return made, err
	}
	forClients := func(adm *admin.Service) error {
		if err := s.share(ctx, n); err != nil {
			return err
		}
		if err := s.meta(n); err != nil {
			return err
		}
		if err := s.blocks(n, rows); err != nil {
			return err
		}
		return s.gateway(n, loose, content, adm)
	}
	if s.cutOff {
		if err := s.serveCutOff(ctx, forClients); err != nil {
			return made, err
		}
	}
	adm, made, err := s.admin(ctx, n, rows, content, before)
	if err == nil && !s.cutOff {
		err = forClients(adm)
	}
	if err != nil {
		return made, err
	}
	s.consolePath = adm.ConsolePath
	id := identity("admin", s.c, n.admin, "")
	id.Node.AdminAddr, id.Node.Targets, id.Node.Seals = s.c.Admin.Addr, adm.Targets(), s.seals
	if err := s.register(n.admin, id); err != nil {
		return made, err
	}
	if err := process.Serve(s.g, "admin", adm.Run, adm.Ready()); err != nil {
		return made, err
	}
	s.c.Admin.Addr = bound(s.c.Admin.Addr, adm.Addr())
	return made, nil
}

// bound is the address that was configured, with the port that was chosen for it
// if it left that open.
func bound(configured string, chosen net.Addr) string {
	if _, port, err := net.SplitHostPort(configured); err == nil && port != "0" {
		return configured
	}
	return chosen.String()
}

// admin makes the admin service and, at the first start, the cluster.
func (s *server) admin(ctx context.Context, n conns, rows *metaclient.Client, content blockapi.Store, before datadir.Access) (*admin.Service, admin.Bootstrapped, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	var adm *admin.Service
	err := s.persist(ctx, func() (err error) {
		adm, err = admin.New(ctx, s.c.Admin, admin.Deps{
			Conn: n.admin, Mirror: s.mirror, Rows: rows, Blocks: content, Dir: s.c.Dir, Registry: s.t.Registry, Health: s.t.Health, Warn: s.t.Health.Warn, Log: s.t.Logger, Now: s.now,
			Machines: fellows{s}, Outages: rows.Outages(),
		})
		return err
	})
	if err != nil {
		return nil, admin.Bootstrapped{}, err
	}
	disk, err := process.Disk(s.c.Dir)
	if err != nil {
		return nil, admin.Bootstrapped{}, fmt.Errorf("%s: %w", s.c.Dir, err)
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
	var made admin.Bootstrapped
	err = s.persist(ctx, func() (err error) {
		if made, err = s.bootstrap(ctx, adm, before, in); err != nil {
			return err
		}
		return s.propose(ctx, adm, in.Roles)
	})
	return adm, made, err
}

// meta starts the node that keeps rows, if this machine runs one.
func (s *server) meta(n conns) error {
	if !s.runs(machines.Meta) {
		return nil
	}
	m, err := meta.New(s.c.Meta, meta.Deps{Server: n.meta, Caller: n.meta, Control: s.mirror, Fresh: s.mirror.Fresh, Telemetry: s.t, Now: s.now, Others: true, Stirred: s.mirror.Current})
	if err != nil {
		return err
	}
	if err := process.Serve(s.g, "metadata", m.Run, m.Ready()); err != nil {
		return err
	}
	id := identity("meta", s.c, n.meta, s.c.Meta.Dir)
	id.Failing, id.Age, id.Log = m.Failing, m.Age, s.t.Logger
	id.Await = func(ctx context.Context, rev catalog.Revision) error { return m.Await(ctx, s.mirror, rev) }
	s.failing = append(s.failing, m.Failing)
	return s.register(n.meta, id)
}

// blocks starts the node that keeps blocks, if this machine runs one.
func (s *server) blocks(n conns, rows metaapi.Rows) error {
	if !s.runs(machines.Blocks) {
		return nil
	}
	b, err := blocks.New(s.c.Blocks, blocks.Deps{
		Server: n.blocks, Caller: n.blocks, Control: s.mirror, Verifier: versions.NewVerifier(rows, s.now), Purger: versions.NewPurger(rows, s.now),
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
	if !s.runs(machines.Gateway) {
		return nil
	}
	deps := gateway.Deps{
		Rows: rows, While: rows.While, Blocks: content, View: s.mirror.View, Await: s.mirror.WaitRevision, Telemetry: s.t, Now: s.now, Bus: n.gateway,
		Fresh: func(ctx context.Context) error { return rows.Outages().Explain(ctx, s.mirror.Fresh) },
	}
	administer(&deps, adm, n.gateway)
	gw, err := gateway.New(s.c.Gateway, deps)
	if err != nil {
		return err
	}
	if err := process.Serve(s.g, "gateway", gw.Run, gw.Ready()); err != nil {
		return err
	}
	id := identity("gateway", s.c, n.gateway, "")
	id.Node.S3Addr = gw.Addr().String()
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
	id.Now = s.now
	if id.Node.Service == "admin" { // they are those of the process: one of its services tells them
		id.Warnings = s.t.Health.Warnings
	}
	stop, err := process.Announce(conn, s.mirror, id)
	if err != nil {
		return err
	}
	s.g.Defer(id.Node.Service+" presence", func(context.Context) error { return stop() })
	return nil
}

func identity(service string, c Config, conn *rpc.Conn, dir string) process.Identity {
	return process.Identity{Node: process.Describe(service, c.Version, c.Zone, conn.Node()), DataDir: dir}
}
