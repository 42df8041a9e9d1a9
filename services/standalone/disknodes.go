package standalone

import (
	"context"
	"path/filepath"
	"sync"
	"sync/atomic"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/bridge"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/subprocess"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// The methods of a diskChild.
const (
	configureDisk subprocess.Action[diskSettings]            = "configure"
	listenOnDisk  subprocess.Method[subprocess.None, string] = "listen"
	startOnDisk   subprocess.Action[diskNode]                = "start node"
	peersStarted  subprocess.Action[subprocess.None]         = "peers started"
)

// diskSettings configure a disk's process. They contain secrets.
type diskSettings struct {
	Path, Zone, Version, NATSToken string

	MaxLevel  feature.Level
	Meta      meta.Config
	Blocks    blocks.Config
	Telemetry telemetry.Config
	Ticket    bridge.Ticket
}

// diskNode describes a storage node to start.
type diskNode struct {
	Service   string
	ID        object.NodeID
	Addr      string // which other nodes dial
	InCluster bool
}

// diskNodes starts storage nodes in the processes of the disks.
type diskNodes struct {
	s       *server
	metrics disks.Metrics
	serving sync.Map    // the set of processes with a running block node
	started atomic.Bool // whether the server's start is over
}

// startDisks starts the storage nodes of all disks.
func (s *server) startDisks(adm *admin.Service) error {
	n := &diskNodes{s: s}
	s.t.Registry.MustRegister(&n.metrics)
	s.t.Health.Warn("disks", s.c.disks.Warnings)
	s.t.Health.Warn("split", s.c.disks.SplitWarnings)
	s.t.Health.Warn("returned disks", s.c.disks.ReturnWarnings)
	s.t.Health.Warn("system disk", s.c.systemDiskWarnings)

	err := s.c.disks.Start(disks.Runtime{
		Group: s.g, Admin: adm, Log: s.t.Logger, Jobs: s.t.Jobs, Zone: s.c.Zone, Publish: s.member.SetNodes,
		Configure: n.configure, StartNode: n.start, Layout: func() *catalog.Layout { return s.mirror.View().Layout },
	})
	n.started.Store(true)
	n.notifyPeers()
	return err
}

func (n *diskNodes) configure(ctx context.Context, p *subprocess.Process, d disks.Disk) (err error) {
	c := &n.s.c
	settings := diskSettings{Path: d.Path, Zone: c.Zone, Version: c.Version, NATSToken: c.NATSToken, MaxLevel: c.Admin.MaxLevel, Meta: c.Meta, Blocks: c.Blocks}
	settings.Meta.Dir = filepath.Join(d.Path, membership.Meta)
	settings.Blocks.Dir = filepath.Join(d.Path, membership.Blocks)
	if !d.Origin {
		settings.Blocks.DataDirs = ""
	}

	if settings.Telemetry, err = c.telemetry(); err != nil {
		return err
	}
	if settings.Ticket, err = n.s.hub.Admit(p.Context(), n.s.mirror); err != nil {
		return err
	}

	n.metrics.Add(d.Path, p)
	return configureDisk.Call(ctx, p, settings)
}

func (n *diskNodes) start(ctx context.Context, p *subprocess.Process, service string, id object.NodeID) error {
	socket, err := listenOnDisk.Call(ctx, p, subprocess.None{})
	if err != nil {
		return err
	}
	inlet := n.s.member.Inlet(id.String())
	n.s.hub.Route(p.Context(), inlet.Announce, socket, inlet.On)

	err = startOnDisk.Call(ctx, p, diskNode{Service: service, ID: id, Addr: inlet.Announce, InCluster: n.s.member.InCluster()})
	if err != nil || service != membership.Blocks {
		return err
	}

	n.serving.Store(p, nil)
	context.AfterFunc(p.Context(), func() { n.serving.Delete(p) })
	if n.started.Load() {
		n.notifyPeers()
	}
	return nil
}

// notifyPeers tells all disks that block nodes have started, without waiting for a hung one.
func (n *diskNodes) notifyPeers() {
	for key := range n.serving.Range {
		p := key.(*subprocess.Process)
		go func() { _ = peersStarted.Call(p.Context(), p, subprocess.None{}) }() // fails only if the process ends
	}
}
